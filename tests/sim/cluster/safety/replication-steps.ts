// Simulation steps on a partition: writes, uncommitted tails, deletions, elections and reassignments.

import { shuffled } from '../../kit/random.ts'
import { nameOf } from '../machine.ts'
import { completeReplicas } from './model.ts'
import { blockDirection, blockLinks, isolateFromFollowers } from './network-steps.ts'
import { drawVictim, type Scene, type Step } from './scene.ts'

/** Several rounds of the cleaner, and more than `delete.retention.ms`. */
const COMPACTION_MS = 1_600
/** More than `broker.session.timeout.ms`. */
const FENCING_MS = 2_200

export function replicationSteps(scene: Scene): Step[] {
  const { random, workload, operator, model, topic, ledger } = scene
  return [
    [2, null, () => workload.write(ledger, random.between(1, 4))],
    [2, null, () => workload.append(ledger, random.between(1, 3))],
    [1, null, () => model.partitions.forEach(each => workload.append(each, random.between(1, 3)))],
    [1, null, () => operator.elect(topic, ledger, 'preferred')],
    [3, 'crashes', () => rejoinWithDelay(scene)],
    [4, 'tails', () => leaveUncommittedTail(scene)],
    [3, 'crashes', () => failOverTwice(scene)],
    [4, 'delete-records', () => operator.deleteRecords(topic, ledger)],
    [1, 'delete-records', () => deleteBeforeFailover(scene)],
    [scene.has('tails') && random.fork('hidden tail').chance(0.5) ? 3 : 0, 'delete-records', () => hideTail(scene)],
    [random.chance(0.2) ? 1 : 0, 'delete-records', () => operator.setRetention(topic)],
    [4, 'unclean', () => electUnclean(scene)],
    [scene.has('delete-records') ? 5 : 0, 'unclean', () => reuseDeletedOffsets(scene)],
    [4, 'reassign', () => operator.reassign(topic, ledger)],
    [2, 'reassign', () => removeAndAdd(scene)],
    [1, 'reassign', () => reassignToStoppedBroker(scene)],
    [scene.has('delete-records') ? 2 : 0, 'reassign', () => leaveEmptyEpochs(scene)],
    [4, 'throttle', () => addThrottledReplica(scene), 'lasting'],
    [4, 'log-dirs', () => operator.moveReplica(topic, ledger, drawVictim(scene))],
    [5, 'transactions', () => workload.transact(ledger)],
    [random.chance(0.2) ? 1 : 0, 'transactions', () => workload.abandonTransaction(ledger)],
    [scene.has('delete-records') ? 4 : 0, 'transactions', () => deleteOpenTransaction(scene)],
    [4, 'compaction', () => compact(scene)],
    [2, 'compaction', () => interruptCopy(scene)],
    [4, 'restore', () => fillSegments(scene)],
    [1, 'restore', () => operator.toggleBackup(topic)],
    [2, 'consumers', () => workload.probe(ledger)],
    [1, 'consumers', () => fetchFromStaleLeader(scene)]
  ]
}

/** Unlike `SimCluster.until`, returns false after `limitMs`, because other faults may prevent what a step expects. */
async function waitFor({ cluster }: Scene, limitMs: number, isDone: () => boolean): Promise<boolean> {
  for (let leftMs = limitMs; leftMs > 0 && !isDone(); leftMs -= 10) await cluster.sleep(10)
  return isDone()
}

/** Restarts a follower, and delays the leader's request to add it to the ISR, or the response. */
async function rejoinWithDelay(scene: Scene): Promise<void> {
  const { cluster, random, oracle, processes, workload, operator, topic, ledger, has } = scene
  const { leader = -1, replicas = [] } = cluster.partition(ledger) ?? {}
  const followers = replicas.filter(id => id !== leader && cluster.machines.has(id))
  if (!cluster.machines.has(leader) || followers.length === 0) return
  const id = random.pick(followers)
  await processes.stop([id], 'graceful')
  if (has('delete-records') && random.chance(0.5)) operator.deleteRecords(topic, ledger)
  await cluster.sleep(150)
  const history = oracle.historyOf(ledger)
  const isProposed = (): boolean => history.proposals.joining(history.image).includes(id)
  processes.start(id)
  for (let leftMs = 1_000; leftMs > 0 && !isProposed(); leftMs--) await cluster.sleep(1)
  if (!isProposed()) return
  scene.count('delayed ISR proposal')
  // The request is still in flight, so blocking the link delays it.
  if (random.chance(0.5)) blockDirection(scene, leader, cluster.controllerId ?? leader, 1_100)
  else blockLinks(scene, leader, [1_400, 3_000])
  workload.append(ledger, 1)
  if (random.chance(0.6)) return
  // The request then names a process of the follower that has ended (KIP-903).
  await processes.stop([id], 'kill')
  await processes.startAndWait(id)
}

