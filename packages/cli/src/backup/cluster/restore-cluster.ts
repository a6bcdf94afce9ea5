// `streambus restore` of a cluster backup or a cut: writes the log directories of a new cluster's brokers.
import { randomUUID } from 'node:crypto'
import { nodeDisk, nodePrng } from '@streambus/base/node'
import type { RestorePlan } from '@streambus/broker/restored-metadata'
import { ADMIN, SECURE_DIRECTORY } from '@streambus/broker/secure'
import { DamagedError } from '../../damaged-error.ts'
import { ExitCode } from '../../exit-codes.ts'
import type { Call, Io } from '../../io.ts'
import { formatBytes } from '../../output/format.ts'
import { printJson } from '../../output/table.ts'
import { UsageError } from '../../usage-error.ts'
import { copySecure } from '../copy-secure.ts'
import { clearAway, makeDirectory, PRIVATE, restrictTree } from '../files.ts'
import { namedDirectories } from '../log-directories.ts'
import { longWork } from '../long-work.ts'
import type { RestoreOptions } from '../restore-options.ts'
import { requireRoom } from '../room.ts'
import { startHint } from '../start-hint.ts'
import { requireEmpty } from '../targets.ts'
import { planOf, restoreBrokers } from './restore-brokers.ts'
import { OWN_STORE_FLAG, printDamage, printStoreNotes, remoteSummary, summaryOf } from './restore-output.ts'
import type { SavedCluster } from './saved-cluster.ts'

const DAMAGE_LINES_MAX = 20

interface Layout {
  /** All brokers of the new cluster. */
  readonly brokerIds: readonly number[]
  /** As given with --log-dirs. */
  readonly roots: readonly string[]
  /** Log directories of the brokers that are restored on this machine. */
  readonly logDirs: ReadonlyMap<number, readonly string[]>
}

interface Restored {
  readonly saved: SavedCluster
  readonly plan: RestorePlan
  readonly layout: Layout
  readonly bytes: number
  /** Remote segments that the restored cluster cannot read. Its other records are complete. */
  readonly damage: readonly string[]
  /** What --skip-damaged has left out. */
  readonly skipped: readonly string[]
}

/** Resolves with the exit code. Rejects with UsageError, DamagedError; the directories are empty again then. */
export async function restoreCluster(call: Call<RestoreOptions>, saved: SavedCluster): Promise<number> {
  const { io, options } = call
  const { restoreId = randomUUID(), dropUser: droppedUser } = options
  const { location, cut } = saved
  const layout = layoutOf(saved, options)
  const { brokerIds, roots, logDirs } = layout
  requireEmpty(roots)
  const plan = planOf(saved, { brokerIds, restoreId, droppedUser })
  if (droppedUser !== undefined && !plan.users.has(droppedUser))
    throw new UsageError(`--drop-user: the backup has no user ${droppedUser}`)
  const bytes = saved.logs
    .map(log => log.bytes * plan.replicasOf(log.topicId, log.index).filter(id => logDirs.has(id)).length)
    .reduce((sum, each) => sum + each, 0)
  for (const root of roots) requireRoom(root, [], bytes / roots.length)
  const skipped: string[] = []
  const onSkipped = options.skipDamaged === true ? ({ message }: Error) => void skipped.push(message) : undefined
  const damage = await longWork(call, async onBytes => {
    const found = (await cut?.checkRemote({ plan, isDeep: false, onBytes })) ?? []
    for (const directory of [roots, ...logDirs.values()].flat()) makeDirectory(directory, PRIVATE)
    if (cut === undefined)
      for (const directories of startDirectories(layout)) copySecure(location, directories[0] as string, [location])
    await restoreBrokers({ saved, disk: nodeDisk, clock: io.clock, prng: nodePrng, plan, logDirs, onBytes, onSkipped })
    for (const root of roots) restrictTree(root, 0)
    return found
  }).catch((error: unknown) => {
    clearAway(roots)
    if (cut === undefined || !(error instanceof DamagedError)) throw error
    const remedy = `${cut.alternatives}. Those may need the same pack; --skip-damaged restores the intact records`
    throw new DamagedError(`${cut.name} cannot be restored: ${error.message}; ${remedy}`, { cause: error })
  })
  print(call, { saved, plan, layout, bytes, damage, skipped })
  return damage.length + skipped.length > 0 ? ExitCode.damaged : ExitCode.ok
}

