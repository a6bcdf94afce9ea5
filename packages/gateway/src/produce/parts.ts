// Splits the records of one request by partition, and then into parts that fit into a batch. A large request keeps only
// the encoded batches, because objects for all its records would take several times their size.
import { HEADER_BYTES, partitionForKey, RecordBatchBuilder, type RecordInput } from '@streambus/protocol/records'
import type { Topic } from '../host.ts'
import { HttpError } from '../http-error.ts'
import { RECORDS_BYTES_MAX } from '../limits.ts'
import { IDEMPOTENCY_HEADERS_BYTES, type Mark, markOf, requestDigestOf, withMark } from './idempotency.ts'
import { checkCount, invalidRecords, type NewRecord, type Records } from './new-record.ts'

/** Upper bounds of the lengths, offset and timestamp that a batch stores for each record and header. */
const RECORD_OVERHEAD_BYTES = 36
const HEADER_OVERHEAD_BYTES = 10
/** The approximate sizes of the objects of a record, a header and a part. */
const RECORD_MEMORY_BYTES = 400
const HEADER_MEMORY_BYTES = 50
const PART_MEMORY_BYTES = 500
/** A retry must be split like its original, also by another release, so this must not change. */
const BATCH_BYTES_MAX = 8 * 1024 * 1024
/** The parts of a larger request do not share their batches with other requests. */
const SHARING_BYTES_MAX = 256 * 1024

/** Records of one request that are stored together or not at all. */
export interface Part {
  readonly partition: number
  readonly recordCount: number
  readonly batch: Buffer
  /** Null if it does not share a batch. */
  readonly records: readonly RecordInput[] | null
  /** An upper bound of the records' size in any batch. */
  readonly bytes: number
  /** The most record bytes that a batch of the topic may have. */
  readonly batchBytesMax: number
  /** The idempotency key in the first record's headers. */
  readonly mark: Mark | null
}

export interface SplitRequest {
  /** In each partition's order. */
  readonly parts: ReadonlyMap<number, readonly Part[]>
  /** The partition of each record. */
  readonly partitions: readonly number[]
  /** An upper bound of the size of all records. */
  readonly bytes: number
  readonly memoryBytes: number
  /** Whether a part still has its records, which may be views of the body. */
  readonly refersToBody: boolean
}

export interface SplitOptions {
  readonly topic: Topic
  readonly body: Buffer
  readonly idempotencyKey: string | null
  /** Called at most once. Throws HttpError. */
  readonly keylessPartition: () => number
  readonly nowMs: number
}

interface OpenPart {
  readonly records: RecordInput[]
  bytes: number
  memoryBytes: number
}

/** A new builder costs more than a small batch, and a reused one keeps the memory of its largest batch. */
const REUSED_BUILDER_BYTES_MAX = 1024 * 1024
const reusedBuilder = new RecordBatchBuilder()

export function batchOf(parts: readonly Pick<Part, 'records' | 'bytes'>[]): Buffer {
  const isSmall = parts.reduce((sum, { bytes }) => sum + bytes, 0) <= REUSED_BUILDER_BYTES_MAX
  const builder = isSmall ? reusedBuilder : new RecordBatchBuilder()
  builder.reset()
  for (const { records } of parts) for (const record of records ?? []) builder.append(record)
  return builder.build()
}

/** Yields between steps. Throws HttpError. */
export function* split(records: Records, options: SplitOptions): Generator<void, SplitRequest> {
  const splitter = new Splitter(options)
  let stepCount = 0
  for (const record of records) {
    if (record !== undefined) splitter.add(record)
    // A single record needs no step, and so no reading of the clock.
    if (stepCount++ > 0) yield
  }
  for (const partition of splitter.openPartitions()) {
    splitter.close(partition)
    if (stepCount > 1) yield
  }
  // The splitter itself would keep the body and the records in memory.
  const { parts, partitions, bytes, memoryBytes, refersToBody } = splitter
  return { parts, partitions, bytes, memoryBytes, refersToBody }
}