/** Removes and re-adds a replica. A disconnected leader applies both changes at once, before the replica fetches. */
function removeAndAdd(scene: Scene): void {
  const { cluster, random, operator, topic, ledger } = scene
  const { leader = -1 } = cluster.partition(ledger) ?? {}
  const id = drawVictim(scene)
  if (cluster.machines.has(leader) && random.chance(0.6)) {
    blockDirection(scene, id, leader, 1_400)
    blockLinks(scene, leader, [500])
  }
  operator.removeAndAdd(topic, ledger, id)
}

/**
 * The leader begins two epochs without records, and then becomes a follower. Removing a replica begins an epoch, and
 * DeleteRecords writes the first of them to the checkpoint file.
 */
async function leaveEmptyEpochs({ cluster, processes, workload, operator, topic, ledger }: Scene): Promise<void> {
  const { leader = -1, isr = [] } = cluster.partition(ledger) ?? {}
  const follower = isr.find(id => id !== leader)
  if (follower === undefined) return
  const beginEpoch = (): void => operator.removeAndAdd(topic, ledger, follower)
  workload.append(ledger, 1)
  for (const run of [beginEpoch, () => operator.deleteRecords(topic, ledger), beginEpoch]) {
    run()
    await cluster.sleep(400)
  }
  await processes.stop([leader], 'graceful')
}

/** The leader appends records that some or all followers do not get. Often it then fails. */
async function leaveUncommittedTail(scene: Scene): Promise<void> {
  const { cluster, random, processes, workload, ledger, count } = scene
  const { leader = -1, replicas = [] } = cluster.partition(ledger) ?? {}
  if (!cluster.machines.has(leader)) return
  count('uncommitted tail')
  const isCut = random.chance(0.3)
  const held = replicas.filter(id => id !== leader && cluster.machines.has(id) && !isCut && random.chance(0.8))
  if (isCut) isolateFromFollowers(scene)
  for (const id of held) cluster.pause(id)
  // The first record completes the waiting fetches, whose responses a paused follower reads when it resumes.
  workload.append(ledger, 1)
  await cluster.sleep(5)
  workload.append(ledger, random.pick([1, 3, 12]))
  if (scene.has('transactions') && random.chance(0.5)) workload.transact(ledger)
  await cluster.sleep(random.pick([0, 40, 40]))
  if (random.chance(0.7)) await processes.stop([leader], random.pick(['kill', 'kill', 'power']))
  if (random.chance(0.9)) processes.start(...held)
  await cluster.sleep(random.pick([0, 300]))
}

/** The next leader inherits uncommitted records, and fails before the third replica has them. */
async function failOverTwice(scene: Scene): Promise<void> {
  const { cluster, random, oracle, processes, workload, ledger, count } = scene
  const { leader = -1, replicas = [], isr = [] } = cluster.partition(ledger) ?? {}
  const [second, third] = replicas.filter(id => id !== leader && isr.includes(id) && cluster.machines.has(id))
  if (!cluster.machines.has(leader) || second === undefined || third === undefined) return
  const history = oracle.historyOf(ledger)
  for (const id of [leader, second]) blockDirection(scene, id, third, FENCING_MS)
  workload.append(ledger, 1)
  const hasTail = (): boolean => history.stateOf(second).endOffset > history.stateOf(third).endOffset
  await waitFor(scene, 500, hasTail)
  await cluster.sleep(random.pick([0, 200]))
  await processes.stop([leader], 'kill')
  // The metadata quorum needs the former leader.
  if (cluster.voterIds.length < 5) processes.start(leader)
  if (!(await waitFor(scene, 800, () => history.image.leader === second))) return
  count('two failovers with uncommitted records')
  await cluster.sleep(random.between(100, 600))
  await processes.stop([second], 'kill')
  cluster.reconnect()
}

/** The followers hang during a DeleteRecords request, and the leader fails after responding. */
async function deleteBeforeFailover({ cluster, processes, operator, topic, ledger }: Scene): Promise<void> {
  const { leader = -1, replicas = [] } = cluster.partition(ledger) ?? {}
  if (!cluster.machines.has(leader)) return
  const followers = replicas.filter(id => id !== leader && cluster.machines.has(id))
  for (const id of followers) cluster.pause(id)
  operator.deleteRecords(topic, ledger)
  await cluster.sleep(150)
  await processes.stop([leader])
  processes.start(...followers)
}

/**
 * A follower has an uncommitted tail that the next leader lacks. While the follower is isolated, that leader commits
 * other records at the tail's offsets, and deletes them.
 */
