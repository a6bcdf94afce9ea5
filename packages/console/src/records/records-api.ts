// The record routes: browse, search and live tail as a stream, produce, and redrive.
import {
  partitionForKey,
  type RecordView,
  readDeadLetterError,
  readDeadLetterOrigin
} from '@streambus/protocol/records'
import { Unpackr } from 'msgpackr/unpack'
import type { BrokerFacts } from '../broker-facts.ts'
import {
  type Caller,
  type ChangeAudit,
  type ConsoleRequest,
  type ConsoleResponse,
  errorResponse,
  isNonNegativeInteger,
  json,
  parseJsonObject
} from '../http.ts'
import { type Decoders, decodeField, decodeRecordField } from './decode.ts'
import { type LogSource, recordStoreOf } from './log-source.ts'
import { readQuery } from './query.ts'
import type {
  Field,
  ProduceBody,
  RecordJson,
  RedriveBody,
  RedriveProgress,
  ScanResult,
  SchemaChoice,
  TransactionStatus
} from './record-json.ts'
import type { RecordStore } from './record-store.ts'
import { type OnFinished, type RedriveRequest, redrive } from './redrive.ts'
import { CURSOR_PREFIX, readCursor } from './redrive-cursor.ts'
import { type ScanSources, scan } from './scan.ts'
import { type SerializerSources, serializeField } from './serialize.ts'

const ROUTE = '/console/api/records'
const LIST_FIELD_BYTES = 4 * 1024
const FULL_FIELD_BYTES = 1024 * 1024
/**
 * The maximum response duration, below the admin port's time limit for streamed responses. The page then resumes from
 * the last cursor.
 */
const RESPONSE_MS_MAX = 240_000
/** By default nginx buffers a response, which would hold back a live tail. */
const STREAM_HEADERS = { 'X-Accel-Buffering': 'no' }

const unpackr = new Unpackr({ useRecords: false })

interface SchemaDecoder {
  /** Why the registry cannot be read. */
  readonly problem?: string
  jsonOf(id: number, bytes: Uint8Array): string | null
  idOfGuid?(guid: string): number | null
}

export interface RecordsSources extends ScanSources, SerializerSources, ChangeAudit {
  readonly facts: BrokerFacts
  readonly logs: RecordStore | LogSource
  /** Why the caller's ACLs deny the operation; null if they allow it. Default: there are no ACLs. */
  readonly topicRefusal?: (operation: 'READ' | 'WRITE', topic: string) => string | null
  /** Records in the audit log that the caller has read the topic. */
  readonly recordsRead?: (caller: Caller, topic: string) => void
  /** The decoder for data that was written with a schema. Null if there are no schemas. */
  readonly schemas: () => Promise<SchemaDecoder | null>
}

export class RecordsApi {
  readonly #store: RecordStore
  readonly #host: RecordsSources

  constructor(sources: RecordsSources) {
    this.#store = recordStoreOf(sources.logs)
    this.#host = sources
  }

  /** A POST has `from` in its body, because the cursor of many partitions is too long for a URL. */
  async search({ query: parameters, body, signal, caller }: ConsoleRequest): Promise<ConsoleResponse> {
    const { from } = parseJsonObject<{ from: unknown }>(body)
    const query = readQuery(typeof from === 'string' ? withFrom(parameters, from) : parameters)
    if (typeof query === 'string') return errorResponse(ROUTE, 400, query)
    const denial = this.#denialOf('READ', query.topic)
    if (denial !== null) return denial
    this.#host.recordsRead?.(caller, query.topic)
    const bytesMax = parameters.get('whole') === '1' ? FULL_FIELD_BYTES : LIST_FIELD_BYTES
    const schemas = await this.#host.schemas()
    const decoders: Decoders = {
      unpack: bytes => unpackr.unpack(bytes) as unknown,
      withSchema: (id, bytes) => schemas?.jsonOf(id, bytes) ?? null,
      idOfGuid: guid => schemas?.idOfGuid?.(guid) ?? null,
      schemaProblem: schemas?.problem
    }
    const mapRecord = (record: RecordView, partition: number, fate: TransactionStatus | null): RecordJson =>
      fate === 'marker'
        ? toMarkerJson(record, partition)
        : { ...toRecordJson(record, partition, bytesMax, decoders), fate }
    return this.#stream(() => scan(query, this.#store, this.#host, mapRecord), signal)
  }

