// Verifies a cluster backup or a restore point, or restores it into the log directories of a new cluster.

import { randomUUID } from 'node:crypto'
import { nodeDisk, nodePrng } from '@streambus/base/node'
import { BackupUsageError, CorruptBackupError } from '../errors.ts'
import { makeDirectory, OWNER_ONLY_MODE, restrictTree } from '../files.ts'
import type { RestorePlan, RestorePlanner, TaskHost } from '../host.ts'
import { copySecure, namedDirectories } from '../log-directories.ts'
import { emptyOnFailure, requireDiskSpace, requireEmpty } from '../target-directory.ts'
import { planClusterRestore, restoreBrokers } from './restore-brokers.ts'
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
  const damage = await withProgress(async onBytes => [
    ...(await verifyLogs(backup, onBytes)),
    ...((await backup.cut?.checkRemote({ plan, isDeep: true, onBytes })) ?? [])
  ])
  return { plan, damage }
}

/** Restores the cluster into the target directories, and empties them again after a failure. */
export async function restoreCluster<Plan extends RestorePlan>(
  saved: SavedCluster,
  options: ClusterRestoreOptions,
  { clock, planner, withProgress }: ClusterRestoreHost<Plan>
): Promise<RestoredCluster<Plan>> {
  const { restoreId = randomUUID(), dropUser: droppedUser } = options
  const { location, cut } = saved
  const layout = layoutOf(saved, options)
  const { brokerIds, roots, logDirs } = layout
  requireEmpty(roots)
  const plan = planClusterRestore(saved, { planner, brokerIds, restoreId, droppedUser })
  if (droppedUser !== undefined && !plan.users.has(droppedUser))
    throw new BackupUsageError(`--drop-user: the backup has no user ${droppedUser}`)
  const bytes = saved.logs
    .map(log => log.bytes * plan.replicasOf(log.topicId, log.index).filter(id => logDirs.has(id)).length)
    .reduce((sum, each) => sum + each, 0)
  for (const root of roots) requireDiskSpace(root, [], bytes / roots.length)
  const skipped: string[] = []
  const onSkipped = options.skipDamaged === true ? ({ message }: Error) => void skipped.push(message) : undefined
  const restoreTask = withProgress(async onBytes => {
    const remoteProblems = (await cut?.checkRemote({ plan, isDeep: false, onBytes })) ?? []
    for (const directory of [roots, ...logDirs.values()].flat()) makeDirectory(directory, OWNER_ONLY_MODE)
    if (cut === undefined)
      for (const directories of startDirectories(layout)) copySecure(location, directories[0] as string, [location])
    await restoreBrokers({ saved, disk: nodeDisk, clock, prng: nodePrng, plan, logDirs, onBytes, onSkipped })
    for (const root of roots) restrictTree(root, 0)
    return remoteProblems
  })
  const damage = await emptyOnFailure(roots, restoreTask).catch((error: unknown) => {
    if (cut === undefined || !(error instanceof CorruptBackupError)) throw error
    const remedy = `${cut.alternatives}. Those may need the same pack; --skip-damaged restores the intact records`
    throw new CorruptBackupError(`${cut.name} cannot be restored: ${error.message}; ${remedy}`, { cause: error })
  })
  return { saved, plan, layout, bytes, damage, skipped }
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
