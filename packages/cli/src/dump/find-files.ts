// Resolves the paths given to `dump-log` and `verify-log` to log files, partitions and log directories.
import { readdirSync, statSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { parsePartitionDirectoryName } from '@streambus/storage-log'
import { classifyFileName, type StoredFileKind, type StoredFileName } from '@streambus/storage-log/verify'
import { UsageError } from '../usage-error.ts'

export interface DumpFile {
  readonly path: string
  readonly kind: StoredFileKind
  /** The segment's base offset, from the file name. */
  readonly baseOffset: number
  /**
   * For a file with the bytes that recovery truncated from a segment: their position in that segment. Otherwise null.
   */
  readonly tornPosition: number | null
}

/** Expands each directory to its log files and those of its partition directories. Throws UsageError. */
export function findFiles(paths: readonly string[]): DumpFile[] {
  return paths.flatMap(path => {
    const files = statOrThrow(path).isDirectory() ? filesInDirectory(path, true) : [describe(path)]
    if (files.length === 0) throw new UsageError(`${path} contains no log files`)
    return files
  })
}

function statOrThrow(path: string): ReturnType<typeof statSync> & object {
  try {
    return statSync(path)
  } catch (error) {
    throw new UsageError(`${path} cannot be read: ${(error as NodeJS.ErrnoException).code}`)
  }
}

function filesInDirectory(directory: string, isRecursive: boolean): DumpFile[] {
  const entries = readdirSync(directory, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1))
  return entries.flatMap(entry => {
    const path = join(directory, entry.name)
    if (entry.isDirectory()) return isRecursive ? filesInDirectory(path, false) : []
    const name = classifyFileName(entry.name)
    return name === null || name.kind === 'other' ? [] : [dumpFile(path, name)]
  })
}

function describe(path: string): DumpFile {
  const name = classifyFileName(basename(path))
  if (name === null || name.kind === 'other') {
    throw new UsageError(
      `${path} is not a .log, .index, .timeindex, .txnindex or .snapshot file, a checkpoint or a clean-shutdown marker`
    )
  }
  return dumpFile(path, name)
}

function dumpFile(path: string, { kind, baseOffset, suffixes, tornPosition }: StoredFileName): DumpFile {
  return { path, kind, baseOffset, tornPosition: suffixes.includes('torn') ? tornPosition : null }
}

export interface VerifyTarget {
  /** A partition directory, or a log directory that contains partition directories. */
  readonly kind: 'partition' | 'log-directory'
  readonly directory: string
  /** The only file to report on; null for the whole directory. */
  readonly onlyPath: string | null
}

/** Classifies a path from the command line. Throws UsageError if it is unreadable or has no log files. */
export function findTarget(path: string): VerifyTarget {
  const trimmedPath = path.length > 1 ? path.replace(/\/+$/, '') : path
  // Resolve a path such as `.`, because the partition's name is taken from its directory name.
  const resolvedPath =
    /^\.{1,2}$/.test(basename(trimmedPath)) || basename(trimmedPath) === trimmedPath
      ? resolve(trimmedPath)
      : trimmedPath
  if (statOrThrow(resolvedPath).isDirectory())
    return { ...kindOf(resolvedPath), directory: resolvedPath, onlyPath: null }
  if (classifyFileName(basename(resolvedPath)) === null) throw new UsageError(`${path} is not a log file or checkpoint`)
  const directory = dirname(resolvedPath)
  return { ...kindOf(directory), directory, onlyPath: resolvedPath }
}

function kindOf(directory: string): { readonly kind: VerifyTarget['kind'] } {
  const entries = readdirSync(directory, { withFileTypes: true })
  const kinds = entries.filter(entry => !entry.isDirectory()).map(entry => classifyFileName(entry.name)?.kind)
  if (kinds.includes('log')) return { kind: 'partition' }
  const hasPartitions = entries.some(entry => entry.isDirectory() && parsePartitionDirectoryName(entry.name) !== null)
  if (hasPartitions || kinds.includes('offset-checkpoint')) return { kind: 'log-directory' }
  if (parsePartitionDirectoryName(basename(directory)) !== null) return { kind: 'partition' }
  throw new UsageError(`${directory} contains no log files, so it is neither a partition directory nor a log directory`)
}
