// At startup, deletes or quarantines the partition directories that the metadata does not assign to this broker.
import type { Disk } from '@streambus/base'
import type { LogDirectory } from '@streambus/storage-log'
import type { MetadataImage } from '../metadata/image.ts'
import { predatesUncleanElection } from './discarded-records.ts'
import { readTopicId, setAside } from './partition-files.ts'

export interface LeftoverOptions {
  readonly disk: Disk
  readonly nodeId: number
  /** The current metadata image, which may change between steps. */
  readonly image: MetadataImage
  /** Whether the partition was opened. If the metadata has dropped it since, applying that change removes it. */
  readonly isHeld: (topic: string, index: number) => boolean
  readonly onStray: (directory: string) => void
}

/**
 * One directory per step. Deletion needs evidence: the metadata says that this topic id was deleted, or that the
 * partition has moved to other brokers with all its records. Anything else is quarantined. Throws DiskError.
 */
export function* setAsideLeftovers(home: LogDirectory, options: LeftoverOptions): Generator<void, void> {
  const { disk, nodeId, image, isHeld, onStray } = options
  const strays: string[] = []
  let isChanged = false
  for (const { topic, partition, path } of home.partitions()) {
    yield
    const present = image.topicByName(topic)
    const { replicas, uncleanEpoch } = present?.partitions[partition] ?? {}
    if (replicas?.includes(nodeId) === true || isHeld(topic, partition)) continue
    const id = readTopicId(disk, path)
    // Not a partition: the metadata log of data format 1, or a directory that an operator made.
    if (id === null) continue
    const hasMoved = replicas !== undefined && id === present?.id && !predatesUncleanElection(disk, path, uncleanEpoch)
    if (hasMoved || image.wasDeleted(id)) setAside(disk, path, id, 'deleted')
    else strays.push(setAside(disk, path, id, 'stray'))
    isChanged = true
  }
  // Before any file is deleted: a power loss must not leave half a log under its old name.
  if (isChanged) disk.syncDirectory(home.path)
  for (const stray of strays) onStray(stray)
}
