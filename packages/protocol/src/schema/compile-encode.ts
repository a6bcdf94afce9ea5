// Compiles a message schema into an encoder for one version.
import { EncodeError, withFieldPath } from '../primitives/codec-error.ts'
import { type RecordBytes, WireWriter } from '../primitives/wire-writer.ts'
import { minimumBytes, type WireFormat } from './compile-decode.ts'
import type { FieldSpec, PrimitiveKind, ValueType } from './field.ts'
import { type Members, structEncoder } from './struct-codec.ts'
import { formatVersions, includesVersion } from './versions.ts'

export type Encode = (writer: WireWriter, value: unknown) => void
/** An encoder written as a generator, so that the caller can spread a large message over several event loop turns. */
export type EncodeSteps = (writer: WireWriter, value: unknown) => Generator<void, void>

/** The initial size of the scratch buffer in which a tagged value is encoded, because its size must precede it. */
const TAGGED_SCRATCH_BYTES = 128

/** Builds the encoder of a structure for one version. */
export function compileStructEncode(fields: readonly FieldSpec[], format: WireFormat): Encode {
  const { untagged, encodeRest } = splitFields(fields, format)
  return structEncoder({
    names: untagged.map(field => field.name),
    encoders: untagged.map(field => compileField(field, format)),
    restNames: fields.filter(field => !untagged.includes(field)).map(field => field.name),
    encodeRest
  })
}

/** Like `compileStructEncode`, but yields after each element of the structure's arrays of structures. */
export function compileEncodeSteps(fields: readonly FieldSpec[], format: WireFormat): EncodeSteps {
  const { untagged, encodeRest } = splitFields(fields, format)
  const encoders = untagged.map(field => {
    const { name, type } = field
    const isList = type.kind === 'array' && type.element.kind === 'struct'
    const element = isList ? compileValue(type.element, false, format) : null
    return { name, encode: compileField(field, format), element }
  })

  return function* (writer, value) {
    const members = value as Members
    for (const { name, encode, element } of encoders) {
      const member = members[name]
      try {
        if (element === null || !Array.isArray(member)) encode(writer, member)
        else {
          writeCount(writer, member.length, format)
          for (const item of member) {
            element(writer, item)
            yield
          }
        }
      } catch (error) {
        throw withFieldPath(error, name)
      }
    }
    encodeRest(writer, members)
  }
}

/** Returns the untagged fields, and a function that rejects unsupported fields and writes the tagged ones. */
function splitFields(fields: readonly FieldSpec[], format: WireFormat) {
  const versionFields = fields.filter(field => includesVersion(field.versions, format.version))
  const unsupportedFields = fields.filter(field => !field.ignorable && !versionFields.includes(field))
  const encodeTaggedFields = format.flexible ? compileTagged(versionFields, format) : null
  const encodeRest = (writer: WireWriter, members: Members | null): void => {
    if (members === null) return encodeTaggedFields === null ? undefined : writer.unsignedVarint(0)
    for (const field of unsupportedFields) rejectUnlessFallback(field, members[field.name], format)
    if (encodeTaggedFields !== null) encodeTaggedFields(writer, members)
  }
  return { untagged: versionFields.filter(field => field.tag === null), encodeRest }
}

function writeCount(writer: WireWriter, count: number, { flexible }: WireFormat): void {
  if (flexible) writer.compactArrayCount(count)
  else writer.arrayCount(count)
}

function rejectUnlessFallback(field: FieldSpec, value: unknown, format: WireFormat): void {
  if (value === undefined || isFallback(field, value)) return
  throw new EncodeError(
    `version ${format.version} lacks this field (it has versions ${formatVersions(field.versions)}); leave it out`
  ).within(field.name)
}

function compileField(field: FieldSpec, format: WireFormat): Encode {
  const encode = compileValue(field.type, includesVersion(field.nullable, format.version), format)
  const { fallback } = field
  return (writer, value) => encode(writer, value === undefined ? fallback : value)
}

/** Kafka prefixes a tagged nullable struct with a varint (0 for null), instead of the usual int8 (−1 for null). */
function compileTaggedField(field: FieldSpec, format: WireFormat): Encode {
  const encode = compileField(field, format)
  if (field.type.kind !== 'struct' || !includesVersion(field.nullable, format.version)) return encode
  return (writer, value) => (value === null ? writer.unsignedVarint(0) : encode(writer, value))
}

function compileValue(type: ValueType, nullable: boolean, format: WireFormat): Encode {
  const encode = compileNullable(type, nullable, format)
  if (nullable) return encode
  return (writer, value) => {
    if (value === null) throw new EncodeError(`version ${format.version} does not allow null`)
    encode(writer, value)
  }
}

