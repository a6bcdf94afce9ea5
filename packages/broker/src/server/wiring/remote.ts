// Creates tiered storage and the continuous backup. Loaded only if `remote.storage.url` is set.
import type { Clock, Prng } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { OpenStore, StoreRequest } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import type { Peers } from '../../cluster/peers.ts'
import type { RemoteSource } from '../../cluster-view/remote-view.ts'
import type { Config } from '../../config/load.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { Transactions } from '../../coordinator/transaction/transactions.ts'
import type { Log } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import { RemoteMonitor } from '../../observability/metrics/remote.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'
import { metadataLevelOf, REMOTE_STORAGE_VERSION } from '../../rpc/table.ts'
import { ContinuousBackup } from '../../tiered/backup/continuous-backup.ts'
import { RemoteReader } from '../../tiered/remote-reader.ts'
import { StoreCheck } from '../../tiered/store-check.ts'
import { Stores } from '../../tiered/stores.ts'
import { uploadLagOf } from '../../tiered/upload-lag.ts'
import { Uploader } from '../../tiered/uploader.ts'
import type { MetadataParts } from './metadata.ts'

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
  /** The state of the object store, for BrokerView. */
  readonly source: RemoteSource
  readonly #probe: RemoteMonitor
  readonly #check: StoreCheck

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
    this.stores = new Stores({
      ...options,
      url: config.values['remote.storage.url'],
      openStore: url => open(url, { onRequest: request => this.#requested(request) }),
      versionProblem: () => versionProblem(options.controller.image.protocolVersion)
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
    this.#check = new StoreCheck({
      stores: this.stores,
      nodeId,
      clock,
      report: problem => this.#probe.storeChecked(problem)
    })
    this.#backup = new ContinuousBackup({ ...options, nodeId, stores: this.stores, probe: this.#probe })
    options.peers.serve(this.#backup.services())
  }

  /** Called before the broker registers. Rejects with ConfigErrors; an unreachable store is only reported, later. */
  check(): Promise<void> {
    return this.#check.atStartup()
  }

  /** Called when the partitions are open. */
  start(): void {
    this.#check.start()
    this.uploader.start()
    this.#backup.start()
  }

  stop(): void {
    this.#check.stop()
    this.uploader.stop()
    this.#backup.stop()
    this.reader.stop()
    this.stores.close()
  }

  #requested(request: StoreRequest): void {
    this.#probe.requested(request)
    this.#check.requested(request)
  }
}

function versionProblem(protocolVersion: number): string | null {
  if (protocolVersion >= REMOTE_STORAGE_VERSION) return null
  const feature = `metadata.version=${metadataLevelOf(REMOTE_STORAGE_VERSION)}`
  return `remote.storage.url needs ${feature}: upgrade all brokers, then run \`streambus feature set ${feature}\``
}
