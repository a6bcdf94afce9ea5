// Finds where records continue after a compaction gap, for comparing leader epochs across replicas.
import { readBaseOffset, readLastOffset, readRecordCount, walkBatches } from '@streambus/protocol/records'
import type { Log } from '@streambus/storage-log'

/**
 * The first offset at or after `offset` that belongs to a batch with records; the log end if there is none. Throws
 * what `Log.read` throws.
 */
export function gapEnd(log: Log, offset: number): number {
  const { logEndOffset: untilOffset } = log
  for (let fromOffset = Math.max(offset, log.logStartOffset); fromOffset < untilOffset;) {
    const read = log.read({ fromOffset, untilOffset, bytesMax: 1, minOneBatch: true, bytesAtOnce: 0 })
    if (read.buffer === null) break
    const hasRecords = readRecordCount(read.buffer, 0) > 0
    const baseOffset = readBaseOffset(read.buffer, 0)
    read.release()
    if (hasRecords) return Math.max(fromOffset, baseOffset)
    fromOffset = read.nextOffset
  }
  return untilOffset
}

/** The base offset after the last offset gap in `batches`, for a log that ends at `endOffset`; −1 without a gap. */
export function lastGapEnd(batches: Buffer, endOffset: number): number {
  let gapEndOffset = -1
  let nextOffset = endOffset
  walkBatches(batches, position => {
    const baseOffset = readBaseOffset(batches, position)
    if (baseOffset > nextOffset) gapEndOffset = Math.max(gapEndOffset, baseOffset)
    nextOffset = readLastOffset(batches, position) + 1
  })
  return gapEndOffset
}
