// Collects records into the open batch of one partition, and numbers batches for idempotence.
import type { Clock } from '@streambus/base'
import { type CodecName, RecordBatchBuilder } from '@streambus/protocol/records'
import type { SealedBatch } from './partition-sender.ts'
import type { ProducerId } from './producer-id.ts'

export interface Header {
  readonly key: string
  readonly value: Buffer | null
}

/** Optional fields of a record. */
export interface RecordExtras {
  /** Appended to the producer's common headers. */
  readonly headers: readonly Header[]
  /** The record's timestamp, or null for the current time. */
  readonly timestamp: number | null
  /** The target partition, or null to let the producer choose. */
  readonly partition: number | null
}

export interface BatchWriterOptions {
  readonly codec: CodecName
  /** The producer id and epoch; null if the producer is not idempotent. */
  readonly identity: ProducerId | null
  /** Added to every record. */
  readonly headers: readonly Header[]
  readonly clock: Clock
}

/** Sequence numbers wrap at 2^31. */
const SEQUENCE_MODULUS = 2 ** 31
/** The most bytes that a record's lengths, deltas and attributes add to its key, value and headers. */
const RECORD_OVERHEAD_BYTES = 32

/** The batch being filled for one partition. Assigns sequence numbers in the order of the `seal` calls. */
export class BatchWriter {
  readonly #options: BatchWriterOptions
  readonly #builder = new RecordBatchBuilder()
  readonly #overheadBytes: number
  #nextSequence = 0

  constructor(options: BatchWriterOptions) {
    this.#options = options
    this.#overheadBytes = RECORD_OVERHEAD_BYTES + sizeOf(options.headers)
  }

  get recordCount(): number {
    return this.#builder.recordCount
  }

  /** The size of the open batch before compression. */
  get sizeBytes(): number {
    return this.#builder.sizeInBytes
  }

  /** An upper bound for `sizeBytes` after `append`. */
  sizeWith(key: Buffer | null, value: Buffer | null, extras?: RecordExtras): number {
    const headerBytes = extras === undefined ? 0 : sizeOf(extras.headers)
    return this.#builder.sizeInBytes + this.#overheadBytes + headerBytes + (value?.length ?? 0) + (key?.length ?? 0)
  }

  /** Adds a record to the open batch, copying its buffers. */
  append(key: Buffer | null, value: Buffer | null, extras?: RecordExtras): void {
    const { headers: baseHeaders, clock } = this.#options
    const headers =
      extras === undefined || extras.headers.length === 0 ? baseHeaders : [...baseHeaders, ...extras.headers]
    this.#builder.append({ key, value, headers, timestamp: extras?.timestamp ?? clock.wallMs() })
  }

  /** Builds a batch from the appended records and resets the writer. */
  seal(): SealedBatch {
    const { codec, identity } = this.#options
    const recordCount = this.#builder.recordCount
    const bytes = this.#builder.build(
      identity === null ? { codec } : { codec, ...identity, baseSequence: this.#nextSequence }
    )
    this.#nextSequence = (this.#nextSequence + recordCount) % SEQUENCE_MODULUS
    this.#builder.reset()
    return { bytes, recordCount, sizeBytes: bytes.length }
  }
}

function sizeOf(headers: readonly Header[]): number {
  return headers.reduce((bytes, { key, value }) => bytes + Buffer.byteLength(key) + (value?.length ?? 0) + 10, 0)
}
