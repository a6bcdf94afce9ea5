// Reads complete batches from a segment: into a pooled buffer, or in chunks while a large response is sent.

import type { ByteSource } from '@streambus/base'
import { HEADER_BYTES, readBaseOffset, readLastOffset, readSizeInBytes } from '@streambus/protocol/records'
import { LogCorrupt } from '../errors.ts'
import type { ReadBufferPool, ReadOptions, ReadResult } from '../log-options.ts'
import type { Segment } from './segment.ts'
import type { BorrowedFile } from './segment-file.ts'

/** How far a read scans batch headers to find its end when no index is usable. */
const UNINDEXED_SCAN_BYTES = 1024 * 1024

export const UNPOOLED_BUFFERS: ReadBufferPool = { take: bytes => Buffer.allocUnsafe(bytes), give() {} }

class PooledRead implements ReadResult {
  readonly late = null
  readonly buffer: Buffer
  readonly bytes: number
  readonly nextOffset: number
  readonly #pool: ReadBufferPool
  #pooled: Buffer | null

  constructor(pool: ReadBufferPool, pooled: Buffer, bytes: number, nextOffset: number) {
    this.#pool = pool
    this.#pooled = pooled
    this.buffer = pooled.subarray(0, bytes)
    this.bytes = bytes
    this.nextOffset = nextOffset
  }

  release(): void {
    if (this.#pooled === null) return
    this.#pool.give(this.#pooled)
    this.#pooled = null
  }
}

/** The chunk size for streaming a result of which only the first batch header has been read. */
export const CHUNK_BYTES = 64 * 1024

export interface ReadHost {
  readonly pool: ReadBufferPool
  /**
   * Runs and times the read of one chunk of a streamed result, and handles its errors. `read` returns the bytes read.
   */
  runDeferredRead(read: () => number): void
}

interface DeferredReadOptions {
  /** The segment's data file, which stays readable until this result is released. */
  readonly file: BorrowedFile
  readonly position: number
  readonly bytes: number
  readonly nextOffset: number
  readonly host: ReadHost
  /** The bytes already read at `position`: the first chunk, or only the first batch header. */
  readonly head: Buffer
  /** The pooled buffer that holds `head`, or null if `head` is only a header. */
  readonly pooled: Buffer | null
}

/** A read result of known length that streams its batches from the file, one chunk at a time, through one buffer. */
class DeferredRead implements ReadResult, ByteSource {
  readonly buffer: Buffer
  readonly bytes: number
  readonly nextOffset: number
  readonly late = this
  readonly #options: DeferredReadOptions
  #pooled: Buffer | null
  #deliveredBytes = 0
  #isReleased = false

  constructor(options: DeferredReadOptions) {
    this.#options = options
    this.buffer = options.head
    this.bytes = options.bytes
    this.nextOffset = options.nextOffset
    this.#pooled = options.pooled
  }

  get length(): number {
    return this.bytes
  }

  get isLastUser(): boolean {
    return !this.#isReleased && this.#options.file.isHeldByBorrowers
  }

  next(): Buffer {
    const { pooled, head } = this.#options
    const chunk = this.#deliveredBytes === 0 && pooled !== null ? head : this.#read()
    this.#deliveredBytes += chunk.length
    return chunk
  }

