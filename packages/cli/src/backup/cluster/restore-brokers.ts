// Turns a cluster backup into the log directories of the brokers of a new cluster.
import { crc32 } from 'node:zlib'
import { type Clock, type Disk, type Prng, readWhole } from '@streambus/base'
import { planRestore, type RestorePlan, writeRestoredMetadata } from '@streambus/broker/restored-metadata'
import { LogDirectory, writeTopicId } from '@streambus/storage-log'
import { DamagedError } from '../../damaged-error.ts'
import type { ClusterManifest } from '../manifest.ts'
import { restorePartition } from './restore-partition.ts'
import { METADATA_FILE, partitionPath } from './save.ts'

type Checkpoint = Parameters<LogDirectory['saveCheckpoints']>[0] extends Iterable<infer Row> ? Row : never

export interface SavedCluster {
  readonly disk: Disk
  readonly backup: string
  readonly manifest: ClusterManifest
}

export interface RestoreBrokersOptions extends SavedCluster {
  readonly clock: Clock
  readonly prng: Prng
  readonly plan: RestorePlan
  /** The empty log directories of each broker that is restored here. */
  readonly logDirs: ReadonlyMap<number, readonly string[]>
  readonly onBytes: (bytes: number) => void
}

/** Throws DamagedError. */
export function readMetadata({ disk, backup, manifest }: SavedCluster): Buffer {
  const path = `${backup}/${METADATA_FILE}`
  if (!disk.exists(path)) throw new DamagedError(`${path} is missing`)
  const records = readWhole(disk, path)
  if (crc32(records) !== manifest.metadataChecksum) throw new DamagedError(`${path} has a checksum mismatch`)
  return records
}

/** The same arguments give the same plan on every machine. Throws DamagedError. */
export function planOf(saved: SavedCluster, brokerIds: readonly number[], restoreId: string): RestorePlan {
  const seed = JSON.stringify([restoreId, saved.manifest.createdAt])
  return planRestore({ records: readMetadata(saved), brokerIds, seed })
}

/** Durable when it resolves. The metadata comes last: no broker starts on directories without it. */
export async function restoreBrokers(options: RestoreBrokersOptions): Promise<void> {
  const { disk, plan, logDirs } = options
  const opened = new Map<string, LogDirectory>()
  try {
    for (const path of [...logDirs.values()].flat()) opened.set(path, LogDirectory.open(disk, path))
    const checkpoints = await restorePartitions(options, opened)
    for (const [nodeId, directories] of logDirs) {
      for (const path of directories) opened.get(path)?.saveCheckpoints(checkpoints.get(path) ?? [])
      await writeRestoredMetadata({ ...options, nodeId, directories })
      for (const path of directories) opened.get(path)?.markClean(plan.brokerEpoch)
    }
  } finally {
    for (const directory of opened.values()) directory.release()
  }
}

async function restorePartitions(
  options: RestoreBrokersOptions,
  opened: ReadonlyMap<string, LogDirectory>
): Promise<ReadonlyMap<string, readonly Checkpoint[]>> {
  const { disk, backup, manifest, plan, logDirs, onBytes } = options
  const checkpoints = new Map([...opened.keys()].map(path => [path, [] as Checkpoint[]]))
  const countIn = (path: string): number => checkpoints.get(path)?.length ?? 0
  const cutMs = Date.parse(manifest.createdAt)
  for (const { name: topic, topicId, segmentBytes, partitions } of manifest.topics) {
    for (const [index, saved] of partitions.entries()) {
      const replicas = plan.replicasOf(topicId, index)
      const homes = replicas.flatMap(id => logDirs.get(id)?.toSorted((a, b) => countIn(a) - countIn(b))[0] ?? [])
      if (homes.length === 0) continue
      const directories = homes.map(home => (opened.get(home) as LogDirectory).partitionPath(topic, index))
      const path = partitionPath(backup, topicId, index)
      const end = await restorePartition({ ...options, path, saved, directories, segmentBytes, cutMs })
      for (const directory of directories) writeTopicId(disk, directory, topicId)
      const row = { topic, partition: index, recoveryPoint: end, logStartOffset: saved.startOffset }
      for (const home of homes) checkpoints.get(home)?.push(replicas.length > 1 ? { ...row, highWatermark: end } : row)
      onBytes(0)
    }
  }
  return checkpoints
}
