// Reads offset ranges on their leader, and uploads them in a few packs: objects with batches of many partitions. The
// logs are held meanwhile, which protects the ranges from retention and compaction.
import { crc32 } from 'node:zlib'
import type { Clock } from '@streambus/base'
import { timeSlicer } from '@streambus/base/scheduling'
import {
  computeCrc,
  MAGIC,
  readBaseOffset,
  readCrc,
  readLastOffset,
  readMagic,
  readRecordCount,
  walkBatches
} from '@streambus/protocol/records'
import { fillerFor, isUnreadable, LogCorrupt } from '@streambus/storage-log'
import type { Extent, ObjectStore } from '@streambus/tiered-storage'
import { reconcileEpochs } from '../../replica/batch-epochs.ts'
import { deletionRemedy, type Replica } from '../../replica/replica.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import type { BulkUploads } from '../bulk/bulk-uploads.ts'
import type { FileRange } from '../bulk/file-range.ts'
import { locateRange } from '../bulk/locate-range.ts'
import type { CheckedRange } from '../bulk/upload-tasks.ts'
import { BackupHold } from './backup-hold.ts'

/** The target size of a backup data object. The last read may exceed it. */
export const PACK_BYTES = 16 * 1024 * 1024
const READ_BYTES = 256 * 1024
const SLICE_MS = 5

export interface PackRange {
  readonly topicId: string
  readonly index: number
  readonly leaderEpoch: number
  readonly fromOffset: number
  readonly untilOffset: number
  /** The range is usable only if compaction has purged no tombstones or transaction markers beyond this offset. */
  readonly purgeLimit: number
}

/**
 * One extent (uploaded part) of a range, or an error. A range's extents follow each other from its start without gaps,
 * but may stop before its end.
 */
export interface PackedRange {
  /** The index of the range in the request. */
  readonly range: number
  readonly extent: Extent | null
  /** Why the range was not uploaded, or null. `isUnreadable` is true if the log is corrupt or its disk fails. */
  readonly problem: { readonly message: string; readonly isUnreadable: boolean } | null
}

export interface PackOptions {
  readonly clock: Clock
  readonly partitions: Pick<ReplicaManager, 'leaderById'>
  readonly bulk: BulkUploads
  readonly store: ObjectStore
  readonly storeId: string
  readonly attemptId: string
  readonly keys: readonly string[]
}

class CorruptBatch extends Error {}

interface Pack {
  readonly key: string
  /** Batches that were read through the log, and file ranges for the upload thread to read. */
  readonly parts: (Buffer | CheckedRange)[]
  sizeBytes: number
}

/** Resolves when the packs are stored. Each is uploaded while the next one is read. Rejects if one fails. */
export async function writePacks(options: PackOptions, ranges: readonly PackRange[]): Promise<PackedRange[]> {
  const pause = timeSlicer(options.clock, SLICE_MS)
  const results: PackedRange[] = []
  const uploads: Promise<void>[] = []
  const errors: unknown[] = []
  let rangeIndex = 0
  let remainingRange = ranges[0]
  for (const key of options.keys) {
    const pack: Pack = { key, parts: [], sizeBytes: 0 }
    while (remainingRange !== undefined && pack.sizeBytes < PACK_BYTES) {
      const result = await appendRange({ ...options, pack, pause }, remainingRange)
      results.push({ range: rangeIndex, ...result })
      const fromOffset = result.extent?.endOffset ?? remainingRange.untilOffset
      remainingRange =
        fromOffset < remainingRange.untilOffset ? { ...remainingRange, fromOffset } : ranges[++rangeIndex]
    }
    if (pack.sizeBytes > 0) uploads.push(putPack(options, pack).catch(error => void errors.push(error)))
  }
  await Promise.all(uploads)
  if (errors.length > 0) throw errors[0]
  return results
}

function putPack({ bulk, store, storeId }: PackOptions, { key, parts }: Pack): Promise<void> {
  if (parts.every(part => Buffer.isBuffer(part))) return store.put(key, parts)
  return bulk.putPack({ target: { url: store.url, storeId, key }, parts })
}

