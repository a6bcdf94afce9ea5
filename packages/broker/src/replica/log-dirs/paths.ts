// Resolves the paths in `log.dirs`, and rejects directories that would conflict with each other.
import { sep } from 'node:path'
import { parsePartitionDirectoryName } from '@streambus/storage-log'
import { ConfigErrors } from '../../config/errors.ts'

/** A resolved path. */
export interface Place {
  /** The absolute path, with symbolic links resolved. */
  readonly path: string
  /** Identifies the directory under any of its names; null: it does not exist. */
  readonly identity: string | null
}

export interface PlacesOptions {
  readonly home: string
  readonly placeOf: (path: string) => Place
}

/** The paths to open, in order. Throws ConfigErrors if two of them conflict. */
export function logDirPaths(given: readonly string[], { home, placeOf }: PlacesOptions): readonly string[] {
  const paths = given.map(path => withHome(path, placeOf, home).replace(/(?<=.)\/+$/, ''))
  const places = paths.map(path => ({ path, place: placeOf(path) }))
  const problems = places.flatMap(({ path, place }, index) =>
    places.slice(0, index).map(other => problemOf(path, place, other))
  )
  const messages = problems.filter(problem => problem !== null)
  if (messages.length > 0) throw new ConfigErrors(messages)
  return paths
}

/** Expands `~`, which shells leave alone in `--log-dirs=~/data` and `A=x,~/data`, as do configuration files. */
function withHome(path: string, placeOf: PlacesOptions['placeOf'], home: string): string {
  const isHome = path === '~' || path.startsWith('~/')
  return isHome && home !== '' && placeOf('./~').identity === null ? `${home}${path.slice(1)}` : path
}

function problemOf(path: string, place: Place, other: { readonly path: string; readonly place: Place }): string | null {
  const isSame = place.path === other.place.path || (place.identity ?? '') === other.place.identity
  if (isSame) return `log.dirs: ${other.path} and ${path} are the same directory, ${place.path}: give it once`
  const inner = partitionNameWithin(place.path, other.place.path) ?? partitionNameWithin(other.place.path, place.path)
  if (inner === null) return null
  const both = `log.dirs: of ${other.path} and ${path} one is inside the other`
  return `${both}, where ${inner} would be a partition: choose directories beside each other`
}

/** The first component of `path` below `outer`, if it is a valid partition directory name. */
function partitionNameWithin(path: string, outer: string): string | null {
  if (!path.startsWith(outer + sep)) return null
  const [name = ''] = path.slice(outer.length + 1).split(sep)
  return parsePartitionDirectoryName(name) === null ? null : name
}
