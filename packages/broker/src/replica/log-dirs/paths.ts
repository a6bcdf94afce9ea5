// Resolves the paths in `log.dirs`, and rejects directories that would conflict with each other.
import { sep } from 'node:path'
import { parsePartitionDirectoryName } from '@streambus/storage-log'
import { ConfigErrors } from '../../config/errors.ts'

export interface ResolvedPath {
  /** The absolute path, with symbolic links resolved. */
  readonly path: string
  /** Identifies the directory under any of its names. Null if the directory does not exist. */
  readonly identity: string | null
}

export interface LogDirPathOptions {
  readonly home: string
  readonly placeOf: (path: string) => ResolvedPath
}

/** The paths to open, in order. Throws ConfigErrors if two of them conflict. */
export function logDirPaths(
  configuredPaths: readonly string[],
  { home, placeOf }: LogDirPathOptions
): readonly string[] {
  const paths = configuredPaths.map(path => expandHome(path, placeOf, home).replace(/(?<=.)\/+$/, ''))
  const entries = paths.map(path => ({ path, resolved: placeOf(path) }))
  const problems = entries.flatMap(({ path, resolved }, index) =>
    entries.slice(0, index).map(other => conflictMessage(path, resolved, other))
  )
  const messages = problems.filter(problem => problem !== null)
  if (messages.length > 0) throw new ConfigErrors(messages)
  return paths
}

/** Expands `~`, which shells leave alone in `--log-dirs=~/data` and `A=x,~/data`, as do configuration files. */
function expandHome(path: string, placeOf: LogDirPathOptions['placeOf'], home: string): string {
  const isHome = path === '~' || path.startsWith('~/')
  return isHome && home !== '' && placeOf('./~').identity === null ? `${home}${path.slice(1)}` : path
}

function conflictMessage(
  path: string,
  resolved: ResolvedPath,
  other: { readonly path: string; readonly resolved: ResolvedPath }
): string | null {
  const isSame = resolved.path === other.resolved.path || (resolved.identity ?? '') === other.resolved.identity
  if (isSame) return `log.dirs: ${other.path} and ${path} are the same directory, ${resolved.path}: give it once`
  const partitionName =
    partitionNameWithin(resolved.path, other.resolved.path) ?? partitionNameWithin(other.resolved.path, resolved.path)
  if (partitionName === null) return null
  const nestingMessage = `log.dirs: of ${other.path} and ${path} one is inside the other`
  return `${nestingMessage}, where ${partitionName} would be a partition: choose directories beside each other`
}

/** The first component of `path` below `parent`, if it is a valid partition directory name. */
function partitionNameWithin(path: string, parent: string): string | null {
  if (!path.startsWith(parent + sep)) return null
  const [name = ''] = path.slice(parent.length + 1).split(sep)
  return parsePartitionDirectoryName(name) === null ? null : name
}
