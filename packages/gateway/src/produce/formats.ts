// Turns a request into records, according to its content type.
import { DELAY_HEADER, IDEMPOTENCY_HEADER_PREFIX } from '@streambus/protocol'
import type { IncomingMessage } from '../host.ts'
import { HttpError, quoted } from '../http-error.ts'
import { decoded, invalid } from '../routes.ts'
import type { TopicRequest } from '../topic-request.ts'
import { checkCount, type Header, invalidRecords, type NewRecord, recordTooLarge, textOf } from './new-record.ts'
import { type V2Format, v2Records } from './rest-v2.ts'

const JSON_LINES_TYPE = /^application\/(x-)?(ndjson|jsonl|jsonlines|json-lines)$/
/** Version 1 has the same bodies. Without a format, the records are binary. */
const V2_TYPE = /^application\/vnd\.kafka(?:\.(json|binary|text))?(?:\.v[12])?\+json$/

/** Returns the records, or the steps that parse them. */
export type Parse = (body: Buffer) => NewRecord[] | Generator<void, NewRecord[]>

/** Checks everything but the body, and returns the function that parses the body. Both throw HttpError. */
export function parserOf(topicRequest: TopicRequest): Parse {
  const { responder, query, partition } = topicRequest
  const { batchBytesMax } = topicRequest.topic
  const type = (responder.request.headers['content-type'] ?? '').replace(/;.*/s, '').trim().toLowerCase()
  if (responder.isV2) {
    query.forbid(['key', 'header', 'delay_ms'], 'does not apply to REST v2, whose body has the keys and headers')
    const match = V2_TYPE.exec(type)
    const format = (match?.[1] ?? 'binary') as V2Format
    if (match !== null) return body => v2Records(textOf(body), { format, partition, batchBytesMax })
    const message = `${quoted(type)} is not supported; the REST v2 formats are json, binary and text`
    throw new HttpError('unsupported_media_type', message)
  }
  const keyText = query.text('key')
  const key = keyText === null ? null : Buffer.from(keyText)
  const headers = [...query.all('header').map(headerOf), ...cloudEventHeaders(responder.request)]
  const delayMs = delayOf(topicRequest)
  if (delayMs > 0) headers.push({ key: DELAY_HEADER, value: Buffer.from(String(delayMs)) })
  const recordOf = (value: Buffer): NewRecord => ({ key, value, headers, timestamp: null, partition })
  if (JSON_LINES_TYPE.test(type)) return body => jsonLines(textOf(body), batchBytesMax, recordOf)
  return body => [recordOf(body)]
}

function headerOf(text: string): Header {
  const colonIndex = text.indexOf(':')
  if (colonIndex < 1) throw invalid(`header is ${quoted(text)}: must be NAME:VALUE`)
  if (text.startsWith(IDEMPOTENCY_HEADER_PREFIX)) throw invalid(`the header ${quoted(text)} is reserved`)
  return { key: text.slice(0, colonIndex), value: Buffer.from(text.slice(colonIndex + 1)) }
}

/** Maps a CloudEvent from the binary mode of the HTTP binding to that of the Kafka binding. */
function cloudEventHeaders({ headers }: IncomingMessage): Header[] {
  if (headers['ce-specversion'] === undefined) return []
  // Sorted, so that a retry has the same headers.
  return Object.keys(headers)
    .sort()
    .flatMap(name => {
      const value = headers[name]
      if (name === 'content-type') return { key: name, value: Buffer.from(String(value), 'latin1') }
      if (!name.startsWith('ce-')) return []
      // Node decodes header bytes as Latin-1.
      const text = Buffer.from(String(value), 'latin1')
        .toString()
        .replaceAll(/(%[\da-f]{2})+/gi, decoded)
      return { key: `ce_${name.slice(3)}`, value: Buffer.from(text) }
    })
}

function delayOf({ query, topic: { name, retentionMs } }: TopicRequest): number {
  const delayMs = query.integer('delay_ms')
  if (delayMs === 0 || retentionMs < 0 || delayMs < retentionMs) return delayMs
  throw invalidRecords(
    `topic ${name} would delete the job before it is due; raise its retention.ms from ${retentionMs}`
  )
}

/** Each line is checked, because `curl -d @FILE` removes the line breaks and would store one record. */
function* jsonLines(
  text: string,
  batchBytesMax: number,
  recordOf: (value: Buffer) => NewRecord
): Generator<void, NewRecord[]> {
  const records: NewRecord[] = []
  const lineAt = (index: number): string => `line ${text.slice(0, index).split(/\r\n?|\n/).length}`
  for (const { 0: line, index } of text.matchAll(/[^\r\n]+/g)) {
    yield
    if (line.trim() === '') continue
    if (line.length > batchBytesMax) throw recordTooLarge(lineAt(index))
    checkCount(records.push(recordOf(Buffer.from(line))))
    try {
      JSON.parse(line)
    } catch (error) {
      const hint = records.length === 1 ? '; with curl, send a file with --data-binary' : ''
      throw invalidRecords(`${lineAt(index)} is not one JSON value: ${(error as Error).message}${hint}`)
    }
  }
  return records
}
