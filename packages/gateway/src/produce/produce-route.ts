// Handles a POST of records. The status is 200 only if every record is committed.
import { slicedResultOrSync } from '@streambus/base/scheduling'
import type { GatewayHost, Topic } from '../host.ts'
import { HttpError } from '../http-error.ts'
import { BODIES_BYTES_MAX, BODY_BYTES_MAX } from '../limits.ts'
import { invalid } from '../routes.ts'
import type { TopicRequest } from '../topic-request.ts'
import { BodyMemory, Reservation, readBody } from './body.ts'
import { parserOf } from './formats.ts'
import { idempotencyKeyOf, requestDigestOf } from './idempotency.ts'
import { invalidRecords, type NewRecord } from './new-record.ts'
import { type RecordResult, SLICE_MS, sizeOf, Writer } from './writer.ts'

/** The approximate size of the objects that a record needs until its response. */
const RECORD_MEMORY_BYTES = 400
const HEADER_MEMORY_BYTES = 50
/** The size limit of one request's records. Each record of a batch repeats the key and the headers of the URL. */
const RECORDS_BYTES_MAX = BODIES_BYTES_MAX - 2 * BODY_BYTES_MAX
/** Such a body has too few records to need a turn of its own. */
const SMALL_BODY_BYTES = 4096
const V2_PERMANENT_ERROR = 50002
const V2_RETRIABLE_ERROR = 50003
const OTHER_RECORD_FAILED = 'not stored, because another record of the request has failed'

export class ProduceRoute {
  readonly #host: GatewayHost
  readonly #writer: Writer
  readonly #memory: BodyMemory

  constructor(host: GatewayHost) {
    this.#host = host
    this.#writer = new Writer(host)
    this.#memory = new BodyMemory(host.clock)
  }

  /** Rejects with HttpError. */
  async handle(request: TopicRequest): Promise<void> {
    const { responder, query } = request
    const asyncText = query.text('async') ?? 'false'
    if (asyncText !== 'true' && asyncText !== 'false') throw invalid('async must be true or false')
    const reservation = new Reservation(this.#memory)
    let results: readonly RecordResult[]
    try {
      results = await this.#write(request, reservation)
    } finally {
      reservation.release()
    }
    const fields = responder.isV2
      ? { offsets: results.map(v2Result), key_schema_id: null, value_schema_id: null }
      : { records: results.map(ownResult) }
    const failed =
      results.find(({ error }) => error?.code === 'uncertain') ?? results.find(({ error }) => error !== null)
    if (failed?.error) throw requestError(failed.error, results, fields)
    if (asyncText === 'true') responder.send(204, '')
    else responder.json(200, fields)
  }

  async #write(request: TopicRequest, reservation: Reservation): Promise<readonly RecordResult[]> {
    const { responder, call } = request
    const { clock } = this.#host
    const parse = parserOf(request)
    const key = idempotencyKeyOf(request)
    const body = await readBody(responder.request, reservation)
    const parseAndReserve = async (): Promise<readonly NewRecord[]> => {
      const startedMs = clock.monotonicMs()
      let bytes = body.length
      try {
        const parsed = parse(body)
        const records = Array.isArray(parsed) ? parsed : await slicedResultOrSync(clock, parsed, SLICE_MS)
        bytes = reserve(reservation, records)
        return records
      } finally {
        call.charge(bytes, clock.monotonicMs() - startedMs)
      }
    }
    const records = await (body.length <= SMALL_BODY_BYTES ? parseAndReserve() : this.#memory.expand(parseAndReserve))
    // The window of an idempotency key starts at its record's timestamp.
    if (key !== null && records.some(({ timestamp }) => timestamp !== null))
      throw invalidRecords('a request with an Idempotency-Key cannot set timestamps; put the time into a header')
    const idempotency = key === null ? null : { key, requestDigest: requestDigestOf(body, records[0]) }
    // The topic may have changed while the body arrived.
    const topic = this.#host.topic(request.topic.name) ?? request.topic
    checkPartitions(topic, records)
    return await this.#writer.write({ call, topic, records, idempotency })
  }
}

/** Reserves the records' memory, and returns their size in a batch. */
function reserve(reservation: Reservation, records: readonly NewRecord[]): number {
  let [bytes, overheadBytes] = [0, 0]
  for (const record of records) {
    bytes += sizeOf(record)
    overheadBytes += RECORD_MEMORY_BYTES + record.headers.length * HEADER_MEMORY_BYTES
    if (bytes + overheadBytes > RECORDS_BYTES_MAX)
      throw new HttpError('too_large', 'the records are too large with their keys and headers; send fewer per request')
  }
  const error = reservation.add(bytes + overheadBytes)
  if (error !== null) throw error
  return bytes
}

function checkPartitions({ name, partitionCount }: Topic, records: readonly NewRecord[]): void {
  if (records.some(({ partition }) => (partition ?? 0) >= partitionCount))
    throw new HttpError('unknown_partition', `the partitions of topic ${name} are 0 to ${partitionCount - 1}`)
}

function requestError(cause: HttpError, results: readonly RecordResult[], fields: object): HttpError {
  const storedCount = results.filter(({ offset }) => offset !== null).length
  const summary = storedCount === 0 ? '' : `; ${storedCount} of the ${results.length} records are stored`
  return new HttpError(cause.code, cause.message + summary, { errorName: cause.errorName, fields })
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
