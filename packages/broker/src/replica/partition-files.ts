// Names the directories of deleted, unknown and moving partitions.
import { type Disk, mayBeInUse } from '@streambus/base'
import { type AsideReason, moveOpenDirectory } from './move-open-directory.ts'

export { readTopicId, topicIdFile, writeTopicId } from '@streambus/storage-log'

const DELETED_SUFFIX = '-delete'
const STRAY_SUFFIX = '-stray'
/** The limit of a file name on common file systems. The longest topic name and partition index use all of it. */
const NAME_BYTES_MAX = 255

/** A name for the directory that makes the next start delete it. */
export function hiddenPath(directory: string, topicId: string): string {
  return withSuffix(directory, `.${topicId}${DELETED_SUFFIX}`)
}

/** `future`: the copy of a replica that is moving here. `moved`: an empty directory in the replica's old place. */
export type MarkerKind = 'future' | 'moved'

export interface Marker {
  readonly path: string
  readonly kind: MarkerKind
  readonly topicId: string
  readonly index: number
}

export function markerPath(directory: string, topicId: string, kind: MarkerKind): string {
  return withSuffix(directory, `.${topicId}-${kind}`)
}

/** The directories of interrupted moves. */
export function findMarkers(disk: Disk, logDirectory: string): Marker[] {
  return disk.list(logDirectory).flatMap(({ name, isDirectory }) => {
    const [, index, topicId, kind] = /-(\d+)\.([^.]+)-(future|moved)$/.exec(name) ?? []
    if (!isDirectory || topicId === undefined) return []
    return [{ path: `${logDirectory}/${name}`, kind: kind as MarkerKind, topicId, index: Number(index) }]
  })
}

/** Shortens the topic name where the suffix would not fit, as Kafka does; topic id and partition keep it unique. */
function withSuffix(directory: string, suffix: string): string {
  const excess = directory.length - directory.lastIndexOf('/') - 1 + suffix.length - NAME_BYTES_MAX
  if (excess <= 0) return directory + suffix
  const topicEnd = directory.lastIndexOf('-')
  return directory.slice(0, topicEnd - excess) + directory.slice(topicEnd) + suffix
}

/** The quarantine name for the records from `offset` on that the unclean election of `leaderEpoch` has discarded. */
export function discardedPath(directory: string, topicId: string, leaderEpoch: number, offset: number): string {
  return withSuffix(directory, `.${topicId}.epoch-${leaderEpoch}.offset-${offset}${STRAY_SUFFIX}`)
}

/** The first quarantine name that is free. */
function strayPath(disk: Disk, directory: string, topicId: string): string {
  for (let count = 1; ; count++) {
    const path = withSuffix(directory, `.${topicId}${count === 1 ? '' : `.${count}`}${STRAY_SUFFIX}`)
    if (!disk.exists(path)) return path
  }
}

/**
 * Renames a directory so that it is no longer a partition. A 'stray' is kept for the operator, because data that the
 * metadata does not know is never deleted automatically. The caller fsyncs the log directory.
 */
export function setAside(disk: Disk, directory: string, topicId: string, why: AsideReason): string {
  const aside = why === 'deleted' ? hiddenPath(directory, topicId) : strayPath(disk, directory, topicId)
  if (why === 'deleted') disk.removeDirectory(aside)
  // An operator may have removed it while the broker was running.
  if (!disk.exists(directory)) return aside
  try {
    disk.rename(directory, aside)
  } catch (error) {
    if (!mayBeInUse(error)) throw error
    // A slow consumer, a running fsync or the log cleaner still has a file of the closed log open.
    moveOpenDirectory(disk, { from: directory, to: aside, trash: hiddenPath(directory, `empty.${topicId}`), why })
  }
  return aside
}

/** The directories of interrupted deletions. */
export function findDeleted(disk: Disk, logDirectory: string): { readonly path: string; readonly topicId: string }[] {
  const deleted = disk.list(logDirectory).filter(entry => entry.isDirectory && entry.name.endsWith(DELETED_SUFFIX))
  return deleted.map(({ name }) => ({
    path: `${logDirectory}/${name}`,
    topicId: name.slice(name.lastIndexOf('.') + 1, -DELETED_SUFFIX.length)
  }))
}
