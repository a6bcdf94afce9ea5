// The deadline of a `close`, which a later call can bring forward.
import type { Clock } from '@streambus/base'

/** A `close` ends at most this long after its deadline. */
export const CLOSE_MARGIN_MS = 3000
const TIMER_MS_MAX = 2 ** 31 - 1

export class CloseDeadline {
  readonly #clock: Clock
  #atMs = Number.POSITIVE_INFINITY
  #rearm: (() => void) | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Never postpones the deadline. */
  limit(timeoutMs: number): void {
    this.#atMs = Math.min(this.#atMs, this.#clock.monotonicMs() + timeoutMs)
    this.#rearm?.()
  }

  /** Resolves when the work is done, or `marginMs` after the deadline. Only one call may be pending. */
  async wait(work: Promise<void> | undefined, marginMs: number): Promise<void> {
    const late = Promise.withResolvers<void>()
    const arm = () => {
      const leftMs = this.#atMs + marginMs - this.#clock.monotonicMs()
      return this.#clock.after(Math.min(Math.max(0, Math.ceil(leftMs)), TIMER_MS_MAX), late.resolve)
    }
    let timer = arm()
    this.#rearm = () => {
      timer.cancel()
      timer = arm()
    }
    await Promise.race([work, late.promise])
    this.#rearm = null
    timer.cancel()
  }
}
