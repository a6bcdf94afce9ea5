// Builds the replicas of one partition from its file in a cluster backup, and checks that file on the way.
import { setImmediate } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import type { Clock, Disk } from '@streambus/base'
import { HEADER_BYTES, readBaseOffset, readLastOffset, readSizeInBytes, walkBatches } from '@streambus/protocol/records'
import { AppendRefused, type Log } from '@streambus/storage-log'
import { DamagedError } from '../../damaged-error.ts'
import type { SavedPartition } from '../manifest.ts'
import { abortOpenTransactions, openOfflineLog } from '../offline-log.ts'

const READ_BYTES = 4 * 1024 * 1024

export interface SavedFile {
  readonly disk: Disk
  readonly path: string
  readonly saved: SavedPartition
  /** Called after each piece; throws to end the work. */
  readonly onBytes: (bytes: number) => void
}

export interface RestorePartitionOptions extends SavedFile {
  readonly clock: Clock
  /** One for each replica. */
  readonly directories: readonly string[]
  readonly segmentBytes: number
  /** Timestamp of the abort markers; the same for all replicas. */
  readonly cutMs: number
}

/** Resolves with the log end offset, when the logs are durable and closed. Rejects with DamagedError. */
export async function restorePartition(options: RestorePartitionOptions): Promise<number> {
  const { disk, clock, saved, directories, segmentBytes, cutMs, path } = options
  const { startOffset, endOffset, leaderEpoch } = saved
  const logs: Log[] = []
  try {
    for (const directory of directories) logs.push(openOfflineLog({ disk, clock, directory, segmentBytes }))
    let isBegun = false
    const begin = (offset: number): void => {
      if (offset > 0) for (const log of logs) log.restartAt(offset)
      isBegun = true
    }
    await readSaved(options, all => {
      const batches = isBegun ? all : withoutDeleted(all, startOffset)
      if (batches.length === 0) return
      if (!isBegun) begin(Math.min(startOffset, readBaseOffset(batches, 0)))
      for (const log of logs) log.appendFollowed(batches, leaderEpoch, () => {})
    })
    if (!isBegun) begin(startOffset)
    for (const log of logs) {
      if (log.logEndOffset !== endOffset) throw new DamagedError(`${path} does not end at offset ${endOffset}`)
      log.deleteRecordsBefore(startOffset)
      abortOpenTransactions(log, cutMs)
      log.closeClean()
    }
    return logs[0]?.logEndOffset ?? endOffset
  } catch (error) {
    for (const log of logs) log.closeUnclean()
    const isCorrupt = error instanceof AppendRefused && error.errorName === 'CORRUPT_MESSAGE'
    throw isCorrupt ? new DamagedError(`${path} has a corrupt batch`, { cause: error }) : error
  }
}

/** Passes all batches of the file to `visit`, many at a time. Rejects with DamagedError. */
export async function readSaved(
  { disk, path, saved, onBytes }: SavedFile,
  visit: (batches: Buffer) => void = () => {}
): Promise<void> {
  const found = disk.sizeOf(path)
  if ((found ?? 0) !== saved.bytes)
    throw new DamagedError(found === null ? `${path} is missing` : `${path} has ${found} bytes, not ${saved.bytes}`)
  if (saved.bytes === 0) return
  const file = disk.open(path, { readOnly: true })
  try {
    let checksum = 0
    for (let position = 0, wanted = READ_BYTES; position < saved.bytes; ) {
      const buffer = Buffer.allocUnsafe(Math.min(wanted, saved.bytes - position))
      const read = buffer.subarray(0, file.read(buffer, position))
      const batches = read.subarray(
        0,
        walkBatches(read, () => true)
      )
      if (batches.length === 0) {
        wanted = read.length < HEADER_BYTES ? 0 : readSizeInBytes(read, 0)
        if (wanted > buffer.length && position + wanted <= saved.bytes) continue
        throw new DamagedError(`${path} has no complete batch at byte ${position}`)
      }
      checksum = crc32(batches, checksum)
      visit(batches)
      position += batches.length
      onBytes(batches.length)
      await setImmediate()
    }
    if (checksum !== saved.checksum) throw new DamagedError(`${path} has a checksum mismatch`)
  } finally {
    file.close()
  }
}

/** Retention and DeleteRecords may have moved the log start after these were copied. */
function withoutDeleted(batches: Buffer, startOffset: number): Buffer {
  let from = 0
  walkBatches(batches, (at, sizeBytes) => {
    if (readLastOffset(batches, at) >= startOffset) return false
    from = at + sizeBytes
    return true
  })
  return batches.subarray(from)
}