async function hideTail(scene: Scene): Promise<void> {
  const { cluster, random, oracle, processes, workload, operator, topic, ledger, count } = scene
  const history = oracle.historyOf(ledger)
  cluster.reconnect()
  processes.start(...cluster.ids)
  await waitFor(scene, FENCING_MS, () => history.image.isr.length === history.image.replicas.length)
  const { leader, replicas, isr } = history.image
  const [second, third] = replicas.filter(id => id !== leader && isr.includes(id) && cluster.machines.has(id))
  if (!cluster.machines.has(leader) || second === undefined || third === undefined) return
  const [next, follower] = [history.stateOf(second), history.stateOf(third)]
  blockDirection(scene, leader, second, 300)
  cluster.network.cut(nameOf(third), nameOf(second))
  workload.append(ledger, 1)
  await waitFor(scene, 200, () => follower.endOffset > next.endOffset)
  await processes.stop([leader], 'power')
  processes.start(leader)
  if (await waitFor(scene, 2 * FENCING_MS, () => next.leaderEpoch >= 0)) {
    await cluster.sleep(100)
    if (random.chance(0.8)) cluster.isolate(third)
    // One record per batch, so that a batch begins where the tail ends.
    workload.append(ledger, 3, undefined, 10)
    if (await waitFor(scene, 2 * FENCING_MS, () => history.endOffset >= follower.endOffset)) {
      operator.deleteRecords(topic, ledger, follower.endOffset)
      if (await waitFor(scene, 500, () => next.startOffset === follower.endOffset)) count('hidden tail')
    }
  }
  cluster.reconnect()
  // The follower then fetches before it learns that it has left the ISR.
  if (random.chance(0.5)) blockDirection(scene, cluster.controllerId ?? third, third, 1_100)
  await cluster.sleep(1_100)
}

/** Elects a stale replica uncleanly while all other replicas are down. */
async function electUnclean(scene: Scene): Promise<void> {
  const { cluster, random, processes, workload, operator, topic, ledger } = scene
  const partition = cluster.partition(ledger)
  const replicas = partition?.replicas.filter(id => cluster.machines.has(id)) ?? []
  if (partition === undefined || replicas.length < 2) return
  const stale = replicas.filter(id => !completeReplicas(partition).includes(id))
  const id = random.pick(stale.length > 0 && random.chance(0.8) ? stale : replicas)
  if (!stale.includes(id)) {
    await processes.stop([id], random.pick(['graceful', 'kill']))
    await cluster.sleep(300)
    workload.append(ledger, random.between(1, 4))
    await cluster.sleep(200)
    if (scene.has('delete-records') && random.chance(0.7)) operator.deleteRecords(topic, ledger)
    await cluster.sleep(200)
  }
  const others = replicas.filter(each => each !== id)
  await processes.stop(others, random.pick(['graceful', 'kill']))
  await processes.startAndWait(id)
  if (scene.has('reassign') && random.chance(0.5)) operator.reassign(topic, ledger, [id])
  await cluster.sleep(random.pick([100, 100, FENCING_MS]))
  operator.elect(topic, ledger, 'unclean')
  await cluster.sleep(300)
  // The new leader reuses the offsets that were lost.
  workload.append(ledger, random.pick([0, 2, 2, 10]))
  await cluster.sleep(100)
  if (scene.has('delete-records') && random.chance(0.3)) operator.deleteRecords(topic, ledger)
  if (random.chance(0.65)) return
  // Forces a second election, which compares the new leader's log with a log from before the first.
  await processes.stop([id], 'kill')
  await processes.startAndWait(random.pick(others))
  await processes.startAndWait(id)
  operator.elect(topic, ledger, 'unclean')
  await cluster.sleep(300)
}

/** Returns whether the leader's log is empty. That can take several requests, because their offsets are random. */
async function deleteAllRecords({ cluster, oracle, operator, topic, ledger }: Scene): Promise<boolean> {
  const history = oracle.historyOf(ledger)
  for (let left = 5; left > 0 && history.image.leader >= 0; left--) {
    const leader = history.stateOf(history.image.leader)
    operator.deleteRecords(topic, ledger)
    await cluster.sleep(200)
    if (leader.startOffset === leader.endOffset) return true
  }
  return false
}

/** The ISR deletes all its records. A stale replica is then elected uncleanly, and writes at the deleted offsets. */
async function reuseDeletedOffsets(scene: Scene): Promise<void> {
  const { cluster, random, processes, workload, operator, topic, ledger } = scene
  const replicas = cluster.partition(ledger)?.replicas.filter(id => cluster.machines.has(id)) ?? []
  const [stale, ...others] = shuffled(random, replicas)
  const keepsQuorum = 2 * cluster.voterIds.filter(id => others.includes(id)).length < cluster.voterIds.length
  if (stale === undefined || others.length === 0 || !keepsQuorum) return
  if (topic.configs['cleanup.policy'] === 'compact') return
  processes.start(...cluster.ids)
  await cluster.sleep(500)
  await processes.stop([stale], 'graceful')
  await cluster.sleep(300)
  workload.append(ledger, 2)
  await cluster.sleep(200)
  if (!(await deleteAllRecords(scene))) return
  await processes.stop(others, 'graceful')
  await processes.startAndWait(stale)
  for (let left = 3; left > 0 && cluster.partition(ledger)?.leader !== stale; left--) {
    operator.elect(topic, ledger, 'unclean')
    await cluster.sleep(400)
  }
  workload.append(ledger, 8)
  for (const id of others) await processes.startAndWait(id)
  await cluster.sleep(300)
}

