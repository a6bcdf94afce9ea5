// The producer state that compaction needs.
import type { LastRecord } from './batch-filter.ts'

/** Extracts each producer's last write from the producer state. */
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
