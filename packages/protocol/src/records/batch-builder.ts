// Builds record batches: from single records as a producer does, as transaction markers, or with another codec.
import { assert } from '@streambus/base'
import { type CodecName, codecId, compress } from '../compression/codec.ts'
import { allocateOutput } from '../compression/output-buffer.ts'
import { varintSize } from '../primitives/wire-writer.ts'
import * as header from './batch-header.ts'
import { decompressOrReject } from './invalid-record-error.ts'
import { type RecordInput, RecordWriter, recordBodyBytes } from './record-writer.ts'
import type { BatchSummary } from './validate-batch.ts'

/**
 * `buildWithin` prefers gzip, which every client supports, up to this size. Larger batches use zstd, because gzip would
 * block the event loop for too long.
 */
const GZIP_BYTES_MAX = 2 * 1024 * 1024

/** The header fields of a batch. The defaults are those of a non-idempotent producer. */
export interface BatchOptions {
  readonly codec?: CodecName
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly baseSequence?: number
  readonly isTransactional?: boolean
  readonly isControl?: boolean
  /** For internal logs and tests. A producer must send base offset 0 and leader epoch −1. */
  readonly baseOffset?: number
  readonly leaderEpoch?: number
}

/**
 * Collects records and makes one batch of them, as a producer does. `build` leaves the builder as it is; `reset`
 * empties it and keeps its memory for the next batch.
 */
export class RecordBatchBuilder {
  readonly #writer = new RecordWriter()
  #recordCount = 0
  #lastOffsetDelta = -1
  #baseTimestamp = header.NONE
  #maxTimestamp = header.NONE

  get recordCount(): number {
    return this.#recordCount
  }

  /** Size of the batch when it is not compressed. */
  get sizeInBytes(): number {
    return header.HEADER_BYTES + this.#writer.length
  }

