// Completes the segment rolls that were pending when a log was closed or its process crashed.
import { mark, runBlocking } from '@streambus/base'
import type { EpochCache } from '../epoch-cache.ts'
import { logFileName, pendingSegmentName } from '../file-names.ts'
import type { SnapshotFiles } from '../producer/producer-snapshot.ts'
import type { ProducerState } from '../producer/producer-state.ts'
import { isSnapshotLarge } from '../producer/snapshot-format.ts'
import { completeRoll } from '../segment/pending-roll.ts'
import type { Segment, SegmentContext } from '../segment/segment.ts'

/** The parts of a recovered log that a roll needs. */
interface RollableLog {
  readonly segments: readonly Segment[]
  readonly epochs: EpochCache
  readonly snapshots: SnapshotFiles
  readonly producers: ProducerState
}

/**
 * Adopts each pending segment that begins exactly where the recovered log ends, so that a process crash loses no write.
 * The others follow records that a power loss has dropped, were never reported as durable, and are deleted. `recover`
 * recovers the segments with final names. Throws DiskError or LogCorrupt.
 */
export function completeInterruptedRolls<RecoveredLog extends RollableLog>(
  { disk, directory }: SegmentContext,
  baseOffsets: readonly number[],
  recover: () => RecoveredLog
): RecoveredLog {
  let log = recover()
  for (const baseOffset of baseOffsets) {
    const path = `${directory}/${pendingSegmentName(baseOffset)}`
    const { segments, epochs, snapshots, producers } = log
    const oldSegment = segments.at(-1) as Segment
    if (oldSegment.endOffset !== baseOffset || oldSegment.sizeBytes === 0) {
      disk.unlink(path)
      continue
    }
    mark('recovery completes a segment roll')
    try {
      // The journal replay does not fsync what it writes.
      oldSegment.markUnsynced()
      const commitSnapshot = snapshots.prepare(baseOffset, producers, oldSegment.baseOffset)
      const renameNewSegment = (): void => disk.rename(path, `${directory}/${logFileName(baseOffset, 'log')}`)
      runBlocking(
        completeRoll({
          oldSegment,
          epochs,
          commitSnapshot,
          isSnapshotLarge: isSnapshotLarge(producers),
          renameNewSegment
        })
      )
    } finally {
      for (const segment of segments) segment.closeFile()
    }
    log = recover()
  }
  // A deleted segment must not reappear after the log has grown to its base offset with other records.
  disk.syncDirectory(directory)
  return log
}
