// A token bucket: limits usage to a steady rate and allows bursts.

/** May be overdrawn: whoever does that has what it wanted, and waits until the debt is paid. */
export class TokenBucket {
  readonly #burstSeconds: number
  #tokens: number
  #lastMs: number

  /** Full at first; holds what comes in `burstSeconds`. */
  constructor(perSecond: number, burstSeconds: number, nowMs: number) {
    this.#burstSeconds = burstSeconds
    this.#tokens = perSecond * burstSeconds
    this.#lastMs = nowMs
  }

  take(count: number, perSecond: number, nowMs: number): void {
    this.#refill(perSecond, nowMs)
    this.#tokens -= count
  }

  /** How long until the debt is paid; 0: there is none. */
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
