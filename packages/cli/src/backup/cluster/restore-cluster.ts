// `streambus restore` of a cluster backup: writes the log directories of all brokers of a new cluster, or of one.
import { randomUUID } from 'node:crypto'
import { nodeDisk, nodePrng } from '@streambus/base/node'
import type { RestorePlan } from '@streambus/broker/restored-metadata'
import type { Call } from '../../io.ts'
import { formatBytes } from '../../output/format.ts'
import { printJson } from '../../output/table.ts'
import { UsageError } from '../../usage-error.ts'
import { copySecure } from '../copy-secure.ts'
import { clearAway, makeDirectory, PRIVATE, restrictTree } from '../files.ts'
import { type LogDirsOption, namedDirectories } from '../log-directories.ts'
import { longWork } from '../long-work.ts'
import type { ClusterManifest } from '../manifest.ts'
import { requireRoom } from '../room.ts'
import { startHint } from '../start-hint.ts'
import { requireEmpty } from '../targets.ts'
import { planOf, restoreBrokers } from './restore-brokers.ts'

export interface ClusterRestoreOptions extends LogDirsOption {
  readonly progress?: boolean
  readonly brokers?: number
  readonly nodeId?: number
  readonly restoreId?: string
}

interface Layout {
  /** All brokers of the new cluster. */
  readonly brokerIds: readonly number[]
  /** As given with --log-dirs. */
  readonly roots: readonly string[]
  /** Log directories of the brokers that are restored on this machine. */
  readonly logDirs: ReadonlyMap<number, readonly string[]>
}

/** Rejects with UsageError, DamagedError; the directories are empty again then. */
export async function restoreCluster(
  call: Call<ClusterRestoreOptions>,
  backup: string,
  manifest: ClusterManifest
): Promise<void> {
  const { io, options } = call
  const layout = layoutOf(manifest, options)
  const { brokerIds, roots, logDirs } = layout
  requireEmpty(roots)
  const saved = { disk: nodeDisk, backup, manifest }
  const plan = planOf(saved, brokerIds, options.restoreId ?? randomUUID())
  const bytes = manifest.topics
    .flatMap(({ topicId, partitions }) =>
      partitions.map((each, index) => each.bytes * plan.replicasOf(topicId, index).filter(id => logDirs.has(id)).length)
    )
    .reduce((sum, each) => sum + each, 0)
  for (const root of roots) requireRoom(root, [], bytes / roots.length)
  try {
    for (const directory of [roots, ...logDirs.values()].flat()) makeDirectory(directory, PRIVATE)
    for (const directories of startDirectories(layout)) copySecure(backup, directories[0] as string, [backup])
    await longWork(call, onBytes =>
      restoreBrokers({ ...saved, clock: io.clock, prng: nodePrng, plan, logDirs, onBytes })
    )
    for (const root of roots) restrictTree(root, 0)
  } catch (error) {
    clearAway(roots)
    throw error
  }
  print(call, { backup, manifest, plan, layout, bytes })
}

/** Several brokers get a directory each, named by the id, as `start --brokers` expects. Throws UsageError. */
function layoutOf(manifest: ClusterManifest, options: ClusterRestoreOptions): Layout {
  const { brokers, nodeId, restoreId } = options
  const roots = namedDirectories(options.logDirs ?? '')
  if (roots.length === 0 || new Set(roots).size < roots.length)
    throw new UsageError('--log-dirs: a cluster backup requires target directories, without duplicates')
  const brokerIds = brokers === undefined ? manifest.brokerIds : Array.from({ length: brokers }, (_, at) => at + 1)
  if ((nodeId === undefined) !== (restoreId === undefined)) {
    const why = 'the same for all brokers of one restore, and different for each restore'
    throw new UsageError(`--node-id and --restore-id require each other; the restore id must be ${why}`)
  }
  if (nodeId !== undefined && !brokerIds.includes(nodeId))
    throw new UsageError(`--node-id ${nodeId}: the restored cluster has brokers ${brokerIds.join(', ')}`)
  const here = nodeId === undefined ? brokerIds : [nodeId]
  const directoriesOf = (id: number): readonly string[] =>
    here.length > 1 ? roots.map(root => `${root}/${id}`) : roots
  return { brokerIds, roots, logDirs: new Map(here.map(id => [id, directoriesOf(id)])) }
}

/** `start --brokers N` runs the ids 1 to N. */
function startsTogether({ brokerIds, logDirs }: Layout): boolean {
  return logDirs.size > 1 && brokerIds.every((id, at) => id === at + 1)
}

/** The --log-dirs of each start command. `start --secure` looks for its files in the first one. */
function startDirectories(layout: Layout): readonly (readonly string[])[] {
  return startsTogether(layout) ? [layout.roots] : [...layout.logDirs.values()]
}

function print(
  { io, options }: Call<ClusterRestoreOptions>,
  of: { backup: string; manifest: ClusterManifest; plan: RestorePlan; layout: Layout; bytes: number }
): void {
  const { backup, manifest, plan, layout, bytes } = of
  const { createdAt, partitions } = manifest
  const { clusterId, reducedCount, droppedSettings } = plan
  const { brokerIds, roots, logDirs } = layout
  if (options.json) {
    const brokers = [...logDirs].map(([nodeId, directories]) => ({ nodeId, logDirs: directories }))
    const common = { backup, createdAt, partitions, bytes, logDirs: roots, damage: [], clusterId }
    return printJson(io.stdout, { ...common, brokerIds, brokers, reducedPartitions: reducedCount, droppedSettings })
  }
  const which = `broker ${[...logDirs.keys()].join(', ')} of the new cluster ${clusterId}`
  io.stdout.line(`${roots.join(', ')}: ${which}; ${partitions} partitions as of ${createdAt}, ${formatBytes(bytes)}`)
  if (reducedCount > 0)
    io.stdout.line(`partitions whose replication factor is reduced to ${brokerIds.length}: ${reducedCount}`)
  if (droppedSettings.length > 0)
    io.stdout.line(
      `the dynamic settings of broker ${droppedSettings.join(', ')} were dropped: the new cluster has no such broker`
    )
  if (brokerIds.length === 1) return io.stdout.line(startHint(roots))
  if (startsTogether(layout)) return io.stdout.line(`${startHint(roots)} --brokers ${brokerIds.length}`)
  for (const directories of logDirs.values()) io.stdout.line(`${startHint(directories)} --join HOST:PORT,…`)
  io.stdout.line(
    `--join lists each broker's cluster.listener; the other brokers wait for broker ${plan.founder.nodeId}`
  )
}
