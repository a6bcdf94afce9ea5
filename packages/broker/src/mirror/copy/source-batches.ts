// Inspects the batches of a source's Fetch response before they are appended.
import { isDeepStrictEqual } from 'node:util'
import { mark } from '@streambus/base'
import {
  BASE_TIMESTAMP_AT,
  computeCrc,
  DELETE_HORIZON_BIT,
  PRODUCER_EPOCH_AT,
  PRODUCER_ID_AT,
  readAttributes,
  readBaseOffset,
  readCrc,
  readLastOffset,
  readLastOffsetDelta,
  readLeaderEpoch,
  readMaxTimestamp,
  readProducerId,
  readRecordCount,
  readRecords,
  readSizeInBytes,
  walkBatches
} from '@streambus/protocol/records'
import { fillerFor } from '@streambus/storage-log'
import { OFFSETS_PER_APPEND_MAX } from '../../replica/mirrored/imported-batches.ts'

export const UNKNOWN_EPOCH = -1

/** The offset at which a leader epoch begins. A gap belongs to the batch after it. */
export interface EpochStart {
  readonly epoch: number
  readonly offset: number
}

export interface SourceBatches {
  /** Whole batches for one append. Empty if the response has nothing new. */
  readonly bytes: Buffer
  readonly epochStarts: readonly EpochStart[]
  /** Whether some of the offsets have no record. */
  readonly hasGap: boolean
  /** The largest timestamp of the last batch, or −1. */
  readonly timestampMs: number
}

/**
 * Selects the batches that continue a log at `logEndOffset`. Stops before an incomplete batch. A gap that is too
 * large for one append is shortened with a filler, which is a batch without records.
 */
export function selectBatches(records: Buffer, logEndOffset: number): SourceBatches {
  const epochStarts: EpochStart[] = []
  let start = 0
  let end = 0
  let nextOffset = logEndOffset
  let hasGap = false
  let timestampMs = -1
  let isTooFar = false
  walkBatches(records, (at, sizeBytes) => {
    const endOffset = readLastOffset(records, at) + 1
    isTooFar = endOffset - logEndOffset > OFFSETS_PER_APPEND_MAX
    if (isTooFar) return false
    end = at + sizeBytes
    if (at === start && endOffset <= logEndOffset) {
      start = end
      return true
    }
    const epoch = readLeaderEpoch(records, at)
    if (epochStarts.at(-1)?.epoch !== epoch) epochStarts.push({ epoch, offset: nextOffset })
    hasGap ||= readRecordCount(records, at) < endOffset - nextOffset
    timestampMs = readMaxTimestamp(records, at)
    nextOffset = endOffset
    return true
  })
  if (!isTooFar || start < end) return { bytes: records.subarray(start, end), epochStarts, hasGap, timestampMs }
  mark('a mirror crosses a large gap in steps')
  return selectBatches(fillerBefore(logEndOffset + OFFSETS_PER_APPEND_MAX / 2), logEndOffset)
}

/** A batch without records that makes a log end at `endOffset`. */
export function fillerBefore(endOffset: number): Buffer {
  return fillerFor(endOffset - 1, endOffset, UNKNOWN_EPOCH)
}

/**
 * The offset up to which the copy skips: the source's log start, or the base offset of the first batch if that is
 * lower. If the source's log starts at 105, inside a batch with the offsets 100 to 109, the result is 100.
 */
export function skippedEnd(batches: Buffer, logStartOffset: number): number {
  const isFiller = readRecordCount(batches, 0) === 0 && readProducerId(batches, 0) < 0
  return isFiller ? logStartOffset : Math.min(logStartOffset, readBaseOffset(batches, 0))
}

export function firstBatchOf(records: Buffer): Buffer | null {
  return walkBatches(records, () => false) === 0 ? null : records.subarray(0, readSizeInBytes(records, 0))
}

/**
 * Whether the copy's last batch contradicts the batch that the source returns for the copy's last offset. A batch that
 * is corrupt, or that compaction has changed on either side, proves nothing.
 */
export function isContradiction(copied: Buffer, source: Buffer): boolean {
  if (!isOriginal(copied) || !isOriginal(source) || readBaseOffset(source, 0) > readLastOffset(copied, 0)) return false
  const differs = (start: number, end?: number): boolean =>
    !copied.subarray(start, end).equals(source.subarray(start, end))
  const isMoved = readBaseOffset(copied, 0) !== readBaseOffset(source, 0)
  if (!isMoved && !differs(BASE_TIMESTAMP_AT, PRODUCER_ID_AT) && !differs(PRODUCER_EPOCH_AT)) return false
  return readProducerId(copied, 0) >= 0 || readProducerId(source, 0) >= 0 || haveDifferentRecords(copied, source)
}

/**
 * Compares the offsets that both batches have. A batch without a producer can have other bytes for the same records:
 * compaction moves the bounds of a message of format v0 or v1, and another broker may compress its batch differently.
 */
function haveDifferentRecords(copied: Buffer, source: Buffer): boolean {
  const copies = new Map(readRecords(copied).map(record => [record.offset, record]))
  return readRecords(source).some(record => !isDeepStrictEqual(record, copies.get(record.offset) ?? record))
}

function isOriginal(batch: Buffer): boolean {
  return (
    readRecordCount(batch, 0) === readLastOffsetDelta(batch, 0) + 1 &&
    (readAttributes(batch, 0) & DELETE_HORIZON_BIT) === 0 &&
    computeCrc(batch, 0, batch.length) === readCrc(batch, 0)
  )
}
