// Describes this broker's log of a leaderless partition, for the controller's election.
import type { LastBatch, Log } from '@streambus/storage-log'
import type { LogCondition, LogReport } from '../rpc/log-report.ts'
import type { Replica } from './replica.ts'

/** The maximum number of leader epochs in a report. Older parts of the logs are compared by high watermark. */
const EPOCHS_MAX = 8

export const OFFLINE_REPORT: LogReport = { ...reportUnreadable(null), condition: 'offline' }

export function reportReplica(replica: Replica): LogReport {
  const { log, highWatermark } = replica
  const epochs = latestEpochs(log)
  const lastEpoch = epochs.at(-1)?.[0] ?? -1
  const { logStartOffset, logEndOffset: endOffset } = log
  const deletedEpochField = lastEpoch < 0 && log.latestEpoch >= 0 && { deletedEpoch: log.latestEpoch }
  return {
    condition: conditionOf(replica),
    lastEpoch,
    ...deletedEpochField,
    logStartOffset,
    endOffset,
    highWatermark,
    epochs
  }
}

/** The report for a log that is missing or cannot be opened. */
export function reportUnreadable(lastBatch: LastBatch | null): LogReport {
  const end = { lastEpoch: lastBatch?.leaderEpoch ?? -1, endOffset: lastBatch?.endOffset ?? 0 }
  return { condition: 'unreadable', ...end, highWatermark: 0, epochs: [] }
}

/** Whether the log has every record that the replica acknowledged, provided that the last shutdown was clean. */
export function isVerified({ log, wasInIsr }: Replica): boolean {
  return wasInIsr || log.isEndVerified
}

function conditionOf(replica: Replica): LogCondition {
  if (replica.needsRepair) return 'damaged'
  return isVerified(replica) ? 'verified' : 'intact'
}

function latestEpochs(log: Log): LogReport['epochs'] {
  const epochs: [number, number][] = []
  for (let end = log.logEndOffset; end > log.logStartOffset && epochs.length < EPOCHS_MAX;) {
    const epoch = log.epochOf(end - 1)
    if (epoch < 0) break
    end = epoch === 0 ? log.logStartOffset : log.endOffsetForEpoch(epoch - 1).endOffset
    epochs.unshift([epoch, end])
  }
  return epochs
}
