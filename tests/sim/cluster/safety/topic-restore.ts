// The feature `topic-restore`: restores a random backup while brokers and the restoring process crash, a second process
// runs the same restore or cancels it, and a client creates a topic with the same name.
import { commitOffsets, fetchCommitted } from '@streambus/client'
import { createTopicsApi, OFFSETS_TOPIC } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { WireError } from '@streambus/wire-client'
import { produce } from '../../../faults/safety/producers.ts'
import { type ReplicaView, readReplica } from '../../../faults/safety/read-replica.ts'
import { isRejection, labelOf, type PartitionRef, retrying, type Session } from '../../../faults/safety/session.ts'
import type { TopicImage } from '../../broker-parts.ts'
import type { Random } from '../../kit/random.ts'
import { holds } from '../../kit/violation.ts'
import { NoRestoreError, planTopicRestore, restoreTopics, TOPIC_RECOVERY_VERSION } from '../parts.ts'
import { type RandomLog, randomLog, SAVED_PRODUCER_IDS, sourceOf, targetOf } from '../random-backup.ts'
import type { Scene, Step } from './scene.ts'

const PAUSES_MS = [0, 3, 10, 30, 100, 300]
const GROUP = 'restored'
/** The errors with which another command, or the lack of a live broker, may end a restore. */
const EXPECTED_ERRORS = ['TOPIC_ALREADY_EXISTS', 'INVALID_REQUEST', 'INVALID_REPLICATION_FACTOR'] as const

export function topicRestoreSteps(scene: Scene): Step[] {
  const { cluster, operator } = scene
  let restore: SimulatedRestore | null = null
  const step = async (): Promise<void> => {
    if (operator.isChangingMembers || cluster.image.protocolVersion < TOPIC_RECOVERY_VERSION) return
    if (restore === null || restore.isDone) restore = new SimulatedRestore(scene)
    await restore.crashBroker()
  }
  return [[5, 'topic-restore', step]]
}

class SimulatedRestore {
  readonly #scene: Scene
  readonly #random: Random
  readonly #name: string
  readonly #logs: readonly RandomLog[]
  readonly #client: Session
  readonly #hasGroup: boolean
  readonly #replicationFactor: number
  isDone = false

