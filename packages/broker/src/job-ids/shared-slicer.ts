// Time slices for tasks that may be many at once, such as the index loads of all partitions after a failover.
import type { Clock } from '@streambus/base'
import { sleep } from '@streambus/base/scheduling'

const SLICE_MS = 5

/** Resumes one task per event loop turn. With a `timeSlicer` each, all tasks would run a slice in the same turn. */
export class SharedSlicer {
  readonly #clock: Clock
  #sliceEndMs = Number.NEGATIVE_INFINITY
  #lastTurn: Promise<void> = Promise.resolve()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Null during a slice. Otherwise resolves when it is the caller's turn. */
  pause(): Promise<void> | null {
    if (this.#clock.monotonicMs() < this.#sliceEndMs) return null
    this.#lastTurn = this.#lastTurn.then(async () => {
      await sleep(this.#clock, 0)
      this.#sliceEndMs = this.#clock.monotonicMs() + SLICE_MS
    })
    return this.#lastTurn
  }
}
