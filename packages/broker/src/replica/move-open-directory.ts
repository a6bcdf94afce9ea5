// Moves a partition directory file by file, because Windows cannot rename a directory that contains an open file.
import { type Disk, parentOf } from '@streambus/base'

export type AsideReason = 'deleted' | 'stray'

export interface DirectoryMove {
  readonly from: string
  readonly to: string
  /** An unused name that the next start deletes. */
  readonly trash: string
  readonly why: AsideReason
}

const REASONS: readonly AsideReason[] = ['deleted', 'stray']
const markerOf = (why: AsideReason): string => `.set-aside-${why}`

/**
 * A durable marker in `from` is the commit point, so a crash never leaves a partial log that passes for a complete one.
 * The marker and the name `from` disappear in one rename. Throws DiskError.
 */
export function moveOpenDirectory(disk: Disk, { from, to, trash, why }: DirectoryMove): void {
  const parent = parentOf(from)
  const marker = markerOf(why)
  disk.open(`${from}/${marker}`, { create: true }).close()
  disk.syncDirectory(from)
  disk.makeDirectory(to)
  disk.syncDirectory(parent)
  // In name order the topic id follows the segments, so the next start can still identify the directory.
  for (const { name } of disk.list(from)) if (name !== marker) disk.rename(`${from}/${name}`, `${to}/${name}`)
  disk.syncDirectory(to)
  disk.removeDirectory(trash)
  disk.rename(from, trash)
  disk.syncDirectory(parent)
  disk.removeDirectory(trash)
}

/** Why a directory was being moved when the broker crashed; null for any other directory. */
export function interruptedMove(disk: Disk, directory: string): AsideReason | null {
  return REASONS.find(why => disk.exists(`${directory}/${markerOf(why)}`)) ?? null
}
