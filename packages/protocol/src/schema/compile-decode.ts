// Compiles a message schema into a decoder for one version.
import { DecodeError, withFieldPath } from '../primitives/codec-error.ts'
import type { WireReader } from '../primitives/wire-reader.ts'
import type { FieldSpec, PrimitiveKind, ValueType } from './field.ts'
import { structFallback } from './fields.ts'
import { type Members, structDecoder } from './struct-codec.ts'
import { includesVersion } from './versions.ts'

export type Decode = (reader: WireReader) => unknown

/** One version of a message, and whether that version is flexible (compact lengths, tagged fields). */
export interface WireFormat {
  readonly version: number
  readonly flexible: boolean
}

/** Builds a structure's decoder for one version. All version checks happen here, and none while decoding. */
export function compileStructDecode(fields: readonly FieldSpec[], format: WireFormat): Decode {
  const versionFields = fields.filter(field => includesVersion(field.versions, format.version))
  const untaggedFields = versionFields.filter(field => field.tag === null)
  return structDecoder({
    template: structFallback(fields) as Members,
    names: untaggedFields.map(field => field.name),
    decoders: untaggedFields.map(field => compileField(field, format)),
    decodeRest: format.flexible ? compileTagged(versionFields, format) : () => {}
  })
}

function compileField(field: FieldSpec, format: WireFormat): Decode {
  if (field.clamped && field.type.kind === 'int64') return reader => reader.clampedInt64()
  return compileValue(field.type, includesVersion(field.nullable, format.version), format)
}

/** Kafka prefixes a tagged nullable struct with a varint (0 for null), instead of the usual int8 (−1 for null). */
function compileTaggedField(field: FieldSpec, format: WireFormat): Decode {
  if (field.type.kind !== 'struct' || !includesVersion(field.nullable, format.version))
    return compileField(field, format)
  const decode = compileStructDecode(field.type.fields, format)
  return reader => (reader.unsignedVarint() === 0 ? null : decode(reader))
}

function compileValue(type: ValueType, nullable: boolean, format: WireFormat): Decode {
  if (type.kind === 'array') return compileArray(type.element, nullable, format)
  if (type.kind !== 'struct') return (format.flexible ? COMPACT_DECODERS : CLASSIC_DECODERS)[type.kind](nullable)
  const decode = compileStructDecode(type.fields, format)
  return nullable ? reader => (reader.structPresent() ? decode(reader) : null) : decode
}

function compileArray(element: ValueType, nullable: boolean, format: WireFormat): Decode {
  const decode = compileValue(element, false, format)
  const bytesMin = minimumBytes(element, format)
  const { flexible } = format
  return reader => {
    const count = flexible ? reader.compactArrayCount(bytesMin) : reader.arrayCount(bytesMin)
    if (count === -1) {
      if (nullable) return null
      throw new DecodeError('array is null, but must not be', reader.offset)
    }
    // Not preallocated, because the count is untrusted.
    const values: unknown[] = []
    let index = 0
    try {
      for (; index < count; index++) values.push(decode(reader))
    } catch (error) {
      throw withFieldPath(error, `[${index}]`)
    }
    return values
  }
}

type TaggedDecode = (reader: WireReader, target: Members) => void

function compileTagged(versionFields: readonly FieldSpec[], format: WireFormat): TaggedDecode {
  const fieldsByTag = new Map<number, { readonly name: string; readonly decode: Decode }>()
  for (const field of versionFields) {
    if (field.tag !== null) fieldsByTag.set(field.tag, { name: field.name, decode: compileTaggedField(field, format) })
  }
  if (fieldsByTag.size === 0) return reader => reader.skipTaggedFields()
  return (reader, target) => {
    const count = reader.taggedFieldCount()
    for (let index = 0; index < count; index++) {
      const field = fieldsByTag.get(reader.tag())
      if (field === undefined) {
        reader.skip(reader.unsignedVarint())
        continue
      }
      try {
        const outerEnd = reader.enterTag()
        target[field.name] = field.decode(reader)
        reader.leaveTag(outerEnd)
      } catch (error) {
        throw withFieldPath(error, field.name)
      }
    }
  }
}

type PrimitiveDecoders = { readonly [K in PrimitiveKind]: (nullable: boolean) => Decode }

const FIXED_SIZE_DECODERS = {
  boolean: () => reader => reader.boolean(),
  int8: () => reader => reader.int8(),
  int16: () => reader => reader.int16(),
  uint16: () => reader => reader.uint16(),
  int32: () => reader => reader.int32(),
  uint32: () => reader => reader.uint32(),
  int64: () => reader => reader.int64(),
  float64: () => reader => reader.float64(),
  uuid: () => reader => reader.uuid()
} as const satisfies Partial<PrimitiveDecoders>

const CLASSIC_DECODERS: PrimitiveDecoders = {
  ...FIXED_SIZE_DECODERS,
  string: nullable => (nullable ? reader => reader.nullableString() : reader => reader.string()),
  bytes: nullable => (nullable ? reader => reader.nullableBytes() : reader => reader.bytes()),
  records: nullable => (nullable ? reader => reader.nullableRecords() : reader => reader.records())
}

const COMPACT_DECODERS: PrimitiveDecoders = {
  ...FIXED_SIZE_DECODERS,
  string: nullable => (nullable ? reader => reader.compactNullableString() : reader => reader.compactString()),
  bytes: nullable => (nullable ? reader => reader.compactNullableBytes() : reader => reader.compactBytes()),
  records: nullable => (nullable ? reader => reader.compactNullableRecords() : reader => reader.compactRecords())
}

const FIXED_BYTES: { readonly [K in PrimitiveKind]?: number } = {
  boolean: 1,
  int8: 1,
  int16: 2,
  uint16: 2,
  int32: 4,
  uint32: 4,
  int64: 8,
  float64: 8,
  uuid: 16
}

/**
 * The fewest bytes a value can take, at least one, so that an array's count can be rejected before any element is read.
 */
export function minimumBytes(
  type: ValueType,
  format: { readonly version: number; readonly flexible: boolean }
): number {
  if (type.kind === 'struct') {
    let total = format.flexible ? 1 : 0
    for (const field of type.fields) {
      if (field.tag !== null || !includesVersion(field.versions, format.version)) continue
      const nullableStruct = field.type.kind === 'struct' && includesVersion(field.nullable, format.version)
      total += nullableStruct ? 1 : minimumBytes(field.type, format)
    }
    return Math.max(total, 1)
  }
  if (type.kind === 'array') return format.flexible ? 1 : 4
  const fixedBytes = FIXED_BYTES[type.kind]
  if (fixedBytes !== undefined) return fixedBytes
  if (format.flexible) return 1
  return type.kind === 'string' ? 2 : 4
}
