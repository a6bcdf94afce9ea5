// Finds the file position of the batches to upload, so that the upload thread can read them without the log.
import { isUnreadable } from '@streambus/storage-log'
import type { Replica } from '../../replica/replica.ts'
import type { FileRange } from './file-range.ts'

export interface RangeLimits {
  readonly fromOffset: number
  readonly untilOffset: number
  readonly leaderEpoch: number
  readonly bytesMin: number
  readonly bytesMax: number
}

/**
 * Locates as many whole batches of one segment as the limits allow. Returns null if they are smaller than `bytesMin`,
 * or if they must be read through the log, which handles compaction, lost ranges and read errors.
 */
export function locateRange({ log, settings }: Replica, limits: RangeLimits): FileRange | null {
  const { fromOffset, untilOffset, bytesMin, bytesMax } = limits
  const hasLostOffsets = log.lostRanges.some(lost => lost.untilOffset > fromOffset && lost.fromOffset < untilOffset)
  if (settings.isCompacted || hasLostOffsets || fromOffset < log.logStartOffset) return null
  return log.lookUp(segments => {
    try {
      const segment = segments.use(segments.floorIndex(fromOffset))
      // The file of a pending roll could be renamed before the upload thread opens it.
      if (!segment.hasFinalName) return null
      const position = segment.positionOf(fromOffset)
      if (position < 0 || segment.sizeBytes - position < bytesMin) return null
      const end = segment.findEnd(position, position + bytesMax, untilOffset)
      if (end === null || end.position - position < bytesMin) return null
      const epochs = epochsBetween(log, { ...limits, untilOffset: end.offset })
      const length = end.position - position
      return { path: segment.path, position, length, baseOffset: fromOffset, endOffset: end.offset, epochs }
    } catch (error) {
      if (!isUnreadable(error)) throw error
      return null
    }
  })
}

/** Stops at an invalid entry of the leader epoch cache, so that the batches from there on fail their check. */
function epochsBetween(log: Replica['log'], limits: RangeLimits): FileRange['epochs'] {
  const epochs: FileRange['epochs'][number][] = []
  for (let offset = limits.fromOffset; offset < limits.untilOffset;) {
    const epoch = log.epochOf(offset)
    const { endOffset } = log.endOffsetForEpoch(epoch)
    if (epoch > limits.leaderEpoch || endOffset <= offset) break
    epochs.push({ epoch, endOffset })
    offset = endOffset
  }
  return epochs
}
