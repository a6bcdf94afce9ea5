// Runs compaction on the event loop, for simulated disks that a worker thread cannot access.
import { type Clock, type Disk, DiskError } from '@streambus/base'
import { compactLog } from '@streambus/storage-log/compaction'
import { CompactionFailed, type CompactionRunner } from './runner.ts'

/** Creates a runner that compacts on the event loop and ignores the I/O rate limit. */
export function inlineRunner(disk: Disk, clock: Clock): CompactionRunner {
  return {
    async run({ input, onGroup }) {
      try {
        return compactLog(input, { disk, clock, onGroup })
      } catch (error) {
        if (error instanceof DiskError) throw error
        throw new CompactionFailed((error as Error).message, { cause: error })
      }
    },
    stop() {}
  }
}
