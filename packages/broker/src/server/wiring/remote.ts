// Creates tiered storage and the continuous backup. Loaded only if `remote.storage.url` is set.
import type { StoreRequest } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { versionProblem, withUnreadable } from '../../cluster-view/remote-view.ts'
import type { Transactions } from '../../coordinator/transaction/transactions.ts'
import { RemoteMonitor } from '../../observability/metrics/remote.ts'
import { ContinuousBackup } from '../../tiered/backup/continuous-backup.ts'
import { inlineUploads, workerUploads } from '../../tiered/bulk/bulk-uploads.ts'
import { RemoteReader } from '../../tiered/remote-reader.ts'
import { SegmentCheck } from '../../tiered/segment-check.ts'
import { StoreCheck } from '../../tiered/store-check.ts'
import { Stores } from '../../tiered/stores.ts'
import { uploadLagOf } from '../../tiered/upload-lag.ts'
import { Uploader } from '../../tiered/uploader.ts'
import type { ContextWith } from './context.ts'
import type { MetadataParts, RemoteStorage } from './running.ts'

interface RemoteOptions extends Omit<ContextWith<'peers' | 'partitions'>, 'cluster'>, MetadataParts {
  readonly clusterId: string
  /** Returns the transaction coordinator. Not called before `start` or the first RPC. */
  readonly transactions: () => Transactions
  /** The current time according to RetentionClock, which delays forward jumps of the wall clock. */
  readonly retentionNowMs: () => number
}

export function createRemoteStorage(context: RemoteOptions): RemoteStorage {
  const { config, clock, nodeId, settings, openStore: open = openStore } = context
  const url = config.values['remote.storage.url']
  const reporter = new RemoteMonitor({ ...context, url })
  const onRequest = (request: StoreRequest): void => {
    reporter.requested(request)
    storeCheck.requested(request)
  }
  const stores = new Stores({
    ...context,
    url,
    originUrl: config.values['remote.storage.origin.url'],
    openStore: (storeUrl, options) => open(storeUrl, { ...options, onRequest }),
    versionProblem: () => versionProblem(context.controller.image.protocolVersion)
  })
  const segmentCheck = new SegmentCheck({ image: context.controller.image, stores, clock })
  const { suspect: suspectSegment } = segmentCheck
  const reader = new RemoteReader({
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
  // A thread cannot reach an injected store.
  const hasThread = context.hasBulkThreads === true && open === openStore
  const bulk = hasThread ? workerUploads(onRequest, clock) : inlineUploads(context.disk, clock, stores)
  const uploader = new Uploader({ ...context, bulk, stores, reporter, suspectSegment })
  const storeCheck = new StoreCheck({ stores, nodeId, clock, report: problem => reporter.storeChecked(problem) })
  const backup = new ContinuousBackup({ ...context, bulk, stores, reporter, suspectSegment })
  context.peers.serve(backup.services())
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