/** Several brokers get a directory each, named by the id, as `start --brokers` expects. Throws UsageError. */
function layoutOf(saved: SavedCluster, options: RestoreOptions): Layout {
  const { brokers, nodeId, restoreId } = options
  const roots = namedDirectories(options.logDirs ?? '')
  if (roots.length === 0 || new Set(roots).size < roots.length)
    throw new UsageError('--log-dirs: the restore of a cluster requires target directories, without duplicates')
  const brokerIds = brokers === undefined ? saved.brokerIds : Array.from({ length: brokers }, (_, at) => at + 1)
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

function print({ io, options }: Call<RestoreOptions>, restored: Restored): void {
  const { saved, plan, layout, bytes, damage, skipped } = restored
  const { clusterId, reducedCount, droppedSettings } = plan
  const { brokerIds, roots, logDirs } = layout
  if (options.json) {
    const brokers = [...logDirs].map(([nodeId, directories]) => ({ nodeId, logDirs: directories }))
    const common = { ...summaryOf(saved, plan), bytes, logDirs: roots, damage: [...skipped, ...damage], clusterId }
    return printJson(io.stdout, {
      ...common,
      brokerIds,
      brokers,
      untieredTopics: plan.untieredTopics,
      reducedPartitions: reducedCount,
      droppedSettings
    })
  }
  const which = `broker ${[...logDirs.keys()].join(', ')} of the new cluster ${clusterId}`
  const when = `${saved.createdAt}${saved.cut === undefined ? '' : ` (${saved.cut.name})`}`
  io.stdout.line(`${roots.join(', ')}: ${which}; ${saved.logs.length} partitions as of ${when}, ${formatBytes(bytes)}`)
  printSkipped(io, skipped)
  printDamage(io, damage.slice(0, DAMAGE_LINES_MAX))
  if (damage.length > DAMAGE_LINES_MAX) io.stdout.line(`--verify lists all ${damage.length} damaged segments`)
  if (damage.length > 0) io.stdout.line('the cluster can start, but reads of these offsets will fail')
  if (reducedCount > 0)
    io.stdout.line(`partitions whose replication factor is reduced to ${brokerIds.length}: ${reducedCount}`)
  if (droppedSettings.length > 0)
    io.stdout.line(
      `the dynamic settings of broker ${droppedSettings.join(', ')} were dropped: the new cluster has no such broker`
    )
  if (plan.untieredTopics.length > 0) {
    io.stdout.line(`all records of these tiered topics are now on the disks: ${plan.untieredTopics.join(', ')}`)
    io.stdout.line('to tier them again, set remote.storage.url to an unused prefix, and remote.storage.enable=true')
  }
  printStart(io, restored)
  if (saved.cut === undefined) return
  printStoreNotes(io, remoteSummary(plan))
  printSecurityNotes(io, restored)
}

function printSkipped(io: Io, skipped: readonly string[]): void {
  if (skipped.length === 0) return
  printDamage(io, skipped)
  io.stdout.line('these records are left out. In their partitions, transactions may be torn, and aborted records and')
  io.stdout.line('deleted keys may return; in _schemas, the ids of lost schemas may be assigned again')
}

function printStart({ stdout }: Io, { saved, plan, layout }: Restored): void {
  const { brokerIds, roots, logDirs } = layout
  // A bucket has no secure directory, so the user that `--secure` creates is the evidence.
  const hintFor = (directories: readonly string[]): string =>
    saved.cut === undefined
      ? startHint(directories)
      : `${startHint(directories, plan.users.has(ADMIN))} ${OWN_STORE_FLAG}`
  if (brokerIds.length === 1) return stdout.line(hintFor(roots))
  if (startsTogether(layout)) return stdout.line(`${hintFor(roots)} --brokers ${brokerIds.length}`)
  for (const directories of logDirs.values()) stdout.line(`${hintFor(directories)} --join HOST:PORT,…`)
  stdout.line(`--join lists each broker's cluster.listener; the other brokers wait for broker ${plan.founder.nodeId}`)
}

function printSecurityNotes({ stdout }: Io, { plan, layout }: Restored): void {
  stdout.line('a bucket holds no configuration files, TLS keys or certificates')
  if (plan.users.size > 0) stdout.line('users are restored, but clients authenticate only on SASL listeners')
  if (plan.hasAcls) stdout.line('ACLs are restored, but enforced only if you set authorizer.class.name again')
  if (!plan.users.has(ADMIN)) return
  const places = startDirectories(layout).map(([first]) => first)
  stdout.line(`first copy your saved ${SECURE_DIRECTORY} directory into ${places.join(' and ')}`)
  stdout.line(
    `without it, --secure creates a new CA, and ${ADMIN} keeps the old password unless --drop-user ${ADMIN} is used`
  )
}
