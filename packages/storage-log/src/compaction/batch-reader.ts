// Reads and verifies batches for compaction, with the hooks that throttle or cancel its I/O.
import type { DiskFile } from '@streambus/base'
import { computeCrc, HEADER_BYTES } from '@streambus/protocol/records'
import { LogCorrupt } from '../errors.ts'
import { StoredBatch } from '../segment/stored-batch.ts'

/** Callbacks that throttle or cancel a compaction round. The cleaner thread calls them between I/O operations. */
export interface CompactionHooks {
  /** Reports bytes read or written. May block to enforce log.cleaner.io.max.bytes.per.second. */
  throttle(bytes: number): void
  /** Returning true cancels the round, which then deletes its unfinished files. */
  shouldStop(): boolean
}

export const NO_HOOKS: CompactionHooks = { throttle() {}, shouldStop: () => false }

/** Thrown between I/O operations when `shouldStop` returns true; `compactLog` catches it. */
export class CompactionStopped extends Error {
  override readonly name = 'CompactionStopped'
}

export function throttleOrStop(hooks: CompactionHooks, bytes: number): void {
  if (hooks.shouldStop()) throw new CompactionStopped('the compaction round was cancelled')
  hooks.throttle(bytes)
}

export interface BatchReaderOptions {
  /** The size of one read. A larger batch gets a temporary buffer of its own. */
  readonly chunkBytes: number
  /** The maximum batch size. A larger length field is corrupt. */
  readonly batchBytesMax: number
  readonly hooks: CompactionHooks
}

/**
 * Iterates over the batches of segment files. It verifies each CRC, because a rewritten batch gets a new CRC, which
 * would hide the corruption. The current batch is a view of a buffer that `next` overwrites.
 */
export class BatchReader {
  readonly batch = new StoredBatch()
  /** The buffer that holds the current batch, which starts at `at` and has `batch.sizeBytes` bytes. */
  bytes: Buffer
  at = 0
  /** Where the current batch begins in the file. */
  position = 0
  bytesRead = 0
  readonly #options: BatchReaderOptions
  readonly #chunk: Buffer
  #file: DiskFile | null = null
  #endPosition = 0
  #nextPosition = 0
  #chunkStart = 0
  #chunkBytes = 0

  constructor(options: BatchReaderOptions) {
    this.#options = options
    this.#chunk = Buffer.allocUnsafe(Math.max(options.chunkBytes, HEADER_BYTES))
    this.bytes = this.#chunk
  }

  /** Starts reading the batches in the first `sizeBytes` bytes of a file. The caller must close the file. */
  begin(file: DiskFile, sizeBytes: number): void {
    this.#file = file
    this.#endPosition = sizeBytes
    this.#nextPosition = 0
    this.#chunkStart = 0
    this.#chunkBytes = 0
  }

  /**
   * Advances to the next batch. Returns false at the end of the file. Throws LogCorrupt, DiskError, CompactionStopped.
   */
  next(): boolean {
    this.position = this.#nextPosition
    const remainingBytes = this.#endPosition - this.position
    if (remainingBytes === 0) return false
    if (remainingBytes < HEADER_BYTES) throw this.corruptionError('the bytes are not a whole record batch')
    if (this.position + HEADER_BYTES > this.#chunkStart + this.#chunkBytes) this.#fillChunk()
    this.bytes = this.#chunk
    this.at = this.position - this.#chunkStart
    this.batch.read(this.bytes, this.at)
    const { sizeBytes } = this.batch
    if (!this.batch.isPlausible || sizeBytes > remainingBytes)
      throw this.corruptionError('the bytes are not a whole record batch')
    if (sizeBytes > this.#options.batchBytesMax) throw this.corruptionError(`a batch cannot have ${sizeBytes} bytes`)
    if (this.position + sizeBytes > this.#chunkStart + this.#chunkBytes) this.#loadBatch(sizeBytes)
    if (computeCrc(this.bytes, this.at, this.at + sizeBytes) !== this.batch.crc) {
      throw this.corruptionError('the CRC of the batch is wrong')
    }
    this.#nextPosition = this.position + sizeBytes
    return true
  }

  corruptionError(reason: string): LogCorrupt {
    return new LogCorrupt({ path: this.#file?.path ?? '', position: this.position, reason, quarantined: null })
  }

  #loadBatch(sizeBytes: number): void {
    this.at = 0
    if (sizeBytes <= this.#chunk.length) return this.#fillChunk()
    this.bytes = Buffer.allocUnsafe(sizeBytes)
    this.#read(this.bytes)
  }

  /** Refills the read buffer from the file, starting at `position`. */
  #fillChunk(): void {
    this.#chunkStart = this.position
    this.#chunkBytes = Math.min(this.#chunk.length, this.#endPosition - this.position)
    this.#read(this.#chunk.subarray(0, this.#chunkBytes))
  }

  #read(target: Buffer): void {
    throttleOrStop(this.#options.hooks, target.length)
    const count = (this.#file as DiskFile).read(target, this.position)
    if (count !== target.length) throw this.corruptionError(`the file ends ${target.length - count} bytes too early`)
    this.bytesRead += count
  }
}
