// Runs random admin operations in the background, and keeps the model up to date.
import { Admin, type Configs } from '../../../safety/admin.ts'
import { PartitionLedger } from '../../../safety/ledger.ts'
import { labelOf } from '../../../safety/session.ts'
import { holds } from '../../kit/violation.ts'
import { type Context, shuffled } from './context.ts'
import { replicationFactorOf, Setting, type TopicModel } from './model.ts'
import { drawTiering } from './store-faults.ts'
import { Tasks } from './tasks.ts'

const MIN_ISR = 'min.insync.replicas'
const BROKERS_MAX = 5
const PARTITIONS_MAX = 6
const NAME_LENGTH_MAX = 249

export class Operator {
  readonly #context: Context
  readonly #admin: Admin
  readonly #deletedIds: string[] = []
  readonly tasks = new Tasks()
  #topicCount = 0
  #isChangingDefault = false
  /** A broker is joining or leaving, until the cluster has healed. Nothing else is placed or deleted meanwhile. */
  isChangingMembers = false

  constructor(context: Context) {
    this.#context = context
    this.#admin = new Admin(context.cluster.session())
  }

  createTopic(): void {
    const { random, model } = this.#context
    if (this.isChangingMembers || model.partitions.length >= PARTITIONS_MAX) return
    const name = `t${++this.#topicCount}`
    this.#start('create topic', name, () =>
      this.#create(random.chance(0.05) ? name.padEnd(NAME_LENGTH_MAX, 'x') : name)
    )
  }

  /** `isRecreated`: a topic of the same name follows at once. */
  deleteTopic(topic: TopicModel, isRecreated: boolean): void {
    const { ref } = topic
    if (this.isChangingMembers) return
    this.#startOn(topic, isRecreated ? 're-create topic' : 'delete topic', '', async () => {
      for (const ledger of topic.partitions) ledger.isAbandoned = true
      const error = await this.#admin.deleteTopic(ref)
      holds(error === 'NONE', 'REJECTED', () => `the deletion of ${ref.name} is rejected with ${error}`)
      this.#context.model.topics.delete(ref.id)
      this.#deletedIds.push(ref.id)
      if (isRecreated) await this.#create(ref.name)
    })
  }

  addPartition(topic: TopicModel): void {
    const { cluster, model } = this.#context
    const [first] = topic.partitions
    const image = first && cluster.partition(first)
    if (first === undefined || image === undefined) return
    if (this.isChangingMembers || model.partitions.length >= PARTITIONS_MAX) return
    const replicas = this.#drawReplicas(replicationFactorOf(image))
    this.#startOn(topic, 'add partition', `on ${replicas.join()}`, async () => {
      const index = topic.partitions.length
      if ((await this.#admin.addPartition(topic.ref, index + 1, replicas)) !== 'NONE') return
      topic.partitions.push(new PartitionLedger({ topic: topic.ref, index }, first.isCompacted))
    })
  }

  /** A move, growth or shrink; for a partition that is being reassigned, a new target or a cancellation. */
  reassign(topic: TopicModel, ledger: PartitionLedger, wanted?: readonly number[]): void {
    const { cluster, random, model, has } = this.#context
    const { replicas = [], adding = [], removing = [] } = cluster.partition(ledger) ?? {}
    if (replicas.length === 0 || this.isChangingMembers) return
    const isMoving = adding.length + removing.length > 0
    const fewest = has('min-isr-above-rf') ? 1 : (topic.minIsr.latest ?? model.clusterMinIsr.latest ?? 1)
    const size = Math.max(fewest, replicas.length - adding.length + random.pick([-1, -1, 0, 0, 0, 1]))
    const isShrink = size < replicas.length && random.chance(0.5)
    const target = wanted ?? (isShrink ? shuffled(random, replicas).slice(0, size) : this.#drawReplicas(size))
    const isCancel = isMoving && random.chance(0.3)
    const kind = isCancel ? 'cancel reassignment' : isMoving ? 'retarget reassignment' : 'reassign'
    this.#startOn(topic, kind, `partition ${ledger.index} ${isCancel ? '' : `to ${target.join()}`}`, async () => {
      cluster.trace.add(`${kind}: ${await this.#admin.reassign(ledger, isCancel ? null : target)}`)
    })
  }

  electPreferred(topic: TopicModel, ledger: PartitionLedger): void {
    this.#startOn(topic, 'preferred election', `partition ${ledger.index}`, async () => {
      await this.#admin.elect(ledger)
    })
  }

  /** AlterConfigs with all that the operator has set before, and a new retention. */
  replaceConfigs(topic: TopicModel): void {
    const { latest } = topic.minIsr
    const retention = String(this.#context.random.between(1, 9) * 86_400_000)
    const configs = { ...topic.configs, 'retention.ms': retention, ...(latest !== null && { [MIN_ISR]: `${latest}` }) }
    this.#startOn(topic, 'AlterConfigs', 'retention.ms', async () => {
      await this.#admin.replaceConfigs(topic.ref, configs)
    })
  }

  setMinIsr(topic: TopicModel): void {
    const value = this.#drawMinIsr(topic.fewestReplicas)
    const send = async (): Promise<boolean> =>
      (await this.#admin.setConfig(topic.ref, MIN_ISR, value?.toString() ?? null)) === 'NONE'
    this.#startOn(topic, 'IncrementalAlterConfigs', `${MIN_ISR}=${value}`, () => topic.minIsr.change(value, send))
  }

  setClusterMinIsr(): void {
    const { model, cluster } = this.#context
    if (this.#isChangingDefault) return
    this.#isChangingDefault = true
    const sizes = [...cluster.image.topics()].flatMap(({ partitions }) => partitions.map(replicationFactorOf))
    const value = this.#drawMinIsr(Math.min(cluster.ids.length, ...sizes))
    const send = async (): Promise<boolean> =>
      (await this.#admin.setConfig(null, MIN_ISR, value?.toString() ?? null)) === 'NONE'
    this.#start('cluster-wide config', `${MIN_ISR}=${value}`, async () => {
      await model.clusterMinIsr.change(value, send)
      this.#isChangingDefault = false
    })
  }

  /** `onAcknowledged` runs at once, for a fault that follows. */
  deleteRecords(topic: TopicModel, ledger: PartitionLedger, onAcknowledged: () => void): void {
    const { cluster, random } = this.#context
    if (topic.configs['cleanup.policy'] === 'compact' || ledger.endOffset <= ledger.deletedBefore) return
    const offset = random.between(ledger.deletedBefore + 1, ledger.endOffset)
    this.#startOn(topic, 'DeleteRecords', `partition ${ledger.index} before ${offset}`, async () => {
      ledger.deletableBefore = Math.max(ledger.deletableBefore, offset)
      if (!(await this.#admin.deleteRecords(ledger, offset))) return
      cluster.trace.add(`DeleteRecords of ${labelOf(ledger)} is acknowledged`)
      ledger.deletedBefore = offset
      ledger.deletedInEpoch = cluster.partition(ledger)?.leaderEpoch ?? 0
      onAcknowledged()
    })
  }

  join(): void {
    const { cluster, count } = this.#context
    if (this.isChangingMembers || cluster.ids.length >= BROKERS_MAX) return
    this.isChangingMembers = true
    count('join')
    cluster.start(cluster.addMachine())
  }

  /** Repeats `streambus cluster leave` until it succeeds. No partition may lose a replica that has a place. */
  leave(id: number): void {
    const { cluster, model } = this.#context
    const all = [...cluster.image.topics()].flatMap(({ partitions }) => partitions)
    const isMoving = all.some(partition => replicationFactorOf(partition) < partition.replicas.length)
    if (this.isChangingMembers || cluster.ids.length < 2 || isMoving || this.tasks.problem() !== null) return
    this.isChangingMembers = true
    const sizes = model.partitions.map(ledger => [ledger, cluster.partition(ledger)?.replicas.length ?? 0] as const)
    this.#start('leave', `broker ${id}`, async () => {
      while (!(await cluster.leave(id))) await cluster.sleep(1_000)
      for (const [ledger, size] of sizes) {
        const replicas = cluster.partition(ledger)?.replicas ?? []
        const what = `${labelOf(ledger)} had ${size} replicas, and has ${replicas.join()} after broker ${id} has left`
        holds(replicas.length >= Math.min(size, cluster.ids.length), 'REPLICAS_DROPPED', () => what)
      }
    })
  }

  async #create(name: string): Promise<void> {
    const { cluster, random, model, plan, has } = this.#context
    const size = Math.min(cluster.ids.length, random.pick([1, 2, 2, 3, 3, 3, 3, 3, 4]))
    const assignment = Array.from({ length: random.pick([1, 1, 2]) }, () => this.#drawReplicas(size))
    const isCompacted = has('compaction') && random.chance(plan.hasStore ? 0.4 : 0.7)
    const minIsr = random.chance(0.3) ? this.#drawMinIsr(size) : null
    const configs: Configs = {
      'segment.bytes': random.pick(['1024', '1024', '4096']),
      ...(isCompacted && {
        'cleanup.policy': random.pick(['compact', 'compact,delete']),
        'delete.retention.ms': random.pick(['100', '400']),
        'min.cleanable.dirty.ratio': '0.01',
        'segment.ms': '400'
      }),
      ...(plan.hasStore && !isCompacted && random.chance(0.8) && drawTiering(random))
    }
    const all = { ...configs, ...(minIsr !== null && { [MIN_ISR]: String(minIsr) }) }
    cluster.trace.add(`new topic ${name}: ${JSON.stringify({ assignment, ...all })}`)
    const ref = await this.#admin.createTopic({ name, assignment, configs: all }, this.#deletedIds).catch(ifNoLeader)
    if (ref === null) return
    const partitions = assignment.map((_, index) => new PartitionLedger({ topic: ref, index }, isCompacted))
    const state = { minIsr: new Setting(minIsr), fewestReplicas: size, isBusy: false }
    model.topics.set(ref.id, { ref, configs, partitions, ...state })
  }

  /** Among the registered brokers, whether they are live or not. */
  #drawReplicas(size: number): number[] {
    const { cluster, random } = this.#context
    return shuffled(random, cluster.ids).slice(0, size)
  }

  #drawMinIsr(replicationFactor: number): number | null {
    const { random, has } = this.#context
    const value = random.pick([null, 1, 2, 2, 3])
    return value === null || has('min-isr-above-rf') ? value : Math.min(value, replicationFactor)
  }

  #startOn(topic: TopicModel, kind: string, details: string, run: () => Promise<void>): void {
    if (topic.isBusy) return
    topic.isBusy = true
    this.#start(kind, `${topic.ref.name.slice(0, 20)} ${details}`, async () => {
      await run()
      topic.isBusy = !this.#context.model.topics.has(topic.ref.id)
    })
  }

  #start(kind: string, details: string, run: () => Promise<void>): void {
    const { cluster, count } = this.#context
    count(kind)
    cluster.trace.add(`OPERATOR: ${kind} ${details}`)
    this.tasks.start(`${kind} ${details}`, run)
  }
}

/** A topic is rejected if all replicas of one of its partitions are fenced. */
function ifNoLeader(error: Error): null {
  if (!error.message.includes('INVALID_REPLICA_ASSIGNMENT')) throw error
  return null
}
