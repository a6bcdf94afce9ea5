// Gets a permit for each job of a worker from the group's coordinator, which counts the permits of all workers.
import type { Prng } from '@streambus/base'
import { acquireJobPermitsApi } from '@streambus/protocol'
import { type ClusterClient, type Connection, DEFAULT_RETRY, pauseMs } from '@streambus/wire-client'
import { check } from '../check.ts'
import { findCoordinator } from '../coordinators.ts'

/** A waiting worker asks at least this often, because a test may advance the broker's time. */
const WAIT_MS_MAX = 1000
/** Waits get a random part of this share of the window, so that the nearest worker does not get every permit. */
const JITTER = { share: 0.02, maxMs: 250 }

export interface RateLimiterOptions {
  readonly cluster: ClusterClient
  readonly prng: Prng
  readonly groupId: string
  /** The most jobs that the group may start in any period of `windowMs`. */
  readonly limit: number
  readonly windowMs: number
  /** Receives the error of each failed request, which is retried. */
  readonly onRetry: (error: unknown) => void
}

export class RateLimiter {
  readonly #options: RateLimiterOptions
  /** Each function starts one waiting job, oldest first. */
  readonly #waiters = new Set<() => void>()
  #connection: Connection | null = null
  #isRequesting = false
  #endWait = (): void => {}

  constructor(options: RateLimiterOptions) {
    this.#options = options
  }

  /** Resolves when one job may start. Rejects only with the signal's reason. */
  async acquire(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    const { promise, resolve } = Promise.withResolvers<void>()
    const wake = (): void => {
      signal.removeEventListener('abort', wake)
      this.#waiters.delete(wake)
      if (this.#waiters.size === 0) this.#endWait()
      resolve()
    }
    signal.addEventListener('abort', wake)
    this.#waiters.add(wake)
    if (!this.#isRequesting) void this.#requestAll()
    await promise
    signal.throwIfAborted()
  }

  async #requestAll(): Promise<void> {
    const { cluster, onRetry } = this.#options
    this.#isRequesting = true
    for (let failures = 0; this.#waiters.size > 0; ) {
      let waitMs: number
      try {
        waitMs = await this.#request()
        failures = 0
      } catch (error) {
        this.#connection = null
        if (this.#waiters.size > 0) onRetry(error)
        waitMs = pauseMs(DEFAULT_RETRY, failures++)
      }
      if (waitMs === 0 || this.#waiters.size === 0) continue
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#endWait = resolve
      const timer = cluster.clock.after(waitMs, resolve)
      await promise
      timer.cancel()
    }
    this.#isRequesting = false
  }

  /** Starts the jobs that get a permit, and resolves to the wait before the next request. */
  async #request(): Promise<number> {
    const { cluster, prng, groupId, limit, windowMs } = this.#options
    if (!this.#connection?.isOpen)
      this.#connection = await cluster.node(await findCoordinator(cluster, groupId), 'permits')
    if (this.#waiters.size === 0) return 0
    const request = { groupId, count: this.#waiters.size, limit, windowMs }
    const response = await this.#connection.send(acquireJobPermitsApi, request)
    check(`group ${groupId}`, response)
    for (const wake of [...this.#waiters].slice(0, response.count)) wake()
    if (response.count > 0) return 0
    const jitterMs = (Math.min(windowMs * JITTER.share, JITTER.maxMs) * prng.u32()) / 2 ** 32
    return Math.min(response.waitMs, WAIT_MS_MAX) + Math.ceil(jitterMs)
  }
}