/** Appends batches until the range ends or the object is full. Appends nothing if a read fails. */
async function appendRange(
  options: PackOptions & { readonly pack: Pack; readonly pause: () => Promise<void> | null },
  range: PackRange
): Promise<Omit<PackedRange, 'range'>> {
  const { bulk, pack, pause } = options
  const parts: Pack['parts'] = []
  let hasFailedCheck = false
  let endOffset = range.fromOffset
  let length = 0
  let crc = 0
  try {
    while (endOffset < range.untilOffset && pack.sizeBytes + length < PACK_BYTES) {
      await pause()
      const replica = heldReplica(options, range)
      const bytesMax = PACK_BYTES - pack.sizeBytes - length
      const limits = { ...range, fromOffset: endOffset, bytesMin: bulk.bytesMin, bytesMax }
      const fileRange: FileRange | null = hasFailedCheck ? null : locateRange(replica, limits)
      if (fileRange === null) {
        const { batches, nextOffset } = readBatches(replica, endOffset, range)
        parts.push(batches)
        length += batches.length
        crc = crc32(batches, crc)
        endOffset = nextOffset
        continue
      }
      const nextCrc = await bulk.checkRange({ range: fileRange, seed: crc })
      // The log must have stayed held while the upload thread read it.
      heldReplica(options, range)
      hasFailedCheck = nextCrc === null
      if (nextCrc === null) continue
      parts.push({ ...fileRange, seed: crc, crc: nextCrc })
      length += fileRange.length
      crc = nextCrc
      endOffset = fileRange.endOffset
    }
  } catch (error) {
    return {
      extent: null,
      problem: { message: (error as Error).message, isUnreadable: isUnreadable(error) || error instanceof CorruptBatch }
    }
  }
  const baseOffset = Buffer.isBuffer(parts[0]) ? readBaseOffset(parts[0], 0) : range.fromOffset
  const extent = { key: pack.key, position: pack.sizeBytes, length, baseOffset, endOffset, crc }
  pack.parts.push(...parts)
  pack.sizeBytes += length
  return { extent, problem: null }
}

function heldReplica({ partitions, attemptId }: PackOptions, range: PackRange): Replica {
  const leadership = partitions.leaderById(range.topicId, range.index, range.leaderEpoch)
  if (typeof leadership === 'string') throw new Error(`its leader has changed (${leadership})`)
  const { replica } = leadership
  if (!BackupHold.isActive(replica, attemptId)) throw new Error('the upload has taken too long')
  if (replica.purgedOffset > range.purgeLimit) throw new Error('compaction has removed tombstones before the upload')
  const lostRange = replica.log.lostRanges.find(each => each.untilOffset > range.fromOffset)
  if (lostRange === undefined || lostRange.fromOffset >= range.untilOffset) return replica
  const remedy = `restart another replica, or ${deletionRemedy(lostRange.untilOffset)}`
  throw new Error(
    `offsets ${lostRange.fromOffset} to ${lostRange.untilOffset - 1} are missing from its files: ${remedy}`
  )
}