/** Deletes the records of an open transaction, and restarts a replica, which must keep that transaction open. */
async function deleteOpenTransaction(scene: Scene): Promise<void> {
  const { cluster, processes, workload, ledger } = scene
  workload.endTransaction()
  await cluster.sleep(200)
  workload.transact(ledger)
  await cluster.sleep(300)
  if (!(await deleteAllRecords(scene))) return
  const id = drawVictim(scene)
  await processes.stop([id])
  await processes.startAndWait(id)
}

/** Such a reassignment cannot complete. Often the old leader then fails, and the operator picks another target. */
async function reassignToStoppedBroker(scene: Scene): Promise<void> {
  const { cluster, random, processes, workload, operator, topic, ledger } = scene
  const { leader = -1 } = cluster.partition(ledger) ?? {}
  const [stopped, live] = shuffled(random, cluster.ids).filter(id => id !== leader)
  if (stopped === undefined || live === undefined || !cluster.machines.has(leader)) return
  await processes.stop([stopped], 'kill')
  await cluster.sleep(200)
  operator.reassign(topic, ledger, [live, stopped])
  await cluster.sleep(300)
  if (random.chance(0.4)) return
  await processes.stop([leader], 'kill')
  await cluster.sleep(300)
  workload.append(ledger, 2)
  await cluster.sleep(200)
  operator.reassign(topic, ledger)
}

/** Adds a replica whose throttled catch-up takes longer than a write may wait. */
async function addThrottledReplica({ cluster, random, workload, operator, topic, ledger }: Scene): Promise<void> {
  const { replicas = [], adding = [] } = cluster.partition(ledger) ?? {}
  const [id] = shuffled(random, cluster.ids).filter(each => !replicas.includes(each))
  if (id === undefined || adding.length > 0) return
  await workload.writeBulk(ledger)
  operator.reassign(topic, ledger, [...replicas.slice(random.below(2)), id])
}

/** Lets the cleaner run, often while a replica is down. */
async function compact(scene: Scene): Promise<void> {
  const { cluster, random, processes, workload, ledger } = scene
  if (random.chance(0.4)) await processes.stop([drawVictim(scene)])
  for (let left = 3; left > 0; left--) {
    workload.append(ledger, 3)
    await cluster.sleep(COMPACTION_MS / 3)
  }
}

/** A replica copies a compacted log from its start. Halfway, it restarts or gets another leader. */
async function interruptCopy(scene: Scene): Promise<void> {
  const { cluster, random, oracle, processes, operator, topic, ledger, count } = scene
  const history = oracle.historyOf(ledger)
  if (history.endOffset < 20) await compact(scene)
  const { leader, replicas } = history.image
  const id = shuffled(random, cluster.ids).find(each => each !== leader)
  if (id === undefined || !cluster.machines.has(leader)) return
  const state = history.stateOf(id)
  const { replica: former } = state
  if (replicas.includes(id)) operator.removeAndAdd(topic, ledger, id)
  else operator.reassign(topic, ledger, [...replicas, id])
  const hasBegun = (): boolean => ![null, former].includes(state.replica) && state.endOffset > state.startOffset
  for (let leftMs = 500; leftMs > 0 && !hasBegun(); leftMs--) await cluster.sleep(1)
  if (!hasBegun() || state.endOffset >= history.endOffset) return
  count('interrupted copy')
  const stopped = random.pick([[id], [leader], [id, leader]])
  await processes.stop(stopped, 'kill')
  if (random.chance(0.5)) await compact(scene)
  processes.start(...stopped)
}

async function fetchFromStaleLeader({ cluster, workload, ledger }: Scene): Promise<void> {
  const { leader = -1 } = cluster.partition(ledger) ?? {}
  if (!cluster.machines.has(leader)) return
  cluster.isolate(leader)
  await cluster.sleep(FENCING_MS)
  workload.write(ledger, 1)
  await cluster.sleep(300)
  workload.wideFetch(ledger, leader)
  await cluster.sleep(100)
}

/** Writes segments for the leader to upload, and waits so that the upload can begin. */
async function fillSegments({ cluster, random, workload, ledger }: Scene): Promise<void> {
  workload.append(ledger, random.between(6, 20))
  await cluster.sleep(random.pick([100, 400, 1_200]))
}
