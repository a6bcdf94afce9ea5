// Counts the records in remote segments from their indexes, for consumer lag.
import type { RemoteSegment } from '../metadata/remote-table.ts'
import { RemoteMiss, type RemoteRange } from '../replica/remote-tier.ts'
import { chunksOf, type OpenSegment, type SegmentCache, segmentsOf } from './segment-cache.ts'

/** The maximum number of index downloads that one call of `count` starts. Later calls start the rest. */
const DOWNLOADS_MAX = 8

interface Counts {
  readonly records: number
  readonly abortedRecords: number
}

export class RemoteCounts {
  readonly #cache: SegmentCache
  /** The record counts of whole segments. They stay when an index is evicted, so each index is downloaded once. */
  readonly #segmentCounts = new WeakMap<RemoteSegment, Counts>()

  constructor(cache: SegmentCache) {
    this.#cache = cache
  }

  /** Counts the records in `range`. For a chunk that is only partly in the range, the count is an upper bound. */
  count(range: RemoteRange, withAborted: boolean): { readonly records: number; readonly isExact: boolean } {
    let records = 0
    let misses = 0
    for (const segment of segmentsOf(range)) {
      const offsets = Math.min(segment.endOffset, range.endOffset) - Math.max(segment.baseOffset, range.startOffset)
      const counts = this.#countsOf(range, segment, misses < DOWNLOADS_MAX)
      if (counts === null) misses++
      records += counts === null ? offsets : Math.min(offsets, visibleCount(counts, withAborted))
    }
    return { records, isExact: misses === 0 }
  }

  #countsOf(range: RemoteRange, segment: RemoteSegment, mayDownload: boolean): Counts | null {
    const cachedCounts = this.#segmentCounts.get(segment)
    const isWhole = segment.baseOffset >= range.startOffset && segment.endOffset <= range.endOffset
    const isEveryOffsetVisible =
      cachedCounts?.abortedRecords === 0 && cachedCounts.records === segment.endOffset - segment.baseOffset
    if (cachedCounts !== undefined && (isWhole || isEveryOffsetVisible)) return cachedCounts
    if (!mayDownload) return null
    const { baseOffset: startOffset, endOffset } = segment
    const segmentRange = { ...range, startOffset, endOffset }
    const openSegment = this.#cache.tryOpen(segmentRange, segment)
    if (openSegment instanceof RemoteMiss) {
      // Cache the counts as soon as the index arrives, because it may be evicted before the next call.
      if (openSegment.failure === null) openSegment.notify({ wake: () => this.#cacheCounts(segmentRange, segment) })
      return null
    }
    this.#segmentCounts.set(segment, sumCounts(openSegment))
    return sumCounts({ ...openSegment, range, endOffset: Math.min(endOffset, range.endOffset) })
  }

  #cacheCounts(segmentRange: RemoteRange, segment: RemoteSegment): void {
    const openSegment = this.#cache.tryOpen(segmentRange, segment)
    if (!(openSegment instanceof RemoteMiss)) this.#segmentCounts.set(segment, sumCounts(openSegment))
  }
}

function sumCounts(segment: OpenSegment): Counts {
  let records = 0
  let visibleRecords = 0
  for (const chunk of chunksOf(segment)) {
    const offsets = Math.min(chunk.endOffset, segment.endOffset) - Math.max(chunk.baseOffset, segment.range.startOffset)
    records += Math.min(offsets, chunk.records)
    visibleRecords += Math.min(offsets, visibleCount(chunk, false))
  }
  return { records, abortedRecords: records - visibleRecords }
}

function visibleCount({ records, abortedRecords }: Counts, withAborted: boolean): number {
  return withAborted ? records : records - abortedRecords
}
