// Checks liveness during faults: only some brokers (the core) are repaired, and writes must still commit.

import type { PartitionImage } from '../../broker-parts.ts'
import { suspendFaultSite } from '../../kit/points.ts'
import { shuffled } from '../../kit/random.ts'
import { holds } from '../../kit/violation.ts'
import { nameOf } from '../machine.ts'
import { completeReplicas } from './model.ts'
import type { Scene } from './scene.ts'

/** Covers the longest chain of timeouts: a dead connection, a Raft election, a broker session, and a fetch. */
const COMMIT_MS_MAX = 10_000
/** The longest delay that fault injection sites add, even on repaired brokers: that of an ISR change request. */
const INJECTED_MS_MAX = 3_500
const POLL_MS = 50
/** The write is repeated at this interval, because the leader may have changed. */
const RETRY_MS = 500

/** `faultyIds` lists the brokers with a disk fault. */
export async function checkProgress(scene: Scene, faultyIds: readonly number[]): Promise<void> {
  const { cluster, random, processes, operator, count } = scene
  if (operator.isChangingMembers || scene.ledger.isAbandoned) return
  const core = drawCore(scene, faultyIds)
  if (core === null) return
  cluster.trace.add(`PROGRESS with ${core.map(nameOf).join(' ')}`)
  count(core.length < cluster.ids.length ? 'progress during a fault' : 'progress')
  // Without a report of its successor, a leader that has yielded is elected again, and then waits twice as long.
  using _ = suspendFaultSite('a log report is lost')
  cluster.resetDiskLatency()
  cluster.reconnect(core)
  processes.start(...core)
  await commitWrite(scene, core)
  if (random.chance(0.6)) return
  // Checks again later, because the unrepaired brokers may interfere only after a delay.
  await cluster.sleep(random.pick([500, 3_500]))
  await commitWrite(scene, core)
}

/** Picks the brokers to repair, with as few faulty ones as progress needs. Null if even all are not enough. */
function drawCore(scene: Scene, faultyIds: readonly number[]): number[] | null {
  const { cluster, random } = scene
  let core = cluster.ids.filter(id => !faultyIds.includes(id))
  const { leader = -1 } = cluster.partition(scene.ledger) ?? {}
  for (const id of [...(core.includes(leader) && random.chance(0.7) ? [leader] : []), ...shuffled(random, core)]) {
    const rest = core.filter(each => each !== id)
    const isFaulty = cluster.machine(id).life?.isPaused !== false || cluster.isDisconnected(id)
    if (isFaulty && canCommit(scene, rest)) core = rest
  }
  return canCommit(scene, core) ? core : null
}

/** Whether `core` has a metadata quorum, a minimum ISR, and replicas among which an election is safe. */
function canCommit(scene: Scene, core: readonly number[]): boolean {
  const { cluster, oracle, ledger, plan } = scene
  const partition = cluster.partition(ledger)
  const voters = cluster.voterIds
  if (partition === undefined || ledger.isAbandoned) return false
  if (voters.filter(id => core.includes(id)).length <= voters.length / 2) return false
  // A controller that keeps a quorum outside the core fences the brokers that it cannot reach.
  const controller = cluster.controllerId
  const isReachable = (id: number): boolean => core.includes(id) && cluster.isConnected(controller ?? id, id)
  const { replicas, adding = [], isr } = partition
  const able = replicas.filter(id => isReachable(id) && !cluster.tcp.slowLinks.has(nameOf(id)))
  const isIntact = (id: number): boolean => !oracle.historyOf(ledger).stateOf(id).isSuspect
  // A throttled or slow catch-up has no time limit, and the core's replicas may have to fetch from any leader.
  const isQuick = cluster.tcp.slowLinks.size === 0 || able.every(id => isr.includes(id))
  const present = able.filter(id => !adding.includes(id) || isr.includes(id))
  if (!isQuick || present.length < minIsrOf(scene, partition)) return false
  const complete = completeReplicas(partition).filter(id => present.includes(id) && isIntact(id))
  const isRunning = (id: number): boolean => isr.includes(id) && cluster.machine(id).isServing
  const needed = Math.max(2, plan.mayLoseUnflushed ? completeReplicas(partition).length : 0)
  return (
    complete.some(isRunning) || complete.length >= needed || (complete.length > 0 && able.length === replicas.length)
  )
}

