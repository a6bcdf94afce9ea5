// Creates tiered storage and the continuous backup. Loaded only if `remote.storage.url` is set.
import type { StoreRequest } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { versionProblem, withUnreadable } from '../../cluster-view/remote-view.ts'
import type { Transactions } from '../../coordinator/transaction/transactions.ts'
import { RemoteMonitor } from '../../observability/metrics/remote.ts'
import { ContinuousBackup } from '../../tiered/backup/continuous-backup.ts'
import { type BulkUploads, inlineUploads, workerUploads } from '../../tiered/bulk/bulk-uploads.ts'
import { RemoteReader } from '../../tiered/remote-reader.ts'
import { SegmentCheck } from '../../tiered/segment-check.ts'
import { StoreCheck } from '../../tiered/store-check.ts'
import { Stores } from '../../tiered/stores.ts'
import { uploadLagOf } from '../../tiered/upload-lag.ts'
import { Uploader } from '../../tiered/uploader.ts'
import type { BrokerContext } from './context.ts'
import type { MetadataParts, Needs, RemoteStorage } from './running.ts'

interface RemoteNeeds extends Needs<'peers' | 'partitions'> {
  readonly metadata: MetadataParts
  readonly clusterId: string
  /** Returns the transaction coordinator. Not called before `start` or the first RPC. */
  readonly transactions: () => Transactions
  /** The current time according to RetentionClock, which delays forward jumps of the wall clock. */
  readonly retentionNowMs: () => number
  readonly runningMsSince: (wallMs: number) => number
}

export function createRemoteStorage(context: BrokerContext, needs: RemoteNeeds): RemoteStorage {
  const { config, clock, prng, nodeId, settings, log, repeated, metrics, tasks } = context
  const { openStore: open = openStore, hasBulkThreads = false } = context.options
  const { partitions, retentionNowMs } = needs
  const { controller } = needs.metadata
  const url = config.values['remote.storage.url']
  const reporter = new RemoteMonitor({ log, repeated, metrics, url })
  const onRequest = (request: StoreRequest): void => {
    reporter.requested(request)
    storeCheck.requested(request)
  }
  const stores = createStores(context, needs, onRequest)
  const segmentCheck = new SegmentCheck({ image: controller.image, stores, clock, tasks })
  const { suspect: suspectSegment } = segmentCheck
  const reader = createReader(context, { stores, reporter, suspectSegment })
  // A thread cannot reach an injected store.
  const hasThread = hasBulkThreads && open === openStore
  const bulk = hasThread ? workerUploads(onRequest, clock) : inlineUploads(context.disk, clock, stores)
  const uploader = new Uploader({
    clock,
    tasks,
    prng,
    settings,
    controller,
    partitions,
    retentionNowMs,
    bulk,
    stores,
    reporter,
    suspectSegment
  })
  const storeCheck = new StoreCheck({ stores, nodeId, clock, tasks, report: problem => reporter.storeChecked(problem) })
  const backup = createBackup(context, needs, { bulk, stores, reporter, suspectSegment })
  needs.peers.serve(backup.services())
  return {
    stores,
    reader,
    uploader,
    source: {
      store: () => ({
        ...withUnreadable(reporter.view, segmentCheck.problem),
        ...(storeCheck.versioning && { versioning: storeCheck.versioning }),
        backupIntervalMs: settings()['remote.backup.interval.ms'],
        cacheBytes: reader.cachedBytes
      }),
      uploadLagOf: replica => uploadLagOf(replica, clock.wallMs())
    },
    check: () => storeCheck.atStartup(),
    start() {
      storeCheck.start()
      segmentCheck.start()
      uploader.start()
      backup.start()
    },
    stop() {
      storeCheck.stop()
      segmentCheck.stop()
      uploader.stop()
      backup.stop()
      reader.stop()
      bulk.stop()
      stores.close()
    }
  }
}

function createStores(context: BrokerContext, needs: RemoteNeeds, onRequest: (request: StoreRequest) => void): Stores {
  const { config, clock, prng } = context
  const { openStore: open = openStore } = context.options
  const { controller, isActiveController, quorum } = needs.metadata
  return new Stores({
    clock,
    prng,
    controller,
    isActiveController,
    quorum,
    clusterId: needs.clusterId,
    url: config.values['remote.storage.url'],
    originUrl: config.values['remote.storage.origin.url'],
    openStore: (storeUrl, storeOptions) => open(storeUrl, { ...storeOptions, onRequest }),
    versionProblem: () => versionProblem(controller.image.protocolVersion)
  })
}

interface StoreAccess {
  readonly stores: Stores
  readonly reporter: RemoteMonitor
  readonly suspectSegment: SegmentCheck['suspect']
}

function createReader({ config, clock, settings }: BrokerContext, access: StoreAccess): RemoteReader {
  const { stores, reporter, suspectSegment } = access
  return new RemoteReader({
    stores,
    reporter: {
      cacheRead: isHit => reporter.cacheRead(isHit),
      downloadFailed(partition, key, error) {
        reporter.downloadFailed(partition, key, error)
        suspectSegment(key, error.kind)
      }
    },
    clock,
    bytesMax: config.values['remote.fetch.cache.bytes'],
    bytesPerSecond: () => settings()['remote.log.manager.fetch.max.bytes.per.second']
  })
}

function createBackup(
  { nodeId, config, settings, clock, prng, tasks }: BrokerContext,
  { metadata, peers, partitions, transactions, runningMsSince }: RemoteNeeds,
  { bulk, stores, reporter, suspectSegment }: StoreAccess & { readonly bulk: BulkUploads }
): ContinuousBackup {
  const { controller, isActiveController, quorum, settingsOf } = metadata
  return new ContinuousBackup({
    nodeId,
    config,
    settings,
    clock,
    tasks,
    prng,
    controller,
    isActiveController,
    quorum,
    settingsOf,
    peers,
    partitions,
    transactions,
    bulk,
    stores,
    reporter,
    runningMsSince,
    suspectSegment
  })
}
