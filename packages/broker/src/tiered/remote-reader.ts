// Serves reads below the local log start from the cache of remote segments.
import { readBaseOffset, readLastOffset, walkBatches } from '@streambus/protocol/records'
import type { EpochEnd, TimestampOffset } from '@streambus/storage-log'
import type { SegmentChunk } from '@streambus/tiered-storage'
import { type RemoteSegment, segmentIndexAt } from '../metadata/remote-table.ts'
import type { RemoteBatches, RemoteRange, RemoteRead, RemoteTier } from '../replica/remote-tier.ts'
import { ReadAhead } from './read-ahead.ts'
import { RemoteCounts } from './remote-counts.ts'
import { RemoteSearch } from './remote-search.ts'
import { type OpenSegment, SegmentCache, type SegmentCacheOptions } from './segment-cache.ts'

export class RemoteReader implements RemoteTier {
  readonly #cache: SegmentCache
  readonly #ahead: ReadAhead
  readonly #search: RemoteSearch
  readonly #counts: RemoteCounts

  constructor(options: SegmentCacheOptions) {
    this.#cache = new SegmentCache(options)
    this.#ahead = new ReadAhead(this.#cache, options.clock)
    this.#search = new RemoteSearch(this.#cache)
    this.#counts = new RemoteCounts(this.#cache)
  }

  /** Includes indexes and downloads in flight. */
  get cachedBytes(): number {
    return this.#cache.sizeBytes
  }

  prepare(range: RemoteRange): void {
    const { open, chunk } = this.#locate(range)
    this.#cache.bytesFrom(open, chunk)
  }

  /** Returns batches from a single cached download, so that nothing is copied. */
  read(range: RemoteRange, limits: RemoteRead): RemoteBatches {
    const { startOffset } = range
    const { open, chunk } = this.#locate(range)
    const bytes = this.#cache.bytesFrom(open, chunk)
    let [start, end] = [0, 0]
    let nextOffset = startOffset
    let isFull = false
    walkBatches(bytes, (at, sizeBytes) => {
      if (readBaseOffset(bytes, at) >= open.endOffset) return false
      const lastOffset = readLastOffset(bytes, at)
      if (lastOffset < startOffset) start = at + sizeBytes
      else {
        isFull = at + sizeBytes - start > limits.bytesMax && (at > start || !limits.minOneBatch)
        if (isFull) return false
        nextOffset = lastOffset + 1
      }
      end = at + sizeBytes
      return true
    })
    if (!isFull) this.#cache.release(open, chunk)
    const batches = bytes.subarray(start, end)
    if (batches.length > 0) this.#ahead.served(range, nextOffset, batches.length)
    else if (!isFull) {
      // The valid part of the segment ends with a gap.
      nextOffset = open.endOffset
      if (nextOffset < range.endOffset) return this.read({ ...range, startOffset: nextOffset }, limits)
    }
    const aborted = open.aborted.filter(each => each.lastOffset >= startOffset && each.firstOffset < nextOffset)
    return { batches, nextOffset, aborted }
  }

  findTimestamp(range: RemoteRange, timestamp: number): TimestampOffset | null {
    return this.#search.findTimestamp(range, timestamp)
  }

  findMaxTimestamp(range: RemoteRange, timestampMin: number): TimestampOffset | null {
    return this.#search.findMaxTimestamp(range, timestampMin)
  }

  findUnread(range: RemoteRange, withAborted: boolean): TimestampOffset | null {
    return this.#search.findUnread(range, withAborted)
  }

  epochAt(range: RemoteRange): number {
    return this.#search.epochAt(range)
  }

  epochEnd(range: RemoteRange, epoch: number): EpochEnd | null {
    return this.#search.epochEnd(range, epoch)
  }

  timestampNear(range: RemoteRange): number {
    return this.#locate(range).chunk.firstTimestampMs
  }

  countRecords(range: RemoteRange, withAborted: boolean): ReturnType<RemoteTier['countRecords']> {
    return this.#counts.count(range, withAborted)
  }

  stop(): void {
    this.#cache.stop()
  }

  #locate(range: RemoteRange): { readonly open: OpenSegment; readonly chunk: SegmentChunk } {
    const { segments, startOffset } = range
    const open = this.#cache.open(range, segments[segmentIndexAt(segments, startOffset)] as RemoteSegment)
    return { open, chunk: open.chunks.find(({ endOffset }) => endOffset > startOffset) as SegmentChunk }
  }
}
