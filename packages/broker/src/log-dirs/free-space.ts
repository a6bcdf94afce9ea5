// Checks that the log directories have enough free space for new partitions.
import type { Disk } from '@streambus/base'
import type { LogDirectory } from '@streambus/storage-log'

/** Each new partition immediately needs a directory and several small files. */
const FREE_BYTES_MIN = 1024 * 1024

/** A message for the client that wants to create partitions; null if they fit. */
export function freeSpaceProblem(disk: Disk, directories: readonly LogDirectory[]): string | null {
  const free = Math.max(...directories.map(({ path }) => disk.space(path).availableBytes))
  return free >= FREE_BYTES_MIN ? null : `${free} bytes are free in log.dirs, ${FREE_BYTES_MIN} are needed: free space`
}
