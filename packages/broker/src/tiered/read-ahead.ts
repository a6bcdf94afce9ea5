// Recognizes sequential readers of remote segments, and downloads what they will read next.
import type { Clock } from '@streambus/base'
import type { SegmentChunk } from '@streambus/tiered-storage'
import { RemoteMiss, type RemoteRange } from '../replica/remote-tier.ts'
import { chunksOf, type OpenSegment, type SegmentCache, segmentsOf } from './segment-cache.ts'

/** The window is this multiple of what the reader has read so far. */
const WINDOW_GROWTH = 16
/** Covers 50 ms of latency at about 1 GB/s. */
const WINDOW_BYTES_MAX = 64 * 1024 * 1024
const REQUEST_BYTES_MAX = 8 * 1024 * 1024
const REQUESTS_PER_WINDOW = 4
/** Limits the requests for a partition with tiny segments. */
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
  /** Readers by next read position, oldest first. Those in `#new` have read once, and may not be sequential. */
  readonly #new = new Map<string, Reader>()
  readonly #sequential = new Map<string, Reader>()

  constructor(cache: SegmentCache, clock: Clock) {
    this.#cache = cache
    this.#clock = clock
  }

  /** A reader has received `bytes` from the start of `range` up to `nextOffset`. */
  served(range: RemoteRange, nextOffset: number, bytes: number): void {
    const nowMs = this.#clock.monotonicMs()
    const prefix = `${range.topicId}/${range.index}/`
    const from = prefix + range.startOffset
    const known = this.#sequential.get(from) ?? this.#new.get(from)
    for (const readers of [this.#new, this.#sequential]) {
      readers.delete(from)
      for (const [position, { readMs }] of readers) {
        if (nowMs - readMs < READER_IDLE_MS && readers.size < READERS_MAX) break
        readers.delete(position)
      }
    }
    if (nextOffset >= range.endOffset) return
    if (known === undefined) {
      this.#new.set(prefix + nextOffset, { bytesRead: bytes, readMs: nowMs, pausedUntilMs: 0 })
      return
    }
    this.#sequential.set(prefix + nextOffset, known)
    const share = this.#cache.aheadBytesMax / this.#sequential.size
    const windowBytes = Math.min(known.bytesRead * WINDOW_GROWTH, WINDOW_BYTES_MAX, share)
    known.bytesRead += bytes
    known.readMs = nowMs
    if (nowMs >= known.pausedUntilMs) this.#fill({ ...range, startOffset: nextOffset }, windowBytes, known)
  }

  #fill(range: RemoteRange, windowBytes: number, reader: Reader): void {
    const requestBytes = Math.min(windowBytes / REQUESTS_PER_WINDOW, REQUEST_BYTES_MAX)
    const pause = (): void => {
      reader.pausedUntilMs = this.#clock.monotonicMs() + PAUSE_AFTER_FAILURE_MS
    }
    let leftBytes = windowBytes
    let segmentsLeft = SEGMENTS_MAX
    for (const segment of segmentsOf(range)) {
      if (segmentsLeft-- === 0) return
      // The first index beyond the window is loaded too, so that it is there when the window reaches it.
      const open = this.#cache.tryOpen(range, segment)
      if (leftBytes <= 0) return
      if (open instanceof RemoteMiss) {
        leftBytes -= segment.sizeBytes
        continue
      }
      const chunks = chunksOf(open)
      for (let at = 0; at < chunks.length && leftBytes > 0; ) {
        const missing = this.#missingFrom(open, chunks.slice(at), requestBytes)
        if (missing.length > 0 && !this.#cache.readAhead(open, missing, pause)) return
        for (const end = at + Math.max(missing.length, 1); at < end; at++)
          leftBytes -= (chunks[at] as SegmentChunk).sizeBytes
      }
    }
  }

  /** The leading chunks that are not cached, up to one request's worth. */
  #missingFrom(open: OpenSegment, chunks: readonly SegmentChunk[], requestBytes: number): SegmentChunk[] {
    const missing: SegmentChunk[] = []
    let bytes = 0
    for (const chunk of chunks) {
      bytes += chunk.sizeBytes
      if ((missing.length > 0 && bytes > requestBytes) || this.#cache.has(open, chunk)) break
      missing.push(chunk)
    }
    return missing
  }
}
