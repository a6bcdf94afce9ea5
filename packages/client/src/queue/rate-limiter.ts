// Gets a permit for each job of a worker from the group's coordinator, which counts the permits of all workers.
import type { Prng } from '@streambus/base'
import { acquireJobPermitsApi, Errors } from '@streambus/protocol'
import { type ClusterClient, type Connection, DEFAULT_RETRY, pauseMs } from '@streambus/wire-client'
import { check } from '../check.ts'
import { findCoordinator } from '../coordinators.ts'
import { QueueError } from './errors.ts'
import type { HandlerSlices } from './handler-slices.ts'

/** A waiting worker asks at least this often, because a test may advance the broker's time. */
const WAIT_MS_MAX = 1000
/** Each wait gets a random extra of up to this share of the window, so that no worker always gets the permits first. */
const JITTER = { share: 0.02, maxMs: 250 }
/**
 * A permit expires this share of the window after it was requested. The coordinator counts it from the grant, so jobs
 * that start late, as after a CPU-bound handler, would add to the jobs of a later window.
 */
const PERMIT_LIFETIME = { share: 0.05, minMs: 500 }

export interface RateLimiterOptions {
  readonly cluster: ClusterClient
  readonly prng: Prng
  readonly slices: HandlerSlices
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
  /** The most permits in one request. It follows the number of jobs that can start before their permits expire. */
  #batchSize = 1
  #isRequesting = false
  #endWait = (): void => {}

  constructor(options: RateLimiterOptions) {
    this.#options = options
  }

  /** Rejects if the cluster has no rate limits. */
  async checkSupport(): Promise<void> {
    await this.#send(0)
  }

  /** Resolves when one job must start, which is within a time slice, or when the signal is aborted. */
  async acquire(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return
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
  }

  async #requestAll(): Promise<void> {
    const { cluster, onRetry } = this.#options
    this.#isRequesting = true
    for (let failures = 0; this.#waiters.size > 0;) {
      let waitMs: number
      try {
        waitMs = await this.#request()
        failures = 0
      } catch (error) {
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
    const { cluster, prng, windowMs } = this.#options
    const requestedMs = cluster.clock.monotonicMs()
    const response = await this.#send(Math.min(this.#waiters.size, this.#batchSize))
    await this.#startJobs(response.count, requestedMs)
    if (response.count > 0) return 0
    const jitterMs = (Math.min(windowMs * JITTER.share, JITTER.maxMs) * prng.u32()) / 2 ** 32
    return Math.min(response.waitMs, WAIT_MS_MAX) + Math.ceil(jitterMs)
  }

  async #send(count: number): Promise<{ readonly count: number; readonly waitMs: number }> {
    const { cluster, groupId, limit, windowMs } = this.#options
    const connection = this.#connection?.isOpen
      ? this.#connection
      : await cluster.node(await findCoordinator(cluster, groupId), 'permits')
    // After an error, the next request looks up the coordinator again.
    this.#connection = null
    if (connection.versionOf(acquireJobPermitsApi) === null)
      throw new QueueError(
        'UNSUPPORTED',
        'this broker has no rate limits; remove rateLimit, or use a current StreamBus'
      )
    const response = await connection.send(acquireJobPermitsApi, { groupId, count, limit, windowMs })
    if (response.errorCode === Errors.UNSUPPORTED_VERSION.code)
      throw new QueueError('UNSUPPORTED', String(response.errorMessage))
    check(`group ${groupId}`, response)
    this.#connection = connection
    return response
  }

  /** The first permit of a response never expires, so that a slow worker or coordinator still makes progress. */
  async #startJobs(count: number, requestedMs: number): Promise<void> {
    const { cluster, slices, windowMs } = this.#options
    const lifetimeMs = Math.max(windowMs * PERMIT_LIFETIME.share, PERMIT_LIFETIME.minMs)
    const ageMs = (): number => cluster.clock.monotonicMs() - requestedMs
    let startedCount = 0
    const startJob = async (): Promise<void> => {
      await slices.wait()
      if (startedCount > 0 && ageMs() > lifetimeMs) return
      startedCount++
      const [wake] = this.#waiters
      wake?.()
    }
    // The additional wait ends after the last handler has started, so that the age includes its CPU time.
    await Promise.all([...Array.from({ length: count }, startJob), slices.wait()])
    if (startedCount < count) this.#batchSize = startedCount
    else if (ageMs() < lifetimeMs / 2) this.#batchSize = Math.max(this.#batchSize, 2 * count)
  }
}
