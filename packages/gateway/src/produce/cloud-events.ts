// Maps CloudEvents from the three modes of their HTTP binding to the two modes of their Kafka binding.
import { isUtf8 } from 'node:buffer'
import type { IncomingMessage } from '../host.ts'
import { decoded } from '../routes.ts'
import { type Header, invalidRecords, type NewRecord, parsedJson, textOf } from './new-record.ts'

const EVENT_TYPE_PREFIX = 'application/cloudevents'
const JSON_EVENT_TYPE = `${EVENT_TYPE_PREFIX}+json`
export const JSON_BATCH_TYPE = `${EVENT_TYPE_PREFIX}-batch+json`

const QUOTED_STRING = /^"((?:[^"\\]|\\.)*)"$/s
const URI_HEADERS = ['ce-source', 'ce-dataschema']
/** Checks only the characters, of RFC 3986. */
const URI = /^(?:[\w.~:/?#[\]@!$&'()*+,;=-]|%[\da-f]{2})*$/i

export interface EventMapping {
  /** In binary mode, the attributes are in headers and the body is the data of exactly one event. */
  readonly isBinary: boolean
  readonly headers: readonly Header[]
  /** `where` names the value in an error. Throws HttpError. */
  readonly fieldsOf: (value: Buffer, where: string) => Pick<NewRecord, 'key' | 'value'>
}

/** Null if the request has no CloudEvents. `type` is the media type of each record's value. Throws HttpError. */
export function eventMappingOf(request: IncomingMessage, type: string, batchBytesMax: number): EventMapping | null {
  if (!type.startsWith(EVENT_TYPE_PREFIX))
    return request.headers['ce-specversion'] === undefined ? null : binaryMapping(request)
  const parameters = /;.*/s.exec(request.headers['content-type'] ?? '')?.[0] ?? ''
  // The body has all attributes. Python's SDK would take a record with copies in ce_* headers for binary mode.
  const headers = [{ key: 'content-type', value: Buffer.from(type + parameters, 'latin1'), mayDifferInRetry: true }]
  const fieldsOf: EventMapping['fieldsOf'] = (value, where) => ({
    key: type === JSON_EVENT_TYPE ? partitionKeyOf(parsedJson(textOf(value), where, batchBytesMax), where) : null,
    value
  })
  return { isBinary: false, headers, fieldsOf }
}

/** The media type of the items of a body. */
export function itemTypeOf(type: string): string {
  return type === JSON_BATCH_TYPE ? JSON_EVENT_TYPE : type
}

function binaryMapping(request: IncomingMessage): EventMapping {
  // Sorted, so that a retry has the same headers.
  const headers = Object.keys(request.headers)
    .sort()
    .flatMap(name => {
      const value = String(request.headers[name])
      if (name === 'content-type') return { key: name, value: Buffer.from(value, 'latin1') }
      return name.startsWith('ce-') ? { key: `ce_${name.slice(3)}`, value: Buffer.from(attributeOf(name, value)) } : []
    })
  const partitionKey = headers.find(({ key }) => key === 'ce_partitionkey')?.value
  const key = partitionKey?.length ? partitionKey : null
  return { isBinary: true, headers, fieldsOf: data => ({ key, value: data.length === 0 ? null : data }) }
}

/** The binding requires percent-encoding, but the SDKs for Java, Go and JavaScript send attributes as they are. */
function attributeOf(headerName: string, latin1: string): string {
  const bytes = Buffer.from(latin1, 'latin1')
  const text = isUtf8(bytes) ? bytes.toString() : latin1
  const unquoted = QUOTED_STRING.exec(text)?.[1]?.replaceAll(/\\(.)/gs, '$1') ?? text
  const attribute = unquoted.replaceAll(/(%[\da-f]{2})+/gi, decoded)
  // If decoding ruins a URI, the escapes are the URI's own. Java's SDK could not read the event without them.
  return URI_HEADERS.includes(headerName) && !URI.test(attribute) && URI.test(unquoted) ? unquoted : attribute
}

function partitionKeyOf(event: unknown, where: string): Buffer | null {
  if (typeof event !== 'object' || event === null || Array.isArray(event))
    throw invalidRecords(`${where} must be a JSON object, because the Content-Type is that of CloudEvents`)
  const key = ('partitionkey' in event ? event.partitionkey : null) ?? ''
  if (typeof key === 'string' || typeof key === 'number' || typeof key === 'boolean')
    return key === '' ? null : Buffer.from(String(key))
  throw invalidRecords(`the partitionkey of ${where} must be a string`)
}
