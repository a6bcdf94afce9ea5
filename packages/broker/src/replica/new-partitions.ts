// Creates the directories of new partitions, many at a time, before the partitions are opened.

import { DiskError, type DiskWork, syncedDirectory } from '@streambus/base'
import { runInLockstep } from '@streambus/base/scheduling'
import { beginLog, type LogDirectory } from '@streambus/storage-log'
import type { MetadataImage } from '../metadata/image.ts'
import { tryDisk } from './log-dirs/disk-failure.ts'
import { deletionPath, topicIdFile } from './partition-files.ts'
import type { ReplicaOpenerOptions } from './replica-opener.ts'

interface NewPartition {
  readonly logDir: LogDirectory
  readonly topic: string
  readonly partition: number
  readonly topicId: string
}

/**
 * Creating a partition while opening it would block the event loop on several fsyncs. A directory is built under a
 * temporary name, which the next start deletes, and renamed when its files are durable. If that fails, opening the
 * partition creates it.
 */
export class NewPartitions {
  readonly #options: ReplicaOpenerOptions

  constructor(options: ReplicaOpenerOptions) {
    this.#options = options
  }

  /** Creates the missing directories, or returns null if there are none. `isOpen`: this broker has the partition. */
  create(
    image: MetadataImage,
    topics: Iterable<string>,
    isOpen: (topic: string, index: number) => boolean
  ): Promise<void> | null {
    const { directories, idOf, nodeId } = this.#options
    const wanted: NewPartition[] = []
    for (const name of topics) {
      const topic = image.topicByName(name)
      for (const { index, replicas, directories: ids } of topic?.partitions ?? []) {
        if (isOpen(name, index)) continue
        const logDir = directories.find(directory => idOf(directory) === ids?.[replicas.indexOf(nodeId)])
        if (logDir !== undefined) wanted.push({ logDir, topic: name, partition: index, topicId: topic?.id ?? '' })
      }
    }
    return wanted.length === 0 ? null : this.#createAll(wanted)
  }

  async #createAll(wanted: readonly NewPartition[]): Promise<void> {
    for (const logDir of new Set(wanted.map(each => each.logDir))) {
      const here = wanted.filter(each => each.logDir === logDir)
      const created: string[] = []
      try {
        logDir.forgetCheckpoints(here)
        await this.#createIn(here, created)
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        for (const path of created) tryDisk(() => this.#options.disk.removeDirectory(path))
      }
    }
  }

  async #createIn(wanted: readonly NewPartition[], created: string[]): Promise<void> {
    const { disk, clock } = this.#options
    await runInLockstep(
      clock,
      wanted.map(each => this.#create(each, created))
    )
    const [first] = wanted
    if (created.length > 0 && first !== undefined) await syncedDirectory(disk, first.logDir.path)
  }

  /** Adds the partition's path to `created`, unless it exists already or cannot be created. */
  *#create({ logDir, topic, partition, topicId }: NewPartition, created: string[]): DiskWork {
    const { disk } = this.#options
    const path = logDir.partitionPath(topic, partition)
    if (disk.exists(path)) return
    const hidden = deletionPath(path, topicId)
    try {
      if (disk.exists(hidden)) disk.removeDirectory(hidden)
      yield* beginLog(disk, hidden, topicIdFile(topicId))
      disk.rename(hidden, path)
      created.push(path)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      tryDisk(() => disk.removeDirectory(hidden))
    }
  }
}
