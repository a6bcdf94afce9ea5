// Checks that a copy fits on the target disk and leaves enough free space for the broker.
import fs from 'node:fs'
import path from 'node:path'
import { formatBytes } from '../output/format.ts'
import { UsageError } from '../usage-error.ts'

/** The default free-space threshold below which a broker rejects writes (`log.dir.free.refuse.bytes`). */
const REFUSED_BYTES = 1024 ** 3
const REFUSED_SHARE = 0.05

/** Throws UsageError. */
export function requireOutside(target: string, directories: readonly string[]): void {
  const inside = directories.find(directory => path.join(target, '/').startsWith(path.join(directory, '/')))
  if (inside !== undefined) throw new UsageError(`${target} is inside ${inside}; store backups on a separate disk`)
}

/**
 * Throws UsageError if `needed` bytes (default: the size of `directories`) do not fit at `target`, which need not exist
 * yet.
 */
export function requireRoom(
  target: string,
  directories: readonly string[],
  needed: number = directories.reduce((sum, directory) => sum + bytesIn(directory), 0)
): void {
  const place = nearestThere(target)
  const { bavail, blocks, bsize } = fs.statfsSync(place)
  const isShared = directories.some(directory => fs.statSync(directory).dev === fs.statSync(place).dev)
  const problem = roomProblem(needed, { free: bavail * bsize, total: blocks * bsize, isShared })
  if (problem !== null) throw new UsageError(`not enough disk space for ${target}: ${problem}`)
}

export interface Room {
  readonly free: number
  readonly total: number
  /** The broker writes to the same disk. */
  readonly isShared: boolean
}

/** Null: it fits. Pure. */
export function roomProblem(needed: number, { free, total, isShared }: Room): string | null {
  const left = isShared ? Math.min(REFUSED_BYTES, total * REFUSED_SHARE) : 0
  if (needed + left <= free) return null
  const why = isShared ? ', and the broker on the same disk needs a reserve' : ''
  return `${formatBytes(needed)} to copy, ${formatBytes(free)} free${why}`
}

function nearestThere(target: string): string {
  return fs.existsSync(target) ? target : nearestThere(path.dirname(target))
}

/** Total size of the files in a log directory, its partitions and its metadata. Files deleted meanwhile count as 0. */
function bytesIn(directory: string, depth = 2): number {
  const entries = fs.readdirSync(directory, { withFileTypes: true })
  return entries.reduce((sum, entry) => {
    const where = `${directory}/${entry.name}`
    if (entry.isDirectory()) return sum + (depth > 0 && fs.existsSync(where) ? bytesIn(where, depth - 1) : 0)
    return sum + (fs.statSync(where, { throwIfNoEntry: false })?.size ?? 0)
  }, 0)
}
