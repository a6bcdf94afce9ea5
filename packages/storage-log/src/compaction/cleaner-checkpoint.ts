// Stores up to which offset each partition has been compacted (cleaner-offset-checkpoint).
import type { Disk } from '@streambus/base'
import { type OffsetEntry, writeOffsetCheckpoint } from '../directory/checkpoints.ts'

/**
 * Kafka's checkpoint of each partition's first dirty offset. Without it the whole log is dirty, which only costs a
 * compaction round. An offset that is too high would let compaction remove a tombstone but keep the value it deleted.
 * So the file is written only after a round's segments are swapped in.
 */
export const CLEANER_CHECKPOINT = 'cleaner-offset-checkpoint'

/**
 * Durable when it returns. To be written after a round's files were swapped in, never before: a log that is called
 * clean and is not would keep a stale value forever once the newer tombstone is gone. Throws DiskError.
 */
export function writeCleanerCheckpoint(disk: Disk, logDirectory: string, entries: readonly OffsetEntry[]): void {
  writeOffsetCheckpoint(disk, `${logDirectory}/${CLEANER_CHECKPOINT}`, entries)
}
