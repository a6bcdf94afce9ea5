// Estimates how many jobs a worker will start soon, and may therefore acquire ahead of a free slot.

/** "Soon": several round trips to the broker, each of which includes a commit. */
const HORIZON_MS = 50
/** The weight of the latest job in the mean duration. */
const WEIGHT = 1 / 64

export class Prefetch {
  readonly #concurrency: number
  readonly #max: number
  #finished = 0
  #meanMs = 0

  constructor(concurrency: number, max: number) {
    this.#concurrency = concurrency
    this.#max = max
  }

  /** Never more than the jobs that the estimate is based on, so a new worker starts without prefetching. */
  get count(): number {
    const soon = Math.floor((this.#concurrency * HORIZON_MS) / Math.max(this.#meanMs, Number.EPSILON))
    return Math.min(this.#max, this.#finished, soon)
  }

  record(durationMs: number): void {
    this.#finished++
    this.#meanMs += (durationMs - this.#meanMs) * Math.max(WEIGHT, 1 / this.#finished)
  }

  /** Called when prefetched jobs wait behind long ones, which the mean would show only once those finish. */
  reset(): void {
    this.#finished = 0
    this.#meanMs = 0
  }
}
