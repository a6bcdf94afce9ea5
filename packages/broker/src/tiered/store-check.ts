// Checks at startup, and then periodically, that the object store belongs to this cluster and permits all operations.
import type { Clock } from '@streambus/base'
import { type PeriodicTask, type PeriodicTasks, Sleeper } from '@streambus/base/scheduling'
import { probeStore, type StoreError, type StoreRequest, type Versioning } from '@streambus/tiered-storage'
import { ConfigErrors } from '../config/errors.ts'
import { ForeignStore, type Stores, UnclaimedStore } from './stores.ts'

/** The longest time that broker startup waits for the object store. */
const STARTUP_TIMEOUT_MS = 2_000
const INTERVAL_MS = 5_000
/**
 * A new cluster needs time to register as the owner of its object store prefix. For up to this long, an unowned store
 * is checked more often and is not reported as a problem.
 */
const CLAIM_GRACE_MS = 15_000
const CLAIM_INTERVAL_MS = 1_000
const PROBE_INTERVAL_MS = 10 * 60_000
const FAILED_PROBE_INTERVAL_MS = 30_000
/**
 * The interval between probes (test requests to the object store) after a request has failed. It limits the probes of a
 * store with intermittent failures.
 */
const SUSPECT_PROBE_INTERVAL_MS = 15_000
const FAILED_OUTCOMES: ReadonlySet<StoreRequest['outcome']> = new Set(['unavailable', 'denied', 'misconfigured'])

export interface StoreCheckOptions {
  readonly stores: Pick<Stores, 'open' | 'own'>
  readonly nodeId: number
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  /** Receives the result of each check: null if the store is usable. */
  readonly report: (problem: StoreError | null) => void
}

export class StoreCheck {
  /** The result of the last successful probe; undefined unless the bucket is versioned. */
  versioning: Versioning | undefined
  readonly #options: StoreCheckOptions
  readonly #sleeper: Sleeper
  #task: PeriodicTask | null = null
  #nextProbeMs = Number.NEGATIVE_INFINITY
  /** When the last probe succeeded; Infinity if the last check failed. */
  #lastSuccessMs = Number.POSITIVE_INFINITY

  constructor(options: StoreCheckOptions) {
    this.#options = options
    this.#sleeper = new Sleeper(options.clock)
  }

  /** Rejects with ConfigErrors if the URL or the AWS variables are malformed, or the prefix is another cluster's. */
  async atStartup(): Promise<void> {
    const { stores } = this.#options
    const fail = ({ message }: Error): never => {
      throw new ConfigErrors([`remote.storage.url: ${message}`])
    }
    await stores.open().catch(fail)
    const ownerCheck = stores.own().catch((error: unknown) => error instanceof ForeignStore && fail(error))
    await Promise.race([ownerCheck, this.#sleeper.sleep(STARTUP_TIMEOUT_MS)])
  }

  start(): void {
    const { clock, tasks, report } = this.#options
    const graceEndMs = clock.monotonicMs() + CLAIM_GRACE_MS
    let isClaiming = false
    const intervalMs = (): number => (isClaiming ? CLAIM_INTERVAL_MS : INTERVAL_MS)
    this.#task = tasks.repeat(
      { name: 'remote_store_check', isCritical: true, intervalMs, firstDelayMs: 'now' },
      async () => {
        const problem = await this.#check()
        isClaiming = problem instanceof UnclaimedStore && clock.monotonicMs() < graceEndMs
        if (problem !== undefined && !isClaiming && !this.#sleeper.isStopped) report(problem)
      }
    )
  }

  stop(): void {
    this.#task?.stop()
    this.#sleeper.stop()
  }

  /** Called for each store request. A failure makes the next probe due earlier, so no stale success is reported. */
  requested({ outcome }: StoreRequest): void {
    if (FAILED_OUTCOMES.has(outcome))
      this.#nextProbeMs = Math.min(this.#nextProbeMs, this.#lastSuccessMs + SUSPECT_PROBE_INTERVAL_MS)
  }

  /** Probes the store once its owner is verified. Resolves with undefined if the last result still holds. */
  async #check(): Promise<StoreError | null | undefined> {
    const { stores, nodeId, clock } = this.#options
    let delayMs = 0
    try {
      const { store } = await stores.own()
      if (clock.monotonicMs() < this.#nextProbeMs) return undefined
      delayMs = FAILED_PROBE_INTERVAL_MS
      await probeStore(store, `broker-${nodeId}`)
      if (store.versioning) this.versioning = (await store.versioning()) ?? undefined
      this.#lastSuccessMs = clock.monotonicMs()
      this.#nextProbeMs = this.#lastSuccessMs + PROBE_INTERVAL_MS
      return null
    } catch (error) {
      this.#lastSuccessMs = Number.POSITIVE_INFINITY
      this.#nextProbeMs = clock.monotonicMs() + delayMs
      return error as StoreError
    }
  }
}
