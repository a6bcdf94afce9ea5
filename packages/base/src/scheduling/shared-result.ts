// Shares the result of one slow computation among all callers that need it at about the same time.
import type { Clock } from '../clock.ts'

export interface SharedResultOptions<T> {
  readonly clock: Clock
  /** How long a result stays cached after it was computed. */
  readonly ttlMs: number
  readonly compute: () => Promise<T>
}

/** Runs at most one computation at a time, and caches its result briefly. */
export class SharedResult<T> {
  readonly #options: SharedResultOptions<T>
  #inFlight: Promise<T> | null = null
  #cachedResult: { readonly value: T; readonly atMs: number } | null = null

  constructor(options: SharedResultOptions<T>) {
    this.#options = options
  }

  /** Rejects if `compute` does; the next call then computes again. */
  get(): Promise<T> {
    if (this.#inFlight !== null) return this.#inFlight
    this.dropExpired()
    if (this.#cachedResult !== null) return Promise.resolve(this.#cachedResult.value)
    this.#inFlight = this.#compute().finally(() => (this.#inFlight = null))
    return this.#inFlight
  }

  /** Frees an expired result. Call periodically, because results may be large. */
  dropExpired(): void {
    const { clock, ttlMs } = this.#options
    if (this.#cachedResult !== null && clock.monotonicMs() - this.#cachedResult.atMs >= ttlMs) this.#cachedResult = null
  }

  /** Invalidates the cached result. */
  drop(): void {
    this.#cachedResult = null
  }

  async #compute(): Promise<T> {
    const { clock, compute } = this.#options
    const value = await compute()
    this.#cachedResult = { value, atMs: clock.monotonicMs() }
    return value
  }
}
