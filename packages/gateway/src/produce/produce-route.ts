// Handles a POST of records. The status is 200 only if every record is committed.

import { freeBuffer } from '@streambus/base'
import type { MemoryBudget } from '@streambus/base/budget'
import { slicedResultOrSync } from '@streambus/base/scheduling'
import type { GatewayHost, Topic } from '../host.ts'
import { HttpError } from '../http-error.ts'
import type { TopicRequest } from '../topic-request.ts'
import { Admission, overloaded, Reservation } from './admission.ts'
import { codecOf, decompressed, receiveBody } from './body.ts'
import { parserOf } from './formats.ts'
import { idempotencyKeyOf } from './idempotency.ts'
import { type SplitRequest, split } from './parts.ts'
import { type RecordResult, SLICE_MS, Writer } from './writer.ts'

/** A body below this size is parsed without waiting for its turn (see `takeTurn`), because it has few records. */
const SMALL_BODY_BYTES = 4096
/** Each record repeats the key and the headers of the URL, so the product of both lengths must be small too. */
const SMALL_LENGTH_PRODUCT = 1024 * 1024
const V2_PERMANENT_ERROR = 50002
const V2_RETRIABLE_ERROR = 50003
const OTHER_RECORD_FAILED = 'not stored, because another record of the request has failed'

export class ProduceRoute {
  readonly #host: GatewayHost
  readonly #writer: Writer
  readonly #admission: Admission

  constructor(host: GatewayHost, budget: MemoryBudget) {
    this.#host = host
    this.#writer = new Writer(host)
    this.#admission = new Admission(budget, host.clock)
  }

  /** Rejects with HttpError. */
  async handle(request: TopicRequest): Promise<void> {
    const { responder, query, call, topic } = request
    const isAsync = query.choice('async') === 'true'
    const reservation = new Reservation(this.#admission)
    let results: Iterable<RecordResult>
    try {
      results = await this.#writer.write(call, topic.name, await this.#readRecords(request, reservation))
    } finally {
      reservation.release()
    }
    const { fields, error } = summaryOf(results, responder.isV2)
    if (error !== null) throw error
    if (isAsync) responder.send(204, '')
    else responder.json(200, fields)
  }

  async #readRecords(request: TopicRequest, reservation: Reservation): Promise<SplitRequest> {
    const { responder, call } = request
    const { clock } = this.#host
    const parse = parserOf(request)
    const idempotencyKey = idempotencyKeyOf(request)
    const codec = codecOf(responder.request)
    let body = await receiveBody(responder, codec, reservation)
    // The topic may have changed while the body arrived.
    const topic = this.#host.topic(request.topic.name) ?? request.topic
    const isPlaced = request.partition !== null || request.query.text('key') !== null
    const hashed =
      idempotencyKey === null || isPlaced ? null : await this.#writer.hashedPartition(topic, idempotencyKey)
    const smallBytesMax = Math.min(SMALL_BODY_BYTES, SMALL_LENGTH_PRODUCT / (responder.request.url?.length ?? 1))
    const isSmall = codec === 'none' && body.length <= smallBytesMax
    if (!isSmall) await reservation.takeTurn()
    if (codec !== 'none') body = await decompressed(body, codec)
    const startedMs = clock.monotonicMs()
    let { length: bytes } = body
    try {
      const keylessPartition = (): number => this.#keylessPartition(topic, hashed)
      const steps = split(parse(body), { topic, body, idempotencyKey, keylessPartition, nowMs: clock.wallMs() })
      const records = await slicedResultOrSync(clock, steps, SLICE_MS)
      if (reservation.tryResize(records.memoryBytes)) reservation.endTurn()
      else if (isSmall) throw overloaded()
      // A request that does not fit keeps the turn until it is stored, so that only one exceeds the limit.
      reservation.resize(records.memoryBytes)
      bytes = records.bytes
      if (!records.refersToBody) freeBuffer(body)
      return records
    } finally {
      call.charge(bytes, clock.monotonicMs() - startedMs)
    }
  }

  #keylessPartition(topic: Topic, hashed: number | HttpError | null): number {
    if (hashed instanceof HttpError) throw hashed
    return hashed ?? this.#writer.stickyPartition(topic)
  }
}

/** The fields of the response, and the error that decides its status. */
function summaryOf(results: Iterable<RecordResult>, isV2: boolean): { fields: object; error: HttpError | null } {
  const entries: object[] = []
  let cause: HttpError | null = null
  let storedCount = 0
  for (const result of results) {
    entries.push(isV2 ? v2Result(result) : ownResult(result))
    if (result.offset !== null) storedCount++
    if (cause === null || (result.error?.code === 'uncertain' && cause.code !== 'uncertain')) cause = result.error
  }
  const fields = isV2 ? { offsets: entries, key_schema_id: null, value_schema_id: null } : { records: entries }
  if (cause === null) return { fields, error: null }
  const summary = storedCount === 0 ? '' : `; ${storedCount} of the ${entries.length} records are stored`
  return { fields, error: new HttpError(cause.code, cause.message + summary, { errorName: cause.errorName, fields }) }
}

function ownResult({ partition, offset, isDuplicate, error }: RecordResult): object {
  if (offset !== null) return { partition, offset, status: isDuplicate ? 'duplicate' : 'stored' }
  const status = error?.code === 'uncertain' ? 'uncertain' : 'not_stored'
  return { partition, offset, status, message: error?.message ?? OTHER_RECORD_FAILED }
}

function v2Result({ partition, offset, error }: RecordResult): object {
  if (offset !== null) return { partition, offset, error_code: null, error: null }
  const code = (error?.isRetriable ?? true) ? V2_RETRIABLE_ERROR : V2_PERMANENT_ERROR
  return { partition, offset, error_code: code, error: error?.message ?? OTHER_RECORD_FAILED }
}