  redrive({ query, body, signal, caller }: ConsoleRequest): ConsoleResponse {
    const request = readRedrive(query, parseJsonObject<RedriveBody>(body))
    if (typeof request === 'string') return errorResponse(ROUTE, 400, request)
    const { topic } = request.query
    const denial = this.#denialOf('READ', topic) ?? this.#denialOf('WRITE', request.to)
    if (denial !== null) return denial
    this.#host.recordsRead?.(caller, topic)
    const audit: OnFinished = (records, unconfirmed) => {
      const details = { from: topic, to: request.to, records, ...(unconfirmed > 0 && { unconfirmed }) }
      if (records + unconfirmed > 0) this.#host.changed('records sent again', caller, details)
    }
    return this.#stream(() => redrive(request, this.#store, this.#host, audit), signal)
  }

  async produce({ body, caller }: ConsoleRequest): Promise<ConsoleResponse> {
    const input = parseProduceBody(body)
    if (input === null) return errorResponse(ROUTE, 400, 'The request body is not a valid record.')
    const { topic } = input
    const denial = this.#denialOf('WRITE', topic)
    if (denial !== null) return denial
    const count = this.#store.partitionCount(topic)
    if (count === null) return errorResponse(ROUTE, 404, `The topic ${topic} does not exist.`)
    if (input.partition !== null && input.partition >= count)
      return errorResponse(
        ROUTE,
        409,
        `The topic ${topic} has no partition ${input.partition}; the last is ${count - 1}.`
      )
    const key = await serializeField(this.#host, input, 'key')
    if ('problem' in key) return errorResponse(ROUTE, key.status, key.problem)
    const value = await serializeField(this.#host, input, 'value')
    if ('problem' in value) return errorResponse(ROUTE, value.status, value.problem)
    const headers = input.headers.map(({ name, value: text }) => ({
      key: name,
      value: text === null ? null : Buffer.from(text)
    }))
    const records = [{ key: key.bytes, value: value.bytes, headers }]
    const partition = input.partition ?? (key.bytes === null ? 0 : partitionForKey(key.bytes, count))
    try {
      const producerId = await this.#store.newProducerId()
      const producer = producerId === null ? null : { producerId, baseSequence: 0 }
      const result = await this.#store.append({ topic, partition, records, producer })
      if (result.kind === 'written') {
        this.#host.changed('record written', caller, { topic, partition, offset: result.baseOffset })
        return json(ROUTE, { partition, offset: result.baseOffset, keySchema: key.schema, valueSchema: value.schema })
      }
      const write = `The write to partition ${partition} of ${topic}`
      if (result.kind !== 'unconfirmed') return errorResponse(ROUTE, 409, `${write} failed: ${result.reason}.`)
      this.#host.changed('record write not confirmed', caller, { topic, partition })
      return errorResponse(
        ROUTE,
        409,
        `${write} is not confirmed: ${result.reason}. Look for the record before you retry.`
      )
    } catch (error) {
      return errorResponse(ROUTE, 409, (error as Error).message)
    }
  }

  #denialOf(operation: 'READ' | 'WRITE', topic: string): ConsoleResponse | null {
    const reason = this.#host.topicRefusal?.(operation, topic) ?? null
    return reason === null ? null : errorResponse(ROUTE, 403, reason)
  }

  #stream(
    startStream: () => AsyncIterable<ScanResult<RecordJson> | RedriveProgress>,
    signal: AbortSignal
  ): ConsoleResponse {
    return streamLines(startStream, { host: this.#host, signal, route: ROUTE })
  }
}

/** Newline-delimited JSON; an error is the last line. */
export function streamLines(
  startStream: () => AsyncIterable<object>,
  { host, signal, route }: { readonly host: RecordsSources; readonly signal: AbortSignal; readonly route: string }
): ConsoleResponse {
  const untilMs = host.monotonicMs() + RESPONSE_MS_MAX
  async function* lines(): AsyncGenerator<string, void> {
    try {
      for await (const part of startStream()) {
        yield `${JSON.stringify(part)}\n`
        if (signal.aborted || host.monotonicMs() > untilMs) return
      }
    } catch (error) {
      // Report no error during a shutdown: the page resumes from its last cursor.
      if (host.facts.status() !== 'running') return
      yield `${JSON.stringify({ problem: (error as Error).message })}\n`
    }
  }
  const contentType = 'application/x-ndjson'
  return { status: 200, contentType, text: '', stream: lines(), headers: STREAM_HEADERS, route }
}

/** Parses a redrive request, or returns an error message. The cursor is in the body or in the `from` parameter. */
function readRedrive(parameters: URLSearchParams, body: Partial<RedriveBody>): RedriveRequest | string {
  const from = parameters.get('from') ?? ''
  const { cursor = from.startsWith(CURSOR_PREFIX) ? from : undefined, skip = null, durationMs = RESPONSE_MS_MAX } = body
  const query = readQuery(cursor === undefined ? parameters : withFrom(parameters, ''))
  if (typeof query === 'string') return query
  const perSecond = Number(parameters.get('rate') ?? 100)
  if (!(perSecond >= 1 && perSecond <= 1_000)) return 'The rate must be 1 to 1,000 records per second.'
  const resume = typeof cursor === 'string' ? readCursor(cursor) : null
  if (cursor !== undefined && resume === null) return 'The cursor is invalid.'
  if (skip !== null && !(isNonNegativeInteger(skip.partition) && isNonNegativeInteger(skip.offset)))
    return 'The record to skip is invalid.'
  if (!isNonNegativeInteger(durationMs)) return 'The duration must be a non-negative integer.'
  const to = parameters.get('to') ?? ''
  return { query, to, perSecond, isDryRun: parameters.get('dry') !== '0', resume, skip, durationMs }
}

function withFrom(parameters: URLSearchParams, from: string): URLSearchParams {
  const copy = new URLSearchParams(parameters)
  copy.set('from', from)
  return copy
}

function toRecordJson(
  record: RecordView,
  partition: number,
  bytesMax: number,
  decoders: Decoders
): Omit<RecordJson, 'fate'> {
  const { headers } = record
  const isShort = headers.every(
    ({ key, value }) => !key.startsWith('__dlq.') || (value?.length ?? 0) <= LIST_FIELD_BYTES
  )
  const origin = isShort ? readDeadLetterOrigin(headers) : null
  return {
    ...(origin !== null && { deadLetter: { ...origin, ...readDeadLetterError(headers) } }),
    partition,
    offset: record.offset,
    timeMs: record.timestamp,
    key: decodeRecordField(record, 'key', bytesMax, decoders),
    value: decodeRecordField(record, 'value', bytesMax, decoders),
    headers: headers.map(({ key, value }) => ({ name: key, value: decodeField(value, bytesMax, decoders) }))
  }
}

/** The key of a control record is an int16 version and an int16 type: 0 is an abort, 1 a commit. */
function toMarkerJson({ key, offset, timestamp, valueBytes }: RecordView, partition: number): RecordJson {
  const type = key !== null && key.length >= 4 ? key.readInt16BE(2) : -1
  const text = ['A transaction was aborted', 'A transaction was committed'][type] ?? `A marker of type ${type}`
  const value: Field = { kind: 'text', text, bytes: Math.max(0, valueBytes), isCut: false }
  return { partition, offset, timeMs: timestamp, fate: 'marker', key: null, value, headers: [] }
}

function parseProduceBody(text: string): ProduceBody | null {
  const body = parseJsonObject<ProduceBody>(text)
  const { topic, partition = null, key = null, value = null, headers = [], keySchema = {}, valueSchema = {} } = body
  const isChoice = (choice: SchemaChoice | null): boolean =>
    choice === null || (typeof choice === 'object' && Object.values(choice).every(each => typeof each === 'string'))
  const isText = (each: unknown): boolean => each === null || typeof each === 'string'
  const isValid =
    typeof topic === 'string' &&
    (partition === null || isNonNegativeInteger(partition)) &&
    isText(key) &&
    isText(value) &&
    isChoice(keySchema) &&
    isChoice(valueSchema) &&
    Array.isArray(headers) &&
    headers.every(header => typeof header?.name === 'string' && isText(header.value))
  return isValid ? { topic, partition, key, value, headers, keySchema, valueSchema } : null
}
