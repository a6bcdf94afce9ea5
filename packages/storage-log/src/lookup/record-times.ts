// Finds single records by timestamp within a batch, compressed batches included.
import {
  decompress,
  HEADER_BYTES,
  readBaseTimestamp,
  readCodec,
  readRecordCount,
  UNPACKED_BYTES_MAX
} from '@streambus/protocol/records'
import { LogCorrupt } from '../errors.ts'
import type { BatchScanner } from '../segment/batch-scanner.ts'
import type { Segment } from '../segment/segment.ts'
import { VarintCursor } from '../segment/varint-cursor.ts'

export interface RecordTime {
  readonly offset: number
  readonly timestamp: number
}

/**
 * The first record of the scanner's batch at or above `fromOffset` with a timestamp ≥ `timestamp`. Throws LogCorrupt.
 */
export function firstRecordSince(
  segment: Segment,
  scanner: BatchScanner,
  wanted: { fromOffset: number; timestamp: number }
): RecordTime | null {
  const { batch } = scanner
  const { fromOffset, timestamp } = wanted
  if (batch.lastOffset < fromOffset) return null
  if (batch.isLogAppendTime) {
    if (batch.maxTimestamp < timestamp) return null
    // Unless compaction has removed records, every offset of the batch has one.
    if (batch.recordCount > batch.lastOffsetDelta) {
      return { offset: Math.max(batch.baseOffset, fromOffset), timestamp: batch.maxTimestamp }
    }
  }
  const bytes = scanner.bytes()
  const codec = bytes === null ? undefined : readCodec(bytes, 0)
  if (bytes === null || codec === undefined) {
    const reason = 'the batch is incomplete, or its compression codec is unknown'
    throw new LogCorrupt({ path: segment.path, position: scanner.position, reason, quarantined: null })
  }
  const records = decompress(codec, bytes.subarray(HEADER_BYTES), UNPACKED_BYTES_MAX)
  const baseTimestamp = readBaseTimestamp(bytes, 0)
  const cursor = new VarintCursor(records)
  for (let left = readRecordCount(bytes, 0); left > 0 && !cursor.isAtEnd; left--) {
    const length = cursor.varint()
    const end = cursor.at + length
    cursor.at++ // attributes
    const createTime = baseTimestamp + cursor.varint()
    const recordTimestamp = batch.isLogAppendTime ? batch.maxTimestamp : createTime
    const offset = batch.baseOffset + cursor.varint()
    if (offset >= fromOffset && recordTimestamp >= timestamp) return { offset, timestamp: recordTimestamp }
    cursor.at = end
  }
  return null
}
