// Removes the directories of replicas that were deleted, reassigned or corrupt, in an order that is safe in a crash.
import { DiskError, parentOf } from '@streambus/base'
import type { MetadataImage } from '../metadata/image.ts'
import { DeletedPartitions } from './deleted-partitions.ts'
import { setAsideLeftovers } from './leftover-directories.ts'
import { findDeleted, readTopicId, setAside } from './partition-files.ts'
import { isSameTopic } from './partition-home.ts'
import type { ReplicaOpenerOptions } from './replica-opener.ts'
import type { TopicEntry } from './topic-entry.ts'

export class ReplicaRemover {
  readonly #options: ReplicaOpenerOptions
  readonly #deleted: DeletedPartitions
  /** By topic id, the replicas of deleted topics whose directories are not renamed yet. */
  readonly #renaming = new Map<string, number>()
  #isStopped = false

  constructor(options: ReplicaOpenerOptions) {
    this.#options = options
    const isStalled = (path: string): boolean => {
      const home = options.directories.find(directory => path.startsWith(`${directory.path}/`))
      return home !== undefined && options.stateOf(home).isStalled
    }
    this.#deleted = new DeletedPartitions({ ...options, isStalled })
  }

  /** Deleted topics and replicas that still have files on this broker. */
  get pending(): { readonly topics: number; readonly replicas: number } {
    const { left } = this.#deleted
    let replicas = left.size
    for (const count of this.#renaming.values()) replicas += count
    return { topics: new Set([...left.values(), ...this.#renaming.keys()]).size, replicas }
  }

  /** The directories of a replica, also of an offline one. */
  pathsOf({ id, name, partitions }: TopicEntry, index: number): string[] {
    const { disk, directories } = this.#options
    const held = partitions[index]
    if (held === undefined) return []
    if (held !== null) return [held.replica.log.directory]
    const paths = directories.map(home => home.partitionPath(name, index))
    return paths.filter(path => disk.exists(path) && isSameTopic(readTopicId(disk, path) ?? id, id))
  }

  /** `pathsOf` for a removal. A directory whose topic id cannot be read now is left to the next start. */
  removablePathsOf(entry: TopicEntry, index: number): string[] {
    try {
      return this.pathsOf(entry, index)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      return []
    }
  }

  /** Deletes an already renamed directory in the background. */
  deleteLater(path: string, topicId: string): void {
    this.#deleted.add(path, topicId)
  }

  /** Deletes the closed replicas of a deleted topic, one directory per step. */
  *deleteTopic(entry: TopicEntry): Generator<void, void> {
    const { disk, directories } = this.#options
    this.#renaming.set(entry.id, entry.partitions.filter(held => held !== undefined).length)
    for (const home of directories) home.forgetFirstDirtyOffsets(entry.name)
    const renamed: string[] = []
    for (const path of entry.partitions.flatMap((_, index) => this.removablePathsOf(entry, index))) {
      if (this.#isStopped) return
      renamed.push(setAside(disk, path, entry.id, 'deleted'))
      yield
    }
    // The renames must be durable first, or a power loss could leave a half-deleted log under its old name.
    const homes = directories.filter(({ path }) => renamed.some(each => each.startsWith(`${path}/`)))
    for (const { path } of homes) disk.syncDirectory(path)
    this.#renaming.delete(entry.id)
    for (const path of renamed) {
      this.#deleted.add(path, entry.id)
      yield
    }
  }

  /** Deletes a closed replica that was reassigned to other brokers, one directory per step. */
  *deleteReplica(entry: TopicEntry, index: number, paths: readonly string[]): Generator<void, void> {
    this.#forgetCleanerOffset(entry, index)
    for (const path of paths) {
      this.#deleted.add(this.#rename(path, entry.id, 'deleted'), entry.id)
      yield
    }
  }

  /** Keeps the files of a closed replica under another name, for the operator. */
  quarantine(entry: TopicEntry, index: number, paths: readonly string[]): void {
    this.#forgetCleanerOffset(entry, index)
    for (const { soleReplicas, ballast } of this.#options.directories) {
      ballast.withRoom(() => soleReplicas.remove({ topicId: entry.id, index }))
    }
    for (const path of paths) this.#options.onStray(this.#rename(path, entry.id, 'stray'))
  }

  /** See PartitionSet.setAsideStrays. */
  *straySteps(image: MetadataImage, isHeld: (topic: string, index: number) => boolean): Generator<void, void> {
    const { disk, directories } = this.#options
    for (const directory of directories) {
      yield* setAsideLeftovers(directory, { ...this.#options, image, isHeld })
      for (const { path, topicId } of findDeleted(disk, directory.path)) this.#deleted.add(path, topicId)
    }
  }

  stop(): void {
    this.#isStopped = true
    this.#deleted.stop()
  }

  #forgetCleanerOffset({ name }: TopicEntry, index: number): void {
    for (const home of this.#options.directories) home.saveFirstDirtyOffset(name, index, null)
  }

  #rename(path: string, topicId: string, kind: 'deleted' | 'stray'): string {
    const { disk } = this.#options
    const renamed = setAside(disk, path, topicId, kind)
    disk.syncDirectory(parentOf(path))
    return renamed
  }
}
