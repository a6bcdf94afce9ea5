// Verifies a cluster backup or a restore point, or restores it into the log directories of a new cluster.

import { randomUUID } from 'node:crypto'
import { nodeDisk, nodePrng } from '@streambus/base/node'
import { BackupUsageError, CorruptBackupError } from '../errors.ts'
import { makeDirectory, OWNER_ONLY_MODE, restrictTree } from '../files.ts'
import type { RestorePlan, RestorePlanner, TaskHost, TaskSize } from '../host.ts'
import { copySecure, namedDirectories } from '../log-directories.ts'
import { requireDiskSpace } from '../target-directory.ts'
import { readUnfinishedRestore, requireResumable, runResumable, type UnfinishedRestore } from '../unfinished-restore.ts'
import { type PlacedLog, placeLogs, planClusterRestore, restoreBrokers } from './restore-brokers.ts'
import type { SavedCluster } from './saved-cluster.ts'
import { verifyLogs } from './verify-logs.ts'

/** The options of `streambus restore` that define the new cluster. */
export interface ClusterRestoreOptions {
  readonly logDirs?: string
  readonly brokers?: number
  readonly nodeId?: number
  readonly restoreId?: string
  readonly dropUser?: string
  readonly skipDamaged?: boolean
  readonly at?: string
}

interface ClusterRestoreHost<Plan extends RestorePlan> extends TaskHost {
  readonly planner: RestorePlanner<Plan>
}

interface Layout {
  /** All brokers of the new cluster. */
  readonly brokerIds: readonly number[]
  /** The directories that --log-dirs names. */
  readonly roots: readonly string[]
  /** Log directories of the brokers that are restored on this machine. */
  readonly logDirs: ReadonlyMap<number, readonly string[]>
}

export interface RestoredCluster<Plan> {
  readonly saved: SavedCluster
  readonly plan: Plan
  readonly layout: Layout
  readonly bytes: number
  /** Remote segments that the restored cluster cannot read. Its other records are complete. */
  readonly damage: readonly string[]
  /** What --skip-damaged has left out. */
  readonly skipped: readonly string[]
}

/** Reads and checks all that a restore needs. Rejects with CorruptBackupError if the metadata is unusable. */
export async function verifyCluster(
  backup: SavedCluster,
  { planner, withProgress }: ClusterRestoreHost<RestorePlan>
): Promise<{ readonly plan: RestorePlan; readonly damage: readonly string[] }> {
  const plan = planClusterRestore(backup, { planner, brokerIds: backup.brokerIds, restoreId: '' })
  const segments = plan.remoteLogs.flatMap(({ log }) => log.segments)
  const totalBytes =
    sum(backup.logs.map(log => log.bytes)) + sum(segments.map(each => each.sizeBytes + each.indexBytes))
  const damage = await withProgress(
    async onBytes => [
      ...(await verifyLogs(backup, onBytes)),
      ...((await backup.cut?.checkRemote({ plan, isDeep: true, onBytes })) ?? [])
    ],
    { totalBytes }
  )
  return { plan, damage }
}

