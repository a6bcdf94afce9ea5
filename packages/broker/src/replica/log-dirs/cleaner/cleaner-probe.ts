// Interface through which the log cleaner reports its compaction rounds.
import type { CompactionStats } from '@streambus/storage-log'

/** Identifies a partition in log lines. */
export interface CleanedPartition {
  readonly topic: string
  readonly index: number
}

export interface CleanerProbe {
  /** A compaction round begins. A call of `ended` always follows. */
  started(): void
  ended(): void
  compacted(partition: CleanedPartition, stats: CompactionStats, reclaimedBytes: number): void
  /** The round failed and the log is unchanged. It is retried after `retryMs`. */
  failed(partition: CleanedPartition, error: Error, retryMs: number): void
  /** The number of partitions whose compaction keeps failing. */
  uncleanable(count: number): void
  /** Between rounds: the highest dirty ratio of all compacted logs, 0 … 1; the dirty bytes of those that are due. */
  looked(at: { readonly maxDirtyRatio: number; readonly backlogBytes: number }): void
}
