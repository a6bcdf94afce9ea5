// Generates the function that reads or writes the fields of one structure. A generic loop would use one megamorphic
// property access for all structures, which V8 cannot optimize; generated code has one access per field. Only field
// names from the message schemas become source text.
import { withFieldPath } from '../primitives/codec-error.ts'
import type { WireReader } from '../primitives/wire-reader.ts'
import type { WireWriter } from '../primitives/wire-writer.ts'

export type Members = Record<string, unknown>

export interface StructDecoding {
  /** Every field with its default value, in the order of the result's properties. */
  readonly template: Readonly<Members>
  /** The untagged members of this version, in wire order, and their decoders. */
  readonly names: readonly string[]
  readonly decoders: readonly ((reader: WireReader) => unknown)[]
  readonly decodeRest: (reader: WireReader, target: Members) => void
}

export interface StructEncoding {
  /** The untagged members of this version, in wire order, and their encoders. */
  readonly names: readonly string[]
  readonly encoders: readonly ((writer: WireWriter, value: unknown) => void)[]
  /** The members that are tagged or absent in this version. `encodeRest` may get null if none of them is set. */
  readonly restNames: readonly string[]
  readonly encodeRest: (writer: WireWriter, members: Readonly<Members> | null) => void
}

export function structDecoder(decoding: StructDecoding): (reader: WireReader) => unknown {
  const { template, names, decoders, decodeRest } = decoding
  const properties = Object.keys(template).map(name => {
    const index = names.lastIndexOf(name)
    // In an object literal, only a computed `__proto__` key defines a property.
    const key = name === '__proto__' ? '["__proto__"]' : JSON.stringify(name)
    return `${key}: ${index < 0 ? propertyAccess('template', name) : `value${index}`}`
  })
  const source = `
    const [${names.map((_, index) => `decode${index}`).join()}] = decoders
    return reader => {
      let index = 0, target
      try {
        ${names.map((_, index) => `const value${index} = decode${index}(reader); index++`).join('\n')}
        target = { ${properties.join()} }
      } catch (error) {
        throw withFieldPath(error, names[index])
      }
      decodeRest(reader, target)
      return target
    }`
  return generateFunction(source, { template, names, decoders, decodeRest, withFieldPath }) ?? loopDecoder(decoding)
}

export function structEncoder(encoding: StructEncoding): (writer: WireWriter, value: unknown) => void {
  const { names, encoders, restNames, encodeRest } = encoding
  const hasRest = restNames.map(name => `${propertyAccess('members', name)} !== undefined`).join(' || ') || 'false'
  const source = `
    const [${names.map((_, index) => `encode${index}`).join()}] = encoders
    return (writer, members) => {
      let index = 0
      try {
        ${names.map((name, index) => `encode${index}(writer, ${propertyAccess('members', name)}); index++`).join('\n')}
      } catch (error) {
        throw withFieldPath(error, names[index])
      }
      encodeRest(writer, ${hasRest} ? members : null)
    }`
  return generateFunction(source, { names, encoders, encodeRest, withFieldPath }) ?? loopEncoder(encoding)
}

function propertyAccess(object: string, name: string): string {
  return `${object}[${JSON.stringify(name)}]`
}

/** Null if Node runs with `--disallow-code-generation-from-strings`. */
function generateFunction<T>(source: string, scope: Readonly<Members>): T | null {
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- the source is built from the message tables
    return new Function(...Object.keys(scope), source)(...Object.values(scope)) as T
  } catch (error) {
    if (error instanceof EvalError) return null
    throw error
  }
}

function loopDecoder({ template, names, decoders, decodeRest }: StructDecoding): (reader: WireReader) => unknown {
  return reader => {
    const target = { ...template }
    for (const [index, name] of names.entries()) {
      try {
        target[name] = decoders[index]?.(reader)
      } catch (error) {
        throw withFieldPath(error, name)
      }
    }
    decodeRest(reader, target)
    return target
  }
}

function loopEncoder({ names, encoders, encodeRest }: StructEncoding): (writer: WireWriter, value: unknown) => void {
  return (writer, value) => {
    const members = value as Members
    for (const [index, name] of names.entries()) {
      try {
        encoders[index]?.(writer, members[name])
      } catch (error) {
        throw withFieldPath(error, name)
      }
    }
    encodeRest(writer, members)
  }
}
