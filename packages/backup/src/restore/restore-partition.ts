// Builds the replicas of one partition from the batches in a backup, and validates each batch.
import type { Clock, Disk } from '@streambus/base'
import { readBaseOffset, readLastOffset, walkBatches } from '@streambus/protocol/records'
import type { Log } from '@streambus/storage-log'
import { AppendError, fillerFor } from '@streambus/storage-log'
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
}

/** Resolves with the log end offset, when the logs are durable and closed. Rejects with CorruptBackupError. */
export async function restorePartition(options: RestorePartitionOptions): Promise<number> {
  const { disk, clock, saved, read, directories, cutMs, onBytes, onSkipped } = options
  const { startOffset, endOffset, leaderEpoch, segmentBytes } = saved
  const name = nameOfLog(saved)
  const logs: Log[] = []
  try {
    for (const directory of directories) logs.push(openOfflineLog({ disk, clock, directory, segmentBytes }))
    let hasStarted = false
    const begin = (offset: number): void => {
      if (offset > 0) for (const log of logs) log.restartAt(offset)
      hasStarted = true
    }
    const onBatches = (savedBatches: Buffer): void => {
      onBytes(savedBatches.length)
      const batches = hasStarted ? savedBatches : withoutDeleted(savedBatches, startOffset)
      if (batches.length === 0) return
      if (!hasStarted) begin(Math.min(startOffset, readBaseOffset(batches, 0)))
      for (const log of logs) log.appendAsFollower(batches, leaderEpoch, () => {})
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

/**
 * Drops the batches below the log start offset, which retention or DeleteRecords may have advanced during the backup.
 */
function withoutDeleted(batches: Buffer, startOffset: number): Buffer {
  let startPosition = 0
  walkBatches(batches, (position, sizeBytes) => {
    if (readLastOffset(batches, position) >= startOffset) return false
    startPosition = position + sizeBytes
    return true
  })
  return batches.subarray(startPosition)
}
