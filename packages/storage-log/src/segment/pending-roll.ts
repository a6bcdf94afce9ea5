// The file operations that make a segment roll durable.
import { directoryFsync, type FsyncWork, fsyncOf, parentOf } from '@streambus/base'
import type { EpochCache } from '../epoch-cache.ts'
import type { Segment } from './segment.ts'

/**
 * A roll whose new segment already takes appends, but still has a temporary name. Recovery expects a torn tail only in
 * the last segment with a final name, and reads leader epochs only from that one.
 */
export interface PendingRoll {
  readonly oldSegment: Segment
  readonly epochs: EpochCache
  /** Makes the producer snapshot at the end of the old segment durable, and fsyncs the directory. */
  readonly commitSnapshot: () => FsyncWork
  /** A large snapshot is committed after `completeRoll`, so that the new segment's records do not wait for it. */
  readonly isSnapshotLarge: boolean
  /** Gives the new segment's file its final name, unless it has it already. */
  readonly renameNewSegment: () => void
}

/**
 * Makes a roll durable. The producer snapshot is the only record of a producer once retention deletes its batches, so
 * the old segment must stay until a large one is committed too. The work may be repeated after a DiskError.
 */
export function* completeRoll(roll: PendingRoll): FsyncWork {
  const { oldSegment, epochs } = roll
  // Creating the index files is most of a roll's CPU time, so it is spread over the event loop's turns too.
  oldSegment.saveIndexes(true)
  oldSegment.seal()
  if (!oldSegment.isSynced) yield fsyncOf(oldSegment)
  yield* epochs.store()
  // `store` does nothing while a checkpoint is writing the same file, and a leader change can cancel it.
  if (epochs.unsavedOffset < oldSegment.endOffset) epochs.save()
  const directory = parentOf(oldSegment.path)
  if (roll.isSnapshotLarge) yield directoryFsync(oldSegment.disk, directory)
  else yield* roll.commitSnapshot()
  roll.renameNewSegment()
  yield directoryFsync(oldSegment.disk, directory)
}
