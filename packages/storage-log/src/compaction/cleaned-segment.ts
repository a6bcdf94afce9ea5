// Writes one compacted segment: its data file and its indexes.
import type { Disk, DiskFile } from '@streambus/base'
import { type LogFileKind, logFileName } from '../file-names.ts'
import { OffsetIndex } from '../lookup/offset-index.ts'
import { TimeIndex } from '../lookup/time-index.ts'
import { encodeTransactionIndex } from '../lookup/transaction-index.ts'
import { type CompactionHooks, throttleOrStop } from './batch-reader.ts'
import { CLEANED_SUFFIX } from './swap-plan.ts'

/** Index entries hold positions in 31 bits. */
const SEGMENT_BYTES_MAX = 2 ** 31 - 1

/** The bytes written between fsyncs. One large final fsync would delay produce fsyncs on the same filesystem. */
const FSYNC_INTERVAL_BYTES = 4 * 1024 * 1024

export interface CleanedSegmentOptions {
  readonly disk: Disk
  readonly directory: string
  readonly baseOffset: number
  readonly indexIntervalBytes: number
  /** The maximum total size of the data file and its indexes; see `isTooLarge`. */
  readonly bytesMax: number
  /** The write buffer. Segments share it, so only one may be written at a time. */
  readonly buffer: Buffer
  readonly hooks: CompactionHooks
}

/** Writes one compacted data file and its indexes, which are the same as an index rebuild would produce. */
export class CleanedSegment {
  sizeBytes = 0
  maxTimestampMs = -1
  /** Whether the segment has exceeded `bytesMax`. It then ignores further batches, and must be abandoned. */
  isTooLarge: boolean
  readonly #options: CleanedSegmentOptions
  readonly #file: DiskFile
  readonly #offsetIndex = new OffsetIndex()
  readonly #timeIndex = new TimeIndex()
  #maxTimestampOffset = -1
  #bytesSinceIndexEntry = 0
  #bufferedBytes = 0
  #unsyncedBytes = 0

  /** Throws DiskError. */
  constructor(options: CleanedSegmentOptions) {
    this.#options = options
    this.#file = openEmpty(options, 'log')
    this.isTooLarge = options.bytesMax < 0
  }

  get indexBytes(): number {
    return Math.max(this.#offsetIndex.sizeBytes, this.#timeIndex.sizeBytes)
  }

  /** Appends the batch in `bytes` between `start` and `end`. The caller may then reuse `bytes`. Throws DiskError. */
  append(
    bytes: Buffer,
    start: number,
    end: number,
    batch: { readonly lastOffset: number; readonly maxTimestamp: number }
  ): void {
    const batchBytes = end - start
    this.isTooLarge ||= this.sizeBytes + batchBytes + 2 * this.indexBytes > this.#options.bytesMax
    if (this.isTooLarge) return
    if (this.sizeBytes + batchBytes > SEGMENT_BYTES_MAX) throw this.#tooLargeError()
    if (batchBytes > this.#options.buffer.length - this.#bufferedBytes) this.#flush()
    if (batchBytes > this.#options.buffer.length) this.#write(bytes.subarray(start, end), this.sizeBytes)
    else {
      bytes.copy(this.#options.buffer, this.#bufferedBytes, start, end)
      this.#bufferedBytes += batchBytes
    }
    this.#indexBatch(batch.lastOffset - this.#options.baseOffset, batch.maxTimestamp, batchBytes)
  }

  /**
   * Writes the indexes and fsyncs all files, but not the directory. `endOffset` is the next segment's base offset.
   * Throws DiskError.
   */
  finish(endOffset: number): void {
    try {
      this.#flush()
      this.#file.syncNow()
    } finally {
      this.#file.close()
    }
    this.#timeIndex.maybeAppend(this.maxTimestampMs, this.#maxTimestampOffset)
    this.#saveIndex('index', this.#offsetIndex.encode())
    this.#saveIndex('timeindex', this.#timeIndex.encode())
    const { baseOffset } = this.#options
    const maxTimestampOffset = this.maxTimestampMs < 0 ? -1 : baseOffset + this.#maxTimestampOffset
    const { maxTimestampMs, sizeBytes: logBytes } = this
    const footer = { endOffset, maxTimestampMs, maxTimestampOffset, logBytes }
    // The transaction index is empty, because compaction has removed the records of aborted transactions.
    this.#saveIndex('txnindex', encodeTransactionIndex({ aborted: [], footer }))
  }

  /** Closes the data file without completing the segment. */
  abandon(): void {
    this.#file.close()
  }

  #indexBatch(relativeOffset: number, maxTimestamp: number, batchBytes: number): void {
    if (maxTimestamp > this.maxTimestampMs) {
      this.maxTimestampMs = maxTimestamp
      this.#maxTimestampOffset = relativeOffset
    }
    if (this.#bytesSinceIndexEntry > this.#options.indexIntervalBytes) {
      this.#offsetIndex.append(relativeOffset, this.sizeBytes)
      this.#timeIndex.maybeAppend(this.maxTimestampMs, this.#maxTimestampOffset)
      this.#bytesSinceIndexEntry = 0
    }
    this.#bytesSinceIndexEntry += batchBytes
    this.sizeBytes += batchBytes
  }

  #flush(): void {
    if (this.#bufferedBytes === 0) return
    const part = this.#options.buffer.subarray(0, this.#bufferedBytes)
    this.#write(part, this.sizeBytes - this.#bufferedBytes)
    this.#bufferedBytes = 0
  }

  #write(bytes: Buffer, position: number): void {
    throttleOrStop(this.#options.hooks, bytes.length)
    this.#file.write([bytes], position)
    this.#unsyncedBytes += bytes.length
    if (this.#unsyncedBytes < FSYNC_INTERVAL_BYTES) return
    this.#file.syncNow()
    this.#unsyncedBytes = 0
  }

  #saveIndex(kind: LogFileKind, bytes: Buffer): void {
    const file = openEmpty(this.#options, kind)
    try {
      if (bytes.length > 0) file.write([bytes], 0)
      file.syncNow()
    } finally {
      file.close()
    }
  }

  #tooLargeError(): Error {
    const name = logFileName(this.#options.baseOffset, 'log')
    return new RangeError(
      `cleaning ${this.#options.directory}/${name} would make it larger than ${SEGMENT_BYTES_MAX} bytes, because its ` +
        `batches compress worse than before; nothing was changed. Lower segment.bytes of the topic`
    )
  }
}

function openEmpty(options: CleanedSegmentOptions, kind: LogFileKind): DiskFile {
  const path = `${options.directory}/${logFileName(options.baseOffset, kind)}${CLEANED_SUFFIX}`
  const file = options.disk.open(path, { create: true })
  if (file.sizeBytes() > 0) file.truncate(0)
  return file
}
