// Turns a request into records, according to its content type and its parameters.
import { DELAY_HEADER, IDEMPOTENCY_HEADER_PREFIX } from '@streambus/protocol'
import { HttpError, quoted } from '../http-error.ts'
import { invalid } from '../routes.ts'
import type { TopicRequest } from '../topic-request.ts'
import { type EventMapping, eventMappingOf, itemTypeOf, JSON_BATCH_TYPE } from './cloud-events.ts'
import { type Header, invalidRecords, type Records, textOf } from './new-record.ts'
import { keptHeadersOf } from './request-headers.ts'
import { type V2Format, v2Records } from './rest-v2.ts'
import { arrayItems, jsonLines, type RecordOf, textLines } from './split.ts'

const JSON_LINES_TYPE = /^application\/(x-)?(ndjson|jsonl|jsonlines|json-lines)$/
/** Version 1 has the same bodies. Without a format, the records are binary. */
const V2_TYPE = /^application\/vnd\.kafka(?:\.(json|binary|text))?(?:\.v[12])?\+json$/

/** Parses the records one by one. */
export type Parse = (body: Buffer) => Records

/** Checks everything but the body, and returns the function that parses the body. Both throw HttpError. */
export function parserOf(topicRequest: TopicRequest): Parse {
  const { responder, query, partition } = topicRequest
  const { batchBytesMax } = topicRequest.topic
  const type = (responder.request.headers['content-type'] ?? '').replace(/;.*/s, '').trim().toLowerCase()
  if (responder.isV2) {
    const reason = 'does not apply to REST v2, whose body has the records with their keys and headers'
    query.forbid(['key', 'header', 'keep_headers', 'split', 'delay_ms'], reason)
    const match = V2_TYPE.exec(type)
    const format = (match?.[1] ?? 'binary') as V2Format
    if (match !== null) return body => v2Records(textOf(body), { format, partition, batchBytesMax })
    const message = `${quoted(type)} is not supported; the REST v2 formats are json, binary and text`
    throw new HttpError('unsupported_media_type', message)
  }
  // A kept header may be a signature, which a consumer can verify only with the whole body.
  const isWhole = query.text('keep_headers') !== null
  const event = eventMappingOf(responder.request, isWhole ? type : itemTypeOf(type), batchBytesMax)
  if (isWhole) query.forbid(['split'], 'cannot be combined with keep_headers, which stores the whole body')
  if (event !== null) query.forbid(['split'], 'does not apply to CloudEvents')
  const split = query.choice('split')
  const recordOf = recordMaker(topicRequest, event)
  if (isWhole || event?.isBinary) return body => [recordOf(body)]
  if (split === 'lines') return body => textLines(body, recordOf)
  if (split === 'array' || type === JSON_BATCH_TYPE) return body => arrayItems(body, batchBytesMax, recordOf)
  if (JSON_LINES_TYPE.test(type)) return body => jsonLines(body, batchBytesMax, recordOf)
  return body => [recordOf(body)]
}

function recordMaker(request: TopicRequest, event: EventMapping | null): RecordOf {
  const { query, partition } = request
  const keyText = query.text('key')
  const key = keyText === null ? null : Buffer.from(keyText)
  const headers = [...query.all('header').map(headerOf), ...keptHeadersOf(request), ...(event?.headers ?? [])]
  const reserved = headers.find(header => header.key.startsWith(IDEMPOTENCY_HEADER_PREFIX))
  if (reserved !== undefined) throw invalid(`the header ${quoted(reserved.key)} is reserved`)
  const delayMs = delayOf(request)
  if (delayMs > 0) headers.push({ key: DELAY_HEADER, value: Buffer.from(String(delayMs)) })
  if (event === null) return value => ({ key, value, headers, timestamp: null, partition })
  return (bytes, where = 'the body') => {
    const { key: eventKey, value } = event.fieldsOf(bytes, where)
    return { key: key ?? eventKey, value, headers, timestamp: null, partition }
  }
}

function headerOf(text: string): Header {
  const colonIndex = text.indexOf(':')
  if (colonIndex < 1) throw invalid(`header is ${quoted(text)}: must be NAME:VALUE`)
  return { key: text.slice(0, colonIndex), value: Buffer.from(text.slice(colonIndex + 1)) }
}

function delayOf({ query, topic: { name, retentionMs } }: TopicRequest): number {
  const delayMs = query.integer('delay_ms')
  if (delayMs === 0 || retentionMs < 0 || delayMs < retentionMs) return delayMs
  throw invalidRecords(
    `topic ${name} would delete the job before it is due; raise its retention.ms from ${retentionMs}`
  )
}
