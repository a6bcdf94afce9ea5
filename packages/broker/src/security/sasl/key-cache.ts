// Caches the signing keys of an identity provider (JWKS), and keeps the last ones while the provider is unavailable.
import { createLocalJWKSet, errors, type JSONWebKeySet, type JWTVerifyGetKey } from 'jose'

/** The minimum time between JWKS requests, even with unknown key ids or during an outage. */
const COOLDOWN_MS = 30_000

export interface KeyCacheOptions {
  /** Resolves with the JWKS document. */
  readonly load: () => Promise<string>
  readonly refreshMs: number
  readonly clock: { monotonicMs(): number }
  readonly onFailure: (error: Error) => void
}

export class KeyCache {
  readonly #options: KeyCacheOptions
  #keys: JWTVerifyGetKey | null = null
  #loadedMs = Number.NEGATIVE_INFINITY
  #lastAttemptMs = Number.NEGATIVE_INFINITY
  #failure: Error | null = null
  #pendingLoad: Promise<void> | null = null

  constructor(options: KeyCacheOptions) {
    this.#options = options
  }

  readonly keyFor: JWTVerifyGetKey = async (header, token) => {
    const { clock, refreshMs } = this.#options
    if (clock.monotonicMs() - this.#loadedMs >= refreshMs) {
      // While the identity provider is down, refresh in the background, so that logins with cached keys do not wait.
      const isOutage = this.#failure !== null && this.#keys !== null
      const pendingRefresh = this.refresh()
      if (!isOutage) await pendingRefresh
    }
    try {
      return await this.#requireKeys()(header, token)
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error
      await this.refresh()
      return this.#requireKeys()(header, token)
    }
  }

  /** Reloads the keys, unless that was just tried. Resolves with the error of the last attempt, or null. */
  async refresh(): Promise<Error | null> {
    const { clock, refreshMs } = this.#options
    // Without keys no client can log in, so each login may retry.
    const waitMs = this.#keys === null ? 0 : Math.min(COOLDOWN_MS, refreshMs)
    if (this.#pendingLoad === null && clock.monotonicMs() - this.#lastAttemptMs >= waitMs) {
      this.#lastAttemptMs = clock.monotonicMs()
      this.#pendingLoad = this.#load().finally(() => {
        this.#pendingLoad = null
      })
    }
    await this.#pendingLoad
    return this.#failure
  }

  #requireKeys(): JWTVerifyGetKey {
    if (this.#keys === null) throw new Error(`the JWKS cannot be loaded: ${this.#failure?.message}`)
    return this.#keys
  }

  async #load(): Promise<void> {
    const { load, clock, onFailure } = this.#options
    try {
      this.#keys = createLocalJWKSet(JSON.parse(await load()) as JSONWebKeySet)
      this.#loadedMs = clock.monotonicMs()
      this.#failure = null
    } catch (error) {
      // Replace the error of JSON.parse: it quotes the document, which may be a private key file configured by mistake.
      this.#failure = error instanceof SyntaxError ? new Error('the document is not JSON') : (error as Error)
      onFailure(this.#failure)
    }
  }
}
