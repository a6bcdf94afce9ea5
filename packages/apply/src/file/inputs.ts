// Reads the files and environment variables that a resource file refers to.
import { decodeText } from '@streambus/base'
import type { YamlValue } from './yaml-value.ts'

export interface Inputs {
  readonly env: Readonly<Record<string, string | undefined>>
  /** A relative path starts at the directory of the resource file. */
  readFile(path: string): Uint8Array
}

/** The text of the file that `path` names; undefined after an error. */
export function referencedText(path: YamlValue, inputs: Inputs, isSecret = false): string | undefined {
  try {
    return decodeText(inputs.readFile(path.text()))
  } catch (error) {
    const { name, message } = error as Error
    // A decoding error quotes the text.
    path.fail(`cannot read ${path.text()}: ${isSecret && name === 'TextError' ? 'it is not UTF-8 text' : message}`)
    return undefined
  }
}
