// Finds what the JSON of a Protobuf message cannot show. It reads the bytes, because the library's decoder drops the
// unknown fields of wrappers, `Struct` and map entries, and turns a `Value` without a kind in a `Struct` into null.
import type { DescField, DescMessage } from '@bufbuild/protobuf'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import { namesOf } from './protobuf-registry.ts'

const STRUCT = 'google.protobuf.Struct'
const VALUE = 'google.protobuf.Value'
const NO_KIND = `a Value without a kind in a ${STRUCT} is shown as null`
const [MAP_KEY, MAP_VALUE] = [1, 2]

const FIELDS = new WeakMap<DescMessage, ReadonlyMap<number, DescField>>()

interface Walk {
  readonly warn: (text: string) => void
  readonly isInStruct: boolean
}

export function unknownFieldsWarning(numbers: Iterable<number>, owner: string): string {
  return `the schema cannot show field ${[...numbers].join(', ')} of ${owner}, which is left out`
}

/** Call it after the library has decoded `bytes`: its recursion limit then bounds this walk. */
export function warnOfLosses(type: DescMessage, bytes: Uint8Array, warn: (text: string) => void): void {
  walkMessage(type, new BinaryReader(bytes), { warn, isInStruct: false })
}

/** Reads to the end of the bytes or of the group. */
function walkMessage(type: DescMessage, reader: BinaryReader, walk: Walk): void {
  const fields = FIELDS.get(type) ?? new Map(type.fields.map(field => [field.number, field]))
  FIELDS.set(type, fields)
  const unknown = new Set<number>()
  let isEmpty = true
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag()
    if (wireType === WireType.EndGroup) break
    const field = fields.get(number)
    if (field === undefined) unknown.add(number)
    else isEmpty = false
    const isDelimited = wireType === WireType.LengthDelimited
    if (field?.fieldKind === 'map' && isDelimited) walkEntry(field, new BinaryReader(reader.bytes()), walk)
    else if (field?.message === undefined) reader.skip(wireType, number)
    else walkMessage(field.message, isDelimited ? new BinaryReader(reader.bytes()) : reader, nestedWalk(field, walk))
  }
  if (unknown.size > 0) walk.warn(unknownFieldsWarning(unknown, type.typeName))
  if (isEmpty && walk.isInStruct && type.typeName === VALUE) walk.warn(NO_KIND)
}

function walkEntry(field: DescField, reader: BinaryReader, walk: Walk): void {
  const unknown = new Set<number>()
  let hasValue = false
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag()
    if (number === MAP_VALUE) hasValue = true
    else if (number !== MAP_KEY) unknown.add(number)
    if (number !== MAP_VALUE || field.message === undefined) reader.skip(wireType, number)
    else walkMessage(field.message, new BinaryReader(reader.bytes()), nestedWalk(field, walk))
  }
  const owner = `an entry of the map ${namesOf(field)[0]} in ${field.parent.typeName}`
  if (unknown.size > 0) walk.warn(unknownFieldsWarning(unknown, owner))
  if (!hasValue && walk.isInStruct) walk.warn(NO_KIND)
}

/** The library converts a `Struct` to plain JSON in any field but that of a `Value`. */
function nestedWalk({ message, parent }: DescField, walk: Walk): Walk {
  return message?.typeName === STRUCT && parent.typeName !== VALUE ? { ...walk, isInStruct: true } : walk
}
