// Opens a partition's log without a broker, and ends the transactions that are open in it.
import type { Clock, Disk } from '@streambus/base'
import { buildEndMarker, summaryOfBuilt } from '@streambus/protocol/records'
import { LOG_CONFIG_DEFAULTS, Log, SILENT_LOG_REPORTER } from '@streambus/storage-log'

export interface OfflineLogOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly directory: string
  readonly segmentBytes?: number
  readonly recoveryPoint?: number
  readonly logStartOffset?: number
}

/** Segments roll by size only, so that all replicas of a partition get the same files. Throws LogCorrupt, DiskError. */
export function openOfflineLog({
  segmentBytes = LOG_CONFIG_DEFAULTS.segmentBytes,
  ...options
}: OfflineLogOptions): Log {
  const unlimitedMs = Number.MAX_SAFE_INTEGER
  return Log.open({
    ...options,
    config: { ...LOG_CONFIG_DEFAULTS, segmentBytes, segmentMs: unlimitedMs, producerIdExpirationMs: unlimitedMs },
    reporter: SILENT_LOG_REPORTER,
    cleanStart: false,
    // Nothing to report here, because the failed operation also throws.
    onFatal() {}
  })
}

export function appendAsCoordinator(log: Log, batch: Buffer): void {
  const options = { leaderEpoch: Math.max(log.latestEpoch, 0), origin: 'coordinator' } as const
  log.append(batch, 0, batch.length, summaryOfBuilt(batch), options)
}

/**
 * Commits the open transactions of `committedProducerIds`, and aborts the others. No coordinator of the restored
 * cluster knows these transactions, so they would block read_committed consumers forever.
 */
export function endOpenTransactions(log: Log, timestamp: number, committedProducerIds: readonly number[] = []): void {
  for (const { producerId, epoch: producerEpoch, coordinatorEpoch: lastEpoch } of Array.from(log.openTransactions())) {
    const coordinatorEpoch = Math.max(lastEpoch, 0)
    const isCommit = committedProducerIds.includes(producerId)
    appendAsCoordinator(log, buildEndMarker({ producerId, producerEpoch, coordinatorEpoch, timestamp, isCommit }))
  }
}
