// Recognizes sequential readers of remote segments, and downloads what they will read next.
import type { Clock } from '@streambus/base'
import type { SegmentChunk } from '@streambus/tiered-storage'
import { RemoteMiss, type RemoteRange } from '../replica/remote-tier.ts'
import { chunksOf, type OpenSegment, type SegmentCache, segmentsOf } from './segment-cache.ts'

/** The read-ahead window is this multiple of the bytes that the reader has read so far: 16 MiB after its first MiB. */
const WINDOW_GROWTH = 16
/** The largest read-ahead window: enough to hide 50 ms of store latency at about 1 GB/s. */
const WINDOW_BYTES_MAX = 64 * 1024 * 1024
const REQUEST_BYTES_MAX = 8 * 1024 * 1024
const REQUESTS_PER_WINDOW = 4
/** The most segments to read ahead, which limits the store requests for a partition with tiny segments. */
const SEGMENTS_MAX = 16
/** A reader that does not continue within this time is forgotten. */
const READER_IDLE_MS = 10_000
const READERS_MAX = 10_000
const PAUSE_AFTER_FAILURE_MS = 5_000

interface Reader {
  bytesRead: number
  readMs: number
  pausedUntilMs: number
}

export class ReadAhead {
  readonly #cache: SegmentCache
  readonly #clock: Clock
  /** Readers by next read position, oldest first. A new reader has read only once, and may not be sequential. */
  readonly #newReaders = new Map<string, Reader>()
  readonly #sequentialReaders = new Map<string, Reader>()

  constructor(cache: SegmentCache, clock: Clock) {
    this.#cache = cache
    this.#clock = clock
  }

  /** A reader has received `bytes` from the start of `range` up to `nextOffset`. */
  recordRead(range: RemoteRange, nextOffset: number, bytes: number): void {
    const nowMs = this.#clock.monotonicMs()
    const prefix = `${range.topicId}/${range.index}/`
    const positionKey = prefix + range.startOffset
    const reader = this.#sequentialReaders.get(positionKey) ?? this.#newReaders.get(positionKey)
    for (const readers of [this.#newReaders, this.#sequentialReaders]) {
      readers.delete(positionKey)
      for (const [position, { readMs }] of readers) {
        if (nowMs - readMs < READER_IDLE_MS && readers.size < READERS_MAX) break
        readers.delete(position)
      }
    }
    if (nextOffset >= range.endOffset) return
    if (reader === undefined) {
      this.#newReaders.set(prefix + nextOffset, { bytesRead: bytes, readMs: nowMs, pausedUntilMs: 0 })
      return
    }
    this.#sequentialReaders.set(prefix + nextOffset, reader)
    const bytesPerReader = this.#cache.readAheadBytesMax / this.#sequentialReaders.size
    const windowBytes = Math.min(reader.bytesRead * WINDOW_GROWTH, WINDOW_BYTES_MAX, bytesPerReader)
    reader.bytesRead += bytes
    reader.readMs = nowMs
    if (nowMs >= reader.pausedUntilMs) this.#fillWindow({ ...range, startOffset: nextOffset }, windowBytes, reader)
  }

  #fillWindow(range: RemoteRange, windowBytes: number, reader: Reader): void {
    const requestBytes = Math.min(windowBytes / REQUESTS_PER_WINDOW, REQUEST_BYTES_MAX)
    const pause = (): void => {
      reader.pausedUntilMs = this.#clock.monotonicMs() + PAUSE_AFTER_FAILURE_MS
    }
    let remainingBytes = windowBytes
    let segmentsLeft = SEGMENTS_MAX
    for (const segment of segmentsOf(range)) {
      if (segmentsLeft-- === 0) return
      // Also load the index of the first segment beyond the read-ahead window, so that it is cached in time.
      const openSegment = this.#cache.tryOpen(range, segment)
      if (remainingBytes <= 0) return
      if (openSegment instanceof RemoteMiss) {
        remainingBytes -= segment.sizeBytes
        continue
      }
      const chunks = chunksOf(openSegment)
      for (let index = 0; index < chunks.length && remainingBytes > 0;) {
        const missingChunks = this.#missingFrom(openSegment, chunks.slice(index), requestBytes)
        if (missingChunks.length > 0 && !this.#cache.readAhead(openSegment, missingChunks, pause)) return
        for (const end = index + Math.max(missingChunks.length, 1); index < end; index++)
          remainingBytes -= (chunks[index] as SegmentChunk).sizeBytes
      }
    }
  }

  /** The leading chunks that are not cached, up to one request's worth. */
  #missingFrom(openSegment: OpenSegment, chunks: readonly SegmentChunk[], requestBytes: number): SegmentChunk[] {
    const missingChunks: SegmentChunk[] = []
    let bytes = 0
    for (const chunk of chunks) {
      bytes += chunk.sizeBytes
      if ((missingChunks.length > 0 && bytes > requestBytes) || this.#cache.has(openSegment, chunk)) break
      missingChunks.push(chunk)
    }
    return missingChunks
  }
}
