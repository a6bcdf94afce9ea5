// A clock for tests whose time moves only when the test advances it.
import { assert, type Clock, type Timer } from '@streambus/base'

interface PendingTimer {
  readonly atMs: number
  readonly run: () => void
}

/** A clock that only the test advances. Timers run inside `advance`, in the order of their deadlines. */
export class ManualClock implements Clock {
  #monotonicMs = 0
  #wallOffsetMs: number
  /** The pending timers in creation order, which breaks ties between equal deadlines. */
  readonly #timers = new Set<PendingTimer>()

  /**
   * @param wallMs milliseconds since the Unix epoch at the start; not zero, to expose code that confuses wall time with
   * monotonic time.
   */
  constructor(wallMs = 1_700_000_000_000) {
    this.#wallOffsetMs = wallMs
  }

  monotonicMs(): number {
    return this.#monotonicMs
  }

  wallMs(): number {
    return Math.floor(this.#wallOffsetMs + this.#monotonicMs)
  }

  /** The number of pending timers. */
  get timerCount(): number {
    return this.#timers.size
  }

  after(delayMs: number, run: () => void): Timer {
    const timer = { atMs: this.#monotonicMs + Math.max(delayMs, 0), run }
    this.#timers.add(timer)
    return { cancel: () => void this.#timers.delete(timer) }
  }

  /** Advances both clocks and runs all due timers, including newly set ones. Rethrows a timer's error. */
  advance(byMs: number): void {
    assert(byMs >= 0, 'monotonic time never goes back')
    const untilMs = this.#monotonicMs + byMs
    for (let next = this.#nextDueTimer(untilMs); next !== null; next = this.#nextDueTimer(untilMs)) {
      this.#timers.delete(next)
      this.#monotonicMs = next.atMs
      next.run()
    }
    this.#monotonicMs = untilMs
  }

  /** Moves only the wall clock, in either direction, as an operator or NTP does. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs
  }

  #nextDueTimer(untilMs: number): PendingTimer | null {
    let next: PendingTimer | null = null
    for (const timer of this.#timers) {
      if (timer.atMs > untilMs) continue
      if (next === null || timer.atMs < next.atMs) next = timer
    }
    return next
  }
}
