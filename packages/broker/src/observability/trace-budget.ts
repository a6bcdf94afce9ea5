// Limits how many traces of each kind are made per second, so that the collector keeps up.
/** Enough to diagnose slow requests. At about six spans per trace, a typical collector keeps up. */
const TRACES_PER_SECOND = 100

/** Admits the first traces of each second, so that a burst of slow requests cannot overflow the export queue. */
export class TraceBudget {
  #secondMs = Number.NEGATIVE_INFINITY
  #left = 0

  /** `nowMs` is monotonic. */
  takes(nowMs: number): boolean {
    if (nowMs - this.#secondMs >= 1000) {
      this.#secondMs = nowMs
      this.#left = TRACES_PER_SECOND
    }
    if (this.#left === 0) return false
    this.#left--
    return true
  }
}
