// Tells a retried batch from new records that have its sequence numbers.
import {
  type BatchRecord,
  computeCrc,
  DecompressionLimitError,
  readBaseOffset,
  readBaseTimestamp,
  readCrc,
  readMaxTimestamp,
  readRecordCount,
  readRecords,
  readSizeInBytes,
  readTimestampType
} from '@streambus/protocol/records'
import { AppendError, isUnreadable, LogCorrupt, OffsetOutOfRange, SegmentOffline } from '@streambus/storage-log'
import type { Replica } from './replica.ts'

/** Larger batches are not compared, because the comparison runs on the event loop. */
const COMPARED_BYTES_MAX = 4 * 1024 * 1024

/**
 * Throws AppendError if `batch` has other records than the batch at `baseOffset`, whose sequence numbers it repeats.
 * KafkaJS reuses those of a send that has failed. And without KIP-890, a delayed batch of an aborted transaction can
 * take the sequence numbers of the next transaction's batch.
 */
export function checkDuplicate(replica: Replica, baseOffset: number, batch: Buffer, isTransactional: boolean): void {
  // The offset of an old duplicate is unknown.
  if (baseOffset < 0 || !differsFromOriginal(replica, baseOffset, batch)) return
  const message = `the batch has the sequence numbers of other records, at offset ${baseOffset}; bump the producer epoch`
  throw new AppendError(isTransactional ? 'UNKNOWN_PRODUCER_ID' : 'OUT_OF_ORDER_SEQUENCE_NUMBER', message)
}

/** Returns false if the original is deleted, compacted or corrupt. Throws AppendError if a later read may succeed. */
function differsFromOriginal(replica: Replica, fromOffset: number, batch: Buffer): boolean {
  const untilOffset = fromOffset + readRecordCount(batch, 0)
  try {
    const read = replica.read({ fromOffset, untilOffset, bytesMax: COMPARED_BYTES_MAX, minOneBatch: false })
    try {
      const { buffer } = read
      return buffer !== null && readBaseOffset(buffer, 0) === fromOffset && differs(buffer, batch)
    } finally {
      read.release()
    }
  } catch (error) {
    const cause = error instanceof SegmentOffline ? error.cause : error
    if ([OffsetOutOfRange, LogCorrupt, DecompressionLimitError].some(type => cause instanceof type)) return false
    if (!isUnreadable(error)) throw error
    const message = `the batch may repeat the one at offset ${fromOffset}, which cannot be read now`
    throw new AppendError('KAFKA_STORAGE_ERROR', message, error)
  }
}

/** A retry keeps its timestamps or its contents: KafkaJS sets new timestamps, and a proxy may encrypt it again. */
function differs(original: Buffer, batch: Buffer): boolean {
  if (producerTimestampOf(original) === producerTimestampOf(batch)) return false
  if (readRecordCount(original, 0) !== readRecordCount(batch, 0)) return false
  if (readCrc(original, 0) !== computeCrc(original, 0, readSizeInBytes(original, 0))) return false
  const limits = { decompressedBytesMax: COMPARED_BYTES_MAX }
  const originals = readRecords(original, limits)
  return readRecords(batch, limits).some((record, i) => !hasSameContent(record, originals[i] as BatchRecord))
}

/** With LogAppendTime, the broker overwrites the maximum timestamp of each attempt, but keeps the base timestamp. */
function producerTimestampOf(batch: Buffer): number {
  return readTimestampType(batch, 0) === 'LogAppendTime' ? readBaseTimestamp(batch, 0) : readMaxTimestamp(batch, 0)
}

function hasSameContent(one: BatchRecord, other: BatchRecord): boolean {
  return isEqual(one.key, other.key) && isEqual(one.value, other.value)
}

function isEqual(one: Buffer | null, other: Buffer | null): boolean {
  return one === null || other === null ? one === other : one.equals(other)
}
