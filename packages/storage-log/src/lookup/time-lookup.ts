// Finds a log's first record at or after a timestamp, and the record with the largest timestamp.

import {
  DECOMPRESSED_BYTES_MAX,
  decompress,
  HEADER_BYTES,
  readBaseTimestamp,
  readCodec,
  readRecordCount
} from '@streambus/protocol/records'
import { LogCorrupt } from '../errors.ts'
import { checkSuccessors, scanInOrder } from '../segment/batch-order.ts'
import type { BatchScanner } from '../segment/batch-scanner.ts'
import type { Segment } from '../segment/segment.ts'
import type { SegmentList } from '../segment/segment-list.ts'
import { VarintCursor } from '../segment/stored-batch.ts'

export interface TimestampOffset extends RecordTime {
  readonly leaderEpoch: number
}

/** The first record at or above `logStartOffset`, in offset order, with a timestamp ≥ `timestamp`. */
export function findTimestamp(list: SegmentList, logStartOffset: number, timestamp: number): TimestampOffset | null {
  for (let i = list.floorIndex(logStartOffset); i < list.count; i++) {
    // Check the cached maximum timestamp first: opening every segment would evict open files that are in use.
    const candidate = list.all[i] as Segment
    if (candidate.sizeBytes === 0 || candidate.maxTimestampMs < timestamp) continue
    const record = findInSegment(list, i, logStartOffset, timestamp)
    if (record !== null) return record
  }
  return null
}

/** The first record with the largest timestamp among the batches from `logStartOffset` up to `untilOffset`. */
export function findMaxTimestamp(
  list: SegmentList,
  logStartOffset: number,
  untilOffset: number
): TimestampOffset | null {
  const newestRecord = findNewest(list, logStartOffset, Number.POSITIVE_INFINITY)
  if (newestRecord === null || newestRecord.offset < untilOffset) return newestRecord
  return findNewest(list, logStartOffset, untilOffset)
}

function findNewest(list: SegmentList, logStartOffset: number, untilOffset: number): TimestampOffset | null {
  let maxTimestamp = -1
  for (let i = list.floorIndex(logStartOffset); i < list.count; i++) {
    const candidate = list.all[i] as Segment
    if (candidate.baseOffset >= untilOffset) break
    if (candidate.sizeBytes === 0) continue
    const endOffset = list.all[i + 1]?.baseOffset ?? candidate.endOffset
    if (candidate.baseOffset < logStartOffset) {
      maxTimestamp = Math.max(maxTimestamp, maxTimestampSince(list.use(i), logStartOffset, untilOffset))
    } else if (endOffset > untilOffset)
      maxTimestamp = Math.max(maxTimestamp, maxTimestampBelow(list.use(i), untilOffset))
    else maxTimestamp = Math.max(maxTimestamp, candidate.maxTimestampMs)
  }
  return maxTimestamp < 0 ? null : findTimestamp(list, logStartOffset, maxTimestamp)
}

function findInSegment(
  list: SegmentList,
  index: number,
  logStartOffset: number,
  timestamp: number
): TimestampOffset | null {
  const segment = list.use(index)
  const startPosition = logStartOffset > segment.baseOffset ? segment.floorPosition(logStartOffset) : 0
  const position = Math.max(startPosition, segment.positionForTimestamp(timestamp))
  for (const scanner of scanInOrder(segment, position, logStartOffset)) {
    const { batch } = scanner
    if (batch.maxTimestamp < timestamp) continue
    const record = firstRecordSince(segment, scanner, { fromOffset: logStartOffset, timestamp })
    if (record === null) continue
    // With a base offset that is too high, a consumer that seeks by time would skip records.
    checkSuccessors(list, index, scanner.position, record.offset)
    return { ...record, leaderEpoch: batch.leaderEpoch }
  }
  return null
}

/** Scans a segment that contains the log start offset, because its maximum timestamp may be a deleted record's. */
function maxTimestampSince(segment: Segment, logStartOffset: number, untilOffset: number): number {
  const position = segment.positionOf(logStartOffset)
  return position < 0 ? -1 : scanMaxTimestamp(segment, position, { logStartOffset, untilOffset })
}

/** Scans a segment that extends past `untilOffset`, starting at the largest indexed timestamp below that offset. */
function maxTimestampBelow(segment: Segment, untilOffset: number): number {
  const bounds = { logStartOffset: segment.baseOffset, untilOffset }
  const indexedTimestamp = segment.indexedMaximum(untilOffset)
  const maxTimestamp = scanMaxTimestamp(segment, segment.positionForTimestamp(indexedTimestamp), bounds)
  // If no scanned batch reaches the indexed timestamp, the index entry is wrong, so scan the whole segment.
  return maxTimestamp >= indexedTimestamp ? maxTimestamp : scanMaxTimestamp(segment, 0, bounds)
}

function scanMaxTimestamp(
  segment: Segment,
  position: number,
  { logStartOffset, untilOffset }: { readonly logStartOffset: number; readonly untilOffset: number }
): number {
  const scanner = segment.scanNear(position)
  let maxTimestamp = -1
  while (segment.advance(scanner)) {
    const { batch } = scanner
    if (batch.lastOffset >= untilOffset) break
    if (batch.maxTimestamp <= maxTimestamp) continue
    if (batch.baseOffset >= logStartOffset) maxTimestamp = batch.maxTimestamp
    else maxTimestamp = maxOfRecords(segment, scanner, logStartOffset)
  }
  return maxTimestamp
}

function maxOfRecords(segment: Segment, scanner: ReturnType<Segment['scan']>, fromOffset: number): number {
  let maxTimestamp = -1
  for (;;) {
    const next = firstRecordSince(segment, scanner, { fromOffset, timestamp: maxTimestamp + 1 })
    if (next === null) return maxTimestamp
    maxTimestamp = next.timestamp
  }
}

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
  { fromOffset, timestamp }: { fromOffset: number; timestamp: number }
): RecordTime | null {
  const { batch } = scanner
  if (batch.lastOffset < fromOffset) return null
  if (batch.isLogAppendTime) {
    if (batch.maxTimestamp < timestamp) return null
    // Unless compaction has removed records, there is a record at every offset of the batch.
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
  const records = decompress(codec, bytes.subarray(HEADER_BYTES), DECOMPRESSED_BYTES_MAX)
  const baseTimestamp = readBaseTimestamp(bytes, 0)
  const cursor = new VarintCursor(records)
  for (let remainingRecords = readRecordCount(bytes, 0); remainingRecords > 0 && !cursor.isAtEnd; remainingRecords--) {
    const length = cursor.varint()
    const end = cursor.position + length
    cursor.position++ // Skip the attributes byte.
    const createTime = baseTimestamp + cursor.varint()
    const recordTimestamp = batch.isLogAppendTime ? batch.maxTimestamp : createTime
    const offset = batch.baseOffset + cursor.varint()
    if (offset >= fromOffset && recordTimestamp >= timestamp) return { offset, timestamp: recordTimestamp }
    cursor.position = end
  }
  return null
}