/** Restores the cluster into the target directories, or resumes the unfinished restore in them. */
export async function restoreCluster<Plan extends RestorePlan>(
  saved: SavedCluster,
  options: ClusterRestoreOptions,
  { clock, planner, withProgress }: ClusterRestoreHost<Plan>
): Promise<RestoredCluster<Plan>> {
  const { nodeId, at, skipDamaged, dropUser: droppedUser } = options
  const { location, cut } = saved
  const layout = layoutOf(saved, options)
  const { brokerIds, roots, logDirs } = layout
  const disk = nodeDisk
  const restoreId =
    options.restoreId ?? readUnfinishedRestore(disk, roots[0] as string)?.identity.restoreId ?? randomUUID()
  const directories = [...new Set([roots, ...logDirs.values()].flat())]
  const identity = { backupId: saved.id, directories, restoreId, brokerIds, nodeId, dropUser: droppedUser }
  const unfinished = requireResumable(disk, identity)
  const plan = planClusterRestore(saved, { planner, brokerIds, restoreId, droppedUser })
  if (droppedUser !== undefined && !plan.users.has(droppedUser))
    throw new BackupUsageError(`--drop-user: the backup has no user ${droppedUser}`)
  const { bytes, remainingBytes, ...size } = sizeOf(placeLogs({ saved, plan, logDirs }), unfinished)
  for (const root of roots) requireDiskSpace(root, [], remainingBytes / roots.length)
  const source = unfinished?.source ?? { location, cut: cut?.name, at }
  const target = { disk, source, identity, makeDirectory: (path: string) => makeDirectory(path, OWNER_ONLY_MODE) }
  const restoreTask = runResumable(target, checkpoints =>
    withProgress(async onBytes => {
      const damage = (await cut?.checkRemote({ plan, isDeep: false, onBytes })) ?? []
      if (cut === undefined)
        for (const [first] of startDirectories(layout)) copySecure(location, first as string, [location])
      const io = { disk, clock, prng: nodePrng, onBytes, checkpoints }
      const skipped = await restoreBrokers({ ...io, saved, plan, logDirs, skipDamaged })
      for (const root of roots) restrictTree(root, 0)
      return { damage, skipped }
    }, size)
  )
  const problems = await restoreTask.catch((error: unknown) => {
    if (cut === undefined || !(error instanceof CorruptBackupError)) throw error
    const remedy = `${cut.alternatives}. Those may need the same pack; --skip-damaged restores the intact records`
    throw new CorruptBackupError(`${cut.name} cannot be restored: ${error.message}; ${remedy}`, { cause: error })
  })
  return { saved, plan, layout, bytes, ...problems }
}

/** The task's size counts each log once, as it is read. `bytes` and `remainingBytes` count every replica. */
function sizeOf(
  logs: readonly PlacedLog[],
  unfinished: UnfinishedRestore | null
): TaskSize & { bytes: number; remainingBytes: number } {
  const { endOffsets = [], bytes: partialBytes = 0 } = unfinished?.position ?? {}
  const completeCount = unfinished?.result === undefined ? endOffsets.length : logs.length
  const sizes = logs.map(({ log }) => log.bytes)
  const doneSizes = [...sizes.slice(0, completeCount), partialBytes]
  const onDisk = (each: readonly number[]): number => sum(logs.map(({ logDirs }, i) => (each[i] ?? 0) * logDirs.length))
  const bytes = onDisk(sizes)
  return { totalBytes: sum(sizes), doneBytes: sum(doneSizes), bytes, remainingBytes: bytes - onDisk(doneSizes) }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

/**
 * Assigns the log directories. With several brokers, each gets a directory named by its id, as `start --brokers`
 * expects. Throws BackupUsageError.
 */
function layoutOf(backup: SavedCluster, options: ClusterRestoreOptions): Layout {
  const { brokers, nodeId, restoreId } = options
  const roots = namedDirectories(options.logDirs ?? '')
  if (roots.length === 0 || new Set(roots).size < roots.length)
    throw new BackupUsageError('--log-dirs: the restore of a cluster requires target directories, without duplicates')
  const brokerIds = brokers === undefined ? backup.brokerIds : Array.from({ length: brokers }, (_, index) => index + 1)
  if ((nodeId === undefined) !== (restoreId === undefined)) {
    const requirement = 'the same for all brokers of one restore, and different for each restore'
    throw new BackupUsageError(`--node-id and --restore-id require each other; the restore id must be ${requirement}`)
  }
  if (nodeId !== undefined && !brokerIds.includes(nodeId))
    throw new BackupUsageError(`--node-id ${nodeId}: the restored cluster has brokers ${brokerIds.join(', ')}`)
  const localIds = nodeId === undefined ? brokerIds : [nodeId]
  const directoriesOf = (id: number): readonly string[] =>
    localIds.length > 1 ? roots.map(root => `${root}/${id}`) : roots
  return { brokerIds, roots, logDirs: new Map(localIds.map(id => [id, directoriesOf(id)])) }
}

/** Whether one `start --brokers N` command can run the restored brokers, which requires the ids 1 to N. */
export function startsTogether({ brokerIds, logDirs }: Layout): boolean {
  return logDirs.size > 1 && brokerIds.every((id, index) => id === index + 1)
}

/**
 * The --log-dirs value of each `start` command needed to run the restored brokers. `start --secure` reads its keys and
 * passwords from the first directory of each list.
 */
export function startDirectories(layout: Layout): readonly (readonly string[])[] {
  return startsTogether(layout) ? [layout.roots] : [...layout.logDirs.values()]
}
