// Creates the directories of new and reassigned partitions, many at a time, before the partitions are opened.

import { type Disk, DiskError, type DiskWork, syncedDirectory } from '@streambus/base'
import { runInLockstep } from '@streambus/base/scheduling'
import { beginLog, type LogDirectory } from '@streambus/storage-log'
import type { MetadataImage, Placement } from '../metadata/image.ts'
import { tryDisk } from './log-dirs/disk-failure.ts'
import { deletionPath, topicIdFile } from './partition-files.ts'
import type { ReplicaOpenerOptions } from './replica-opener.ts'

export interface NewPartition {
  readonly logDir: LogDirectory
  readonly topic: string
  readonly partition: number
  readonly topicId: string
}

interface LocalPartitions {
  /** Whether this broker has the partition. */
  readonly isOpen: (topic: string, index: number) => boolean
  /** Chooses the log directory of a new replica to which the controller has assigned none. */
  readonly placement: Placement
}

/**
 * Creates missing partition directories in advance, because creating one while opening it would block the event loop on
 * several fsyncs. Each is built under a temporary name and renamed when its files are durable; broker startup deletes
 * leftovers. After a failure, opening the partition creates the directory. Returns the partitions whose
 * directories it has created.
 */
export function* createPartitionDirectories(
  options: ReplicaOpenerOptions,
  image: MetadataImage,
  topics: Iterable<string>,
  { isOpen, placement }: LocalPartitions
): Generator<() => Promise<void>, readonly NewPartition[], void> {
  const { disk, directories, idOf, nodeId } = options
  const newPartitions: NewPartition[] = []
  for (const name of topics) {
    const topic = image.topicByName(name)
    // An empty directory must not take the place of a retained or lost one.
    if (topic?.undeletions !== undefined) continue
    for (const { index, replicas, isr, adding = [], directories: ids } of topic?.partitions ?? []) {
      if (isOpen(name, index)) continue
      const assignedId = ids?.[replicas.indexOf(nodeId)]
      const isAbsent = (): boolean => directories.every(each => !disk.exists(each.partitionPath(name, index)))
      // Any other replica without a directory id may be on a disk that is not mounted.
      const isNew = assignedId === '' && (isr.includes(nodeId) || adding.includes(nodeId))
      const id = isNew && tryDisk(isAbsent) === true ? placement(nodeId) : assignedId
      const logDir = directories.find(directory => idOf(directory) === id)
      if (logDir !== undefined) newPartitions.push({ logDir, topic: name, partition: index, topicId: topic?.id ?? '' })
    }
  }
  const created: NewPartition[] = []
  if (newPartitions.length > 0) yield () => createAll(options, newPartitions, created)
  return created
}

async function createAll(
  { disk, clock }: ReplicaOpenerOptions,
  newPartitions: readonly NewPartition[],
  created: NewPartition[]
): Promise<void> {
  for (const logDir of new Set(newPartitions.map(partition => partition.logDir))) {
    const partitions = newPartitions.filter(partition => partition.logDir === logDir)
    const createdPaths = new Set<string>()
    try {
      logDir.forgetCheckpoints(partitions)
      const tasks = partitions.map(partition => createDirectory(disk, partition, createdPaths))
      await runInLockstep(clock, tasks)
      if (createdPaths.size > 0) await syncedDirectory(disk, logDir.path)
      for (const each of partitions)
        if (createdPaths.has(logDir.partitionPath(each.topic, each.partition))) created.push(each)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      for (const path of createdPaths) tryDisk(() => disk.removeDirectory(path))
    }
  }
}

/** Adds the partition's path to `createdPaths`, unless it exists already or cannot be created. */
function* createDirectory(
  disk: Disk,
  { logDir, topic, partition, topicId }: NewPartition,
  createdPaths: Set<string>
): DiskWork {
  const path = logDir.partitionPath(topic, partition)
  if (disk.exists(path)) return
  // The prefix avoids the name under which an earlier replica of this partition may still be being deleted.
  const temporaryPath = deletionPath(path, `new.${topicId}`)
  try {
    if (disk.exists(temporaryPath)) disk.removeDirectory(temporaryPath)
    yield* beginLog(disk, temporaryPath, topicIdFile(topicId))
    disk.rename(temporaryPath, path)
    createdPaths.add(path)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    tryDisk(() => disk.removeDirectory(temporaryPath))
  }
}