function compileNullable(type: ValueType, nullable: boolean, format: WireFormat): Encode {
  if (type.kind === 'array') return compileArray(type.element, format)
  if (type.kind !== 'struct') return (format.flexible ? COMPACT_ENCODERS : CLASSIC_ENCODERS)[type.kind]
  const encode = compileStructEncode(type.fields, format)
  if (!nullable) return encode
  return (writer, value) => {
    writer.structPresent(value !== null)
    if (value !== null) encode(writer, value)
  }
}

function compileArray(element: ValueType, format: WireFormat): Encode {
  const encode = compileValue(element, false, format)
  return (writer, value) => {
    const values = value as readonly unknown[] | null
    const count = values === null ? -1 : values.length
    writeCount(writer, count, format)
    let index = 0
    try {
      for (; index < count; index++) encode(writer, (values as readonly unknown[])[index])
    } catch (error) {
      throw withFieldPath(error, `[${index}]`)
    }
  }
}

type TaggedEncode = (writer: WireWriter, members: Members) => void

function compileTagged(versionFields: readonly FieldSpec[], format: WireFormat): TaggedEncode {
  const taggedFields = versionFields
    .filter(field => field.tag !== null)
    .sort((a, b) => (a.tag as number) - (b.tag as number))
    .map(field => ({ field, tag: field.tag as number, encode: compileSizePrefixed(field, format) }))
  if (taggedFields.length === 0) return writer => writer.unsignedVarint(0)
  return (writer, members) => {
    let count = 0
    for (const { field } of taggedFields) if (!isFallback(field, members[field.name])) count++
    writer.unsignedVarint(count)
    if (count === 0) return
    for (const { field, tag, encode } of taggedFields) {
      const value = members[field.name]
      if (isFallback(field, value)) continue
      try {
        writer.unsignedVarint(tag)
        encode(writer, value)
      } catch (error) {
        throw withFieldPath(error, field.name)
      }
    }
  }
}

/** Builds an encoder that writes a tagged value with a size prefix. */
function compileSizePrefixed(field: FieldSpec, format: WireFormat): Encode {
  const encode = compileTaggedField(field, format)
  if (field.type.kind in FIXED_SIZE_ENCODERS) {
    const sizeBytes = minimumBytes(field.type, format)
    return (writer, value) => {
      writer.unsignedVarint(sizeBytes)
      encode(writer, value)
    }
  }
  return (writer, value) => {
    const valueWriter = new WireWriter(TAGGED_SCRATCH_BYTES)
    encode(valueWriter, value)
    writer.unsignedVarint(valueWriter.byteLength)
    for (const chunk of valueWriter.chunks()) writer.raw(chunk)
  }
}

type PrimitiveEncoders = { readonly [K in PrimitiveKind]: Encode }

const FIXED_SIZE_ENCODERS = {
  boolean: (writer, value) => writer.boolean(value as boolean),
  int8: (writer, value) => writer.int8(value as number),
  int16: (writer, value) => writer.int16(value as number),
  uint16: (writer, value) => writer.uint16(value as number),
  int32: (writer, value) => writer.int32(value as number),
  uint32: (writer, value) => writer.uint32(value as number),
  int64: (writer, value) => writer.int64(value as number),
  float64: (writer, value) => writer.float64(value as number),
  uuid: (writer, value) => writer.uuid(value as string)
} as const satisfies Partial<PrimitiveEncoders>

const CLASSIC_ENCODERS: PrimitiveEncoders = {
  ...FIXED_SIZE_ENCODERS,
  string: (writer, value) => writer.nullableString(value as string | null),
  bytes: (writer, value) => writer.nullableBytes(value as Buffer | null),
  records: (writer, value) => writer.records(value as RecordBytes | null)
}

const COMPACT_ENCODERS: PrimitiveEncoders = {
  ...FIXED_SIZE_ENCODERS,
  string: (writer, value) => writer.compactNullableString(value as string | null),
  bytes: (writer, value) => writer.compactNullableBytes(value as Buffer | null),
  records: (writer, value) => writer.compactRecords(value as RecordBytes | null)
}

/** Whether a value is omitted or equals its field's default. */
export function isFallback(field: FieldSpec, value: unknown): boolean {
  if (value === undefined || value === field.fallback) return true
  if (value === null || field.fallback === null) return false
  const { type } = field
  if (type.kind === 'array') return (value as readonly unknown[]).length === 0
  if (type.kind === 'bytes') return (value as Buffer).length === 0
  if (type.kind !== 'struct') return false
  const members = value as Readonly<Record<string, unknown>>
  return type.fields.every(member => isFallback(member, members[member.name]))
}
