// Counts the records in remote segments from their indexes, for consumer lag.
import type { RemoteSegment } from '../metadata/remote-table.ts'
import { RemoteMiss, type RemoteRange } from '../replica/remote-tier.ts'
import { chunksOf, type OpenSegment, type SegmentCache, segmentsOf } from './segment-cache.ts'

/** The index downloads that one count starts. The next count continues. */
const DOWNLOADS_MAX = 8

interface Counts {
  readonly records: number
  readonly abortedRecords: number
}

export class RemoteCounts {
  readonly #cache: SegmentCache
  /** The counts of whole segments outlive their indexes, so that each index is downloaded once. */
  readonly #known = new WeakMap<RemoteSegment, Counts>()

  constructor(cache: SegmentCache) {
    this.#cache = cache
  }

  /** Never too low: a chunk that the range covers in part counts with its offsets in the range, or all its records. */
  count(range: RemoteRange, withAborted: boolean): { readonly records: number; readonly isExact: boolean } {
    let records = 0
    let misses = 0
    for (const segment of segmentsOf(range)) {
      const offsets = Math.min(segment.endOffset, range.endOffset) - Math.max(segment.baseOffset, range.startOffset)
      const counts = this.#countsOf(range, segment, misses < DOWNLOADS_MAX)
      if (counts === null) misses++
      records += counts === null ? offsets : Math.min(offsets, visible(counts, withAborted))
    }
    return { records, isExact: misses === 0 }
  }

  #countsOf(range: RemoteRange, segment: RemoteSegment, mayDownload: boolean): Counts | null {
    const known = this.#known.get(segment)
    const isWhole = segment.baseOffset >= range.startOffset && segment.endOffset <= range.endOffset
    const isPlain = known?.abortedRecords === 0 && known.records === segment.endOffset - segment.baseOffset
    if (known !== undefined && (isWhole || isPlain)) return known
    if (!mayDownload) return null
    const { baseOffset: startOffset, endOffset } = segment
    const whole = { ...range, startOffset, endOffset }
    const open = this.#cache.tryOpen(whole, segment)
    if (open instanceof RemoteMiss) {
      // The index may be evicted before the next count.
      if (open.failure === null) open.notify({ wake: () => this.#remember(whole, segment) })
      return null
    }
    this.#known.set(segment, sum(open))
    return sum({ ...open, range, endOffset: Math.min(endOffset, range.endOffset) })
  }

  #remember(whole: RemoteRange, segment: RemoteSegment): void {
    const open = this.#cache.tryOpen(whole, segment)
    if (!(open instanceof RemoteMiss)) this.#known.set(segment, sum(open))
  }
}

function sum(open: OpenSegment): Counts {
  let records = 0
  let visibleRecords = 0
  for (const chunk of chunksOf(open)) {
    const offsets = Math.min(chunk.endOffset, open.endOffset) - Math.max(chunk.baseOffset, open.range.startOffset)
    records += Math.min(offsets, chunk.records)
    visibleRecords += Math.min(offsets, visible(chunk, false))
  }
  return { records, abortedRecords: records - visibleRecords }
}

function visible({ records, abortedRecords }: Counts, withAborted: boolean): number {
  return withAborted ? records : records - abortedRecords
}
