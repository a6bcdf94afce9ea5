// Finds holes: offset ranges that were lost with missing or shortened segment files, not removed by compaction.
import type { CompactionGaps, SegmentExtent } from '../compaction-gaps.ts'
import { LogCorrupt } from '../errors.ts'
import type { Hole } from '../log-reporter.ts'
import type { Segment } from '../segment/segment.ts'

export interface HoleSearch {
  readonly segments: readonly Segment[]
  readonly logStartOffset: number
  readonly gaps: CompactionGaps
  /** The offset in the cleaner checkpoint, or 0 if the log is not known to be compacted. */
  readonly firstDirtyOffset: number
}

export interface HoleSearchResult {
  readonly holes: readonly Hole[]
  /** Segments that end in a compaction gap which `gaps` does not list yet. */
  readonly unrecorded: readonly SegmentExtent[]
}

/**
 * Finds lost offset ranges: between the log start offset and the first segment, and between adjacent segments. A range
 * is not lost if the index footer or `gaps` records it as a compaction gap. Usually costs one small read per inactive
 * segment. Throws DiskError.
 */
export function findHoles(search: HoleSearch): HoleSearchResult {
  const { segments, logStartOffset, gaps, firstDirtyOffset } = search
  const holes: Hole[] = []
  const unrecorded: SegmentExtent[] = []
  const firstSegment = segments[0] as Segment
  if (firstSegment.baseOffset > logStartOffset) {
    holes.push({ path: firstSegment.path, fromOffset: logStartOffset, untilOffset: firstSegment.baseOffset })
  }
  for (const segment of segments.slice(0, -1)) {
    // `endOffset` is where the next segment begins.
    const { baseOffset, sizeBytes, endOffset, path } = segment
    const recordedExtents = gaps.extentsAt(baseOffset)
    if (recordedExtents.some(extent => extent.sizeBytes === sizeBytes && extent.endOffset === endOffset)) continue
    const footerExtent = segment.footerExtent()
    const knownExtents = footerExtent === null ? recordedExtents : [...recordedExtents, footerExtent]
    const recordedEnd = Math.max(
      baseOffset,
      ...knownExtents.filter(extent => extent.sizeBytes === sizeBytes).map(endOf)
    )
    const wasCompacted = baseOffset < firstDirtyOffset
    // Older releases recorded compaction gaps only in the `.txnindex` footer. If that is missing too, assume that a gap
    // in a segment below the first dirty offset comes from compaction.
    const isPresumedGap = wasCompacted && !gaps.hadFile && footerExtent === null
    if (recordedEnd >= endOffset || isPresumedGap) {
      if (wasCompacted && !batchesReachEnd(segment)) unrecorded.push(segment)
    } else if (footerExtent?.endOffset === endOffset || !batchesReachEnd(segment)) {
      holes.push({ path, fromOffset: Math.max(recordedEnd, endOfBatches(segment)), untilOffset: endOffset })
    }
  }
  return { holes, unrecorded }
}

function endOf(extent: SegmentExtent): number {
  return extent.endOffset
}

function batchesReachEnd(segment: Segment): boolean {
  try {
    return segment.positionOf(segment.endOffset - 1) >= 0
  } catch (error) {
    if (error instanceof LogCorrupt) return false
    throw error
  }
}

function endOfBatches(segment: Segment): number {
  const scanner = segment.scan()
  let endOffset = segment.baseOffset
  while (scanner.next() === 'batch' && scanner.batch.lastOffset < segment.endOffset) {
    endOffset = scanner.batch.lastOffset + 1
  }
  return endOffset
}