class Splitter implements SplitRequest {
  readonly parts = new Map<number, Part[]>()
  readonly partitions: number[] = []
  bytes = 0
  memoryBytes = 0
  refersToBody = false
  readonly #options: SplitOptions
  readonly #batchBytesMax: number
  readonly #openParts = new Map<number, OpenPart>()
  #keylessPartition: number | null = null
  #requestDigest: string | null = null

  constructor(options: SplitOptions) {
    this.#options = options
    this.#batchBytesMax = Math.min(options.topic.batchBytesMax, BATCH_BYTES_MAX) - HEADER_BYTES
  }

  add(record: NewRecord): void {
    const { body, idempotencyKey, nowMs } = this.#options
    const { key, value, headers, timestamp } = record
    if (idempotencyKey !== null) {
      // The window of an idempotency key starts at its record's timestamp.
      if (timestamp !== null)
        throw invalidRecords('a request with an Idempotency-Key cannot set timestamps; put the time into a header')
      this.#requestDigest ??= requestDigestOf(body, record)
    }
    const partition = this.#partitionOf(record)
    checkCount(this.partitions.push(partition))
    const bytes = sizeOf(record)
    const part = this.#partWithRoom(partition, bytes)
    const memoryBytes = bytes + RECORD_MEMORY_BYTES + headers.length * HEADER_MEMORY_BYTES
    part.records.push({ key, value, headers, timestamp: timestamp ?? nowMs })
    part.bytes += bytes
    part.memoryBytes += memoryBytes
    this.bytes += bytes
    this.memoryBytes += memoryBytes
    if (this.bytes > RECORDS_BYTES_MAX)
      throw new HttpError('too_large', 'the records are too large with their keys and headers; send fewer per request')
  }

  #partitionOf({ key, partition }: NewRecord): number {
    const { topic, keylessPartition } = this.#options
    const { name, partitionCount } = topic
    if (partition === null)
      return key === null ? (this.#keylessPartition ??= keylessPartition()) : partitionForKey(key, partitionCount)
    if (partition < partitionCount) return partition
    throw new HttpError('unknown_partition', `the partitions of topic ${name} are 0 to ${partitionCount - 1}`)
  }

  #partWithRoom(partition: number, bytes: number): OpenPart {
    const openPart = this.#openParts.get(partition)
    if (openPart !== undefined && openPart.bytes + bytes <= this.#batchBytesMax) return openPart
    if (openPart !== undefined) this.close(partition)
    const markBytes = this.#options.idempotencyKey === null ? 0 : IDEMPOTENCY_HEADERS_BYTES
    const part = { records: [], bytes: markBytes, memoryBytes: 0 }
    this.#openParts.set(partition, part)
    return part
  }

  openPartitions(): Iterable<number> {
    return this.#openParts.keys()
  }

  close(partition: number): void {
    const openPart = this.#openParts.get(partition) as OpenPart
    const { records, bytes } = openPart
    const { idempotencyKey } = this.#options
    const parts = this.parts.get(partition) ?? []
    const mark =
      idempotencyKey === null ? null : markOf(idempotencyKey, this.#requestDigest ?? '', parts.length, records.length)
    if (mark !== null) records[0] = withMark(records[0] as RecordInput, mark)
    const batch = batchOf([openPart])
    const isSharing = this.bytes <= SHARING_BYTES_MAX
    this.refersToBody ||= isSharing
    this.memoryBytes += PART_MEMORY_BYTES + batch.length - (isSharing ? 0 : openPart.memoryBytes)
    const recordCount = records.length
    const batchBytesMax = this.#batchBytesMax
    parts.push({ partition, recordCount, batch, records: isSharing ? records : null, bytes, batchBytesMax, mark })
    this.parts.set(partition, parts)
  }
}

function sizeOf({ key, value, headers }: NewRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers)
    bytes += HEADER_OVERHEAD_BYTES + Buffer.byteLength(header.key) + (header.value?.length ?? 0)
  return bytes
}
