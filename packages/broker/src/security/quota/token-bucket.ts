// A token bucket: limits usage to a steady rate and allows bursts.

/** A token bucket whose balance may go negative: the request succeeds, and the client then waits for the refill. */
export class TokenBucket {
  readonly #burstSeconds: number
  #tokens: number
  #lastMs: number

  /** The bucket starts full, and holds the tokens of `burstSeconds`. */
  constructor(perSecond: number, burstSeconds: number, nowMs: number) {
    this.#burstSeconds = burstSeconds
    this.#tokens = perSecond * burstSeconds
    this.#lastMs = nowMs
  }

  take(count: number, perSecond: number, nowMs: number): void {
    this.#refill(perSecond, nowMs)
    this.#tokens -= count
  }

  /** The time until the balance is no longer negative. */
  debtMs(perSecond: number, nowMs: number): number {
    this.#refill(perSecond, nowMs)
    return this.#tokens >= 0 ? 0 : Math.ceil((-this.#tokens / perSecond) * 1_000)
  }

  #refill(perSecond: number, nowMs: number): void {
    const earned = ((nowMs - this.#lastMs) / 1_000) * perSecond
    this.#tokens = Math.min(this.#tokens + earned, perSecond * this.#burstSeconds)
    this.#lastMs = nowMs
  }
}
