// Runs random admin operations in the background, and keeps the model up to date.
import { KEEP_JOBS_SETTING } from '@streambus/protocol'
import { BATCH_LIMIT } from '../../../faults/queues/groups.ts'
import { Admin, type BalanceChange, type Configs } from '../../../faults/safety/admin.ts'
import { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { isRejection, labelOf, type TopicRef } from '../../../faults/safety/session.ts'
import { shuffled } from '../../kit/random.ts'
import { holds } from '../../kit/violation.ts'
import { clusterReassign, LATEST_VERSION, metadataLevelOf } from '../parts.ts'
import { BALANCE_SWITCH } from './balance-checks.ts'
import type { Context } from './context.ts'
import { replicationFactorOf, Setting, type TopicModel } from './model.ts'
import { Protection } from './protection.ts'
import { drawTiering } from './store-faults.ts'
import { Tasks } from './tasks.ts'

const MIN_ISR = 'min.insync.replicas'
const BROKERS_MAX = 5
const PARTITIONS_MAX = 6
/** The balancer needs more partitions, or it has no choice of moves. */
const BALANCED_PARTITIONS_MAX = 12
const NAME_LENGTH_MAX = 249
const OVERLAPPING_MAX = 3

export class Operator {
  readonly #context: Context
  readonly #admin: Admin
  readonly #protection: Protection
  readonly #deletedIds: string[] = []
  readonly tasks = new Tasks()
  #topicCount = 0
  #isChangingDefault = false
  /** True from a broker's join or leave until the cluster has healed. Suspends other placements and deletions. */
  isChangingMembers = false

  constructor(context: Context) {
    this.#context = context
    this.#admin = new Admin(context.cluster.session())
    this.#protection = new Protection(context, this.#admin)
  }

  createTopic(): void {
    const { random, plan } = this.#context
    if (!this.#mayAddPartitions) return
    const name = `${plan.topicPrefix}${++this.#topicCount}`
    this.#start('create topic', name, () =>
      this.#create(random.chance(0.05) ? name.padEnd(NAME_LENGTH_MAX, 'x') : name)
    )
  }

  /** With `isRecreated`, a topic of the same name is created right afterwards. */
  deleteTopic(topic: TopicModel, isRecreated: boolean): void {
    const { ref } = topic
    if (this.isChangingMembers || topic.running.size > 0) return
    this.#startAlone(topic, isRecreated ? 're-create topic' : 'delete topic', '', async () => {
      topic.isDeleted = true
      for (const ledger of topic.partitions)
        ledger.isAbandoned = this.#context.oracle.historyOf(ledger).isAbandoned = true
      const error = await this.#protection.deleteTopic(ref)
      holds(error === 'NONE', 'REJECTED', () => `the deletion of ${ref.name} is rejected with ${error}`)
      this.#context.model.topics.delete(ref.id)
      this.#deletedIds.push(ref.id)
      if (isRecreated) await this.#create(ref.name)
    })
  }

  addPartition(topic: TopicModel, leader?: number): void {
    const { cluster, model } = this.#context
    const [first] = topic.partitions
    const image = first && cluster.partition(first)
    if (first === undefined || image === undefined) return
    if (!this.#mayAddPartitions) return
    const replicas = this.#drawReplicas(replicationFactorOf(image), leader)
    this.#startAlone(topic, 'add partition', `on ${replicas.join()}`, async () => {
      const index = topic.partitions.length
      if ((await this.#admin.addPartition(topic.ref, index + 1, replicas)) !== 'NONE') return
      const ledger = new PartitionLedger({ topic: topic.ref, index }, first.isCompacted)
      if ('retention.bytes' in topic.configs) ledger.deletableBefore = Number.POSITIVE_INFINITY
      topic.partitions.push(ledger)
      model.balance.assignedExplicitly(ledger)
    })
  }

  /** Moves, adds or removes replicas. A reassignment in progress gets a new target, or is cancelled. */
  reassign(topic: TopicModel, ledger: PartitionLedger, wanted?: readonly number[]): void {
    const { cluster, random } = this.#context
    const { replicas = [], adding = [], removing = [] } = cluster.partition(ledger) ?? {}
    if (replicas.length === 0 || this.isChangingMembers) return
    const isMoving = adding.length + removing.length > 0
    const size = Math.max(1, replicas.length - adding.length + random.pick([-1, -1, 0, 0, 0, 1]))
    const isShrink = size < replicas.length && random.chance(0.5)
    const target = wanted ?? (isShrink ? shuffled(random, replicas).slice(0, size) : this.#drawReplicas(size))
    const isCancel = isMoving && random.chance(0.3)
    const kind = isCancel ? 'cancel reassignment' : isMoving ? 'retarget reassignment' : 'reassign'
    this.#startOn(topic, kind, `partition ${ledger.index} ${isCancel ? '' : `to ${target.join()}`}`, async () => {
      cluster.trace.add(`${kind}: ${await this.#reassign(ledger, isCancel ? null : target)}`)
    })
  }

  /** Runs `streambus cluster reassign --brokers`, which must also pin the partitions that are already in place. */
  assignTopic(topic: TopicModel): void {
    const { cluster, random, plan } = this.#context
    if (this.isChangingMembers || plan.version !== null) return
    const brokers = this.#drawReplicas(topic.fewestReplicas + random.below(2)).join()
    const ledgers = [...topic.partitions]
    this.#startOn(topic, 'assign topic', `to ${brokers}`, async () => {
      const pin = this.#beginAssignment(topic.ref, ledgers)
      if (await cluster.runCommand(clusterReassign, [topic.ref.name], { brokers })) pin()
    })
  }

  /** Removes the replica on `id` and adds it back. The broker may apply both at once, or delete its log in between. */
  removeAndAdd(topic: TopicModel, ledger: PartitionLedger, id: number): void {
    const { cluster, random } = this.#context
    const { replicas = [] } = cluster.partition(ledger) ?? {}
    const others = replicas.filter(each => each !== id)
    if (others.length === 0 || this.isChangingMembers) return
    const pauseMs = random.pick([0, 0, 100])
    this.#startOn(topic, 'remove and add a replica', `partition ${ledger.index} on ${id}`, async () => {
      await this.#reassign(ledger, others)
      await cluster.sleep(pauseMs)
      await this.#reassign(ledger, replicas)
    })
  }

  moveReplica(topic: TopicModel, ledger: PartitionLedger, id: number): void {
    const { cluster } = this.#context
    const machine = cluster.machine(id)
    const { path } = machine.running?.partitions.find(topic.ref.name, ledger.index)?.directory ?? {}
    const other = machine.logDirs.find(each => each !== path) as string
    const details = `partition ${ledger.index} on ${id} to ${other}`
    this.#startOn(topic, 'move to another log directory', details, () => this.#admin.moveReplica(ledger, id, other))
  }

  elect(topic: TopicModel, ledger: PartitionLedger, type: 'preferred' | 'unclean'): void {
    const { cluster, oracle } = this.#context
    this.#startOn(topic, `${type} election`, `partition ${ledger.index}`, async () => {
      oracle.historyOf(ledger).isUncleanAllowed ||= type === 'unclean'
      cluster.trace.add(`${type} election: ${await this.#admin.elect(ledger, type)}`)
    })
  }

  protect(topic: TopicModel): void {
    this.#startAlone(topic, 'protect topic', '', () => this.#protection.protectAndCheck(topic))
  }

  raiseVersion(): void {
    const { cluster } = this.#context
    if (cluster.image.protocolVersion === LATEST_VERSION) return
    this.#start('raise metadata.version', '', async () => {
      cluster.trace.add(`metadata.version: ${await this.#admin.raiseMetadataVersion(metadataLevelOf(LATEST_VERSION))}`)
    })
  }

  /** From now on, retention deletes whatever is committed. */
  setRetention(topic: TopicModel): void {
    if (topic.configs['cleanup.policy'] === 'compact') return
    this.#setConfig(topic, 'retention.bytes', '1', () => {
      for (const ledger of topic.partitions) ledger.deletableBefore = Number.POSITIVE_INFINITY
    })
  }

  setFlushPolicy(topic: TopicModel): void {
    if (this.#context.plan.mayLoseUnflushed)
      this.#setConfig(topic, 'flush.policy', topic.configs['flush.policy'] === 'os' ? 'synced' : 'os')
  }

  /** Leaves the topic out of the backup, or includes it again. */
  toggleBackup(topic: TopicModel): void {
    const name = 'streambus.backup.enable'
    if (this.#context.plan.version === null) this.#setConfig(topic, name, String(topic.configs[name] === 'false'))
  }

  #setConfig(topic: TopicModel, name: string, value: string, onSent = (): void => {}): void {
    this.#startAlone(topic, `set ${name}`, value, async () => {
      topic.configs = { ...topic.configs, [name]: value }
      onSent()
      await this.#admin.setConfig(topic.ref, name, value)
    })
  }

  /** Sends AlterConfigs with all previous settings and a new `retention.ms`. */
  replaceConfigs(topic: TopicModel): void {
    const { latest } = topic.minIsr
    const retention = String(this.#context.random.between(1, 9) * 86_400_000)
    const configs = { ...topic.configs, 'retention.ms': retention, ...(latest !== null && { [MIN_ISR]: `${latest}` }) }
    this.#startAlone(topic, 'AlterConfigs', 'retention.ms', async () => {
      await this.#admin.replaceConfigs(topic.ref, configs)
    })
  }

  setMinIsr(topic: TopicModel): void {
    const value = this.#drawMinIsr()
    const send = async (): Promise<boolean> =>
      (await this.#admin.setConfig(topic.ref, MIN_ISR, value?.toString() ?? null)) === 'NONE'
    this.#startAlone(topic, 'IncrementalAlterConfigs', `${MIN_ISR}=${value}`, () => topic.minIsr.change(value, send))
  }

  setClusterMinIsr(): void {
    const { model } = this.#context
    if (this.#isChangingDefault) return
    this.#isChangingDefault = true
    const value = this.#drawMinIsr()
    const send = async (): Promise<boolean> =>
      (await this.#admin.setConfig(null, MIN_ISR, value?.toString() ?? null)) === 'NONE'
    this.#start('cluster-wide config', `${MIN_ISR}=${value}`, async () => {
      await model.clusterMinIsr.change(value, send)
      this.#isChangingDefault = false
    })
  }

  /** Usually empties the log, which leaves it without a leader epoch; or deletes up to a lagging replica's end. */
  deleteRecords(topic: TopicModel, ledger: PartitionLedger, before?: number | 'partial'): void {
    const { cluster, random, oracle } = this.#context
    const history = oracle.historyOf(ledger)
    const { endOffset, uncleanEpoch } = history
    if (endOffset === 0) return
    if (topic.configs['cleanup.policy'] === 'compact') {
      return this.#startOn(topic, 'DeleteRecords', `compacted partition ${ledger.index}`, async () => {
        const isDeleted = await this.#admin.deleteRecords(ledger, endOffset)
        holds(!isDeleted, 'LOST', () => `DeleteRecords has emptied the compacted partition ${labelOf(ledger)}`)
      })
    }
    const ends = history.image.replicas.map(id => history.stateOf(id).endOffset)
    const behind = ends.filter(end => end > 0 && end < endOffset)
    const partial = random.between(1, endOffset)
    const offsets = [endOffset, endOffset, endOffset, partial, ...behind, ...behind]
    const offset = before === 'partial' ? partial : (before ?? random.pick(offsets))
    this.#startOn(topic, 'DeleteRecords', `partition ${ledger.index} before ${offset}`, async () => {
      ledger.deletableBefore = Math.max(ledger.deletableBefore, offset)
      const { deposedLeaders } = history
      const endDeletion = history.beginDeletion(offset)
      if (!(await this.#admin.deleteRecords(ledger, offset))) return
      endDeletion()
      cluster.trace.add(`DeleteRecords of ${labelOf(ledger)} is acknowledged`)
      if (deposedLeaders.some(({ startOffset }) => startOffset >= offset)) return
      if (history.uncleanEpoch !== uncleanEpoch || offset <= history.deletedBefore) return
      ledger.deletedBefore = history.deletedBefore = offset
      ledger.deletedInEpoch = history.image.leaderEpoch
      history.check()
    })
  }

  /** Starts a new broker, and returns its id. Returns null at BROKERS_MAX, and during a decommission. */
  join(): number | null {
    const { cluster, count } = this.#context
    if (cluster.ids.length >= BROKERS_MAX || this.#isDecommissioning) return null
    this.isChangingMembers = true
    count('join')
    const id = cluster.addMachine()
    cluster.start(id)
    return id
  }

  /** Retries `streambus cluster leave` until it succeeds. No replica may be dropped if another broker could host it. */
  leave(id: number): void {
    const { cluster, model } = this.#context
    const all = [...cluster.image.topics()].flatMap(({ partitions }) => partitions)
    const isMoving = all.some(partition => replicationFactorOf(partition) < partition.replicas.length)
    // With another broker marked as leaving, too few might remain for the replication factors.
    if (cluster.image.balance.leavingIds.some(other => other !== id)) return
    if (this.isChangingMembers || cluster.ids.length < 2 || isMoving || this.tasks.problem() !== null) return
    this.isChangingMembers = true
    const sizes = model.partitions.map(ledger => [ledger, cluster.partition(ledger)?.replicas.length ?? 0] as const)
    const wasDown = new Set<number>()
    cluster.loop.afterEach(() => {
      if (!cluster.machines.has(id)) return
      for (const { nodeId, isFenced } of cluster.image.brokers.values()) if (isFenced) wasDown.add(nodeId)
    })
    this.#start('leave', `broker ${id}`, async () => {
      while (!(await cluster.leave(id))) await cluster.sleep(1_000)
      // The replicas of a broker that is down move only to live brokers, so that several dead brokers can be removed.
      const targets = cluster.ids.filter(other => !wasDown.has(id) || !wasDown.has(other))
      for (const [ledger, size] of sizes.filter(([{ topic }]) => cluster.image.topicById(topic.id))) {
        const replicas = cluster.partition(ledger)?.replicas ?? []
        const what = `${labelOf(ledger)} had ${size} replicas, and has ${replicas.join()} after broker ${id} has left`
        holds(replicas.length >= Math.min(size, targets.length), 'REPLICAS_DROPPED', () => what)
      }
    })
  }

  setBalancing(isEnabled: boolean): void {
    this.#start(isEnabled ? 'resume balancing' : 'pause balancing', '', async () => {
      await this.#admin.setConfig(null, BALANCE_SWITCH, String(isEnabled))
    })
  }

  /** Null unpins all topics. */
  unpin(topic: TopicModel | null): void {
    const { balance } = this.#context.model
    balance.isRoundRequested = balance.isUnpinning = true
    for (const [ledger, isPinned] of balance.pins)
      if (isPinned && (topic === null || ledger.topic.name === topic.ref.name)) balance.pins.delete(ledger)
    this.#alterBalance('unpin', { unpinnedTopics: topic && [topic.ref.name] })
  }

  /** Marks a broker as leaving, so that the controller moves its replicas. Unlike `leave`, it keeps the broker. */
  drain(id: number): void {
    this.#alterBalance('drain', { leavingBrokers: [id] })
  }

  cancelDrains(): void {
    const { cluster, model } = this.#context
    const stayingBrokers = cluster.image.balance.leavingIds.filter(id => cluster.machines.get(id)?.isLeaving === false)
    if (stayingBrokers.length === 0) return
    model.balance.isRoundRequested = true
    this.#alterBalance('cancel drain', { stayingBrokers })
  }

  #alterBalance(kind: string, change: BalanceChange): void {
    if (this.#isDecommissioning) return
    this.#start(kind, JSON.stringify(change), async () => {
      this.#context.cluster.trace.add(`${kind}: ${await this.#admin.alterBalance(change)}`)
    })
  }

  get #isDecommissioning(): boolean {
    return [...this.#context.cluster.machines.values()].some(({ isLeaving }) => isLeaving)
  }

  get #mayAddPartitions(): boolean {
    const { model, has } = this.#context
    const partitionsMax = has('balance') ? BALANCED_PARTITIONS_MAX : PARTITIONS_MAX
    return !this.isChangingMembers && model.partitions.length < partitionsMax
  }

  async #reassign(ledger: PartitionLedger, replicas: readonly number[] | null): Promise<string> {
    const pin = this.#beginAssignment(ledger.topic, [ledger])
    const error = await this.#admin.reassign(ledger, replicas)
    if (error === 'NONE' && replicas !== null) pin()
    return error
  }

  /** Call the result if the request succeeds. While the topic is deleted, the request reaches another of its name. */
  #beginAssignment(topic: TopicRef, ledgers: readonly PartitionLedger[]): () => void {
    const { cluster, model } = this.#context
    const before = cluster.image.topicById(topic.id)
    for (const ledger of ledgers) model.balance.assignmentRequested(ledger)
    return () => {
      const after = cluster.image.topicById(topic.id)
      if (before === undefined || after === undefined || after.undeletions?.length !== before.undeletions?.length)
        return
      for (const ledger of ledgers) model.balance.assignedExplicitly(ledger)
    }
  }

  async #create(name: string): Promise<void> {
    const { cluster, random, model, plan, has } = this.#context
    // A sole replica with `flush.policy=os` commits a transaction marker during its append.
    const commitsOnAppend = plan.mayLoseUnflushed && has('transactions') && random.fork(`topic ${name}`).chance(0.4)
    const size = Math.min(commitsOnAppend ? 1 : cluster.ids.length, random.pick([1, 2, 2, 2, 3, 3, 3, 3, 3, 3, 4]))
    const first = this.#drawReplicas(size)
    // Partitions with the same leader share their followers' fetch sessions.
    const explicit = [
      first,
      ...(has('disk-pressure') ? [first] : random.pick([[], [], [], [first], [this.#drawReplicas(size)]]))
    ]
    const isCompacted = has('compaction')
    // A leader must apply its topic's cleanup policy even if it has none of the other partitions.
    if (isCompacted && has('delete-records')) {
      const others = cluster.ids.filter(id => !first.includes(id))
      if (others.length > 0) explicit.push([...others, ...first].slice(0, size))
    }
    const isExplicit = !has('balance') || random.chance(0.25)
    const numPartitions = isExplicit ? explicit.length : random.between(1, 5)
    const assignment = isExplicit ? explicit : { numPartitions, replicationFactor: size }
    const minIsr = random.chance(0.3) ? this.#drawMinIsr() : null
    // With `bandwidth`, one segment holds all the bulk data. With `throttle`, a segment holds one bulk batch.
    const segmentBytes = has('bandwidth') ? '65536' : has('throttle') ? '9000' : random.pick(['1024', '1024', '4096'])
    // Without a share group no job is finished, so the topic must keep its expired records, even on a full disk.
    const mayBeBacklog = has('disk-pressure') && !has('share-groups') && !has('restore') && plan.version === null
    const configs: Configs = {
      'segment.bytes': segmentBytes,
      ...(mayBeBacklog && random.chance(0.5) && { [KEEP_JOBS_SETTING]: 'true', 'retention.ms': '100' }),
      ...(plan.hasTightQueueLimits && BATCH_LIMIT),
      ...(has('unclean') && random.chance(0.25) && { 'unclean.leader.election.enable': 'true' }),
      ...(plan.mayLoseUnflushed && (random.chance(0.5) || commitsOnAppend) && { 'flush.policy': 'os' }),
      ...(isCompacted && {
        'cleanup.policy': random.pick(['compact', 'compact,delete']),
        'delete.retention.ms': random.pick(['100', '400']),
        'min.cleanable.dirty.ratio': '0.01',
        'segment.ms': '400'
      }),
      ...(has('restore') && plan.version === null && !isCompacted && random.chance(0.8) && drawTiering(random))
    }
    const all = { ...configs, ...(minIsr !== null && { [MIN_ISR]: String(minIsr) }) }
    cluster.trace.add(`new topic ${name}: ${JSON.stringify({ assignment, ...all })}`)
    const ref = await this.#admin
      .createTopic({ name, assignment, configs: all }, this.#deletedIds)
      .catch(ignoreInvalidAssignment)
    if (ref === null) return
    const partitions = Array.from(
      { length: numPartitions },
      (_, index) => new PartitionLedger({ topic: ref, index }, isCompacted)
    )
    for (const ledger of partitions) {
      if (isExplicit) model.balance.assignedExplicitly(ledger)
      else if (plan.version === null) model.balance.pins.set(ledger, false)
    }
    const state = { minIsr: new Setting(minIsr), fewestReplicas: size, running: new Set<never>(), isDeleted: false }
    model.topics.set(ref.id, { ref, configs, partitions, ...state })
  }

  /** Picks random registered brokers, live or not. */
  #drawReplicas(size: number, leader?: number): number[] {
    const { cluster, random } = this.#context
    const ids = shuffled(random, cluster.ids)
    return [...ids.filter(id => id === leader), ...ids.filter(id => id !== leader)].slice(0, size)
  }

  #drawMinIsr(): number | null {
    return this.#context.random.pick([null, 1, 1, 2, 2, 3])
  }

  #startOn(topic: TopicModel, kind: string, details: string, run: () => Promise<void>): void {
    this.#run(topic, { kind, details, isExclusive: false }, run)
  }

  /** Skips a workload's own topics, whose settings and partitions only the workload may change. */
  #startAlone(topic: TopicModel, kind: string, details: string, run: () => Promise<void>): void {
    if (!this.#context.model.topics.has(topic.ref.id)) return
    if (![...topic.running].some(({ isExclusive }) => isExclusive))
      this.#run(topic, { kind, details, isExclusive: true }, run)
  }

  #run(
    topic: TopicModel,
    operation: { kind: string; details: string; isExclusive: boolean },
    run: () => Promise<void>
  ): void {
    if (topic.isDeleted || topic.running.size >= OVERLAPPING_MAX) return
    topic.running.add(operation)
    this.#start(operation.kind, `${topic.ref.name.slice(0, 20)} ${operation.details}`, async () => {
      await run()
      topic.running.delete(operation)
    })
  }

  #start(kind: string, details: string, run: () => Promise<void>): void {
    const { cluster, count } = this.#context
    count(kind)
    cluster.trace.add(`OPERATOR: ${kind} ${details}`)
    this.tasks.start(`${kind} ${details}`, run)
  }
}

/** Topic creation is rejected if all replicas of a partition are fenced, or if one is on a leaving broker. */
function ignoreInvalidAssignment(error: Error): null {
  if (!isRejection(error, 'INVALID_REPLICA_ASSIGNMENT', 'INVALID_REPLICATION_FACTOR')) throw error
  return null
}
