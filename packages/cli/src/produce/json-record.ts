// Parses records from lines of JSON, as `consume --json` prints them.
import type { Header } from '@streambus/client'
import { InputError } from '../errors.ts'
import { compactTimeAmbiguity, parseTimestamp } from '../time-text.ts'
import { duplicateField } from './duplicate-field.ts'

export interface JsonRecord {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly Header[]
  /** The record's timestamp in milliseconds, or null to use the current time. */
  readonly timestamp: number | null
  /** The record's original partition; null if absent. */
  readonly partition: number | null
}

const FIELD_NAMES = new Set(
  ['topic', 'partition', 'offset', 'timestamp', 'time'].concat('key', 'keyBase64', 'value', 'valueBase64', 'headers')
)
const HEADER_NAMES = new Set(['name', 'value', 'valueBase64'])
const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}(?:==)?|[A-Za-z0-9+/]{3}=?)?$/

/** Throws InputError. */
export function parseJsonRecord(text: string): JsonRecord {
  const record = objectOf(parse(text), 'the line')
  rejectUnknownFields(record, FIELD_NAMES)
  const duplicate = duplicateField(text)
  if (duplicate !== null) throw new InputError(`has the field ${JSON.stringify(duplicate)} twice; keep one of them`)
  if (!('value' in record) && !('valueBase64' in record)) {
    throw new InputError('has neither "value" nor "valueBase64"; use "value": null for a tombstone')
  }
  const { headers = [] } = record
  if (!Array.isArray(headers)) throw new InputError('"headers" is not a list of {"name": …, "value": …}')
  return {
    key: bytesOf(record, 'key'),
    value: bytesOf(record, 'value'),
    headers: headers.map(headerOf),
    timestamp: timestampOf(record),
    partition: integerOf(record, 'partition', 0)
  }
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new InputError(`is not JSON: ${(error as Error).message}`)
  }
}

function objectOf(value: unknown, subject: string): Record<string, unknown> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>
  throw new InputError(`${subject} is not an object such as {"key": "k", "value": "v"}`)
}

/** Rejects unknown fields, because the value of a misspelled field would be lost silently. */
function rejectUnknownFields(record: Record<string, unknown>, fieldNames: ReadonlySet<string>): void {
  const unknownField = Object.keys(record).find(name => !fieldNames.has(name))
  if (unknownField === undefined) return
  throw new InputError(
    `has the unknown field ${JSON.stringify(unknownField)}; expected one of ${[...fieldNames].join(', ')}`
  )
}

function headerOf(value: unknown): Header {
  const header = objectOf(value, 'a header')
  rejectUnknownFields(header, HEADER_NAMES)
  if (typeof header['name'] !== 'string') throw new InputError('a header has no "name"')
  return { key: header['name'], value: bytesOf(header, 'value') }
}

function bytesOf(record: Record<string, unknown>, name: string): Buffer | null {
  const text = record[name] ?? null
  const base64 = record[`${name}Base64`] ?? null
  if (text !== null && base64 !== null) throw new InputError(`has both "${name}" and "${name}Base64"; keep one of them`)
  if (base64 !== null) {
    if (typeof base64 === 'string' && BASE64.test(base64)) return Buffer.from(base64, 'base64')
    throw new InputError(`"${name}Base64" is not Base64`)
  }
  if (text === null) return null
  if (typeof text === 'string' && text.isWellFormed()) return Buffer.from(text)
  if (typeof text === 'string')
    throw new InputError(`"${name}" contains an unpaired surrogate, which UTF-8 cannot encode`)
  throw new InputError(`"${name}" is not a string; convert it, for example with jq -c '.${name} |= tojson'`)
}

/**
 * Reads `timestamp`, or else `time`. If both are present, as in the output of `consume`, a numeric `timestamp` is
 * always in milliseconds (−1 for none). Otherwise the unit is inferred from the number of digits.
 */
function timestampOf(record: Record<string, unknown>): number | null {
  const { timestamp = null, time = null } = record
  if (typeof timestamp === 'number' && (time !== null || timestamp < 0)) return integerOf(record, 'timestamp', -1)
  const rawTime = timestamp ?? time
  if (rawTime === null) return null
  const text = typeof rawTime === 'string' || typeof rawTime === 'number' ? `${rawTime}` : ''
  const timestampMs = parseTimestamp(text)
  if (timestampMs !== null) return timestampMs
  const name = timestamp === null ? 'time' : 'timestamp'
  const expected = 'expected a time such as 2026-11-01T12:00Z, or Unix time in seconds or milliseconds'
  throw new InputError(`"${name}" is ${JSON.stringify(rawTime)}; ${compactTimeAmbiguity(text) ?? expected}`)
}

function integerOf(record: Record<string, unknown>, name: string, min: number): number | null {
  const value = record[name] ?? null
  if (value === null) return null
  if (Number.isSafeInteger(value) && (value as number) >= min) return value as number
  throw new InputError(`"${name}" is ${JSON.stringify(value)}; expected an integer of ${min} or more`)
}
