// Throttles the replication of partitions that are being reassigned to this broker.
import type { Clock } from '@streambus/base'

export class ReassignmentThrottle {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #bytesPerSecond: () => number
  /** The time at which the bytes received so far are within the rate limit. */
  #paidMs = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>, bytesPerSecond: () => number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
  }

  /** Records received bytes. */
  spend(byteCount: number): void {
    const fromMs = Math.max(this.#paidMs, this.#clock.monotonicMs())
    this.#paidMs = fromMs + (byteCount / this.#bytesPerSecond()) * 1_000
  }

  /** How long to delay the next fetch, rounded down to milliseconds. */
  get waitMs(): number {
    return Math.max(0, Math.floor(this.#paidMs - this.#clock.monotonicMs()))
  }
}
