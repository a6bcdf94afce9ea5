// Validates a payload against a Protobuf schema. Unknown fields are skipped, as in every Protobuf parser.

import type { PayloadReader } from '../payload-reader.ts'
import { allFields, type ProtoField, type ProtoMessage, SCALARS, wireTypeOf } from './model.ts'
import { type ProtoTypes, qualifiedName } from './types.ts'

const VARINT = 0
const FIXED_64 = 1
const LENGTH_DELIMITED = 2
const GROUP = 3
const GROUP_END = 4
const FIXED_32 = 5

/** Caches each message's fields by number, so that the map is not rebuilt for every record. */
const FIELD_CACHE = new WeakMap<
  ProtoMessage,
  { all: ReadonlyMap<number, ProtoField>; required: readonly ProtoField[] }
>()

interface Scope {
  readonly types: ProtoTypes
  readonly message: ProtoMessage
  readonly fullName: string
}

export interface IndexedMessage extends Scope {
  /** Whether the indexes may select the wrong message, because implicit map entries or groups can shift them. */
  readonly isAmbiguous: boolean
}

/** Throws PayloadProblem if the message indexes or the payload do not match the schema. */
export function checkProtobuf(types: ProtoTypes, reader: PayloadReader): void {
  checkMessage(readIndexes(types, reader), reader)
}

/** Checks all remaining bytes. Throws PayloadProblem. */
export function checkMessage(scope: Scope, reader: PayloadReader): void {
  readMessage(scope, reader, { end: 0, group: 0 })
}

/** Reads the message indexes that serializers write before the payload. Throws PayloadProblem. */
export function readIndexes(types: ProtoTypes, reader: PayloadReader): IndexedMessage {
  const count = Number(reader.zigZag())
  if (count < 0 || count > reader.remaining) reader.fail(`invalid number of message indexes: ${count}`)
  // An empty index list means the first message.
  const indexes = count === 0 ? [0] : Array.from({ length: count }, () => Number(reader.zigZag()))
  let candidates = types.file.messages
  let fullName = types.file.package
  let message: ProtoMessage | undefined
  let isAmbiguous = false
  for (const index of indexes) {
    if (message !== undefined && index > 0) {
      isAmbiguous ||= message.fields.some(
        ({ map, entry, group }) => group !== null || (map !== null && entry === undefined)
      )
    }
    message = candidates[index]
    if (message === undefined) return reader.fail(`the schema has no message ${indexes.join('.')}`)
    fullName = qualifiedName(fullName, message.name)
    candidates = message.messages
  }
  return { types, message: message as ProtoMessage, fullName, isAmbiguous }
}

function fieldsOf(message: ProtoMessage): NonNullable<ReturnType<typeof FIELD_CACHE.get>> {
  let cachedFields = FIELD_CACHE.get(message)
  if (cachedFields === undefined) {
    const all = new Map(allFields(message).map(({ field }) => [field.number, field]))
    cachedFields = { all, required: message.fields.filter(({ label }) => label === 'required') }
    FIELD_CACHE.set(message, cachedFields)
  }
  return cachedFields
}

/** Reads fields until `end` bytes remain. `group` is the field number of the group being read, or 0 for a message. */
function readMessage(
  scope: Scope,
  reader: PayloadReader,
  { end, group }: { readonly end: number; readonly group: number }
): void {
  const { all: fields, required } = fieldsOf(scope.message)
  const seenNumbers = new Set<number>()
  while (reader.remaining > end) {
    const tag = reader.varint()
    const number = Number(tag >> 3n)
    const wireType = Number(tag & 7n)
    if (number === 0) reader.fail('field number 0')
    if (wireType === GROUP_END) {
      if (number !== group) reader.fail(`end tag of group ${number} without a start tag`)
      return
    }
    seenNumbers.add(number)
    const field = fields.get(number)
    reader.withPath(field?.name ?? number, () => {
      if (field === undefined) skipValue(reader, wireType, number)
      else readField(field, { scope, wireType }, reader)
    })
  }
  if (group !== 0) reader.fail('unexpected end of data in a group')
  if (reader.remaining < end) reader.fail('a field is longer than its message')
  for (const { name, number } of required) {
    if (!seenNumbers.has(number)) reader.fail(`${name} is required and missing`)
  }
}

function readField(
  field: ProtoField,
  { scope, wireType }: { readonly scope: Scope; readonly wireType: number },
  reader: PayloadReader
): void {
  if (field.group !== null) {
    const group = { ...scope, message: field.group, fullName: qualifiedName(scope.fullName, field.group.name) }
    if (wireType !== GROUP) reader.fail(`invalid wire type ${wireType} for a group`)
    return readMessage(group, reader, { end: 0, group: field.number })
  }
  const fieldType = field.map === null ? scope.types.find(field.type, scope.fullName) : undefined
  // Skip a value that cannot be validated because its type comes from an unregistered import.
  if (field.map === null && fieldType === undefined && !SCALARS.includes(field.type))
    return skipValue(reader, wireType, field.number)
  // In Protobuf Editions, `features.message_encoding = DELIMITED` encodes a message field as a group.
  if (fieldType?.kind === 'message' && wireType === GROUP && /^\d/.test(scope.types.file.syntax ?? '')) {
    return readMessage({ ...scope, message: fieldType.message, fullName: fieldType.fullName }, reader, {
      end: 0,
      group: field.number
    })
  }
  const isMessage = field.map !== null || fieldType?.kind === 'message'
  const expectedWireType = isMessage ? LENGTH_DELIMITED : wireTypeOf(field.type)
  const isPacked = wireType === LENGTH_DELIMITED && expectedWireType !== LENGTH_DELIMITED && field.label === 'repeated'
  if (wireType !== expectedWireType && !isPacked) reader.fail(`invalid wire type ${wireType} for ${field.type}`)
  if (wireType !== LENGTH_DELIMITED) return skipValue(reader, wireType, field.number)
  const length = Number(reader.varint())
  if (length > reader.remaining)
    reader.fail(`unexpected end of data: ${length} bytes expected, ${reader.remaining} left`)
  const end = reader.remaining - length
  if (isPacked) while (reader.remaining > end) skipValue(reader, expectedWireType, field.number)
  else if (fieldType?.kind === 'message') {
    readMessage({ types: scope.types, message: fieldType.message, fullName: fieldType.fullName }, reader, {
      end,
      group: 0
    })
  } else if (field.type === 'string') reader.text(length)
  else reader.skip(length)
  if (reader.remaining !== end) reader.fail('a value is longer than its field')
}

function skipValue(reader: PayloadReader, wireType: number, number: number): void {
  switch (wireType) {
    case VARINT:
      return void reader.varint()
    case FIXED_64:
      return reader.skip(8)
    case LENGTH_DELIMITED:
      return reader.skip(Number(reader.varint()))
    case FIXED_32:
      return reader.skip(4)
    case GROUP:
      return skipGroup(reader, number)
    default:
      reader.fail(`invalid wire type ${wireType}`)
  }
}

function skipGroup(reader: PayloadReader, group: number): void {
  for (;;) {
    const tag = reader.varint()
    const number = Number(tag >> 3n)
    if ((tag & 7n) === BigInt(GROUP_END))
      return number === group ? undefined : reader.fail(`end tag of group ${number} without a start tag`)
    reader.withPath(number, () => skipValue(reader, Number(tag & 7n), number))
  }
}
