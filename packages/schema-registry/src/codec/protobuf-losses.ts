// Finds the data that is lost when a Protobuf message is converted to JSON. It reads the encoded bytes, because
// @bufbuild/protobuf's decoder drops the unknown fields of wrappers, `Struct` and map entries, and turns a `Value`
// without a kind in a `Struct` into null.
import type { DescField, DescMessage } from '@bufbuild/protobuf'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import { namesOf } from './protobuf-registry.ts'

const STRUCT_TYPE_NAME = 'google.protobuf.Struct'
const VALUE_TYPE_NAME = 'google.protobuf.Value'
const NO_KIND_WARNING = `a Value without a kind in a ${STRUCT_TYPE_NAME} is shown as null`
const MAP_KEY = 1
const MAP_VALUE = 2

const FIELD_CACHE = new WeakMap<DescMessage, ReadonlyMap<number, DescField>>()

interface WalkContext {
  readonly warn: (text: string) => void
  readonly isInStruct: boolean
}

export function unknownFieldsWarning(numbers: Iterable<number>, owner: string): string {
  return `the schema cannot show field ${[...numbers].join(', ')} of ${owner}, which is left out`
}

/**
 * Warns about data that JSON omits. The caller must decode `bytes` first: the decoder rejects excessive nesting, and
 * this function has no depth limit.
 */
export function warnOfLosses(type: DescMessage, bytes: Uint8Array, warn: (text: string) => void): void {
  walkMessage(type, new BinaryReader(bytes), { warn, isInStruct: false })
}

/** Checks a message's fields, up to the end of its bytes or a Protobuf end-group tag. */
function walkMessage(type: DescMessage, reader: BinaryReader, walk: WalkContext): void {
  const fields = FIELD_CACHE.get(type) ?? new Map(type.fields.map(field => [field.number, field]))
  FIELD_CACHE.set(type, fields)
  const unknownFieldNumbers = new Set<number>()
  let isEmpty = true
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag()
    if (wireType === WireType.EndGroup) break
    const field = fields.get(number)
    if (field === undefined) unknownFieldNumbers.add(number)
    else isEmpty = false
    const isDelimited = wireType === WireType.LengthDelimited
    if (field?.fieldKind === 'map' && isDelimited) walkEntry(field, new BinaryReader(reader.bytes()), walk)
    else if (field?.message === undefined) reader.skip(wireType, number)
    else walkMessage(field.message, isDelimited ? new BinaryReader(reader.bytes()) : reader, nestedWalk(field, walk))
  }
  if (unknownFieldNumbers.size > 0) walk.warn(unknownFieldsWarning(unknownFieldNumbers, type.typeName))
  if (isEmpty && walk.isInStruct && type.typeName === VALUE_TYPE_NAME) walk.warn(NO_KIND_WARNING)
}

function walkEntry(field: DescField, reader: BinaryReader, walk: WalkContext): void {
  const unknownFieldNumbers = new Set<number>()
  let hasValue = false
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag()
    if (number === MAP_VALUE) hasValue = true
    else if (number !== MAP_KEY) unknownFieldNumbers.add(number)
    if (number !== MAP_VALUE || field.message === undefined) reader.skip(wireType, number)
    else walkMessage(field.message, new BinaryReader(reader.bytes()), nestedWalk(field, walk))
  }
  const owner = `an entry of the map ${namesOf(field)[0]} in ${field.parent.typeName}`
  if (unknownFieldNumbers.size > 0) walk.warn(unknownFieldsWarning(unknownFieldNumbers, owner))
  if (!hasValue && walk.isInStruct) walk.warn(NO_KIND_WARNING)
}

/** Sets `isInStruct` for a `Struct` field, which @bufbuild/protobuf decodes to plain JSON except inside a `Value`. */
function nestedWalk({ message, parent }: DescField, walk: WalkContext): WalkContext {
  return message?.typeName === STRUCT_TYPE_NAME && parent.typeName !== VALUE_TYPE_NAME
    ? { ...walk, isInStruct: true }
    : walk
}
