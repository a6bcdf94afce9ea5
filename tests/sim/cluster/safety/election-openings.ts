// An opening is a sequence of events at the start of an episode. These lead to elections that need a healthy cluster
// and several faults in a fixed order, which independent random events rarely produce.

import { shuffled } from '../../kit/random.ts'
import type { DiskFaults } from './disk-fault.ts'
import { completeReplicas } from './model.ts'
import type { Scene } from './scene.ts'
import { holdSurveys } from './slow-survey.ts'

/** Enough for a write, a deletion or an election to complete. */
const SETTLE_MS = 400
/** With SETTLE_MS, more than `broker.session.timeout.ms`. */
const FAILOVER_MS = 1_800
const OFFLINE_LOG_CHANCE = 0.2
/** Enough for restarted brokers to elect a controller, register and report their logs. */
const SURVEY_MS = 4_000

interface Opening extends Scene {
  readonly disks: DiskFaults
  /** The partition's replicas, in random order. */
  readonly first: number
  readonly others: readonly number[]
}

/** Plays at most one of the openings that the seed's features allow. */
export async function playOpening(scene: Scene, disks: DiskFaults): Promise<void> {
  const { cluster, ledger, has } = scene
  const random = scene.random.fork(`opening ${cluster.metadataIndex}`)
  const replicas = cluster.partition(ledger)?.replicas.filter(id => cluster.machines.has(id)) ?? []
  const [first, ...others] = shuffled(random, replicas)
  if (first === undefined || others.length === 0) return
  const opening = { ...scene, random, disks, first, others }
  if (cluster.image.protocolVersion === 0) {
    if (has('damage') && random.chance(0.6)) await electMissingLog(opening)
  } else if (canReturnEmptiedLog(opening)) await returnEmptiedLog(opening)
  else if (has('rollback') && random.chance(0.6)) await restoreUncommittedTail(opening)
  else if (has('damage') && random.chance(0.2)) await shortenAfterShutdown(opening)
  else if (has('open-errors') && cluster.nowMs < scene.plan.checkpointMs / 20) await shutDownWithOfflineLog(opening)
  else if (has('damage') && random.chance(OFFLINE_LOG_CHANCE)) await damageBesideOfflineLog(opening)
  else if (has('damage') && has('crashes') && random.chance(0.3)) await shortenAfterReport(opening)
}

/** The other replicas must be able to delete records without `first`, and the metadata quorum must not need them. */
function canReturnEmptiedLog({ cluster, model, oracle, topic, ledger, others, has }: Opening): boolean {
  if (!has('unclean') || !has('delete-records') || topic.configs['cleanup.policy'] === 'compact') return false
  const { image, uncleanEpoch } = oracle.historyOf(ledger)
  const keepsQuorum = 2 * others.filter(id => cluster.voterIds.includes(id)).length < cluster.voterIds.length
  return keepsQuorum && uncleanEpoch < 0 && others.length >= model.minIsr(topic.ref.id, image)
}

/**
 * Replica `first` misses records, which the others then delete, and wins an unclean election. The next election
 * compares its log with an empty log that has a higher, but stale, end offset.
 */
async function returnEmptiedLog(opening: Opening): Promise<void> {
  const { cluster, random, processes, operator, oracle, disks, topic, ledger, first, others, has, count } = opening
  const emptied = random.pick(others)
  const electUnclean = async (): Promise<void> => {
    operator.elect(topic, ledger, 'unclean')
    await cluster.sleep(SETTLE_MS)
  }
  count('stale emptied log')
  await write(opening, 1)
  await processes.stop([first], 'graceful')
  await write(opening, 8)
  const log = oracle.historyOf(ledger).stateOf(emptied)
  // Each request picks a random offset, which is often the end offset.
  for (let left = 6; left > 0 && log.startOffset < log.endOffset; left--) {
    operator.deleteRecords(topic, ledger)
    await cluster.sleep(SETTLE_MS / 2)
  }
  await processes.stop(others, 'graceful')
  if (has('rollback')) disks.copyDisk(emptied)
  await processes.startAndWait(first)
  await electUnclean()
  await write(opening, has('rollback') ? 1 : random.pick([0, 0, 1]))
  if (has('rollback')) {
    // The emptied replica rejoins the ISR, so it is eligible when its stale log returns.
    for (const id of others) await processes.startAndWait(id)
    await cluster.sleep(3 * SETTLE_MS)
    return disks.rollBack(true)
  }
  await processes.stop([first], 'kill')
  // Both start together, or a topic that allows unclean elections would elect the earlier one without a comparison.
  await Promise.all([emptied, first].map(id => processes.startAndWait(id)))
  await electUnclean()
}

/**
 * A leader fails with uncommitted records, and its disk is copied. It truncates them and rejoins the ISR, and then the
 * copy is restored. The other replicas may have left the ISR just before.
 */
async function restoreUncommittedTail(opening: Opening): Promise<void> {
  const { cluster, random, processes, disks, ledger, first, others, count } = opening
  const leader = cluster.partition(ledger)?.leader ?? -1
  const followers = [first, ...others].filter(id => id !== leader)
  if (!cluster.machines.has(leader)) return
  count('snapshot of an uncommitted tail')
  await write(opening, 1)
  cluster.isolate(leader)
  await write(opening, random.pick([2, 12, 12]))
  await processes.stop([leader], 'kill')
  disks.copyDisk(leader)
  await cluster.sleep(FAILOVER_MS)
  cluster.reconnect()
  await write(opening, random.pick([1, 3]))
  await processes.startAndWait(leader)
  await cluster.sleep(2 * SETTLE_MS)
  await disks.rollBack(true, random.chance(0.7) ? followers : [])
}