/** Reads at least one batch and verifies the CRCs. Returns an empty batch for a range that compaction has emptied. */
function readBatches(replica: Replica, fromOffset: number, { untilOffset, leaderEpoch }: PackRange) {
  const read = replica.read({ fromOffset, untilOffset, bytesMax: READ_BYTES, minOneBatch: true })
  const bytes = Buffer.from(read.buffer ?? [])
  read.release()
  let nextOffset = untilOffset
  let end = 0
  let previousBatch = { endOffset: 0, gapOffset: -1 }
  const segmentEnd = segmentEndAt(replica, fromOffset)
  reconcileEpochs(replica, bytes, leaderEpoch)
  walkBatches(bytes, (at, sizeBytes) => {
    const baseOffset = readBaseOffset(bytes, at)
    const endOffset = readLastOffset(bytes, at) + 1
    if (computeCrc(bytes, at, at + sizeBytes) !== readCrc(bytes, at))
      throw corruptBatchError(replica, 'a CRC mismatch', baseOffset, endOffset)
    // The CRC covers neither the base offset nor the magic byte, and a bad value would make the restore point unusable.
    const expectedOffset = Math.max(fromOffset, previousBatch.endOffset)
    // An offset lookup cannot get past an invalid header, so report the rest of the segment as corrupt too.
    if (baseOffset < 0 || endOffset > segmentEnd || readMagic(bytes, at) !== MAGIC)
      throw corruptBatchError(replica, 'an invalid header', expectedOffset, segmentEnd)
    if (baseOffset < previousBatch.endOffset || endOffset <= fromOffset) {
      // The batches overlap, so one base offset is corrupt. If the previous batch followed a gap, its base offset is
      // probably too high. Otherwise this batch's is too low.
      if (previousBatch.gapOffset >= 0)
        throw corruptBatchError(replica, 'an invalid header', previousBatch.gapOffset, previousBatch.endOffset)
      throw corruptBatchError(replica, 'an invalid header', expectedOffset, expectedOffset + endOffset - baseOffset)
    }
    // The offset lookup may have skipped a batch with a corrupt header.
    if (at === 0 && baseOffset > fromOffset && !isGap(replica, fromOffset))
      throw corruptBatchError(replica, 'an invalid header', fromOffset, endOffset)
    previousBatch = { endOffset, gapOffset: baseOffset > expectedOffset ? expectedOffset : -1 }
    // Compaction may have left an empty batch whose offsets cross the start or the end of the range.
    const crossesRangeBoundary =
      readRecordCount(bytes, at) === 0 && (baseOffset < fromOffset || endOffset > untilOffset)
    if (!crossesRangeBoundary || at === 0)
      nextOffset = crossesRangeBoundary ? Math.min(endOffset, untilOffset) : endOffset
    if (!crossesRangeBoundary) end = at + sizeBytes
    return !crossesRangeBoundary
  })
  const gapOffset = bytes.length === 0 ? fromOffset : previousBatch.gapOffset
  if (gapOffset >= 0 && !isGap(replica, gapOffset))
    throw corruptBatchError(replica, 'an invalid header', gapOffset, segmentEnd)
  if (end > 0) return { batches: bytes.subarray(0, end), nextOffset }
  const filler = fillerFor(fromOffset, nextOffset, Math.max(0, replica.log.epochOf(nextOffset - 1)))
  return { batches: filler, nextOffset: readLastOffset(filler, 0) + 1 }
}

/**
 * Whether the log really has an offset gap at `offset`. If the batches around it overlap, one has a corrupt base
 * offset.
 */
function isGap({ log }: Replica, offset: number): boolean {
  try {
    log.checkOrder(offset)
    return true
  } catch (error) {
    if (error instanceof LogCorrupt) return false
    throw error
  }
}

/** The end offset of the segment that serves a read from `offset`, skipping segments that compaction has emptied. */
function segmentEndAt({ log }: Replica, offset: number): number {
  return log.lookUp(segments => {
    let index = segments.floorIndex(offset)
    while (index + 1 < segments.count && segments.use(index).positionOf(offset) < 0) index++
    return segments.all[index + 1]?.baseOffset ?? log.logEndOffset
  })
}

/** Creates the error for a corrupt batch, and starts a repair from another replica if there is one. */
function corruptBatchError(replica: Replica, problem: string, baseOffset: number, endOffset: number): CorruptBatch {
  const remedy = replica.isSoleReplica
    ? `: wait until a tiered topic has uploaded it, or ${deletionRemedy(endOffset)}`
    : ''
  const error = new CorruptBatch(`the batch at offset ${baseOffset} has ${problem}${remedy}`)
  if (!replica.isSoleReplica) replica.markCorrupt(error, endOffset)
  return error
}
