// Creates tiered storage and the continuous backup. Loaded only if `remote.storage.url` is set.

import type { Clock, Prng } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { OpenStore } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { ContinuousBackup } from '../backup/continuous-backup.ts'
import type { Peers } from '../cluster/peers.ts'
import type { Config } from '../config/load.ts'
import type { ConfigValues } from '../config/schema.ts'
import type { Transactions } from '../coordinator/transaction/transactions.ts'
import { RemoteMonitor } from '../observability/bind-remote.ts'
import type { Log } from '../observability/log.ts'
import type { RepeatedLines } from '../observability/repeated-lines.ts'
import type { PartitionSet } from '../partition/partition-set.ts'
import { RemoteReader } from '../remote/remote-reader.ts'
import { ForeignStore, Stores, UnclaimedStore } from '../remote/stores.ts'
import { uploadLagOf } from '../remote/upload-lag.ts'
import { Uploader } from '../remote/uploader.ts'
import { Sleeper } from '../scheduling/sleep.ts'
import type { RemoteSource } from '../view/remote-view.ts'
import type { MetadataParts } from './metadata.ts'

/** A store that takes longer to respond does not delay the startup. */
const STARTUP_CHECK_MS = 2_000
const CHECK_INTERVAL_MS = 5_000
/** After startup, the wait for the active controller's claim is not reported as a problem for this long. */
const CLAIM_GRACE_MS = 15_000

export interface RemoteOptions extends MetadataParts {
  readonly config: Config
  readonly settings: () => ConfigValues
  readonly clock: Clock
  readonly prng: Prng
  readonly log: Log
  readonly metrics: BrokerMetrics
  readonly repeated: RepeatedLines
  readonly openStore?: OpenStore
  readonly clusterId: string
  readonly peers: Peers
  readonly partitions: PartitionSet
  /** Not called before `start` or the first RPC. */
  readonly transactions: () => Transactions
  /** The clock by which records age. */
  readonly retentionNowMs: () => number
}

export class RemoteStorage {
  readonly stores: Stores
  readonly reader: RemoteReader
  readonly uploader: Uploader
  readonly #backup: ContinuousBackup
  /** For the broker's view. */
  readonly source: RemoteSource
  readonly #probe: RemoteMonitor
  readonly #sleeper: Sleeper

  constructor(options: RemoteOptions) {
    const { config, clock, openStore: open = openStore } = options
    this.#probe = new RemoteMonitor({ ...options, url: config.values['remote.storage.url'] })
    this.source = {
      store: () => ({
        ...this.#probe.view,
        backupIntervalMs: options.settings()['remote.backup.interval.ms'],
        cacheBytes: this.reader.cachedBytes
      }),
      uploadLagOf: replica => uploadLagOf(replica, clock.wallMs())
    }
    this.#sleeper = new Sleeper(clock)
    const graceUntilMs = clock.monotonicMs() + CLAIM_GRACE_MS
    this.stores = new Stores({
      ...options,
      url: config.values['remote.storage.url'],
      openStore: url => open(url, { onRequest: request => this.#probe.requested(request) }),
      onChecked: problem => {
        const isExpected = problem instanceof UnclaimedStore && clock.monotonicMs() < graceUntilMs
        if (!isExpected) this.#probe.storeChecked(problem)
      }
    })
    this.reader = new RemoteReader({
      stores: this.stores,
      probe: this.#probe,
      clock,
      bytesMax: config.values['remote.fetch.cache.bytes'],
      bytesPerSecond: () => options.settings()['remote.log.manager.fetch.max.bytes.per.second']
    })
    this.uploader = new Uploader({ ...options, stores: this.stores, probe: this.#probe })
    const nodeId = config.values['node.id']
    this.#backup = new ContinuousBackup({ ...options, nodeId, stores: this.stores, probe: this.#probe })
    options.peers.serve(this.#backup.services())
  }

  /** Called before the broker registers. Rejects if the prefix is another cluster's; other problems may pass. */
  async check(): Promise<void> {
    const checked = this.stores.own().catch((error: unknown) => {
      if (error instanceof ForeignStore) throw error
    })
    await Promise.race([checked, this.#sleeper.sleep(STARTUP_CHECK_MS)])
  }

  /** Called when the partitions are open. */
  start(): void {
    void this.#watchStore()
    this.uploader.start()
    this.#backup.start()
  }

  stop(): void {
    this.#sleeper.stop()
    this.uploader.stop()
    this.#backup.stop()
    this.reader.stop()
    this.stores.close()
  }

  /** Keeps the store's reported state current on a broker that has nothing to upload. */
  async #watchStore(): Promise<void> {
    while (!this.#sleeper.isStopped) {
      await this.stores.own().catch(() => {})
      await this.#sleeper.sleep(CHECK_INTERVAL_MS)
    }
  }
}
