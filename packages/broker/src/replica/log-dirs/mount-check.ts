// Distinguishes the empty mount point of an unmounted disk from a new log directory.

import { dirname, resolve } from 'node:path'
import { type Disk, DiskError, readWhole, replaceWhole } from '@streambus/base'
import { isDiskFull } from '@streambus/storage-log'
import { tryDisk } from './disk-failure.ts'

/** With several log directories, each has this file, which lists them all as "id absolutePath" lines. */
const SIBLINGS_FILE = '.log-dirs'
const FSTAB_PATH = '/etc/fstab'
/** File system types whose mount points are empty after every boot, or that have no mount point. */
const VOLATILE_TYPES: ReadonlySet<string> = new Set(['swap', 'tmpfs', 'ramfs'])

export interface MountCheckOptions {
  readonly disk: Disk
  /** The paths in `log.dirs`. */
  readonly paths: readonly string[]
  /** The directory ids and paths in `log.dirs.lost`. */
  readonly lost: readonly string[]
  /** The id in a directory's meta.properties; null if it has none. May throw DiskError. */
  readonly idIn: (path: string) => string | null
}

export class MountCheck {
  readonly #options: MountCheckOptions
  /** The directory id of each readable path in `log.dirs`, or null if the directory is empty. */
  readonly #idsByPath = new Map<string, string | null>()
  /** The ids that the directories had at the previous broker startup, by absolute path. */
  readonly #previousIds = new Map<string, string>()

  constructor(options: MountCheckOptions) {
    this.#options = options
    for (const path of options.paths) {
      try {
        const id = options.idIn(path)
        // `list` throws if the path is unreadable or not a directory, so that it is not mistaken for an empty
        // directory.
        if (id === null && options.disk.exists(path)) options.disk.list(path)
        this.#idsByPath.set(path, id)
        const lines = readText(options.disk, `${path}/${SIBLINGS_FILE}`).matchAll(/^(\S+) (.+)$/gm)
        for (const [, siblingId = '', sibling = ''] of lines) this.#previousIds.set(sibling, siblingId)
      } catch (error) {
        // The error is reported when the directory is opened.
        if (!(error instanceof DiskError)) throw error
      }
    }
  }

  /** Why `path` must not be used as a new log directory, as a message for the operator; null if it may be used. */
  problem(path: string): string | null {
    const { disk, lost } = this.#options
    if (this.#idsByPath.get(path) !== null) return null
    const id = this.#previousIds.get(resolve(path))
    if (id !== undefined && ![...this.#idsByPath.values()].includes(id)) {
      if (lost.includes(id)) return null
      const remedy = `if its data is permanently lost, set log.dirs.lost=${id} to use it as a new directory`
      return `log directory ${path} is empty, but had the id ${id} before: mount its disk and restart; ${remedy}`
    }
    const mountPoint = lost.some(each => resolve(each) === resolve(path))
      ? null
      : unmountedAncestor(disk, resolve(path))
    if (mountPoint === null) return null
    const remedy = `to create a new log directory there without that disk, start once with log.dirs.lost=${path}`
    return `log directory ${path} is empty, and ${mountPoint} of ${FSTAB_PATH} is not mounted: mount it and restart; ${remedy}`
  }

  /**
   * The former ids of the directories that `problem` rejects and whose disks are not mounted. An empty directory on a
   * mounted disk of its own is not among them: that disk was replaced or wiped.
   */
  unmountedIds(): ReadonlySet<string> {
    const unmountedPaths = this.#options.paths.filter(path => this.problem(path) !== null && !this.#hasOwnDisk(path))
    return new Set(unmountedPaths.flatMap(path => this.#previousIds.get(resolve(path)) ?? []))
  }

  /** Whether `path` is on a mounted device that has neither the root directory nor a log directory with data. */
  #hasOwnDisk(path: string): boolean {
    const { disk, paths } = this.#options
    if (unmountedAncestor(disk, resolve(path)) !== null) return false
    const otherPaths = [resolve('/'), ...paths.filter(each => this.#idsByPath.get(each) != null)]
    const isSeparate = tryDisk(() => {
      let ancestor = resolve(path)
      while (!disk.exists(ancestor) && ancestor !== dirname(ancestor)) ancestor = dirname(ancestor)
      return otherPaths.every(other => disk.space(other).device !== disk.space(ancestor).device)
    })
    return isSeparate ?? false
  }

  /** Writes the ids and paths of all log directories into each usable one. Throws DiskError. */
  record(directoryIds: ReadonlyMap<string, string>): void {
    const { disk, paths } = this.#options
    const lines = paths.flatMap(path => {
      const id = directoryIds.get(path) ?? this.#idsByPath.get(path) ?? this.#previousIds.get(resolve(path))
      return id === undefined ? [] : [`${id} ${resolve(path)}\n`]
    })
    const text = paths.length > 1 ? lines.join('') : ''
    for (const path of directoryIds.keys()) {
      const file = `${path}/${SIBLINGS_FILE}`
      try {
        if (readText(disk, file) !== text) replaceWhole(disk, file, Buffer.from(text))
      } catch (error) {
        // A broker must be able to start on a full disk. The next broker startup retries the write.
        if (!isDiskFull(error)) throw error
      }
    }
  }
}

/** The nearest mount point at or above `path`, if fstab lists it and it is not mounted; otherwise null. */
function unmountedAncestor(disk: Disk, path: string): string | null {
  return tryDisk(() => {
    const isMounted = (mountPoint: string): boolean =>
      disk.exists(mountPoint) && disk.space(mountPoint).device !== disk.space(dirname(mountPoint)).device
    const parentMounts = mountPointsIn(readText(disk, FSTAB_PATH)).filter(each => `${path}/`.startsWith(`${each}/`))
    if (parentMounts.length === 0) return null
    for (
      let directory = path;
      directory !== dirname(directory) && !isMounted(directory);
      directory = dirname(directory)
    )
      if (parentMounts.includes(directory)) return directory
    return null
  })
}

/**
 * The mount points in `fstab`, except the root and bind mounts, which may have the device of their parent directory.
 */
function mountPointsIn(fstab: string): string[] {
  return fstab.split('\n').flatMap(line => {
    const [source = '', target = '', type = '', options = ''] = line.trim().split(/\s+/)
    const mountPoint = target.replaceAll('\\040', ' ').replace(/\/+$/, '')
    const isDisk = !source.startsWith('#') && !VOLATILE_TYPES.has(type) && !/(^|,)r?bind(,|$)/.test(options)
    return isDisk && mountPoint.startsWith('/') ? [mountPoint] : []
  })
}

function readText(disk: Disk, path: string): string {
  return disk.exists(path) ? readWhole(disk, path).toString('utf8') : ''
}
