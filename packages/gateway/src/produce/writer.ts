// Writes the records of one request: chooses their partitions, splits them into batches, and reports each result.
import { afterTurn, timeSlicer } from '@streambus/base/scheduling'
import { HEADER_BYTES, partitionForKey, type RecordInput } from '@streambus/protocol/records'
import type { Call, GatewayHost, Topic } from '../host.ts'
import { HttpError, writeError } from '../http-error.ts'
import { BODY_BYTES_MAX } from '../limits.ts'
import { checkOriginal, IDEMPOTENCY_HEADERS_BYTES, type Mark, markOf, withMark } from './idempotency.ts'
import type { NewRecord } from './new-record.ts'
import { batchOf, type Part, PartitionQueue, type StoredPart } from './partition-queue.ts'

/** Upper bounds of the lengths, offset and timestamp that a batch stores for each record and header. */
const RECORD_OVERHEAD_BYTES = 36
const HEADER_OVERHEAD_BYTES = 10

/** How long a large request may hold the event loop at a time. */
export const SLICE_MS = 10

export interface Write {
  readonly call: Call
  readonly topic: Topic
  readonly records: readonly NewRecord[]
  readonly idempotency: { readonly key: string; readonly requestDigest: string } | null
}

/** A record without an offset was not stored, or may be. If it has no error either, another record is the cause. */
export interface RecordResult {
  readonly partition: number
  offset: number | null
  isDuplicate: boolean
  error: HttpError | null
}

interface RequestPart extends Part {
  readonly results: readonly RecordResult[]
  readonly mark: Mark | null
}

/** The records of a part while it is being filled. */
interface OpenPart {
  readonly records: RecordInput[]
  readonly results: RecordResult[]
  bytes: number
}

export function sizeOf({ key, value, headers }: NewRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers)
    bytes += HEADER_OVERHEAD_BYTES + Buffer.byteLength(header.key) + (header.value?.length ?? 0)
  return bytes
}

export class Writer {
  readonly #host: GatewayHost
  readonly #queues = new Map<string, PartitionQueue>()
  /** The partition for keyless records, by topic. It lasts for one event loop turn, whose requests share a batch. */
  readonly #stickyPartitions = new Map<string, number>()
  #rotation = 0

  constructor(host: GatewayHost) {
    this.#host = host
  }

