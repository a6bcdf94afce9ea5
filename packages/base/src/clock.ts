// Interface for wall clock, monotonic clock and timers, so that tests can control time.
import type { TimeSkips } from './time-skips.ts'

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
