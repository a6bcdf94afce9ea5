// Checks Protobuf compatibility verdicts: protobufjs writes messages with the old file and reads them with the
// new one.
import * as fc from 'fast-check'
import protobuf from 'protobufjs'
import { protobufFormat } from '../../../src/schema/protobuf/format.ts'
import { type ProtoPair, protoPair } from './pairs.ts'

/** The depth limit for recursive messages. */
const DEPTH_MAX = 3

/** Throws on the first pair with a wrong verdict. Returns the number of compatible pairs that differ. */
export async function checkProtoPairs(numRuns: number): Promise<number> {
  let compatible = 0
  await fc.assert(
    fc.property(protoPair, pair => {
      if (pair.old === pair.fresh || !isCompatible(pair)) return
      compatible++
      const [writer, reader] = [pair.old, pair.fresh].map(text => protobuf.parse(text).root.resolveAll())
      for (const type of messagesOf(writer as protobuf.Root)) {
        const value = valueOf(type, 0)
        if (value === null) continue
        const bytes = type.encode(type.fromObject(value)).finish()
        const read = decoded((reader as protobuf.Root).lookupType(type.fullName), bytes)
        const problem = read === null ? null : difference(value, read)
        if (problem !== null) throw new Error(`${problem} of ${type.fullName}\n${pair.old}\n${pair.fresh}`)
      }
    }),
    { numRuns }
  )
  return compatible
}

/** Returns null if a required field is missing: Confluent lets an optional message or string become required. */
function decoded(type: protobuf.Type, bytes: Uint8Array): Record<string, unknown> | null {
  try {
    return type.decode(bytes)
  } catch (error) {
    if ((error as Error).message.startsWith('missing required')) return null
    throw error
  }
}

function isCompatible({ old, fresh }: ProtoPair): boolean {
  const parse = (text: string): ReturnType<typeof protobufFormat.parse> => protobufFormat.parse(text, new Map(), true)
  return parse(fresh).incompatibilities(parse(old), 'STRICT').length === 0
}

function messagesOf(root: protobuf.Root): protobuf.Type[] {
  return ['A', 'B', 'Other'].flatMap(name => {
    const found = root.lookup(name)
    return found instanceof protobuf.Type ? [found] : []
  })
}

/** Builds a message with as many fields set as possible; null when a message has to contain itself. */
function valueOf(type: protobuf.Type, depth: number): Record<string, unknown> | null {
  const value: Record<string, unknown> = {}
  for (const field of type.fieldsArray) {
    if (field.partOf !== null && field.partOf.fieldsArray[0] !== field) continue
    const one = oneValue(field, depth)
    if (one === null && field.required) return null
    if (one === null) continue
    value[field.name] = field instanceof protobuf.MapField ? { 1: one } : field.repeated ? [one] : one
  }
  return value
}

/** Builds a value that is in range for every type with the same wire encoding. */
function oneValue({ type, resolvedType }: protobuf.Field, depth: number): unknown {
  if (resolvedType instanceof protobuf.Type) return depth === DEPTH_MAX ? null : valueOf(resolvedType, depth + 1)
  if (type === 'string') return 'a'
  return type === 'bytes' ? Buffer.from('a') : type === 'bool' ? true : 1
}

/** Fields that the reader does not know are ignored. */
function difference(written: Record<string, unknown>, read: Record<string, unknown>): string | null {
  for (const [name, value] of Object.entries(written)) {
    if (!(name in read)) continue
    const [before, now] = [plain(value), plain(read[name])]
    // Confluent's rules let a list of numbers become one number, which then reads as 0.
    if (typeof before === 'number' && Array.isArray(value) && !Array.isArray(read[name])) continue
    if (typeof before === 'object' && typeof now === 'object') {
      const inner = difference(before as Record<string, unknown>, now as Record<string, unknown>)
      if (inner !== null) return `${name}.${inner}`
    } else if (before !== now) return `${name} (${String(before)}, read as ${String(now)})`
  }
  return null
}

/** Normalizes a decoded value, which may be a string, a number or an object, for comparison. */
function plain(value: unknown): unknown {
  if (Array.isArray(value)) return plain(value.at(-1))
  if (value instanceof Uint8Array) return Buffer.from(value).toString()
  if (typeof value === 'object' && value !== null && 'low' in value) return value.low
  return typeof value === 'boolean' ? Number(value) : value
}