  /** Resolves with the result of each record, in order. Rejects with HttpError if nothing was sent. */
  async write(write: Write): Promise<readonly RecordResult[]> {
    const { topic, records, idempotency } = write
    const isPlaced = records.every(({ key, partition }) => key !== null || partition !== null)
    let keylessPartition = 0
    if (!isPlaced)
      keylessPartition =
        idempotency === null ? this.#stickyPartition(topic) : await this.#hashed(topic, idempotency.key)
    const results = records.map(({ key, partition }): RecordResult => {
      partition ??= key === null ? keylessPartition : partitionForKey(key, topic.partitionCount)
      return { partition, offset: null, isDuplicate: false, error: null }
    })
    const partsByPartition = split(write, results, this.#host.clock.wallMs())
    if (records.length > 1 && !(await this.#areValid(topic, partsByPartition))) return results
    const stores: Promise<void>[] = []
    for (const [partition, parts] of partsByPartition) stores.push(this.#store(write, partition, parts))
    await (stores.length === 1 ? stores[0] : Promise.all(stores))
    return results
  }

  #stickyPartition(topic: Topic): number {
    const { name, partitionCount } = topic
    const sticky = this.#stickyPartitions.get(name)
    if (sticky !== undefined && sticky < partitionCount) return sticky
    // A plain counter would give each topic the same partition if a sender takes turns between topics.
    this.#rotation = (Math.imul(this.#rotation, 1_664_525) + 1_013_904_223) >>> 0
    let partition = Math.floor((this.#rotation / 2 ** 32) * partitionCount)
    for (let count = 1; count < partitionCount && !topic.hasLeader(partition); count++)
      partition = (partition + 1) % partitionCount
    if (this.#stickyPartitions.size === 0) afterTurn(this.#host.clock, () => this.#stickyPartitions.clear())
    this.#stickyPartitions.set(name, partition)
    return partition
  }

  /** A retry must reach the partition of its original, on any broker. */
  async #hashed(topic: Topic, idempotencyKey: string): Promise<number> {
    const count = await this.#host.partitions.idPartitionCount(topic)
    if (count instanceof Error) throw new HttpError('unavailable', count.message, { errorName: count.errorName })
    return partitionForKey(Buffer.from(idempotencyKey), count)
  }

  /** Validates all parts before any is stored, so that a sender can correct its request and repeat all of it. */
  async #areValid(topic: Topic, partsByPartition: ReadonlyMap<number, readonly RequestPart[]>): Promise<boolean> {
    const pause = timeSlicer(this.#host.clock, SLICE_MS)
    for (const [partition, parts] of partsByPartition) {
      for (const part of parts) {
        await pause()
        const failure = await this.#host.partitions.check(topic.name, batchOf([part]))
        if (failure === null) continue
        const { name, errorName, message, recordErrors } = failure
        for (const { index, message: reason } of recordErrors.length > 0 ? recordErrors : [{ index: 0, message }]) {
          const result = part.results[index] as RecordResult
          result.error = writeError(partition, { name, errorName, message: reason, isUncertain: false })
        }
        return false
      }
    }
    return true
  }

  /** Stops at the first failure, so that a partition's records are never stored out of order. */
  async #store({ call, topic }: Write, partition: number, parts: readonly RequestPart[]): Promise<void> {
    for (const part of parts) {
      const outcome = await this.#storePart(topic.name, partition, part)
      if (outcome instanceof HttpError) {
        for (const result of part.results) result.error = outcome
        return
      }
      if (!outcome.isDuplicate) {
        call.stored(partition, batchOf([part]), outcome.baseOffset)
        this.#host.reporter.transferred('in', part.records.length)
      }
      for (const [index, result] of part.results.entries()) {
        result.offset = outcome.baseOffset + index
        result.isDuplicate = outcome.isDuplicate
      }
    }
  }

  #storePart(topic: string, partition: number, part: RequestPart): Promise<StoredPart | HttpError> {
    const { mark } = part
    const queueKey = `${topic}/${partition}/${mark === null}`
    let queue = this.#queues.get(queueKey)
    if (queue === undefined) {
      queue = new PartitionQueue(this.#host, { topic, partition }, () => this.#queues.delete(queueKey))
      this.#queues.set(queueKey, queue)
    }
    if (mark === null) return queue.add(part)
    return queue.add(part).then(async outcome => {
      if (outcome instanceof HttpError || !outcome.isDuplicate) return outcome
      const original = { topic, partition, offset: outcome.baseOffset }
      return (await checkOriginal(this.#host.partitions, original, mark)) ?? outcome
    })
  }
}

/** Splits the records by partition, and then into parts that fit into a batch. */
function split(
  { topic, records, idempotency }: Write,
  results: readonly RecordResult[],
  nowMs: number
): Map<number, RequestPart[]> {
  const batchBytesMax = Math.min(topic.batchBytesMax, BODY_BYTES_MAX) - HEADER_BYTES
  const openParts = new Map<number, OpenPart[]>()
  for (const [index, record] of records.entries()) {
    const result = results[index] as RecordResult
    const bytes = sizeOf(record)
    const parts = openParts.get(result.partition) ?? []
    openParts.set(result.partition, parts)
    let part = parts.at(-1)
    if (part === undefined || part.bytes + bytes > batchBytesMax)
      parts.push((part = { records: [], results: [], bytes: idempotency === null ? 0 : IDEMPOTENCY_HEADERS_BYTES }))
    const { key, value, headers, timestamp } = record
    part.records.push({ key, value, headers, timestamp: timestamp ?? nowMs })
    part.results.push(result)
    part.bytes += bytes
  }
  const close = ({ records: inputs, results: partResults, bytes }: OpenPart, partNumber: number): RequestPart => {
    const mark = idempotency && markOf(idempotency.key, idempotency.requestDigest, partNumber, inputs.length)
    if (mark !== null) inputs[0] = withMark(inputs[0] as RecordInput, mark)
    return { records: inputs, results: partResults, bytes, batchBytesMax, id: mark?.id ?? null, mark }
  }
  const closedParts = new Map<number, RequestPart[]>()
  for (const [partition, parts] of openParts) closedParts.set(partition, parts.map(close))
  return closedParts
}
