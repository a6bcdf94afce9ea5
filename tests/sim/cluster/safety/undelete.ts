// The feature `undelete`: deletes a topic and brings it back, while its clients, its ledgers and all faults continue.

import { coordinatorOf } from '@streambus/client'
import { OFFSETS_TOPIC, offsetFetchApi, TRANSACTIONS_TOPIC } from '@streambus/protocol'
import { Admin } from '../../../faults/safety/admin.ts'
import {
  beginOffsetCommit,
  commitOffset,
  hasLostPartition,
  offsetsOf,
  purge,
  undelete
} from '../../../faults/safety/deleted-topics.ts'
import { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { TransactionalProducer } from '../../../faults/safety/producers.ts'
import type { Session, TopicRef } from '../../../faults/safety/session.ts'
import { holds } from '../../kit/violation.ts'
import { LATEST_VERSION } from '../parts.ts'
import { storedCuts } from '../remote/stored-cuts.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { blockDirection } from './network-steps.ts'
import { isProtected } from './protection.ts'
import type { Scene, Step } from './scene.ts'
import { storeUrlOf } from './store-faults.ts'

const PAUSES_MS = [0, 0, 30, 300, 1_000, 2_500]
const GROUP_OFFSET = 7
/** Such records rarely roll a segment, which would fsync it. */
const SMALL_VALUE_BYTES = 16
const FETCHES_MAX = 30
/** Long enough for a leader to be fenced, and for a producer to begin its next transaction. */
const ISOLATION_MS = 6_000

export function undeleteStep(scene: Scene): Step {
  return [6, 'undelete', () => startRoundTrip(scene)]
}

async function startRoundTrip(scene: Scene): Promise<void> {
  const { cluster, operator, topic, has, count } = scene
  // A full disk evicts a replica, and with a corrupt disk that would be two faults.
  if (has('disk-pressure') && (has('damage') || has('rollback'))) return
  if (cluster.image.protocolVersion < LATEST_VERSION || operator.isChangingMembers) return
  if (topic.isDeleted || topic.running.size > 0) return
  // Without its protection, a delayed request of the protection check could delete the topic or its records.
  if (isProtected(scene, topic.ref)) return
  count('delete and undelete')
  // Other admin requests name the topic, and so could change the topic that takes its name.
  topic.isDeleted = true
  const roundTrip = new RoundTrip(scene)
  const prepared = roundTrip.prepare()
  if (has('crashes') && scene.random.chance(0.4)) return crashAroundDeletion(scene, roundTrip, prepared)
  // Only a step may start a network fault, because the progress checks between steps rely on a repaired network.
  const isolated = Promise.race([prepared, cluster.sleep(1_000)]).then(() => isolateLeader(scene))
  operator.tasks.start(`delete and undelete ${topic.ref.id}`, () =>
    prepared.then(async () => roundTrip.run(await isolated))
  )
  if ((await isolated) !== null) await cluster.sleep(scene.random.pick([0, ISOLATION_MS]))
}

/**
 * An in-sync replica crashes before it learns of the deletion, while only its journal has fsynced the last records. It
 * renames the directory at its next startup, and then loses power before the undeletion.
 */
async function crashAroundDeletion(scene: Scene, roundTrip: RoundTrip, prepared: Promise<void>): Promise<void> {
  const { cluster, random, operator, processes, workload, topic, ledger, count } = scene
  const [paused, restarted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  operator.tasks.start(`delete and undelete ${topic.ref.id}`, () =>
    Promise.all([prepared, paused.promise]).then(() => roundTrip.run(null, restarted.promise))
  )
  await Promise.race([prepared, cluster.sleep(1_000)])
  workload.append(ledger, 4, undefined, SMALL_VALUE_BYTES)
  await cluster.sleep(200)
  const isCandidate = (id: number): boolean =>
    id !== cluster.controllerId && cluster.machines.get(id)?.isLeaving === false
  const ids = cluster.partition(ledger)?.isr.filter(isCandidate) ?? []
  paused.resolve()
  if (ids.length > 0) {
    const id = random.pick(ids)
    count('power loss after a missed deletion')
    // A paused broker stays in the ISR until its session times out.
    cluster.pause(id)
    await cluster.sleep(300)
    for (let left = 2; left > 0; left--) {
      await processes.stop([id], 'power')
      await processes.startAndWait(id)
    }
  }
  restarted.resolve()
}

/** Sometimes makes the leader miss the deletion, and returns its id. It may still reach the coordinators. */
function isolateLeader(scene: Scene): number | null {
  const { cluster, random, ledger, count } = scene
  const { leader = -1 } = cluster.partition(ledger) ?? {}
  const { controllerId, ids } = cluster
  const { leader: coordinatorId } = cluster.image.topicByName(TRANSACTIONS_TOPIC)?.partitions[0] ?? {}
  const reachesCoordinator = new Set([leader, controllerId, coordinatorId]).size === 3
  if (ids.length < 3 || leader < 0 || controllerId === null || random.chance(reachesCoordinator ? 0.1 : 0.6))
    return null
  count(reachesCoordinator ? 'leader misses a deletion, and reaches the coordinator' : 'leader misses a deletion')
  for (const id of reachesCoordinator ? [controllerId] : ids) {
    blockDirection(scene, leader, id, ISOLATION_MS)
    blockDirection(scene, id, leader, ISOLATION_MS)
  }
  return leader
}

/** Calls the active controller directly, because a client's delayed retry would delete the undeleted topic. */
export async function deleteOnce(cluster: SimCluster, id: string): Promise<void> {
  while (cluster.image.topicById(id) !== undefined) {
    const machine = cluster.machines.get(cluster.controllerId ?? -1)
    const running = machine?.isServing === true ? machine.running : null
    let isPending = running !== null
    void running?.controller.deleteTopic(id).finally(() => (isPending = false))
    await cluster.sleep(10)
    await cluster.until(() => (isPending && machine?.running === running ? 'deleting' : null), Number.POSITIVE_INFINITY)
  }
  cluster.trace.add(`OPERATOR: topic ${id} is deleted`)
}

class RoundTrip {
  readonly #scene: Scene
  readonly #session: Session
  readonly #ref: TopicRef
  readonly #group: string
  readonly #producer: TransactionalProducer

  constructor(scene: Scene) {
    this.#scene = scene
    this.#session = scene.cluster.session()
    this.#ref = scene.topic.ref
    this.#group = `undelete-${scene.cluster.nowMs}`
    this.#producer = new TransactionalProducer(
      this.#session,
      `${this.#group}-writer`,
      scene.random.pick([1, 2] as const)
    )
  }

  /** Commits an offset, and opens transactions. */
  async prepare(): Promise<void> {
    const { cluster, random, workload, ledger, has } = this.#scene
    await commitOffset(this.#session, this.#group, this.#ref.name, GROUP_OFFSET)
    await this.#producer.write(ledger, 1)
    if (has('transactions') && random.chance(0.7)) {
      workload.transact(ledger, { isAlone: true })
      await cluster.sleep(200)
    }
  }

  /** The topic stays deleted at least until `mayUndelete` resolves. */
  async run(staleLeaderId: number | null, mayUndelete?: Promise<void>): Promise<void> {
    const { cluster, random, plan, topic, workload, ledger } = this.#scene
    const { name, id } = this.#ref
    this.#fetchUntilDeleted().catch((error: unknown) => cluster.loop.fail(error))
    await deleteOnce(this.#scene.cluster, this.#ref.id)
    if (random.chance(0.7)) workload.endTransaction()
    await this.#producer.end('commit')
    await mayUndelete
    if (staleLeaderId === null) await this.#pause()
    const isWrittenByName = workload.writesByName || plan.processorVersion === 1
    const hasNamesake = !isWrittenByName && (staleLeaderId !== null || random.chance(0.5))
    if (!isWrittenByName && !hasNamesake && random.chance(0.5)) await this.#abortInPurgedNamesake()
    const namesake = hasNamesake ? await this.#createNamesake() : null
    if (namesake !== null && staleLeaderId !== null) {
      // The second transaction has a new producer epoch, so the leader calls the coordinator.
      for (let left = 2; left > 0; left--) {
        await this.#producer.writeToBroker(ledger, staleLeaderId)
        await this.#producer.end('abort')
      }
      if (random.chance(0.7)) cluster.reconnect()
    }
    // An open offset commit in the namesake keeps the undeleted topic's offset under its hidden name.
    const session = { ...this.#session, transactionTimeoutMs: 5_000 }
    const endCommit = namesake === null ? null : await beginOffsetCommit(session, this.#group, name, 1)
    await this.#pause()
    if (random.chance(0.3)) {
      if (!(await this.#undelete(`renamed-${id}`))) return this.#abandon()
      await this.#pause()
      await deleteOnce(this.#scene.cluster, this.#ref.id)
    }
    if (plan.hasSingleOffsetsReplica) this.#delayUndeletionAtCoordinator()
    if (!(await this.#undelete(name))) return this.#abandon()
    // The episode may have ended, and would then not end the transaction.
    workload.endTransaction()
    await this.#checkOffsets()
    await this.#checkCut()
    await endCommit?.(false)
    if (namesake !== null && random.chance(0.5)) await purge(this.#session, namesake)
    await this.#checkOffsets()
    if (random.chance(0.7)) await new Admin(this.#session).setConfig(this.#ref, 'streambus.cleanup.paused.until', null)
    await cluster.until(() => this.#staleBroker(), Number.POSITIVE_INFINITY)
    topic.isDeleted = false
  }

  /** A consumer that got no offset would reset its position, so OffsetFetch by topic id must have it or fail. */
  async #fetchUntilDeleted(): Promise<void> {
    const groups = [{ groupId: this.#group, topics: [{ topicId: this.#ref.id, partitionIndexes: [0] }] }]
    for (let left = FETCHES_MAX; left > 0; left--) {
      const response = await coordinatorOf(this.#session.client, this.#group)
        .then(connection => connection.send(offsetFetchApi, { groups, requireStable: false }, { version: 10 }))
        .catch(() => null)
      const { errorCode, committedOffset } = response?.groups[0]?.topics[0]?.partitions[0] ?? {}
      if (errorCode !== 0) return
      const problem = `during a deletion, group ${this.#group} has offset ${committedOffset}`
      holds(committedOffset === GROUP_OFFSET, 'OFFSET_LOST', () => problem)
    }
  }

  /** Once the namesake is purged, the coordinator cannot tell which topic of that name the transaction has used. */
  async #abortInPurgedNamesake(): Promise<void> {
    const { cluster, count } = this.#scene
    const topic = await this.#createNamesake()
    if (topic === null) return
    count('transaction in a purged topic')
    const ledger = new PartitionLedger({ topic, index: 0 }, false)
    await this.#pause()
    await this.#producer.writeToBroker(ledger, cluster.partition(ledger)?.leader ?? -1)
    await deleteOnce(cluster, topic.id)
    await purge(this.#session, topic)
    await this.#producer.end('abort')
  }

  async #createNamesake(): Promise<TopicRef | null> {
    const { cluster, count } = this.#scene
    const { name, id } = this.#ref
    const assignment = cluster.image.retained.byId(id)?.topic.partitions.map(({ replicas }) => replicas) ?? []
    const namesake = await new Admin(this.#session).createTopic({ name, assignment }, [id]).catch(() => null)
    if (namesake !== null) count('re-create a deleted name')
    return namesake
  }

  /** Resolves with false if a fault has legitimately destroyed the last complete replica. */
  async #undelete(newName: string): Promise<boolean> {
    const { cluster, topic, oracle, has } = this.#scene
    const { id } = this.#ref
    while (cluster.image.topicById(id)?.name !== newName) {
      // A delayed request may have undeleted the topic under its other name.
      await deleteOnce(this.#scene.cluster, this.#ref.id)
      const retained = cluster.image.retained.byId(id)
      holds(retained !== undefined, 'LOST', () => `the deleted topic ${id} is not retained`)
      const replacedId = cluster.image.topicByName(newName)?.id
      const result = await undelete(this.#session, retained.topic, { newName, ...(replacedId && { replacedId }) })
      cluster.trace.add(`OPERATOR: undelete as ${newName.slice(0, 20)}: ${result}`)
      if (result === 'NONE') continue
      const mayBeLost = topic.partitions.some(ledger => ledger.isAbandoned || oracle.historyOf(ledger).endOffset === 0)
      if ((mayBeLost || has('disk-pressure')) && (await hasLostPartition(this.#session, retained.topic))) return false
      await cluster.sleep(300)
    }
    return true
  }

  /** Delays the next metadata commit, usually the undeletion, on its way to the group coordinator. */
  #delayUndeletionAtCoordinator(): void {
    const { cluster } = this.#scene
    let isDone = false
    cluster.loop.afterEach(() => {
      if (isDone) return
      const { controllerId } = cluster
      const { commitIndex = 0, lastIndex = 0 } = cluster.machines.get(controllerId ?? -1)?.running?.quorum.status ?? {}
      if (controllerId === null || commitIndex === lastIndex) return
      isDone = true
      const { leader = controllerId } = cluster.image.topicByName(OFFSETS_TOPIC)?.partitions[0] ?? {}
      blockDirection(this.#scene, controllerId, leader, 500)
    })
  }

  async #checkOffsets(): Promise<void> {
    const offsets = (await offsetsOf(this.#session, this.#group)).join()
    const problem = `after an undeletion, group ${this.#group} has "${offsets}"`
    holds(offsets === `${this.#ref.name}=${GROUP_OFFSET}`, 'LOST', () => problem)
  }

  /** The first cut after the undeletion must have the group's offset. */
  async #checkCut(): Promise<void> {
    const { cluster, plan, count } = this.#scene
    // A cut has the time of its broker's clock, which may be far ahead or behind. But the second cut from now is new.
    const sinceMs = this.#session.clock.wallMs() + plan.clockSkewMs
    const cutTimes = new Set<number>()
    const isTaken = (): boolean => {
      const cutMs = cluster.image.remote.store?.lastCutMs ?? 0
      return cutTimes.add(cutMs).size > 2 || cutMs > sinceMs
    }
    for (let left = 100; left > 0 && cluster.image.remote.store != null && !isTaken(); left--) await cluster.sleep(25)
    if (!isTaken()) return
    count('cut after an undeletion')
    const offsets = (
      await storedCuts(cluster.store, storeUrlOf(cluster)).at(-1)?.groupOffsets(this.#ref, this.#group)
    )?.join()
    holds(offsets === String(GROUP_OFFSET), 'BROKEN_CUT', () => `a cut has "${offsets}" for group ${this.#group}`)
  }

  #staleBroker(): string | null {
    const { cluster } = this.#scene
    const epochOf = (image: typeof cluster.image): number | undefined =>
      image.topicById(this.#ref.id)?.undeletions?.at(-1)?.leaderEpoch
    const isStale = [...cluster.machines.values()].some(
      ({ running }) => running !== null && epochOf(running.metadata.image) !== epochOf(cluster.image)
    )
    return isStale ? 'a broker has not learned of the undeletion' : null
  }

  #abandon(): void {
    const { topic, oracle, model, count } = this.#scene
    this.#scene.workload.endTransaction()
    count('deleted topic without a complete replica')
    for (const ledger of topic.partitions) ledger.isAbandoned = oracle.historyOf(ledger).isAbandoned = true
    model.topics.delete(this.#ref.id)
  }

  #pause(): Promise<void> {
    return this.#scene.cluster.sleep(this.#scene.random.pick(PAUSES_MS))
  }
}
