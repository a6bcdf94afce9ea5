// Interface for running a compaction round, whether in a worker thread or on the event loop.
import type { CleanedGroup, CompactionInput, CompactionResult } from '@streambus/storage-log'

export interface CompactionJob {
  readonly input: CompactionInput
  /** The I/O rate limit for reads and writes together; Infinity: no limit. */
  readonly bytesPerSecond: number
  /** Called for each group of cleaned segments as soon as it is durable, in order, on the event loop. */
  readonly onGroup: (group: CleanedGroup) => void
}

/** Runs compaction rounds, one at a time. */
export interface CompactionRunner {
  /** Rejects with DiskError, or with CompactionFailed for any other error of `compactLog`. */
  run(job: CompactionJob): Promise<CompactionResult>
  /** The active round ends soon, as `stopped`. No round may follow. */
  stop(): void
}

/** A compaction round has failed for a reason that persists until the log changes. */
export class CompactionFailed extends Error {
  override readonly name = 'CompactionFailed'
}
