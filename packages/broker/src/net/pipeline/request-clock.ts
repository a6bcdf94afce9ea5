// The clock for request times; requests in one turn of the event loop share readings to save cost.
/**
 * Caches the monotonic time, because a reading costs as much as updating many counters. Code that starts an event loop
 * turn or has done slow work reads the clock, and other code uses `latestMs`.
 */
export class RequestClock {
  readonly #clock: { monotonicMs(): number }
  readonly #isTimed: boolean
  #latestMs = 0

  /** `isTimed` is false if request latencies are not measured. The clock is then read only when necessary. */
  constructor(clock: { monotonicMs(): number }, isTimed: boolean) {
    this.#clock = clock
    this.#isTimed = isTimed
  }

  /** The latest reading of the monotonic clock, in ms. */
  get latestMs(): number {
    return this.#latestMs
  }

  /** Reads the clock unconditionally, for example when data has arrived. */
  refresh(): number {
    return (this.#latestMs = this.#clock.monotonicMs())
  }

  /**
   * The time elapsed since `earlierMs`. If latencies are measured, each request refreshes the cached time, so that is
   * used. Otherwise the clock is read.
   */
  since(earlierMs: number): number {
    return (this.#isTimed ? this.#latestMs : this.refresh()) - earlierMs
  }

  /** Reads the clock if latencies are measured, and otherwise returns the cached time. */
  read(): number {
    return this.#isTimed ? this.refresh() : this.#latestMs
  }
}
