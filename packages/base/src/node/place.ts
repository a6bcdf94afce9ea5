// Resolves a path to its real directory, so that two paths to the same directory are recognised.
import fs from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'

export interface Place {
  /** The absolute path, with symlinks resolved as far as it exists. */
  readonly path: string
  /** Device and inode, which are equal even across bind mounts; null if the directory does not exist. */
  readonly identity: string | null
}

export function placeOf(path: string): Place {
  const stat = fs.statSync(path, { throwIfNoEntry: false, bigint: true })
  return { path: realPath(resolve(path)), identity: stat === undefined ? null : `${stat.dev}:${stat.ino}` }
}

function realPath(path: string): string {
  try {
    return fs.realpathSync.native(path)
  } catch {
    const parent = dirname(path)
    return parent === path ? path : join(realPath(parent), basename(path))
  }
}
