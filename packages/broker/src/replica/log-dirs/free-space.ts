// Checks that the log directories have enough free space for new partitions and for compaction.
import { type Disk, DiskError } from '@streambus/base'
import { BALLAST_BYTES, type LogDirectory } from '@streambus/storage-log'

/** Each new partition immediately needs a directory and several small files. */
const FREE_BYTES_MIN = 1024 * 1024

/** A message for the client that wants to create partitions; null if they fit. */
export function freeSpaceProblem(disk: Disk, directories: readonly LogDirectory[]): string | null {
  const free = Math.max(...directories.map(({ path }) => disk.space(path).availableBytes))
  return free >= FREE_BYTES_MIN ? null : `${free} bytes are free in log.dirs, ${FREE_BYTES_MIN} are needed: free space`
}

/**
 * The space that compaction may use on a disk that is almost full. It releases the ballast if less than that is free,
 * and leaves half of it for deletions, checkpoints and the next startup.
 */
export function spareBytesIn(disk: Disk, { path, ballast }: LogDirectory): number {
  try {
    if (disk.space(path).availableBytes < BALLAST_BYTES) ballast.give()
    return Math.max(0, disk.space(path).availableBytes - BALLAST_BYTES / 2)
  } catch (error) {
    // The directory's logs report a failing disk.
    if (error instanceof DiskError) return 0
    throw error
  }
}
