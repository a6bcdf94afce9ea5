// Time slices in which the workers of one process start handlers, so that CPU-bound handlers do not delay lock renewal.
import type { Clock } from '@streambus/base'
import { nextTurn } from '../share/next-turn.ts'

const SLICE_MS = 10

export class HandlerSlices {
  readonly #clock: Clock
  #endMs = Number.NEGATIVE_INFINITY
  #isYielding = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The monotonic time at which the current slice ends. */
  get endMs(): number {
    return this.#endMs
  }

  /**
   * Resolves within a slice. Each caller resumes in its own callback, so that the microtasks of one handler have run,
   * and count against the slice, before the next handler starts.
   */
  async wait(): Promise<void> {
    do await this.#nextTurn()
    while (this.#isYielding)
    if (this.#clock.monotonicMs() < this.#endMs) return
    this.#isYielding = true
    // By the next turn, the consumers have read their responses and sent their renewals.
    await this.#nextTurn()
    this.#isYielding = false
    this.#endMs = this.#clock.monotonicMs() + SLICE_MS
  }

  #nextTurn(): Promise<void> {
    return new Promise(resolve => nextTurn(this.#clock, resolve))
  }
}
