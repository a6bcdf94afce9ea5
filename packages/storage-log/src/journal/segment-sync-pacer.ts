// Spreads the segment fsyncs that follow a journal rotation, because a burst of them delays the journal's own fsyncs.
import type { Clock, DiskError, Timer } from '@streambus/base'
import type { JournaledLog } from './journal-file.ts'

/** However slowly the journal fills, an fsync is due at this interval, and all are due within `ROUND_MS_MAX`. */
const INTERVAL_MS_MAX = 100
const ROUND_MS_MAX = 20_000
/** Limits the concurrent fsyncs of an overdue round, because they share the thread pool with producers' fsyncs. */
const CONCURRENT_FSYNCS_MAX = 4

/**
 * One round of fsyncs: it fsyncs the segment of each log in a set, and then removes the log from that set. The fsyncs
 * run one at a time, and become due as time passes or as the caller reports progress, whichever is faster.
 */
export class SegmentSyncPacer {
  readonly #unflushedLogs: Set<JournaledLog>
  readonly #logs: readonly JournaledLog[]
  #startedCount = 0
  #dueCount = 0
  #inFlightCount = 0
  #inFlightMax = 1
  #timer: Timer | null = null

  /** Without a clock, the round is overdue from its start. */
  constructor(unflushedLogs: Set<JournaledLog>, clock: Clock | null) {
    this.#unflushedLogs = unflushedLogs
    this.#logs = [...unflushedLogs]
    if (clock === null) this.advanceTo(1)
    else this.#scheduleTick(clock, 1)
  }

  /** Whether every fsync of the round has succeeded. */
  get isDone(): boolean {
    return this.#startedCount === this.#logs.length && this.#inFlightCount === 0
  }

  /** Makes this fraction of the fsyncs due. From 1 on the round is overdue, and runs several fsyncs at a time. */
  advanceTo(fraction: number): void {
    if (fraction >= 1) this.#inFlightMax = CONCURRENT_FSYNCS_MAX
    this.#startUpTo(Math.ceil(Math.min(fraction, 1) * this.#logs.length))
  }

  /** Cancels the timer. */
  stop(): void {
    this.#timer?.cancel()
  }

  #scheduleTick(clock: Clock, dueCount: number): void {
    if (this.#dueCount === this.#logs.length) return
    this.#timer = clock.after(Math.min(INTERVAL_MS_MAX, ROUND_MS_MAX / this.#logs.length), () => {
      this.#startUpTo(dueCount)
      this.#scheduleTick(clock, dueCount + 1)
    })
  }

  #startUpTo(dueCount: number): void {
    this.#dueCount = Math.max(this.#dueCount, dueCount)
    while (this.#startedCount < this.#dueCount && this.#inFlightCount < this.#inFlightMax) {
      const log = this.#logs[this.#startedCount++] as JournaledLog
      // Skip a log that was closed meanwhile, because its file may be deleted.
      if (!this.#unflushedLogs.has(log)) continue
      if (log.flushSegment(error => this.#onSynced(log, error))) this.#inFlightCount++
      else this.#unflushedLogs.delete(log)
    }
  }

  #onSynced(log: JournaledLog, error: DiskError | null): void {
    // After a failed fsync the round never ends, which keeps the journal entries. A retry could succeed although the
    // segment's data never reached the disk.
    if (error !== null) return
    this.#inFlightCount--
    this.#unflushedLogs.delete(log)
    this.#startUpTo(this.#dueCount)
  }
}
