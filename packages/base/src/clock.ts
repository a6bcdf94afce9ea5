// The interface for clocks and timers, with helpers that stay correct when a test fakes or skips time.

export interface Timer {
  cancel(): void
}

/** An injectable clock. Timeouts use the monotonic clock; only record timestamps use the wall clock. */
export interface Clock {
  /** Fractional milliseconds from an arbitrary origin. Never decreases. */
  monotonicMs(): number
  /** Integer milliseconds since the Unix epoch. May jump in either direction. */
  wallMs(): number
  /** Runs `run` once, not before `delayMs` (clamped to 0 … 2^31−1). */
  after(delayMs: number, run: () => void): Timer
  /**
   * Like `after`, but may be up to 25 ms late or 225 ms early, so that periodic work shares its wakeups. `run` receives
   * how late the event loop was. Defaults to `after`.
   */
  afterAbout?(delayMs: number, run: (lateMs: number) => void): Timer
  /** Calls `run` in the next event loop turn. Defaults to the behavior of `setImmediate`. */
  nextTurn?(run: () => void): void
  /** The time that a test has skipped. The array changes in place, so a wrapping clock can copy the reference. */
  readonly skips?: TimeSkips
}

/**
 * A simulated jump forward in a test: `durationMs` is treated as having passed between the wall times `atMs` and `atMs
 * + 1`. It adds to the result of `ageMs` and leaves timestamps unchanged. It is plain data, because it is sent to other
 * threads and processes.
 */
export interface TimeSkip {
  readonly atMs: number
  readonly durationMs: number
}

/** Sorted by `atMs`. Undefined outside tests. */
export type TimeSkips = readonly TimeSkip[] | undefined

/** The total time that a test has skipped since the wall time `sinceMs`. */
export function skippedMs(skips: TimeSkips, sinceMs: number): number {
  if (skips === undefined) return 0
  let totalMs = 0
  for (let i = skips.length - 1, skip = skips[i]; skip !== undefined && skip.atMs >= sinceMs; skip = skips[--i]) {
    totalMs += skip.durationMs
  }
  return totalMs
}

/**
 * The time from `sinceMs` to `nowMs`, plus any time that a test has skipped. Use it for data expiry, and never for
 * timeouts that detect a dead client or broker.
 */
export function ageMs(skips: TimeSkips, sinceMs: number, nowMs: number): number {
  return nowMs - sinceMs + skippedMs(skips, sinceMs)
}

const RESOLVED = Promise.resolve()

/** Like `queueMicrotask`, but unaffected by fake timers. An exception in `run` becomes an unhandled rejection. */
export function microtask(run: () => void): void {
  void RESOLVED.then(() => run())
}
