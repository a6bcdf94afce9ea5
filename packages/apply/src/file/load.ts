// Loads a resource file from disk.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { type Spec, SpecError } from '../spec.ts'
import { parseSpec } from './parse.ts'
import type { Inputs } from './yaml-value.ts'

/** Parses a resource file. For standard input, pass the content as `bytes`. Throws SpecError. */
export function loadSpec(file: string, env: Inputs['env'], bytes: Uint8Array = read(file)): Spec {
  return parseSpec(bytes, file, {
    env,
    readFile: relativePath => readFileSync(path.resolve(path.dirname(file), relativePath))
  })
}

function read(file: string): Uint8Array {
  try {
    return readFileSync(file)
  } catch (error) {
    throw new SpecError([{ at: file, message: `cannot read the file: ${(error as Error).message}` }])
  }
}