function minIsrOf({ cluster, model, ledger }: Scene, partition: PartitionImage): number {
  const { replicas, adding = [] } = partition
  // In protocol version 0, a topic stores the default minimum ISR for its original replication factor.
  const stored = Number(cluster.image.topicById(ledger.topic.id)?.configs.get('min.insync.replicas') ?? 1)
  return Math.max(model.highestMinIsr(ledger.topic.id, partition), Math.min(stored, replicas.length - adding.length))
}

async function commitWrite(scene: Scene, core: readonly number[]): Promise<void> {
  const { cluster, plan, workload, ledger } = scene
  const { isr = [] } = cluster.partition(ledger) ?? {}
  // An ISR member that still fetches, but slowly, may hold up commits for `replica.lag.time.max.ms`.
  const mayLag = isr.some(id => cluster.tcp.slowLinks.has(nameOf(id)))
  const limitMs = COMMIT_MS_MAX + (mayLag ? plan.lagMsMax : 0) + (plan.hasFaultSites ? INJECTED_MS_MAX : 0)
  // Several batches make the replicas roll a segment.
  const batchesMax = scene.random.pick([1, 6])
  let writtenEpoch: number | undefined
  let isCommitted = false
  const isCatchingUp = watchBacklog(scene, core)
  for (let waitedMs = 0, sinceMs = 0; !isCommitted; waitedMs += POLL_MS) {
    if (isCatchingUp()) sinceMs = waitedMs
    // An operation in flight, or an ISR change before the failover, can leave the core unable to commit.
    if (!canCommit(scene, core)) return
    const what = `no write to ${scene.oracle.historyOf(ledger).label} commits within ${limitMs} ms`
    holds(
      waitedMs - sinceMs < limitMs,
      'NO_PROGRESS',
      () => `${what}, although ${core.map(nameOf).join(' ')} are healthy`
    )
    if (waitedMs % RETRY_MS === 0) {
      // Retries are small, or they would outrun a follower that fetches one batch at a time.
      const { leaderEpoch } = cluster.partition(ledger) ?? {}
      const batches = leaderEpoch === writtenEpoch ? 1 : batchesMax
      writtenEpoch = leaderEpoch
      workload.append(ledger, batches, number => (isCommitted ||= number === batches))
    }
    await cluster.sleep(POLL_MS)
  }
  await checkDirectories(scene, core)
}

/**
 * Returns a function that tells whether, since its last call, a replica that a commit needs has copied some of the
 * records that it lacks now. With small fetches and segments, that takes longer than a failover.
 */
function watchBacklog(scene: Scene, core: readonly number[]): () => boolean {
  const { cluster, oracle, ledger } = scene
  const { replicas = [], adding = [] } = cluster.partition(ledger) ?? {}
  const endOf = (id: number): number => oracle.historyOf(ledger).stateOf(id).endOffset
  const backlogEnd = Math.max(...replicas.map(endOf))
  const copiedUntil = new Map(
    replicas.filter(id => core.includes(id) && !adding.includes(id)).map(id => [id, endOf(id)])
  )
  return () => {
    const advanced = [...copiedUntil]
      .filter(([id, offset]) => Math.min(endOf(id), backlogEnd) > offset)
      .map(([id]) => id)
    for (const id of advanced) copiedUntil.set(id, endOf(id))
    const partition = cluster.partition(ledger)
    if (partition === undefined) return false
    const isr = partition.isr.filter(id => core.includes(id))
    return advanced.some(id => isr.includes(id) || isr.length < minIsrOf(scene, partition))
  }
}

/** Checks that the metadata has each replica's log directory. Otherwise a lost replica would count as new. */
function checkDirectories({ cluster, ledger }: Scene, core: readonly number[]): Promise<void> {
  return cluster.until(() => {
    const { replicas = [], isr = [], directories = [] } = cluster.partition(ledger) ?? {}
    const controller = cluster.controllerId
    const isReporting = (id: number): boolean => core.includes(id) && cluster.isConnected(controller ?? id, id)
    const unknown = replicas.find((id, at) => isr.includes(id) && isReporting(id) && directories[at] === '')
    return unknown === undefined ? null : `the directory of the replica on ${nameOf(unknown)} is not recorded`
  }, COMMIT_MS_MAX)
}
