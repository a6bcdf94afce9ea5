// Finds a partition's log directory from the metadata. A missing log is never replaced by an empty one.

import { type Disk, DiskError, parentOf } from '@streambus/base'
import { type LogDirectory, logFileName } from '@streambus/storage-log'
import type { PartitionImage, TopicImage } from '../metadata/image.ts'
import { interruptedMove, markerPath, RETAINING_MARKER, readTopicId, setAsideDurably } from './partition-files.ts'
import { hasOneCopy } from './replica-state.ts'

/** A log is not where the metadata places it. It stays offline, because an empty log would hide the loss. */
export class PartitionMissing extends Error {
  override readonly name = 'PartitionMissing'
}

/** The partition's directory is missing from a log directory that is present. It is resynced from another replica. */
export class ReplicaLost extends PartitionMissing {}

/**
 * Throws ReplicaLost if a missing replica is in the ELR, because the controller could then elect its empty log. The ISR
 * needs no check: a restart moves a replica from the ISR to the ELR.
 */
export function throwIfLost(path: string, partition: PartitionImage, nodeId: number): void {
  const { replicas, eligible = [], directories = [] } = partition
  const wasCreated = (directories[replicas.indexOf(nodeId)] ?? '') !== ''
  if (replicas.length === 1 || !eligible.includes(nodeId) || !wasCreated) return
  throw new ReplicaLost(`${path} is missing: this replica is resynced once another one is the leader`)
}

/** Throws PartitionMissing if the partition was moved to another log directory, which the metadata may not show yet. */
export function throwIfMoved(disk: Disk, path: string, topicId: string): void {
  const marker = markerPath(path, topicId, 'moved')
  if (!disk.exists(marker)) return
  const remedy = `mount it again and restart, or delete ${marker} to recreate the partition empty`
  throw new PartitionMissing(`${path} was moved to a log directory that is missing: ${remedy}`)
}

/** Topic ids are random, so ids that differ in at most this many of 22 characters are the same id, corrupted. */
const CORRUPT_CHARACTERS_MAX = 4

export function isSameTopic(storedId: string, topicId: string): boolean {
  return Array.from(topicId).filter((each, index) => each !== storedId[index]).length <= CORRUPT_CHARACTERS_MAX
}

export interface PartitionLocation {
  readonly directory: LogDirectory
  /** Whether the partition directory exists. If not, the caller creates it. */
  readonly exists: boolean
  /** The partition directory has the correct topic id file. */
  readonly hasTopicId: boolean
}

export interface PartitionLocatorOptions {
  readonly disk: Disk
  readonly directories: readonly LogDirectory[]
  /** Returns the `directory.id` in a log directory's meta.properties. */
  readonly idOf: (directory: LogDirectory) => string
  /** Ids of directories whose loss the operator has accepted (`log.dirs.lost`). */
  readonly lostIds: ReadonlySet<string>
  readonly onStray: (directory: string) => void
}

/** Handles the leftover directory of a deleted topic with the same name. */
export interface DeletedTopicHandler {
  wasDeleted(topicId: string): boolean
  /** Whether the topic can be undeleted, or was undeleted under another name. */
  isNeeded(topicId: string): boolean
  /** The directory has been renamed to `path`, and is to be removed. */
  onDeleted(path: string, topicId: string): void
}

/** Finds partition directories. If there are several copies, the metadata's assignment decides (KIP-858). */
export class PartitionLocator {
  readonly #options: PartitionLocatorOptions
  readonly #deletions: DeletedTopicHandler | null

  constructor(options: PartitionLocatorOptions, deletions: DeletedTopicHandler | null = null) {
    this.#deletions = deletions
    this.#options = options
  }

  /**
   * Locates a partition, or returns null if it may be created in any directory. `directoryId` is its assignment: '' if
   * there is none yet, undefined if the metadata predates assignments. `isNew` marks a replica that a reassignment is
   * adding, whose records no election needs. Throws PartitionMissing or DiskError.
   */
  find(topic: TopicImage, index: number, directoryId: string | undefined, isNew = false): PartitionLocation | null {
    const { directories, idOf, lostIds } = this.#options
    const copies = this.#findCopies(topic, index)
    const assignedDir = directories.find(directory => idOf(directory) === directoryId)
    // A new replica can have a stale second copy, in a log directory that was offline when an earlier one was removed.
    const location = isNew && directoryId === '' ? copies[0] : copies.find(({ directory }) => directory === assignedDir)
    if (location !== undefined) {
      for (const { directory } of copies) {
        if (directory !== location.directory) this.#quarantine(directory.partitionPath(topic.name, index), topic.id)
      }
      return location
    }
    const isUnassigned = directoryId === undefined || directoryId === '' || lostIds.has(directoryId)
    if (assignedDir === undefined && !isUnassigned) throw this.#missingLogDirError(topic, index, directoryId)
    const [copy, secondCopy] = copies
    if (copy !== undefined && secondCopy !== undefined) {
      const paths = copies.map(({ directory }) => directory.path).join(' and ')
      const problem = `${paths} both contain ${topic.name}-${index}, and the metadata assigns it to neither`
      throw new PartitionMissing(`${problem}: move one of them out of log.dirs and restart`)
    }
    // An operator has moved the partition while the broker was down.
    if (copy !== undefined) return copy
    if (directoryId === undefined) {
      const problem = `no log directory holds ${topic.name}-${index}`
      throw new PartitionMissing(`${problem}: restore that log directory and restart, or delete the topic`)
    }
    const isLossAccepted = assignedDir === undefined && lostIds.has(directoryId)
    if (!isNew && !isLossAccepted) this.#throwIfDeleted(topic, index, assignedDir)
    // The partition is new, or the broker crashed before creating it.
    return assignedDir === undefined ? null : { directory: assignedDir, exists: false, hasTopicId: false }
  }

