// Parses the produce requests of Confluent's REST Proxy API v2, with Strimzi's text format, timestamps and headers.
import { IDEMPOTENCY_HEADER_PREFIX } from '@streambus/protocol'
import { quoted } from '../http-error.ts'
import { jacksonJson } from './json-key.ts'
import { lengthOutsideStrings, membersOf, outlineOf } from './json-source.ts'
import { type Header, invalidRecords, type NewRecord, type Records, recordTooLarge } from './new-record.ts'

export type V2Format = 'json' | 'binary' | 'text'

type JsonObject = Readonly<Record<string, unknown>>

const RECORD_FIELDS = ['key', 'value', 'partition', 'timestamp', 'headers']
const BASE64 = /^[\w+/-]*={0,2}$/

/** The length limit of the body without its records' objects, which has little more than their separators. */
const OUTLINE_LENGTH_MAX = 4 * 1024 * 1024
/** A JSON escape such as \u0001 takes six characters for one byte. */
const SOURCE_LENGTH_FACTOR = 6

export interface V2Options {
  readonly format: V2Format
  /** The partition in the URL. */
  readonly partition: number | null
  readonly batchBytesMax: number
}

/** Throws HttpError. */
export function* v2Records(text: string, options: V2Options): Records {
  let where = 'the body'
  try {
    const { outline, sources } = yield* outlineOf(text, 3)
    if (outline.length > OUTLINE_LENGTH_MAX) throw invalidRecords('the body must have only "records", of objects')
    const { records: items } = objectOf(JSON.parse(outline), where, ['records'])
    if (!Array.isArray(items)) throw invalidRecords('the body needs "records", an array')
    for (const [index, item] of items.entries()) {
      where = `records[${index}]`
      const source = Array.isArray(item) ? (sources[item[0] as number] as string) : 'null'
      if (isTooLarge(source, options.batchBytesMax)) throw recordTooLarge(where)
      yield recordOf(source, where, options)
    }
    if (sources.length > items.length) throw invalidRecords('the body repeats a field')
  } catch (error) {
    throw error instanceof SyntaxError ? invalidRecords(`${where} is not valid JSON: ${error.message}`) : error
  }
}

function isTooLarge(source: string, batchBytesMax: number): boolean {
  if (source.length <= batchBytesMax) return false
  return source.length > SOURCE_LENGTH_FACTOR * batchBytesMax || lengthOutsideStrings(source) > batchBytesMax
}

function recordOf(source: string, where: string, { format, partition: pathPartition }: V2Options): NewRecord {
  const record = objectOf(JSON.parse(source), where, RECORD_FIELDS)
  const members = format === 'json' ? membersOf(source) : null
  const bytesOf = (name: 'key' | 'value'): Buffer | null => {
    const field = record[name] ?? null
    if (field === null) return null
    if (members === null) return (format === 'text' ? utf8 : base64)(field, `${where}.${name}`)
    return Buffer.from(name === 'key' ? jacksonJson(members.get(name) as string) : (members.get(name) as string))
  }
  const partition = naturalNumber(record['partition'], `${where}.partition`) ?? pathPartition
  if (pathPartition !== null && partition !== pathPartition)
    throw invalidRecords(`${where}.partition differs from the partition in the URL`)
  return {
    key: bytesOf('key'),
    value: bytesOf('value'),
    headers: headersOf(record['headers'] ?? [], `${where}.headers`),
    timestamp: naturalNumber(record['timestamp'], `${where}.timestamp`),
    partition
  }
}

/** Other fields must be null, as generated clients send `value_schema`. Ignoring one would lose its data. */
function objectOf(value: unknown, where: string, fields: readonly string[]): JsonObject {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw invalidRecords(`${where} must be an object with ${fields.join(', ')}`)
  for (const [name, field] of Object.entries(value)) {
    if (field !== null && !fields.includes(name))
      throw invalidRecords(`${where} has the field ${quoted(name)}; it may have only ${fields.join(', ')}`)
  }
  return value as JsonObject
}

function headersOf(headers: unknown, where: string): Header[] {
  if (!Array.isArray(headers)) throw invalidRecords(`${where} must be an array`)
  return headers.map((header: unknown, index) => {
    const { key, value = null } = objectOf(header, `${where}[${index}]`, ['key', 'value'])
    const name = utf8(key, `${where}[${index}].key`).toString()
    if (name.startsWith(IDEMPOTENCY_HEADER_PREFIX)) throw invalidRecords(`the header ${quoted(name)} is reserved`)
    return { key: name, value: value === null ? null : base64(value, `${where}[${index}].value`) }
  })
}

function naturalNumber(value: unknown, where: string): number | null {
  if (value === undefined || value === null) return null
  if (Number.isSafeInteger(value) && (value as number) >= 0) return value as number
  throw invalidRecords(`${where} must be a whole number, 0 or more`)
}

function utf8(value: unknown, where: string): Buffer {
  if (typeof value === 'string' && value.isWellFormed()) return Buffer.from(value)
  throw invalidRecords(`${where} must be a string of valid Unicode`)
}

/** Buffer.from would skip invalid characters. Line breaks are allowed, because the `base64` command inserts them. */
function base64(value: unknown, where: string): Buffer {
  const text = typeof value === 'string' ? value.replaceAll(/[\r\n]/g, '') : null
  if (text !== null && BASE64.test(text) && text.replace(/=+$/, '').length % 4 !== 1) return Buffer.from(text, 'base64')
  throw invalidRecords(`${where} must be a string in base64`)
}
