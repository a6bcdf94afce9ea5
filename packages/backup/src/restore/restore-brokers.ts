// Writes the log directories of a new cluster's brokers from a cluster backup or a restore point.
import type { Prng } from '@streambus/base'
import { LogDirectory, partitionDirectoryName, writeTopicId } from '@streambus/storage-log'
import { CorruptBackupError } from '../errors.ts'
import type { RestorePlan, RestorePlanner } from '../host.ts'
import type { RestoreCheckpoints, RestorePosition } from '../unfinished-restore.ts'
import { excludedStartOffsets } from './excluded-logs.ts'
import { type RestorePartitionOptions, restorePartition, truncateReplicas } from './restore-partition.ts'
import { nameOfLog, type SavedCluster, type SavedLog } from './saved-cluster.ts'

/** The position is saved after this many bytes or this time, which bounds what a resumed restore repeats. */
const CHECKPOINT_BYTES = 64 * 1024 * 1024
const CHECKPOINT_MS = 5_000

export interface PlanOptions<Plan extends RestorePlan> {
  readonly planner: RestorePlanner<Plan>
  readonly brokerIds: readonly number[]
  readonly restoreId: string
  readonly droppedUser?: string | undefined
}

export interface RestoreBrokersOptions extends Pick<RestorePartitionOptions, 'disk' | 'clock' | 'onBytes'> {
  readonly saved: SavedCluster
  readonly prng: Prng
  readonly plan: RestorePlan
  /** The log directories of each broker that is restored here. */
  readonly logDirs: ReadonlyMap<number, readonly string[]>
  /** Whether unreadable offset ranges are left out. Otherwise the restore fails. */
  readonly skipDamaged?: boolean | undefined
  readonly checkpoints?: RestoreCheckpoints
  readonly checkpointBytes?: number
}

export interface PlacedLog {
  readonly log: SavedLog
  /** The log directory and the partition directory of each replica that is restored here. */
  readonly logDirs: readonly string[]
  readonly directories: readonly string[]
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

/** Writes and fsyncs all replicas, and then the metadata. Resolves with a message for each skipped offset range. */
export async function restoreBrokers(options: RestoreBrokersOptions): Promise<readonly string[]> {
  const { disk, plan, logDirs } = options
  const openDirectories = new Map<string, LogDirectory>()
  try {
    for (const path of [...logDirs.values()].flat()) openDirectories.set(path, LogDirectory.open(disk, path))
    const startOffsets = await excludedStartOffsets(options)
    const logs = placeLogs(options).map(placed => {
      const offset = startOffsets.get(placed.log)
      return offset === undefined
        ? placed
        : { ...placed, log: { ...placed.log, startOffset: offset, endOffset: offset } }
    })
    const { endOffsets, skipped } = await restoreLogs(options, logs, resumePosition(options, logs))
    const rows = logs.map(({ log: { topic, topicId, index, startOffset } }, position) => {
      const end = endOffsets[position] as number
      const row = { topic, partition: index, recoveryPoint: end, logStartOffset: startOffset }
      return plan.replicasOf(topicId, index).length > 1 ? { ...row, highWatermark: end } : row
    })
    for (const [path, directory] of openDirectories)
      directory.saveCheckpoints(rows.filter((_, position) => logs[position]?.logDirs.includes(path)))
    for (const [nodeId, directories] of logDirs) {
      await plan.writeMetadata(nodeId, directories, options)
      for (const path of directories) openDirectories.get(path)?.markClean(plan.cleanMarker)
    }
    return skipped
  } finally {
    for (const directory of openDirectories.values()) directory.release()
  }
}

/** The logs that have a replica here. Each replica gets its broker's log directory with the fewest replicas. */
export function placeLogs({
  saved,
  plan,
  logDirs
}: Pick<RestoreBrokersOptions, 'saved' | 'plan' | 'logDirs'>): PlacedLog[] {
  const counts = new Map<string, number>()
  const countIn = (path: string): number => counts.get(path) ?? 0
  return saved.logs.flatMap(log => {
    const replicas = plan.replicasOf(log.topicId, log.index)
    const paths = replicas.flatMap(id => logDirs.get(id)?.toSorted((a, b) => countIn(a) - countIn(b))[0] ?? [])
    for (const path of paths) counts.set(path, countIn(path) + 1)
    const directories = paths.map(path => `${path}/${partitionDirectoryName(log.topic, log.index)}`)
    return paths.length === 0 ? [] : [{ log, logDirs: paths, directories }]
  })
}

/** Finds the position up to which the disks have an earlier run's logs, and removes what that run wrote beyond it. */
function resumePosition(options: RestoreBrokersOptions, logs: readonly PlacedLog[]): RestorePosition {
  const { disk, checkpoints } = options
  const { endOffsets = [], offset = 0, bytes = 0, skipped = [] } = checkpoints?.position ?? {}
  const firstMissing = logs.findIndex(({ directories }) => !directories.every(path => disk.exists(path)))
  const presentCount = firstMissing === -1 ? logs.length : firstMissing
  const count = Math.min(endOffsets.length, presentCount)
  const isPartial =
    offset > 0 && count < presentCount && truncateReplicas({ ...options, ...(logs[count] as PlacedLog) }, offset)
  const position = {
    endOffsets: endOffsets.slice(0, count),
    skipped,
    ...(isPartial ? { offset, bytes } : { offset: 0, bytes: 0 })
  }
  // The position may have moved back, and the old one must not be applied to the logs that are written next.
  if (checkpoints?.position !== undefined) checkpoints.save(position)
  for (const { directories } of logs.slice(isPartial ? count + 1 : count))
    for (const path of directories) if (disk.exists(path)) disk.removeDirectory(path)
  return position
}

async function restoreLogs(
  options: RestoreBrokersOptions,
  logs: readonly PlacedLog[],
  start: RestorePosition
): Promise<Pick<RestorePosition, 'endOffsets' | 'skipped'>> {
  const { disk, clock, saved, onBytes, checkpoints, checkpointBytes = CHECKPOINT_BYTES } = options
  const endOffsets = [...start.endOffsets]
  const skipped = new Set(start.skipped)
  const onSkipped = options.skipDamaged === true ? ({ message }: Error) => void skipped.add(message) : undefined
  let { offset: resumeOffset, bytes } = start
  let unsavedBytes = 0
  let savedMs = clock.monotonicMs()
  const onWritten = (addedBytes: number, sync: () => number): void => {
    bytes += addedBytes
    unsavedBytes += addedBytes
    if (unsavedBytes < checkpointBytes && clock.monotonicMs() - savedMs < CHECKPOINT_MS) return
    checkpoints?.save({ endOffsets, offset: sync(), bytes, skipped: [...skipped] })
    unsavedBytes = 0
    savedMs = clock.monotonicMs()
  }
  const remainingLogs = logs.slice(endOffsets.length)
  const read = saved.open(
    remainingLogs.map(({ log }) => log),
    resumeOffset
  )
  const common = { ...options, read, cutMs: Date.parse(saved.createdAt), onSkipped, onWritten }
  for (const { log, directories } of remainingLogs) {
    endOffsets.push(await restorePartition({ ...common, saved: log, directories, resumeOffset }))
    for (const directory of directories) writeTopicId(disk, directory, log.topicId)
    resumeOffset = 0
    bytes = 0
    onWritten(0, () => 0)
    onBytes(0)
  }
  return { endOffsets, skipped: [...skipped] }
}