  append(record: RecordInput): this {
    return this.appendAt(this.#lastOffsetDelta + 1, record)
  }

  /** Like `append`, but may skip offsets, as compaction does. `offsetDelta` must exceed that of the last record. */
  appendAt(offsetDelta: number, record: RecordInput): this {
    if (this.#recordCount === 0) this.#baseTimestamp = record.timestamp
    this.#writer.record(record, record.timestamp - this.#baseTimestamp, offsetDelta)
    this.#lastOffsetDelta = offsetDelta
    if (record.timestamp > this.#maxTimestamp) this.#maxTimestamp = record.timestamp
    this.#recordCount++
    return this
  }

  /** The number of uncompressed bytes that appending `record` would add to the batch. */
  sizeOf(record: RecordInput): number {
    const timestampDelta = this.#recordCount === 0 ? 0 : record.timestamp - this.#baseTimestamp
    const bodyBytes = recordBodyBytes(record, timestampDelta, this.#lastOffsetDelta + 1)
    return varintSize(bodyBytes) + bodyBytes
  }

  /** Encodes the batch into a new buffer. Requires at least one record. */
  build(options: BatchOptions = {}): Buffer {
    assert(this.#recordCount > 0, 'a batch has at least one record')
    const codec = options.codec ?? 'none'
    const records = compress(codec, this.#writer.bytes())
    const batch = Buffer.allocUnsafe(header.HEADER_BYTES + records.length)
    this.#writeHeader(batch, options, codec)
    records.copy(batch, header.RECORDS_START)
    header.recomputeCrc(batch, 0, batch.length)
    return batch
  }

  /** Like `build`, but compresses a batch that exceeds `bytesMax`. The result may still exceed it. */
  buildWithin(bytesMax: number, options: BatchOptions = {}): Buffer {
    if (this.sizeInBytes <= bytesMax) return this.build(options)
    const gzipBatch = this.sizeInBytes <= GZIP_BYTES_MAX ? this.build({ ...options, codec: 'gzip' }) : null
    return gzipBatch !== null && gzipBatch.length <= bytesMax ? gzipBatch : this.build({ ...options, codec: 'zstd' })
  }

  reset(): void {
    this.#writer.reset()
    this.#recordCount = 0
    this.#lastOffsetDelta = -1
    this.#baseTimestamp = header.NONE
    this.#maxTimestamp = header.NONE
  }

  #writeHeader(batch: Buffer, options: BatchOptions, codec: CodecName): void {
    const attributes =
      codecId(codec) |
      (options.isTransactional === true ? header.TRANSACTIONAL_BIT : 0) |
      (options.isControl === true ? header.CONTROL_BIT : 0)
    header.stampOffsetAndEpoch(batch, 0, options.baseOffset ?? 0, options.leaderEpoch ?? header.NONE)
    batch.writeInt32BE(batch.length - header.PREFIX_BYTES, header.LENGTH_AT)
    batch.writeInt8(header.MAGIC, header.MAGIC_AT)
    batch.writeInt16BE(attributes, header.ATTRIBUTES_AT)
    batch.writeInt32BE(this.#lastOffsetDelta, header.LAST_OFFSET_DELTA_AT)
    header.writeInt64(batch, header.BASE_TIMESTAMP_AT, this.#baseTimestamp)
    header.writeInt64(batch, header.MAX_TIMESTAMP_AT, this.#maxTimestamp)
    header.writeInt64(batch, header.PRODUCER_ID_AT, options.producerId ?? header.NONE)
    batch.writeInt16BE(options.producerEpoch ?? header.NONE, header.PRODUCER_EPOCH_AT)
    batch.writeInt32BE(options.baseSequence ?? header.NONE, header.BASE_SEQUENCE_AT)
    batch.writeInt32BE(this.#recordCount, header.RECORD_COUNT_AT)
  }
}

/** Summarizes an uncompressed batch from RecordBatchBuilder without validating it. */
export function summaryOfBuilt(batch: Buffer): BatchSummary {
  return {
    sizeBytes: batch.length,
    recordCount: header.readRecordCount(batch, 0),
    lastOffsetDelta: header.readLastOffsetDelta(batch, 0),
    baseTimestamp: header.readBaseTimestamp(batch, 0),
    maxTimestamp: header.readMaxTimestamp(batch, 0),
    producerId: header.readProducerId(batch, 0),
    producerEpoch: header.readProducerEpoch(batch, 0),
    baseSequence: header.readBaseSequence(batch, 0),
    isTransactional: header.isTransactional(batch, 0),
    codec: header.readCodec(batch, 0) ?? 'none',
    logAppendTimeMs: -1
  }
}

export interface EndMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isCommit: boolean
  readonly coordinatorEpoch: number
  readonly timestamp: number
  /** Whether the producer's next transaction begins with the marker's epoch (KIP-890). Not stored in the marker. */
  readonly endsEpoch?: boolean
}

/** The control batch that ends a producer's transaction in a partition. */
export function buildEndMarker({ isCommit, coordinatorEpoch, timestamp, ...producer }: EndMarker): Buffer {
  const key = Buffer.from([0, 0, 0, isCommit ? 1 : 0])
  const value = Buffer.alloc(6)
  value.writeInt32BE(coordinatorEpoch, 2)
  const builder = new RecordBatchBuilder().append({ key, value, headers: [], timestamp })
  return builder.build({ ...producer, isTransactional: true, isControl: true })
}

/**
 * The same batch with its records compressed by `codec`, for topics whose `compression.type` is not the producer's.
 * `batch` is one whole, validated batch and is not changed. Offsets, timestamps, producer and type stay; validate the
 * result again, because its size differs. Throws `InvalidRecordError` when the records do not decompress or exceed
 * `decompressedBytesMax`.
 */
export function recompressBatch(batch: Buffer, codec: CodecName, decompressedBytesMax: number): Buffer {
  const sourceCodec = header.readCodec(batch, 0)
  if (sourceCodec === codec || sourceCodec === undefined) return batch
  const records = compress(
    codec,
    decompressOrReject(sourceCodec, batch.subarray(header.RECORDS_START), decompressedBytesMax)
  )
  const result = allocateOutput(header.HEADER_BYTES + records.length)
  batch.copy(result, 0, 0, header.HEADER_BYTES)
  records.copy(result, header.RECORDS_START)
  result.writeInt32BE(result.length - header.PREFIX_BYTES, header.LENGTH_AT)
  const attributes = header.readAttributes(batch, 0) & ~header.CODEC_BITS
  result.writeInt16BE(attributes | codecId(codec), header.ATTRIBUTES_AT)
  header.recomputeCrc(result, 0, result.length)
  return result
}
