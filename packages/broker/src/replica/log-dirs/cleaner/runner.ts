// What the compaction runners share: their interface, the worker thread's task and the I/O throttle.
import type { Clock } from '@streambus/base'
import type { CleanedGroup, CompactionInput, CompactionResult } from '@streambus/storage-log'

export interface CompactionJob {
  readonly input: CompactionInput
  /** The I/O rate limit for reads and writes together. Infinity means no limit. */
  readonly bytesPerSecond: number
  /** Called for each group of cleaned segments as soon as it is durable, in order, on the event loop. */
  readonly onGroup: (group: CleanedGroup) => void
}

/** Runs compaction rounds, one at a time. */
export interface CompactionRunner {
  /** Rejects with DiskError, or with CompactionFailed for any other error of `compactLog`. */
  run(job: CompactionJob): Promise<CompactionResult>
  /** Cancels the active compaction round, whose outcome becomes `stopped`. `run` must not be called afterwards. */
  stop(): void
}

/** A compaction round has failed for a reason that persists until the log changes. */
export class CompactionFailed extends Error {
  override readonly name = 'CompactionFailed'
}

/** One compaction round for the worker thread. */
interface WorkerJob extends Omit<CompactionJob, 'onGroup'> {
  /** One shared int32. The main thread stores 1 to cancel the round; a throttled worker also waits on it. */
  readonly stopFlag: Int32Array
}

export interface CompactionTasks {
  compact(job: WorkerJob): CompactionResult
}

/** Shorter sleeps are accumulated, because the operating system cannot time them precisely. */
const SLEEP_MIN_MS = 5

/** Enforces a rate by sleeping after I/O. Idle time does not accumulate into a burst. */
export class Throttle {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #bytesPerMs: number
  readonly #sleep: (delayMs: number) => void
  #throttledUntilMs = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>, bytesPerSecond: number, sleep: (delayMs: number) => void) {
    this.#clock = clock
    this.#bytesPerMs = bytesPerSecond / 1000
    this.#sleep = sleep
  }

  spend(bytes: number): void {
    const nowMs = this.#clock.monotonicMs()
    this.#throttledUntilMs = Math.max(this.#throttledUntilMs, nowMs) + bytes / this.#bytesPerMs
    const delayMs = this.#throttledUntilMs - nowMs
    if (delayMs >= SLEEP_MIN_MS) this.#sleep(delayMs)
  }
}
