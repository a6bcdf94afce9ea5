// Token buckets, which allow a rate and a burst.

/** Maximum number of buckets. Clients choose their ids freely, so the number must be bounded. */
const BUCKETS_MAX = 10_000
const ROUNDING_ERROR_MAX = 1e-6

/** Token buckets by key. At the limit, the least recently used one is dropped. */
export class TokenBuckets {
  readonly #buckets = new Map<string, TokenBucket>()

  /** The second argument applies if the bucket is new. */
  get(key: string, initial: Readonly<Record<'perSecond' | 'burstSeconds' | 'nowMs', number>>): TokenBucket {
    const bucket = this.#buckets.get(key) ?? new TokenBucket(initial.perSecond, initial.burstSeconds, initial.nowMs)
    if (!this.#buckets.delete(key) && this.#buckets.size >= BUCKETS_MAX) {
      const [oldestKey] = this.#buckets.keys()
      this.#buckets.delete(oldestKey as string)
    }
    this.#buckets.set(key, bucket)
    return bucket
  }
}

/** A token bucket whose balance may go negative: the request succeeds, and the client then waits for the refill. */
export class TokenBucket {
  readonly #burstSeconds: number
  #tokens: number
  #lastRefillMs: number

  /** The bucket starts full, and holds the tokens of `burstSeconds`. */
  constructor(perSecond: number, burstSeconds: number, nowMs: number) {
    this.#burstSeconds = burstSeconds
    this.#tokens = perSecond * burstSeconds
    this.#lastRefillMs = nowMs
  }

  take(count: number, perSecond: number, nowMs: number): void {
    this.#refill(perSecond, nowMs)
    this.#tokens -= count
  }

  /** Takes one token, unless the balance would go negative. */
  tryTake(perSecond: number, nowMs: number): boolean {
    this.#refill(perSecond, nowMs)
    const hasToken = this.#tokens >= 1 - ROUNDING_ERROR_MAX
    if (hasToken) this.#tokens--
    return hasToken
  }

  /** The time until the balance is no longer negative. */
  debtMs(perSecond: number, nowMs: number): number {
    this.#refill(perSecond, nowMs)
    return this.#tokens >= 0 ? 0 : Math.ceil((-this.#tokens / perSecond) * 1_000)
  }

  #refill(perSecond: number, nowMs: number): void {
    const newTokens = ((nowMs - this.#lastRefillMs) / 1_000) * perSecond
    this.#tokens = Math.min(this.#tokens + newTokens, perSecond * this.#burstSeconds)
    this.#lastRefillMs = nowMs
  }
}
