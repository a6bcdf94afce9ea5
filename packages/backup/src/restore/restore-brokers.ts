// Writes the log directories of a new cluster's brokers from a cluster backup or a restore point.
import type { Prng } from '@streambus/base'
import { LogDirectory, writeTopicId } from '@streambus/storage-log'
import { CorruptBackupError } from '../errors.ts'
import type { RestorePlan, RestorePlanner } from '../host.ts'
import { type RestorePartitionOptions, restorePartition } from './restore-partition.ts'
import { nameOfLog, type SavedCluster } from './saved-cluster.ts'

type Checkpoint = Parameters<LogDirectory['saveCheckpoints']>[0] extends Iterable<infer Row> ? Row : never

export interface PlanOptions<Plan extends RestorePlan> {
  readonly planner: RestorePlanner<Plan>
  readonly brokerIds: readonly number[]
  readonly restoreId: string
  readonly droppedUser?: string | undefined
}

export interface RestoreBrokersOptions
  extends Pick<RestorePartitionOptions, 'disk' | 'clock' | 'onBytes' | 'onSkipped'> {
  readonly saved: SavedCluster
  readonly prng: Prng
  readonly plan: RestorePlan
  /** The empty log directories of each broker that is restored here. */
  readonly logDirs: ReadonlyMap<number, readonly string[]>
}

/** The same arguments give the same plan on every machine. Throws CorruptBackupError. */
export function planClusterRestore<Plan extends RestorePlan>(backup: SavedCluster, options: PlanOptions<Plan>): Plan {
  const { planner, brokerIds, restoreId, droppedUser } = options
  const seed = JSON.stringify([restoreId, backup.id, ...(droppedUser === undefined ? [] : [droppedUser])])
  const origin = backup.cut === undefined ? undefined : backup.location
  const plan = planner({ records: backup.metadata, brokerIds, seed, origin, droppedUser })
  requireContinuous(backup, plan)
  return plan
}

/**
 * Throws CorruptBackupError unless each local log continues its remote log. A gap would hide lost records, and a local
 * log that ends too early would reuse the offsets of remote records.
 */
function requireContinuous({ logs, cut }: SavedCluster, { remoteLogs }: RestorePlan): void {
  const localLogs = new Map(logs.map(log => [nameOfLog(log), log]))
  for (const { log: remoteLog, ...partition } of remoteLogs) {
    const name = nameOfLog(partition)
    const { startOffset = 0, endOffset = 0 } = localLogs.get(name) ?? {}
    if (remoteLog.segments.length === 0 || (startOffset <= remoteLog.endOffset && remoteLog.endOffset <= endOffset))
      continue
    const problem = `its remote log ends at offset ${remoteLog.endOffset}, outside ${startOffset} to ${endOffset}`
    throw new CorruptBackupError(`${name} is incomplete in ${cut?.name}: ${problem}; ${cut?.alternatives}`)
  }
}

/** Writes and fsyncs all replicas. The metadata is written last, so that no broker can start on a partial restore. */
export async function restoreBrokers(options: RestoreBrokersOptions): Promise<void> {
  const { disk, plan, logDirs } = options
  const openDirectories = new Map<string, LogDirectory>()
  try {
    for (const path of [...logDirs.values()].flat()) openDirectories.set(path, LogDirectory.open(disk, path))
    const checkpoints = await restorePartitions(options, openDirectories)
    for (const [nodeId, directories] of logDirs) {
      for (const path of directories) openDirectories.get(path)?.saveCheckpoints(checkpoints.get(path) ?? [])
      await plan.writeMetadata(nodeId, directories, options)
      for (const path of directories) openDirectories.get(path)?.markClean(plan.cleanMarker)
    }
  } finally {
    for (const directory of openDirectories.values()) directory.release()
  }
}

async function restorePartitions(
  options: RestoreBrokersOptions,
  openDirectories: ReadonlyMap<string, LogDirectory>
): Promise<ReadonlyMap<string, readonly Checkpoint[]>> {
  const { disk, saved, plan, logDirs, onBytes } = options
  const checkpoints = new Map([...openDirectories.keys()].map(path => [path, [] as Checkpoint[]]))
  const countIn = (path: string): number => checkpoints.get(path)?.length ?? 0
  const cutMs = Date.parse(saved.createdAt)
  const logs = saved.logs.filter(({ topicId, index }) => plan.replicasOf(topicId, index).some(id => logDirs.has(id)))
  const read = saved.open(logs)
  for (const log of logs) {
    const { topic, topicId, index, startOffset } = log
    const replicas = plan.replicasOf(topicId, index)
    const replicaLogDirs = replicas.flatMap(id => logDirs.get(id)?.toSorted((a, b) => countIn(a) - countIn(b))[0] ?? [])
    const directories = replicaLogDirs.map(logDir =>
      (openDirectories.get(logDir) as LogDirectory).partitionPath(topic, index)
    )
    const end = await restorePartition({ ...options, saved: log, read, directories, cutMs })
    for (const directory of directories) writeTopicId(disk, directory, topicId)
    const row = { topic, partition: index, recoveryPoint: end, logStartOffset: startOffset }
    for (const logDir of replicaLogDirs)
      checkpoints.get(logDir)?.push(replicas.length > 1 ? { ...row, highWatermark: end } : row)
    onBytes(0)
  }
  return checkpoints
}
