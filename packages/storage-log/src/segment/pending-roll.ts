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
  /** Gives the new segment's file its final name, unless it has it already. */
  readonly renameNewSegment: () => void
}

/**
 * Completes a roll. The producer snapshot comes before the rename, because it is the only record of a producer once
 * retention deletes its batches. The work may be repeated after a DiskError.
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
  yield* roll.commitSnapshot()
  roll.renameNewSegment()
  yield directoryFsync(oldSegment.disk, parentOf(oldSegment.path))
}
