// Schedules the active controller's elections for partitions without a leader.
import type { Clock } from '@streambus/base'
import type { ClusterCommands } from './cluster-commands.ts'

/** A replica may not have responded, or its log directory may be usable again; neither changes the metadata. */
const RETRY_MS = 1_000

export interface LeaderRecoveryOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly store: { readonly knownIndex: number }
  readonly cluster: Pick<ClusterCommands, 'recoverLeaders'>
}

export class LeaderRecovery {
  readonly #options: LeaderRecoveryOptions
  #index = -1
  #retryMs = Number.POSITIVE_INFINITY
  #isRunning = false

  constructor(options: LeaderRecoveryOptions) {
    this.#options = options
  }

  /**
   * Called often on the active controller. It does not await the elections: a slow replica must not delay a failover.
   */
  tick(): void {
    const { clock, store, cluster } = this.#options
    if (this.#isRunning || (store.knownIndex === this.#index && clock.monotonicMs() < this.#retryMs)) return
    this.#index = store.knownIndex
    this.#isRunning = true
    void cluster.recoverLeaders().then(hadLeaderless => {
      this.#isRunning = false
      this.#retryMs = hadLeaderless ? clock.monotonicMs() + RETRY_MS : Number.POSITIVE_INFINITY
    })
  }
}