  /**
   * A replica is created again while its log directory is offline. If that directory is back before the new log has any
   * record, this quarantines the new log, because an election may need the old one. Throws DiskError.
   */
  dropEmptyCopy(topic: TopicImage, index: number): void {
    const { disk, directories } = this.#options
    if (directories.length === 1) return
    const paths = this.#findCopies(topic, index).map(({ directory }) => directory.partitionPath(topic.name, index))
    if (paths.length !== 2) return
    const isEmpty = (path: string): boolean =>
      disk.sizeOf(`${path}/${logFileName(0, 'log')}`) === 0 &&
      disk.list(path).filter(({ name }) => name.includes('.log')).length === 1
    const [emptyPath, secondEmptyPath] = paths.filter(isEmpty)
    if (emptyPath !== undefined && secondEmptyPath === undefined) this.#quarantine(emptyPath, topic.id)
  }

  /** A sole replica has no peer to resync from, so an empty log would reuse its offsets and hide the loss. */
  #throwIfDeleted({ id: topicId, name, partitions }: TopicImage, index: number, assignedDir?: LogDirectory): void {
    const partition = partitions[index]
    if (partition === undefined || !hasOneCopy(partition)) return
    const candidateDirs = this.#options.directories.filter(({ soleReplicas }) => soleReplicas.has({ topicId, index }))
    const logDir = candidateDirs.find(directory => directory === assignedDir) ?? candidateDirs[0]
    if (logDir === undefined) return
    const path = logDir.partitionPath(name, index)
    // If the replica moved to another log directory, `throwIfMoved` reports that with its own message and remedy.
    if (this.#options.disk.exists(markerPath(path, topicId, 'moved'))) return
    const remedy = "to accept the loss of its records, create it as an empty directory of the broker's user and restart"
    throw new PartitionMissing(`${path} is missing, and there is no other replica: restore it and restart; ${remedy}`)
  }

  #findCopies(topic: TopicImage, index: number): PartitionLocation[] {
    const { disk, directories } = this.#options
    return directories.flatMap(directory => {
      const path = directory.partitionPath(topic.name, index)
      if (!disk.exists(path)) return []
      const id = readTopicId(disk, path)
      const removalReason = interruptedMove(disk, path)
      if (removalReason === 'deleted') return this.#delete(path, id ?? topic.id)
      if (removalReason === 'stray') return this.#quarantine(path, id ?? topic.id)
      if (id !== topic.id && this.#deletions?.wasDeleted(id ?? '') === true) return this.#delete(path, id ?? '')
      if (id !== topic.id) throwIfCaseDiffers(disk, path)
      const isOtherTopic = id !== topic.id && this.#deletions?.isNeeded(id ?? '') === true
      if (isOtherTopic || disk.exists(`${path}/${RETAINING_MARKER}`)) {
        const message = `${path} belongs to a deleted topic, and could not be renamed yet`
        throw new DiskError({ code: 'EEXIST', operation: 'mkdir', path, message })
      }
      if (id === null || isSameTopic(id, topic.id)) return [{ directory, exists: true, hasTopicId: id === topic.id }]
      // The id is corrupt or belongs to an unknown topic, so the directory is quarantined.
      return this.#quarantine(path, id)
    })
  }

  #delete(path: string, topicId: string): [] {
    const deletedPath = setAsideDurably(this.#options.disk, path, topicId, 'deleted')
    this.#deletions?.onDeleted(deletedPath, topicId)
    return []
  }

  #quarantine(path: string, topicId: string): [] {
    const { disk, onStray } = this.#options
    onStray(setAsideDurably(disk, path, topicId, 'stray'))
    return []
  }

  #missingLogDirError(topic: TopicImage, index: number, directoryId: string): PartitionMissing {
    const { directories, idOf } = this.#options
    const logDirsText = directories.map(directory => `${directory.path} (${idOf(directory)})`).join(', ')
    const problem = `${topic.name}-${index} is in the log directory with id ${directoryId}, log.dirs has ${logDirsText}`
    const remedy = `if it is permanently lost, set log.dirs.lost=${directoryId} to recreate its partitions empty`
    return new PartitionMissing(`${problem}: mount it again or add it to log.dirs, and restart; ${remedy}`)
  }
}

/**
 * On a case-insensitive file system, `path` may lead to the directory of a topic whose name differs only in case.
 * Throws DiskError, so that the partition is opened once the other topic is gone.
 */
function throwIfCaseDiffers(disk: Disk, path: string): void {
  const name = path.slice(path.lastIndexOf('/') + 1)
  const names = disk.list(parentOf(path)).map(entry => entry.name)
  if (names.includes(name)) return
  const actualName = names.find(each => each.toLowerCase() === name.toLowerCase())
  const message = `${path} is the directory ${actualName}, because the file system ignores case: delete one of the two topics`
  throw new DiskError({ code: 'EEXIST', operation: 'mkdir', path, message })
}
