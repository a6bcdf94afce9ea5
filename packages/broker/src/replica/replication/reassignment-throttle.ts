// Throttles the replication of partitions that are being reassigned to this broker.
import type { Clock } from '@streambus/base'

export class ReassignmentThrottle {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #bytesPerSecond: () => number
  /** Bytes received beyond the rate, as of `#updatedMs`. Kept in bytes, so that a new rate applies at once. */
  #debtBytes = 0
  #updatedMs = 0
  #rate = Number.POSITIVE_INFINITY

  constructor(clock: Pick<Clock, 'monotonicMs'>, bytesPerSecond: () => number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
  }

  /** Records received bytes. */
  spend(byteCount: number): void {
    this.#updateDebt()
    this.#debtBytes += byteCount
  }

  /** How long to delay the next fetch at the current rate, rounded down to milliseconds. */
  get waitMs(): number {
    this.#updateDebt()
    return Math.floor((this.#debtBytes * 1_000) / this.#rate)
  }

  #updateDebt(): void {
    const nowMs = this.#clock.monotonicMs()
    const isUnlimited = this.#rate >= Number.MAX_SAFE_INTEGER
    const repaidBytes = isUnlimited ? this.#debtBytes : ((nowMs - this.#updatedMs) * this.#rate) / 1_000
    this.#debtBytes = Math.max(0, this.#debtBytes - repaidBytes)
    this.#updatedMs = nowMs
    this.#rate = this.#bytesPerSecond()
  }
}

/** How long reassignment traffic may occupy the connection in one response. A write can wait for two responses. */
const TARGET_TRANSFER_MS = 100
/** The initial and lowest fetch size. The leader sends a larger batch if it is the first of its response. */
const FETCH_BYTES_MIN = 16 * 1024
/** How much of the measured rate is kept after a slower response. */
const RATE_DECAY = 0.9

/**
 * Sizes the fetches of replicas that a reassignment adds by the measured speed of their connection. Responses arrive in
 * order, so a large one delays the writes of every ISR member on the same connection.
 */
export class CatchUpLimit {
  #partitionBytes = FETCH_BYTES_MIN
  /** The shortest response time so far. It estimates the latency that does not depend on the response size. */
  #roundTripMs = Number.POSITIVE_INFINITY
  #bytesPerMs = 0
  #lastResponseMs = Number.NEGATIVE_INFINITY
  /** The current response's record bytes: in total, for lagging replicas, and for the largest lagging replica. */
  #totalBytes = 0
  #laggingBytes = 0
  #largestBytes = 0

  /** The most bytes that the fetcher should request for one partition. */
  get partitionBytes(): number {
    return this.#partitionBytes
  }

  /**
   * Counts one partition of a response. `isLagging`: it is being added and still behind, so the leader has not
   * waited for new records before it responded.
   */
  count(bytes: number, isLagging: boolean): void {
    this.#totalBytes += bytes
    if (!isLagging) return
    this.#laggingBytes += bytes
    this.#largestBytes = Math.max(this.#largestBytes, bytes)
  }

  /** Adjusts the limit after all partitions of a response are counted. It at most doubles. */
  adjust(sentMs: number, receivedMs: number): void {
    this.#roundTripMs = Math.min(this.#roundTripMs, receivedMs - sentMs)
    if (this.#laggingBytes > 0) {
      const transferMs = receivedMs - Math.max(sentMs + this.#roundTripMs, this.#lastResponseMs)
      // Latency only ever makes a connection look slower than it is, so the best recent rate counts.
      this.#bytesPerMs = Math.max(this.#totalBytes / Math.max(1, transferMs), RATE_DECAY * this.#bytesPerMs)
      const fittingBytes = Math.floor((this.#bytesPerMs * TARGET_TRANSFER_MS * this.#largestBytes) / this.#laggingBytes)
      this.#partitionBytes = Math.max(FETCH_BYTES_MIN, Math.min(fittingBytes, 2 * this.#partitionBytes))
    }
    this.#lastResponseMs = receivedMs
    this.#totalBytes = 0
    this.#laggingBytes = 0
    this.#largestBytes = 0
  }
}
