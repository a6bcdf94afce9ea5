// Measures the size and the free space of a file system.
import fs from 'node:fs'
import type { DiskSpace } from '../disk.ts'

/** A file system whose preferred I/O size is at most this also counts its space in that unit. */
const USUAL_BLOCK_BYTES = 4_096
const STAT_TIMEOUT_MS = 2_000

/** What `stat` has reported, by device, so that it runs once for each. */
const fragmentBytesByDevice = new Map<string, number>()

/**
 * statfs counts fragments (`frsize`), not blocks of the preferred I/O size (`bsize`). The two are usually equal, but a
 * Mac folder that Docker mounts has 4 KiB and 1 MiB.
 */
export function diskSpace(directory: string): DiskSpace {
  const { frsize, bsize, blocks, bavail, files, ffree } = fs.statfsSync(directory)
  const device = String(fs.statSync(directory).dev)
  const unitBytes = frsize || fragmentBytes(directory, device, bsize)
  const inodes = files > 0 ? { total: files, free: ffree } : null
  return { device, totalBytes: unitBytes * blocks, availableBytes: unitBytes * bavail, inodes }
}

/** For a Node without `frsize`, such as 26.0. Only Linux has two sizes. */
function fragmentBytes(directory: string, device: string, blockBytes: number): number {
  if (process.platform !== 'linux' || blockBytes <= USUAL_BLOCK_BYTES) return blockBytes
  const bytes = fragmentBytesByDevice.get(device) ?? (fragmentBytesFromStat(directory) || blockBytes)
  fragmentBytesByDevice.set(device, bytes)
  return bytes
}

/** Zero or NaN if the program is missing, or may not be run. */
function fragmentBytesFromStat(directory: string): number {
  const { execFileSync } = process.getBuiltinModule('node:child_process')
  try {
    return Number(
      execFileSync('stat', ['-f', '-c', '%S', '--', directory], { stdio: 'pipe', timeout: STAT_TIMEOUT_MS })
    )
  } catch {
    return 0
  }
}
