// The producer state that compaction needs.
import type { LastRecord } from './batch-filter.ts'

/** What the log knows of its producers' last batches. */
export function lastRecordsOf(
  producers: Iterable<{
    readonly producerId: number
    readonly epoch: number
    readonly batchCount: number
    lastOffsetOf(batch: number): number
  }>
): LastRecord[] {
  return Array.from(producers, entry => ({
    producerId: entry.producerId,
    producerEpoch: entry.epoch,
    lastDataOffset: entry.batchCount === 0 ? -1 : entry.lastOffsetOf(entry.batchCount - 1)
  }))
}
