// The interface for clocks and timers, with helpers that stay correct when a test fakes or skips time.

export interface Timer {
  cancel(): void
}

/** An injectable clock. Timeouts use the monotonic clock; only record timestamps use the wall clock. */
export interface Clock {
  /** Fractional milliseconds from an arbitrary origin. Never decreases. */
  monotonicMs(): number
  /** Milliseconds since the Unix epoch, whole. May jump in either direction. */
  wallMs(): number
  /** Runs `run` once, not before `delayMs` (clamped to 0 … 2^31−1). */
  after(delayMs: number, run: () => void): Timer
  /** Runs `run` in the next event loop turn. Default: Node's own, as with `setImmediate`. */
  nextTurn?(run: () => void): void
  /** The time that a test has skipped. The array changes in place, so a wrapping clock can copy the reference. */
  readonly skips?: TimeSkips
}

/**
 * Time that a test has skipped: `durationMs` passed between the wall times `atMs` and `atMs + 1`. Timestamps stay real,
 * and only ages include it. It is plain data, because it crosses threads and processes.
 */
export interface TimeSkip {
  readonly atMs: number
  readonly durationMs: number
}

/** Sorted by `atMs`. Undefined outside tests. */
export type TimeSkips = readonly TimeSkip[] | undefined

/** How much older the skips have made something that happened at the wall time `sinceMs`. */
export function skippedMs(skips: TimeSkips, sinceMs: number): number {
  if (skips === undefined) return 0
  let totalMs = 0
  for (let i = skips.length - 1, skip = skips[i]; skip !== undefined && skip.atMs >= sinceMs; skip = skips[--i]) {
    totalMs += skip.durationMs
  }
  return totalMs
}

/** The age by which stored data expires. Timeouts that detect a dead client or broker must not use it. */
export function ageMs(skips: TimeSkips, sinceMs: number, nowMs: number): number {
  return nowMs - sinceMs + skippedMs(skips, sinceMs)
}

const RESOLVED = Promise.resolve()

/** Like `queueMicrotask`, but unaffected by fake timers. An exception in `run` becomes an unhandled rejection. */
export function microtask(run: () => void): void {
  void RESOLVED.then(() => run())
}
