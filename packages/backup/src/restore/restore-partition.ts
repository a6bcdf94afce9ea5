// Builds the replicas of one partition from the batches in a backup, and validates each batch.
import type { Clock, Disk } from '@streambus/base'
import { readBaseOffset, readLastOffset, walkBatches } from '@streambus/protocol/records'
import type { Log } from '@streambus/storage-log'
import { AppendError, fillerFor, LogCorrupt } from '@streambus/storage-log'
import { CorruptBackupError } from '../errors.ts'
import type { OnBytes } from '../host.ts'
import { endOpenTransactions, openOfflineLog } from '../offline-log.ts'
import { nameOfLog, type ReadLog, type SavedLog } from './saved-cluster.ts'

export interface RestorePartitionOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly saved: SavedLog
  readonly read: ReadLog
  /** The partition directory of each replica. */
  readonly directories: readonly string[]
  /** The timestamp of the markers that end open transactions; the same for all replicas. */
  readonly cutMs: number
  readonly onBytes: OnBytes
  /** Called for each unreadable offset range, which is then skipped. Without this callback, the restore fails. */
  readonly onSkipped?: ((error: CorruptBackupError) => void) | undefined
  /** The offset at which `truncateReplicas` has left the logs of an earlier run. Default: the logs are new. */
  readonly resumeOffset?: number
  /** Called after each write. `sync` makes the logs durable, and returns their end offset. */
  readonly onWritten?: (bytes: number, sync: () => number) => void
}

/** Resolves with the log end offset, when the logs are durable and closed. Rejects with CorruptBackupError. */
export async function restorePartition(options: RestorePartitionOptions): Promise<number> {
  const { disk, clock, saved, read, directories, cutMs, onBytes, onSkipped, resumeOffset = 0, onWritten } = options
  const { startOffset, endOffset, leaderEpoch, segmentBytes } = saved
  const name = nameOfLog(saved)
  const logs: Log[] = []
  const open = (recoveryPoint: number): void => {
    for (const [index, directory] of directories.entries())
      logs[index] = openOfflineLog({ disk, clock, directory, segmentBytes, recoveryPoint })
  }
  // Closing also saves the indexes and the producer state, so that a resumed run need not scan the log.
  const sync = (): number => {
    const offset = logs[0]?.logEndOffset ?? 0
    for (const log of logs) log.closeClean()
    open(offset)
    return offset
  }
  try {
    open(resumeOffset)
    let hasStarted = resumeOffset > 0
    let hasWritten = false
    const begin = (offset: number): void => {
      if (offset > 0) for (const log of logs) log.restartAt(offset)
      hasStarted = true
    }
    const onBatches = (savedBatches: Buffer): void => {
      // Retention or DeleteRecords may have advanced the log start offset during the backup.
      const batches = hasWritten ? savedBatches : batchesFrom(savedBatches, Math.max(startOffset, resumeOffset))
      onBytes(resumeOffset > 0 ? batches.length : savedBatches.length)
      if (batches.length === 0) return
      if (!hasStarted) begin(Math.min(startOffset, readBaseOffset(batches, 0)))
      for (const log of logs) log.appendAsFollower(batches, leaderEpoch, () => {})
      hasWritten = true
      onWritten?.(batches.length, sync)
    }
    let hasSkipped = false
    await read(saved, {
      onBatches,
      onCorruption(error) {
        if (onSkipped === undefined) throw error
        hasSkipped = true
        onSkipped(error)
      }
    })
    if (!hasStarted) begin(startOffset)
    for (const log of logs) {
      if (hasSkipped && log.logEndOffset < endOffset)
        log.appendAsFollower(fillerFor(endOffset - 1, endOffset, leaderEpoch), leaderEpoch, () => {})
      if (log.logEndOffset !== endOffset) throw new CorruptBackupError(`${name} does not end at offset ${endOffset}`)
      log.deleteRecordsBefore(startOffset)
      endOpenTransactions(log, cutMs, saved.unmarkedProducerIds)
      log.closeClean()
    }
    return logs[0]?.logEndOffset ?? endOffset
  } catch (error) {
    for (const log of logs) log.closeUnclean()
    const isCorrupt = error instanceof AppendError && error.errorName === 'CORRUPT_MESSAGE'
    throw isCorrupt ? new CorruptBackupError(`${name} has a corrupt batch`, { cause: error }) : error
  }
}

/** Truncates an earlier run's logs to `offset`, up to which it had fsynced them. False if one is not intact so far. */
export function truncateReplicas(
  { disk, clock, directories }: Pick<RestorePartitionOptions, 'disk' | 'clock' | 'directories'>,
  offset: number
): boolean {
  return directories.every(directory => {
    let log: Log | undefined
    try {
      log = openOfflineLog({ disk, clock, directory, recoveryPoint: offset })
      if (log.logEndOffset > offset) log.truncateTo(offset)
      log.closeClean()
      // Recovery preserves a torn write, but the backup still has those records.
      for (const { name } of disk.list(directory)) if (name.endsWith('.torn')) disk.unlink(`${directory}/${name}`)
      return log.logEndOffset === offset && log.lostRanges.length === 0
    } catch (error) {
      log?.closeUnclean()
      if (error instanceof LogCorrupt) return false
      throw error
    }
  })
}

/** Drops the leading batches that end below `startOffset`. */
function batchesFrom(batches: Buffer, startOffset: number): Buffer {
  let startPosition = 0
  walkBatches(batches, (position, sizeBytes) => {
    if (readLastOffset(batches, position) >= startOffset) return false
    startPosition = position + sizeBytes
    return true
  })
  return batches.subarray(startPosition)
}
