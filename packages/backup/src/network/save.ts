// Writes a cluster backup (the batches of all partitions, and the metadata) and builds its manifest.
import { crc32 } from 'node:zlib'
import { replaceWhole, syncedFile } from '@streambus/base'
import type { ClusterManifest, SavedPartition } from '../manifest.ts'
import { fileNameOf } from './copier.ts'
import { type CutOptions, copyCut } from './cut.ts'
import type { PartitionCopy } from './partition-copy.ts'

export const METADATA_FILE = 'metadata.msgpack'
const PARTITIONS_DIRECTORY = 'partitions'

export function partitionPath(backup: string, topicId: string, index: number): string {
  return `${backup}/${PARTITIONS_DIRECTORY}/${fileNameOf(topicId, index)}`
}

/** Writes and fsyncs the backup in `options.directory`. Returns the manifest, which the caller must write. */
export async function saveCluster(options: CutOptions): Promise<ClusterManifest> {
  const { disk, directory: backup, onBytes } = options
  const directory = `${backup}/${PARTITIONS_DIRECTORY}`
  disk.makeDirectory(directory)
  const { metadata, atMs, targets } = await copyCut({ ...options, directory })
  const copies = new Map<string, PartitionCopy>()
  for (const { partition, copy } of targets) {
    const path = partitionPath(backup, partition.topic.topicId, partition.index)
    copies.set(path, copy)
    if (copy.bytes > 0) await syncedFile(disk, path)
    onBytes(0)
  }
  disk.syncDirectory(directory)
  replaceWhole(disk, `${backup}/${METADATA_FILE}`, metadata.records)
  const topics = metadata.topics.map(({ name, topicId, segmentBytes, isExcluded, partitions }) => ({
    name,
    topicId,
    segmentBytes,
    ...(isExcluded && { isExcluded }),
    partitions: partitions.map(({ leaderEpoch }, index) =>
      manifestEntryOf(copies.get(partitionPath(backup, topicId, index)), leaderEpoch)
    )
  }))
  const savedPartitions = topics.flatMap(({ partitions }) => partitions)
  return {
    createdAt: new Date(atMs).toISOString(),
    clusterId: metadata.clusterId,
    partitions: savedPartitions.length,
    bytes: savedPartitions.reduce((sum, { bytes }) => sum + bytes, metadata.records.length),
    brokerIds: metadata.brokerIds,
    metadataChecksum: crc32(metadata.records),
    topics
  }
}

function manifestEntryOf(copy: PartitionCopy | undefined, leaderEpoch: number): SavedPartition {
  const { startOffset = 0, nextOffset: endOffset = 0, bytes = 0, checksum = 0 } = copy ?? {}
  return { startOffset, endOffset, leaderEpoch, bytes, checksum }
}