  release(): void {
    if (this.#isReleased) return
    this.#isReleased = true
    if (this.#pooled !== null) this.#options.host.pool.give(this.#pooled)
    this.#pooled = null
    this.#options.file.endBorrow()
  }

  #read(): Buffer {
    const { file, position, host } = this.#options
    this.#pooled ??= host.pool.take(CHUNK_BYTES)
    const chunk = this.#pooled.subarray(0, Math.min(this.#pooled.length, this.bytes - this.#deliveredBytes))
    host.runDeferredRead(() => {
      file.readBorrowed(chunk, position + this.#deliveredBytes)
      return chunk.length
    })
    return chunk
  }
}

export function emptyRead(nextOffset: number): ReadResult {
  return { buffer: null, late: null, bytes: 0, nextOffset, release() {} }
}

/**
 * Reads complete batches of one segment from the batch boundary `position`. That takes one read, or two if the first
 * batch exceeds `bytesMax`. Of a result larger than `bytesAtOnce`, only the first chunk is read now; the rest is
 * streamed while the response is sent. Throws LogCorrupt if the bytes are not batches.
 */
export function readBatches(segment: Segment, position: number, host: ReadHost, options: ReadOptions): ReadResult {
  const { bytesMax, bytesAtOnce = Number.POSITIVE_INFINITY, pool = host.pool } = options
  const availableBytes = segment.sizeBytes - position
  const readBytes = Math.min(availableBytes, Math.max(bytesMax, HEADER_BYTES))
  if (readBytes > bytesAtOnce) return readDeferred(segment, position, host, options)
  let pooled = readIntoPooledBuffer(segment, position, pool, readBytes)
  const firstBytes = readSizeInBytes(pooled, 0)
  if (firstBytes < HEADER_BYTES || firstBytes > availableBytes) {
    pool.give(pooled)
    throw invalidSizeError(segment, position, firstBytes)
  }
  let limit = Math.min(readBytes, bytesMax)
  if (firstBytes > limit) limit = options.minOneBatch ? firstBytes : 0
  if (limit > readBytes) {
    pool.give(pooled)
    if (limit > bytesAtOnce) return readDeferred(segment, position, host, options)
    pooled = readIntoPooledBuffer(segment, position, pool, limit)
  }
  const { endBytes, nextOffset } = new WholeBatches(segment, position, pooled.subarray(0, limit), options.untilOffset)
  if (endBytes === 0) {
    const lastOffset = readLastOffset(pooled, 0)
    pool.give(pooled)
    return emptyReadOrThrow(segment, position, lastOffset, options)
  }
  segment.cursors.remember(nextOffset, position + endBytes)
  return new PooledRead(pool, pooled, endBytes, nextOffset)
}

/** Prepares a deferred read: finds the end of the batches through the index, and reads only the first chunk. */
function readDeferred(segment: Segment, position: number, host: ReadHost, options: ReadOptions): ReadResult {
  const { fromOffset, untilOffset, bytesMax, minOneBatch, bytesAtOnce = 0 } = options
  const scanner = segment.scanNear(position)
  if (!segment.advance(scanner)) return emptyRead(fromOffset)
  const firstBatch = scanner.batch
  const exceedsLimit = firstBatch.sizeBytes > bytesMax
  if (firstBatch.lastOffset >= untilOffset || (exceedsLimit && !minOneBatch))
    return emptyReadOrThrow(segment, position, firstBatch.lastOffset, options)
  const end = exceedsLimit
    ? { position: position + firstBatch.sizeBytes, offset: firstBatch.lastOffset + 1 }
    : (segment.findEnd(position, position + bytesMax, untilOffset) ??
      segment.scanToEnd(
        position,
        position + Math.min(bytesMax, firstBatch.sizeBytes + UNINDEXED_SCAN_BYTES),
        untilOffset
      ))
  const bytes = end.position - position
  segment.cursors.remember(end.offset, end.position)
  const hasFirstChunk = bytesAtOnce >= CHUNK_BYTES || bytes <= bytesAtOnce
  const chunkBytes = Math.min(bytes, hasFirstChunk ? bytesAtOnce : HEADER_BYTES)
  const pooled = readIntoPooledBuffer(segment, position, hasFirstChunk ? host.pool : UNPOOLED_BUFFERS, chunkBytes)
  if (bytes <= bytesAtOnce) return new PooledRead(host.pool, pooled, bytes, end.offset)
  return new DeferredRead({
    file: segment.borrow(),
    position,
    bytes,
    nextOffset: end.offset,
    host,
    head: pooled.subarray(0, chunkBytes),
    pooled: hasFirstChunk ? pooled : null
  })
}

/**
 * Returns an empty result, because the first batch exceeds the read's limits. Throws LogCorrupt if its offset is
 * outside the segment, because the consumer would otherwise wait forever.
 */
function emptyReadOrThrow(segment: Segment, position: number, lastOffset: number, options: ReadOptions): ReadResult {
  const { path, endOffset } = segment
  if (lastOffset < endOffset) return emptyRead(options.fromOffset)
  const reason = `a batch cannot have offset ${lastOffset} in a segment that ends at ${endOffset}`
  throw new LogCorrupt({ path, position, reason, quarantined: null })
}

function invalidSizeError({ path }: Segment, position: number, firstBytes: number): LogCorrupt {
  const reason = `a batch cannot have ${firstBytes} bytes here`
  return new LogCorrupt({ path, position, reason, quarantined: null })
}

/** Finds the last whole batch below `untilOffset` in a buffer: its end position and the offset that follows it. */
class WholeBatches {
  endBytes = 0
  nextOffset = -1

  constructor(segment: Segment, position: number, bytes: Buffer, untilOffset: number) {
    if (position + bytes.length === segment.sizeBytes && segment.endOffset <= untilOffset) {
      this.endBytes = bytes.length
      this.nextOffset = segment.endOffset
      return
    }
    let batchStart = segment.skippable(bytes, position, untilOffset)
    if (batchStart > 0) {
      this.endBytes = batchStart
      this.nextOffset = readBaseOffset(bytes, batchStart)
    }
    while (batchStart + HEADER_BYTES <= bytes.length) {
      const end = batchStart + readSizeInBytes(bytes, batchStart)
      const lastOffset = readLastOffset(bytes, batchStart)
      if (end > bytes.length || end <= batchStart || lastOffset >= untilOffset) break
      this.endBytes = batchStart = end
      this.nextOffset = lastOffset + 1
    }
  }
}

function readIntoPooledBuffer(segment: Segment, position: number, pool: ReadBufferPool, bytes: number): Buffer {
  const pooled = pool.take(bytes)
  const view = pooled.length === bytes ? pooled : pooled.subarray(0, bytes)
  let count = 0
  try {
    count = segment.read(view, position)
  } catch (error) {
    pool.give(pooled)
    throw error
  }
  if (count === bytes) return pooled
  pool.give(pooled)
  const reason = `the file ends ${bytes - count} bytes too early`
  throw new LogCorrupt({ path: segment.path, position: position + count, reason, quarantined: null })
}
