// Marks the target directories of a restore until it has finished, so that no broker starts on them and a second run
// can resume. Every directory has a marker file, and the first directory's marker also has the restore's position.
import { type Disk, DiskError, makeDurableDirectory, readWhole, replaceWhole } from '@streambus/base'
import { METADATA_DIRECTORY, UNFINISHED_RESTORE_FILE } from '@streambus/storage-log'
import { BackupUsageError, CorruptBackupError } from './errors.ts'
import { dataEntriesOf, requireEmpty } from './target-directory.ts'

/** What a run must have in common with the run that it resumes. */
export interface RestoreIdentity {
  readonly backupId: string
  /** Parents come before their subdirectories. */
  readonly directories: readonly string[]
  readonly restoreId?: string
  readonly brokerIds?: readonly number[]
  readonly nodeId?: number | undefined
  readonly dropUser?: string | undefined
}

export interface RestoreSource {
  readonly location: string
  /** The name of the cut, and the value of --at that has selected it. */
  readonly cut?: string | undefined
  readonly at?: string | undefined
}

/** How far the logs of a cluster are restored and fsynced. They are restored one at a time, in a fixed order. */
export interface RestorePosition {
  /** The end offsets of the complete logs. */
  readonly endOffsets: readonly number[]
  /** The end offset of the next log so far, and how many of its bytes that took. */
  readonly offset: number
  readonly bytes: number
  /** What --skip-damaged has left out. */
  readonly skipped: readonly string[]
}

export interface UnfinishedRestore {
  readonly source: RestoreSource
  readonly identity: RestoreIdentity
  readonly position?: RestorePosition
  /** Set when only the markers are left to remove. A broker may already run on a directory that has none. */
  readonly result?: object
}

export interface RestoreCheckpoints {
  /** The position that an earlier run has saved. */
  readonly position: RestorePosition | undefined
  /** The position is durable on return. */
  save(position: RestorePosition): void
}

export interface ResumableOptions extends Pick<UnfinishedRestore, 'source' | 'identity'> {
  readonly disk: Disk
  /** Durably creates a missing directory, for a caller that chooses its mode. */
  readonly makeDirectory?: (path: string) => void
}

/** Null if the directory has no unfinished restore. Throws BackupUsageError if its marker is corrupt. */
export function readUnfinishedRestore(disk: Disk, directory: string): UnfinishedRestore | null {
  const path = markerPath(directory)
  if (!disk.exists(path)) return null
  const text = readWhole(disk, path).toString()
  try {
    const unfinished = JSON.parse(text) as UnfinishedRestore
    if (unfinished.identity.directories.length > 0 && unfinished.source.location !== '') return unfinished
  } catch {
    // The invalid marker is reported below.
  }
  throw new BackupUsageError(`${path} is corrupt: empty the target directories, and run the restore again`)
}

/** Returns the restore to resume, or null if the directories are empty. Otherwise throws BackupUsageError. */
export function requireResumable(disk: Disk, identity: RestoreIdentity): UnfinishedRestore | null {
  const markers = identity.directories.map(directory => readUnfinishedRestore(disk, directory))
  for (const [index, directory] of identity.directories.entries()) {
    const marker = markers[index] ?? null
    if (marker !== null && JSON.stringify(marker.identity) !== JSON.stringify(identity)) {
      const remedy = `repeat the first command to resume it, or empty ${directory} to start over`
      const restore = `an unfinished restore of ${sourceText(marker.source)}`
      throw new BackupUsageError(`${directory} holds ${restore} with other arguments: ${remedy}`)
    }
    if (marker === null && markers[0]?.result === undefined) requireEmpty(disk, directory)
  }
  return markers[0] ?? null
}

export function sourceText({ location, cut }: RestoreSource): string {
  return cut === undefined ? location : `${location} (${cut})`
}

/**
 * Runs or resumes a restore. `run` must fsync what it writes, and resolve with a JSON value. The directories stay
 * marked after a failure, unless the backup is corrupt: no run can then finish, so they are emptied.
 */
export async function runResumable<Result extends object>(
  options: ResumableOptions,
  run: (checkpoints: RestoreCheckpoints) => Promise<Result>
): Promise<Result> {
  const { disk, source, identity, makeDirectory = path => makeDurableDirectory(disk, path) } = options
  const { directories } = identity
  const home = directories[0] as string
  const lockPath = `${markerPath(home)}.lock`
  const write = (directory: string, fields?: Partial<UnfinishedRestore>): void =>
    replaceWhole(disk, markerPath(directory), Buffer.from(`${JSON.stringify({ source, identity, ...fields })}\n`))
  makeDirectory(home)
  const lock = lockRestore(disk, lockPath)
  try {
    const unfinished = requireResumable(disk, identity)
    let result = unfinished?.result as Result | undefined
    if (result === undefined) {
      for (const directory of directories) {
        makeDirectory(directory)
        if (!disk.exists(markerPath(directory))) write(directory)
        // Each run writes the metadata from the beginning.
        for (const suffix of ['', '.new']) disk.removeDirectory(`${directory}/${METADATA_DIRECTORY}${suffix}`)
      }
      result = await run({ position: unfinished?.position, save: position => write(home, { position }) })
      write(home, { result })
    }
    for (const directory of directories.toReversed()) unmark(disk, directory)
    return result
  } catch (error) {
    if (error instanceof CorruptBackupError) {
      write(home)
      for (const directory of directories.toReversed()) discard(disk, directory)
    }
    throw error
  } finally {
    lock.release()
    if (!disk.exists(markerPath(home)) && disk.exists(lockPath)) disk.unlink(lockPath)
  }
}

function lockRestore(disk: Disk, path: string): { release(): void } {
  try {
    return disk.lock(path)
  } catch (cause) {
    if (!(cause instanceof DiskError && cause.code === 'ELOCKED')) throw cause
    throw new BackupUsageError(`another restore is running, and holds ${path}`, { cause })
  }
}

/** Empties a directory, but does not remove it, because it may be a mount point. */
function discard(disk: Disk, directory: string): void {
  for (const { name, isDirectory } of dataEntriesOf(disk, directory)) {
    if (isDirectory) disk.removeDirectory(`${directory}/${name}`)
    else disk.unlink(`${directory}/${name}`)
  }
  unmark(disk, directory)
}

function unmark(disk: Disk, directory: string): void {
  if (!disk.exists(markerPath(directory))) return
  // The marker must outlast every earlier change of the directory.
  disk.syncDirectory(directory)
  disk.unlink(markerPath(directory))
  disk.syncDirectory(directory)
}

function markerPath(directory: string): string {
  return `${directory}/${UNFINISHED_RESTORE_FILE}`
}
