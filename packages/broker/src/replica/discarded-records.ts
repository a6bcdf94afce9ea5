// Saves the records that a replica truncates after an unclean election or a rewind. They may have been acknowledged.

import { type Disk, DiskError, makeDurableDirectory, replaceWhole } from '@streambus/base'
import { readBaseOffset } from '@streambus/protocol/records'
import { findLastBatch, type Log } from '@streambus/storage-log'
import { tryDisk } from './log-dirs/disk-failure.ts'
import { discardedPath } from './partition-files.ts'

/** The bytes that one step reads, writes and fsyncs on the event loop. */
const STEP_BYTES = 4 * 1024 * 1024

/** The fraction of the disk that saving discarded records leaves free for the log directory's other partitions. */
const FREE_FRACTION_MIN = 0.05

/** The fields of a Replica that DiscardedRecords reads. `log` changes if the replica moves to another log directory. */
interface Replica {
  readonly topicId: string
  readonly uncleanEpoch: number
  readonly log: Log
}

/**
 * Whether a log ends before the unclean election of `uncleanEpoch` (−1 if none), so that it may be the only copy of
 * acknowledged records. `log` is an open log, or the directory of a closed log, whose last segment is then read.
 */
export function predatesUncleanElection(disk: Disk, log: Log | string, uncleanEpoch = -1): boolean {
  if (uncleanEpoch < 0) return false
  if (typeof log !== 'string')
    return log.logStartOffset < log.logEndOffset && log.epochOf(log.logEndOffset - 1) < uncleanEpoch
  return tryDisk(() => (findLastBatch(disk, log)?.leaderEpoch ?? uncleanEpoch) < uncleanEpoch) ?? true
}

/** Copies discarded records to a quarantine directory next to the partition directory, one segment file per step. */
export class DiscardedRecords {
  readonly path: string
  readonly fromOffset: number
  readonly #disk: Disk
  readonly #replica: Replica
  #nextOffset: number

  /** `leaderEpoch`: the leader epoch that began without these records. */
  constructor(disk: Disk, replica: Replica, fromOffset: number, leaderEpoch = replica.uncleanEpoch) {
    // An interrupted copy is overwritten by the next attempt.
    this.path = discardedPath(replica.log.directory, replica.topicId, leaderEpoch, fromOffset)
    this.fromOffset = fromOffset
    this.#disk = disk
    this.#replica = replica
    this.#nextOffset = fromOffset
  }

  /**
   * Copies the next batches to `path`. Returns true once all are copied and fsynced. Throws LogCorrupt or DiskError.
   */
  step(): boolean {
    const { log } = this.#replica
    const untilOffset = log.logEndOffset
    const fromOffset = Math.max(this.#nextOffset, log.logStartOffset)
    const read = log.read({ fromOffset, untilOffset, bytesMax: STEP_BYTES, minOneBatch: true })
    if (read.buffer === null) return true
    try {
      this.#checkSpace(log.directory, read.bytes)
      makeDurableDirectory(this.#disk, this.path)
      const name = String(readBaseOffset(read.buffer, 0)).padStart(20, '0')
      replaceWhole(this.#disk, `${this.path}/${name}.log`, read.buffer)
    } finally {
      read.release()
    }
    this.#nextOffset = read.nextOffset
    return read.nextOffset >= untilOffset
  }

  #checkSpace(directory: string, bytes: number): void {
    const { availableBytes, totalBytes } = this.#disk.space(directory)
    if (availableBytes - bytes >= FREE_FRACTION_MIN * totalBytes) return
    const message = `less than ${100 * FREE_FRACTION_MIN} % of the disk would be free`
    throw new DiskError({ code: 'ENOSPC', operation: 'write', path: this.path, message })
  }
}
