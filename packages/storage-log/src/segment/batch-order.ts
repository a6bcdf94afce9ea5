// Detects a corrupt base offset. No CRC covers that field, but a wrong value makes two batches overlap.
import { LogCorrupt } from '../errors.ts'
import { type BatchScanner, LOOKUP_CHUNK_BYTES } from './batch-scanner.ts'
import type { Segment } from './segment.ts'
import type { SegmentList } from './segment-list.ts'

/** Throws LogCorrupt if the batches around `offset` overlap, so that a gap there is not real. Throws DiskError. */
export function checkOrder(segments: SegmentList, offset: number): void {
  const segment = segments.all[segments.floorIndex(offset)] as Segment
  checkSearch(segment, offset)
  if (offset > segment.baseOffset) checkBoundary(segments, offset)
  checkBoundary(segments, offset + 1)
}

/**
 * Throws LogCorrupt if the batches on both sides of `offset` overlap. With a base offset that is too high, a truncation
 * at `offset` would remove earlier records; with one that is too low, it would keep a batch that must be removed.
 */
export function checkBoundary(segments: SegmentList, offset: number): void {
  const index = segments.floorIndex(offset - 1)
  const position = (segments.all[index] as Segment).positionOf(offset - 1)
  if (position >= 0) checkSuccessors(segments, index, position, offset)
}

/**
 * Throws LogCorrupt if a batch overlaps its successor. Checks the segment at `index`, from the batch at `position` to
 * the first batch that reaches `offset`.
 */
export function checkSuccessors(segments: SegmentList, index: number, position: number, offset: number): void {
  const segment = segments.all[index] as Segment
  const scanner = segment.scanNear(position)
  const segmentEnd = segments.all[index + 1]?.baseOffset ?? segment.endOffset
  for (let hasBatch = segment.advance(scanner); hasBatch;) {
    const { lastOffset } = scanner.batch
    hasBatch = scanner.next() === 'batch'
    if (lastOffset >= (hasBatch ? scanner.batch.baseOffset : segmentEnd)) throw new BatchOverlap(segment, position)
    if (lastOffset >= offset) return
  }
}

/** Throws LogCorrupt if the search for `offset` skips a batch whose base offset is too low. */
function checkSearch(segment: Segment, offset: number): void {
  for (const { batch } of scanInOrder(segment, segment.floorPosition(offset))) if (batch.lastOffset >= offset) return
}

/**
 * Yields one scanner at each batch from `position` or before, and throws LogCorrupt at a batch that overlaps its
 * predecessor. Batches below `logStartOffset` are skipped.
 */
export function* scanInOrder(segment: Segment, position: number, logStartOffset = 0): Generator<BatchScanner> {
  const scanner = segment.scanNear(trustedStart(segment, position))
  for (let endOffset = segment.baseOffset; segment.advance(scanner);) {
    const { baseOffset, lastOffsetDelta } = scanner.batch
    const isOverlap = baseOffset < endOffset
    endOffset = Math.max(baseOffset, endOffset) + lastOffsetDelta + 1
    if (endOffset <= logStartOffset) continue
    if (isOverlap) throw new BatchOverlap(segment, scanner.position)
    yield scanner
  }
}

/**
 * A rebuilt index can point to a batch whose base offset is too low. Its successor then does not follow it directly,
 * and only a scan from the index entry before can tell that from a compaction gap.
 */
function trustedStart(segment: Segment, position: number): number {
  const scanner = segment.scannerAt(position, LOOKUP_CHUNK_BYTES)
  if (!segment.advance(scanner)) return position
  const { baseOffset, lastOffset } = scanner.batch
  if (scanner.next() === 'batch' && scanner.batch.baseOffset === lastOffset + 1) return position
  return Math.min(position, segment.floorPosition(Math.max(segment.baseOffset, baseOffset - 1)))
}

/** Unlike other corruption, an overlap leaves the rest of its segment readable. */
export class BatchOverlap extends LogCorrupt {
  constructor({ path }: Segment, position: number) {
    super({ path, position, reason: 'the offsets of two batches overlap', quarantined: null })
  }
}