/** Replica `first` shuts down last, loses its log tail, and starts twice while the other ELR members are down. */
async function shortenAfterShutdown(opening: Opening): Promise<void> {
  const { cluster, processes, operator, disks, topic, ledger, first, others, has } = opening
  await write(opening, 3)
  for (const id of others) await processes.stop([id], 'graceful')
  if (has('delete-records')) {
    // With a minimum ISR of 1, only the shortened log has the new log start offset.
    operator.deleteRecords(topic, ledger, 'partial')
    await cluster.sleep(SETTLE_MS)
  }
  await processes.stop([first], 'graceful')
  disks.shortenLog(first)
  await startBeforeElr(opening)
  await processes.stop([first], 'graceful')
  await processes.startAndWait(first)
  await cluster.sleep(SETTLE_MS)
}

/** All replicas crash. One reports its log, and restarts without its tail before the controller uses that report. */
async function shortenAfterReport(opening: Opening): Promise<void> {
  const { cluster, processes, disks, ledger, first, others, count } = opening
  await write(opening, 3)
  await processes.stop([first, ...others], 'kill')
  const { held, release } = holdSurveys(cluster, ledger)
  processes.start(first, ...others)
  const reporterIds = await Promise.race([held, cluster.sleep(SURVEY_MS)])
  // Among equal logs, the first eligible replica wins.
  const id = reporterIds?.find(each => cluster.partition(ledger)?.eligible?.includes(each))
  if (id !== undefined && id !== cluster.controllerId && !cluster.machine(id).isLeaving) {
    count('restart after a log report')
    await processes.stop([id], 'kill')
    disks.shortenLog(id)
    await processes.startAndWait(id)
  }
  release()
  await cluster.sleep(SETTLE_MS)
}

/** A replica crashes before its first checkpoint, cannot open its log, and then shuts down cleanly. */
async function shutDownWithOfflineLog(opening: Opening): Promise<void> {
  const { cluster, processes, operator, topic, ledger, first, others, has, count } = opening
  const leader = cluster.partition(ledger)?.leader ?? -1
  const id = first === leader ? (others[0] as number) : first
  if (leader < 0) return
  count('shutdown with an offline log')
  // A new segment or a deletion creates the epoch file, which then lacks the next leader's epoch.
  await write(opening, 14)
  if (has('delete-records')) operator.deleteRecords(topic, ledger)
  await cluster.sleep(SETTLE_MS)
  await processes.stop([leader], 'graceful')
  await processes.startAndWait(leader)
  await write(opening, 1)
  await processes.stop([id], 'kill')
  // The broker would not start if its journal could not open the segments.
  cluster.machine(id).failOpen({ code: 'EIO', path: `${ledger.topic.name}-${ledger.index}/partition.metadata` })
  await processes.startAndWait(id)
  await processes.stop([id], 'graceful')
  cluster.machine(id).failOpen(null)
  await processes.startAndWait(id)
}

/** The only eligible replica loses a segment, and another replica, which has that segment, cannot open its log. */
async function damageBesideOfflineLog(opening: Opening): Promise<void> {
  const { cluster, model, oracle, processes, disks, topic, ledger, first, others, count } = opening
  if (model.minIsr(topic.ref.id, oracle.historyOf(ledger).image) > 1) return
  count('damage beside an offline log')
  await write(opening, 24)
  for (const id of [...others, first]) await processes.stop([id], 'graceful')
  disks.deleteSegment(first)
  const machine = cluster.machine(others[0] as number)
  machine.failOpen({ code: 'EIO', path: `${ledger.topic.name}-${ledger.index}/partition.metadata` })
  await Promise.all([first, ...others].map(id => processes.startAndWait(id)))
  await cluster.sleep(2 * SETTLE_MS)
  await processes.stop([machine.id], 'graceful')
  machine.failOpen(null)
  await processes.startAndWait(machine.id)
}

/** Without a comparison of logs, replica `first` is elected although its log is missing. It must then resign. */
async function electMissingLog(opening: Opening): Promise<void> {
  const { cluster, processes, disks, first, others } = opening
  await write(opening, 1)
  for (const id of [...others, first]) await processes.stop([id], 'graceful')
  disks.deleteLog(first)
  await startBeforeElr(opening)
  for (const id of others) await processes.startAndWait(id)
  await cluster.sleep(2 * SETTLE_MS)
}

/** Starts `first`, and the replicas outside the ISR and the ELR, which the metadata quorum may need. */
async function startBeforeElr({ processes, oracle, ledger, first, others }: Opening): Promise<void> {
  const complete = completeReplicas(oracle.historyOf(ledger).image)
  processes.start(...others.filter(id => !complete.includes(id)))
  await processes.startAndWait(first)
}

async function write({ cluster, workload, ledger }: Scene, batches: number): Promise<void> {
  // A new leader may not have applied its election yet.
  await cluster.sleep(100)
  workload.append(ledger, batches)
  await cluster.sleep(SETTLE_MS)
}