  constructor(scene: Scene) {
    const { cluster, operator, count } = scene
    this.#scene = scene
    this.#name = `r${cluster.loop.eventCount}`
    this.#random = cluster.random.fork(this.#name)
    this.#client = cluster.session()
    const beforeRead = (): Promise<void> => cluster.sleep(this.#random.pick([0, 0, 0, 20]))
    this.#logs = Array.from({ length: this.#random.between(1, 2) }, () => randomLog(this.#random, { beforeRead }))
    this.#hasGroup = cluster.image.topicByName(OFFSETS_TOPIC) !== undefined
    this.#replicationFactor = Math.min(this.#random.pick([1, 2, 3, 3]), cluster.ids.length)
    count('restore topic')
    cluster.trace.add(`OPERATOR: restore topic ${this.#name}`)
    operator.tasks.start(`restore topic ${this.#name}`, () => this.#play())
  }

  /** Restarts the controller, or a replica of the topic, at a random step of the restore. */
  async crashBroker(): Promise<void> {
    const { cluster, processes } = this.#scene
    await this.#pause()
    const replicas = this.#topic?.partitions.flatMap(each => [each.leader, ...each.replicas]) ?? []
    const id = this.#random.pick([-1, cluster.controllerId ?? -1, ...replicas])
    if (!cluster.machines.has(id)) return
    await processes.stop([id])
    if (this.#random.chance(0.8)) await processes.startAndWait(id)
  }

  get #topic(): TopicImage | undefined {
    return this.#scene.cluster.image.topicByName(this.#name)
  }

  #pause(): Promise<void> {
    return this.#scene.cluster.sleep(this.#random.between(0, this.#random.pick(PAUSES_MS) * 2))
  }

  async #waitForTopic(): Promise<void> {
    for (let left = 20; left > 0 && this.#topic === undefined; left--) await this.#scene.cluster.sleep(10)
  }

  async #play(): Promise<void> {
    const { cluster, count } = this.#scene
    const rivals = [() => this.#restore(false), () => this.#cancel(), () => this.#createSameName(), () => this.#probe()]
    if (this.#random.chance(0.5)) await this.#deletePredecessor()
    for (let faultsLeft = this.#random.between(0, 3); ; faultsLeft--) {
      const rival = faultsLeft > 0 ? this.#random.pick(rivals) : () => this.#probe()
      await Promise.all([this.#restore(faultsLeft > 0 && this.#random.chance(0.6)), this.#pause().then(rival)])
      const topic = this.#topic
      if (topic === undefined || topic.restoreId !== undefined) continue
      const isRestored = topic.configs.has('segment.bytes')
      if (isRestored) await this.#verify(topic)
      await cluster.admin.deleteTopic(topic)
      if (isRestored) break
    }
    count('restored topics')
    this.isDone = true
  }

  /** The usual case: the name belonged to a topic with group offsets, which may still be retained for an undelete. */
  async #deletePredecessor(): Promise<void> {
    await this.#createSameName()
    const topic = this.#topic
    if (topic === undefined) return
    const offsets = [{ topic: this.#name, partition: 0, offset: 99 }]
    if (this.#hasGroup) await retrying(this.#client, () => commitOffsets(this.#client.client, GROUP, offsets))
    await this.#scene.cluster.admin.deleteTopic(topic)
    this.#scene.count('restore a deleted topic')
  }

  /** Runs the restore in a process of its own. */
  async #restore(isKilled: boolean): Promise<void> {
    const { cluster, count } = this.#scene
    const session = cluster.session()
    const target = targetOf(cluster, session)
    const group = { groupId: GROUP, isShareGroup: false, topic: 'saved', partition: 0, offset: 3, metadata: '' }
    const run = async (): Promise<void> => {
      const options = { names: ['saved'], as: this.#name, replicationFactor: this.#replicationFactor }
      const plans = await planTopicRestore(sourceOf('saved', this.#logs), target, options)
      await restoreTopics(
        plans.map(plan => ({ ...plan, offsets: this.#hasGroup ? [group] : [] })),
        target,
        () => {}
      )
      holds(this.#topic?.restoreId === undefined, 'LOST', () => `${this.#name} is hidden after its restore`)
    }
    const result = run().catch((error: unknown) => this.#onError(error))
    await (isKilled ? Promise.race([result, this.#pause().then(() => count('kill a restore'))]) : result)
    session.end('kill')
  }

  async #cancel(): Promise<void> {
    await this.#waitForTopic()
    const cancellation = targetOf(this.#scene.cluster).cancel(this.#name)
    await cancellation.then(
      () => this.#scene.count('cancel a restore'),
      (error: unknown) => this.#onError(error)
    )
    if (this.#random.chance(0.5)) await this.#createSameName()
  }

  async #createSameName(): Promise<void> {
    const topics = [{ name: this.#name, numPartitions: 1, replicationFactor: -1, assignments: [], configs: [] }]
    await retrying(this.#client, () => this.#client.client.sendToAny(createTopicsApi, { topics, timeoutMs: 1_000 }))
  }

  async #onError(error: unknown): Promise<void> {
    if (!(error instanceof WireError || error instanceof NoRestoreError || isRejection(error, ...EXPECTED_ERRORS)))
      throw error
    this.#scene.cluster.trace.add(`the restore of ${this.#name} fails: ${error.message}`)
    await this.#scene.cluster.sleep(200)
  }

  /** A client that knows the topic's id and leader can neither list nor read it. */
  async #probe(): Promise<void> {
    const { client } = this.#client
    await this.#waitForTopic()
    const topic = this.#topic
    if (topic === undefined) return
    const metadata = await client.metadata(null).catch(() => null)
    const leader = client.node(topic.partitions[0]?.leader ?? -1)
    const view = await leader.then(connection => readReplica(connection, { topic, index: 0 })).catch(() => null)
    const isServed = view !== null && (view.problem === null || view.endOffset > 0)
    const isSeen = isServed || metadata?.topics.some(({ topicId }) => topicId === topic.id) === true
    const isHidden = this.#scene.cluster.image.topicById(topic.id)?.restoreId !== undefined
    holds(!(isSeen && isHidden), 'NOT_HIDDEN', () => `a client sees ${this.#name} during its restore`)
  }

  async #verify(topic: TopicImage): Promise<void> {
    for (const [index, log] of this.#logs.entries()) await this.#verifyPartition({ topic, index }, log)
    if (!this.#hasGroup) return
    const [group] = await retrying(this.#client, () => fetchCommitted(this.#client.client, [GROUP]))
    const offset = group?.offsets.find(each => each.topic === this.#name)?.offset
    holds(
      offset === 3 || this.#scene.oracle.fault !== null,
      'LOST',
      () => `the group has offset ${offset} in ${this.#name}`
    )
  }

  async #verifyPartition(partition: PartitionRef, log: RandomLog): Promise<void> {
    const history = this.#scene.oracle.historyOf(partition)
    const expectEqual = (what: string, actual: string | number, expected: string | number): void => {
      const problem = `the restored ${labelOf(partition)} has ${what} ${actual}, not ${expected}`
      holds(history.isAbandoned || actual === expected, 'RESTORE_DIFFERS', () => problem)
    }
    expectEqual('the committed end', history.endOffset, log.restoredEnd)
    const { records, startOffset } = await retrying(this.#client, () => this.#read(partition, log.restoredEnd))
    expectEqual('the start', startOffset, log.startOffset)
    const expectedRecords = log.committedOffsets.map(offset => `${offset}=${offset}`).join()
    expectEqual('the records', records.map(({ offset, value }) => `${offset}=${value}`).join(), expectedRecords)
    const builder = new RecordBatchBuilder().append({ key: null, value: null, timestamp: this.#client.clock.wallMs() })
    const batch = builder.build({
      producerId: this.#random.pick(SAVED_PRODUCER_IDS),
      producerEpoch: 0,
      baseSequence: 0
    })
    const { error, baseOffset } = await retrying(this.#client, () =>
      produce(this.#client, partition, { records: batch, transactionalId: null })
    )
    expectEqual("for a live producer's write", `${error} at ${baseOffset}`, `NONE at ${log.restoredEnd}`)
  }

  async #read(partition: PartitionRef, endOffset: number): Promise<ReplicaView> {
    const { leader = -1, leaderEpoch = -1 } = this.#scene.cluster.partition(partition) ?? {}
    const view = await readReplica(await this.#client.client.node(leader), partition, { leaderEpoch })
    if (view.problem !== null || view.endOffset < endOffset) throw new Error('the leader is not ready')
    return view
  }
}
