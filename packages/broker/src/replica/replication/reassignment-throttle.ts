// Throttles the replication of partitions that are being reassigned to this broker.
import type { Clock } from '@streambus/base'

export class ReassignmentThrottle {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #bytesPerSecond: () => number
  /** Bytes received beyond the rate, as of `#settledMs`. Kept in bytes, so that a new rate applies at once. */
  #debtBytes = 0
  #settledMs = 0
  #rate = Number.POSITIVE_INFINITY

  constructor(clock: Pick<Clock, 'monotonicMs'>, bytesPerSecond: () => number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
  }

  /** Records received bytes. */
  spend(byteCount: number): void {
    this.#settle()
    this.#debtBytes += byteCount
  }

  /** How long to delay the next fetch at the current rate, rounded down to milliseconds. */
  get waitMs(): number {
    this.#settle()
    return Math.floor((this.#debtBytes * 1_000) / this.#rate)
  }

  #settle(): void {
    const nowMs = this.#clock.monotonicMs()
    const isUnlimited = this.#rate >= Number.MAX_SAFE_INTEGER
    const repaid = isUnlimited ? this.#debtBytes : ((nowMs - this.#settledMs) * this.#rate) / 1_000
    this.#debtBytes = Math.max(0, this.#debtBytes - repaid)
    this.#settledMs = nowMs
    this.#rate = this.#bytesPerSecond()
  }
}
