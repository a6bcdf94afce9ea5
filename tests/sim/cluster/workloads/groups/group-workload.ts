// The workloads `groups` and `exactly-once`: a consumer group reads all topics of the model. Its members crash, stall,
// become zombies, and change their protocol and subscription.
import { findCoordinator } from '@streambus/client'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '@streambus/protocol'
import type { PartitionLedger } from '../../../../faults/safety/ledger.ts'
import { initProducerId, type ProducerId, TransactionalProducer } from '../../../../faults/safety/producers.ts'
import { labelOf, retrying } from '../../../../faults/safety/session.ts'
import { probeLeader } from '../../../../faults/safety/verify-replica.ts'
import type { Random } from '../../../kit/random.ts'
import { holds } from '../../../kit/violation.ts'
import type { Context } from '../../safety/context.ts'
import type { ClientProcess } from '../../sim-cluster.ts'
import type { FateSources } from '../fates/fate-checks.ts'
import { drawFaultMs, stallClient, type Workload } from '../workload.ts'
import { ClassicMembership } from './classic-membership.ts'
import { Consumer } from './consumer.ts'
import { ConsumerMembership } from './consumer-membership.ts'
import { GroupAdmin } from './group-admin.ts'
import { GroupHistory } from './group-history.ts'
import type { Membership } from './membership.ts'
import { Processed } from './processed.ts'

const TRANSACTION_TIMEOUT_MS = 3_000
const RESTART_MS = 300
/** The place of a dynamic member that joins for a while, and is not restarted. */
const NO_PLACE = Number.POSITIVE_INFINITY

interface Member {
  /** A restarted process takes the place of its predecessor, with its instance id and maybe its transactional id. */
  readonly place: number
  readonly process: ClientProcess
  readonly membership: Membership
  readonly consumer: Consumer
  readonly consuming: Promise<void>
}

export class GroupWorkload implements Workload {
  readonly topicNames: readonly string[]
  readonly fates: FateSources
  readonly #context: Context
  readonly #random: Random
  readonly #plan: ReturnType<typeof drawPlan> & { readonly skips: boolean }
  readonly #history: GroupHistory
  readonly #processed: Processed
  readonly #admin: GroupAdmin
  readonly #members = new Set<Member>()
  /** Each producer id and epoch that InitProducerId has returned. */
  readonly #producerEpochs = new Set<string>()
  #isRunning = false
  #isCalm = false

  constructor(context: Context, random: Random, isTransactional: boolean) {
    this.topicNames = isTransactional ? [OFFSETS_TOPIC, TRANSACTIONS_TOPIC] : [OFFSETS_TOPIC]
    this.#context = context
    this.#random = random
    const skips = context.has('fates') && random.fork('skips').chance(0.5)
    this.#plan = { ...drawPlan(random, isTransactional ? context.plan.processorVersion : null), skips }
    this.#history = new GroupHistory(
      context,
      isTransactional ? 'processors' : 'readers',
      this.#plan.protocol === 'mixed'
    )
    this.#processed = new Processed(context, this.#history, this.#plan.hasTopicIds)
    this.fates = { groups: [this.#processed.fates] }
    this.#admin = new GroupAdmin(context, this.#history)
    context.cluster.trace.add(`${this.#history.groupId}: ${JSON.stringify(this.#plan)}`)
  }

  async start(): Promise<void> {
    const { cluster } = this.#context
    const session = cluster.session()
    // Internal topics are created now, so that they have all the replicas that they should.
    await retrying(session, () => findCoordinator(session.client, 'setup'))
    if (this.#plan.transactionVersion !== null) await initProducerId(session, 'setup')
    this.#isRunning = true
    this.#isCalm = false
    for (let place = 0; place < this.#plan.size; place++) this.#startMember(place)
    await cluster.sleep(this.#random.pick([100, 1_000]))
  }

  async disturb(): Promise<void> {
    const { model, count } = this.#context
    const random = this.#random
    if (this.#members.size === 0) return
    const member = random.pick([...this.#members])
    const events: Record<string, () => unknown> = {
      crash: () => this.#replace([member], random.pick(['kill', 'power'])),
      restart: () => this.#replace([member], 'leave'),
      stall: () => stallClient(this.#context, member.process),
      scaling: () => this.#scale(),
      duplicate: () => member.place === NO_PLACE || this.#duplicate(member),
      subscription: () => (member.membership.skippedDigit = random.pick([null, null, 1, 2])),
      description: () => this.#admin.members()
    }
    if (this.#plan.transactionVersion === null && model.partitions.length > 0) {
      const ledger = random.pick(model.partitions)
      const tools = [() => this.#admin.deleteGroup(), () => this.#admin.deleteOffset(ledger)]
      const tool = random.pick([...tools, () => this.#resetOffset(ledger)])
      events['tool'] = () => (random.chance(0.5) ? tool() : this.#replace([...this.#members], 'leave', tool))
    }
    const [name, run] = random.pick(Object.entries(events))
    count(`group event (${name})`)
    member.membership.trace(`meets: ${name}`)
    await run()
  }

  calm(): void {
    this.#isCalm = true
  }

  async finish(): Promise<void> {
    const { cluster, model } = this.#context
    await cluster.until(() => this.#unsettled() ?? this.#backlog())
    const expected = (): string =>
      [...this.#members]
        .map(({ membership }) => membership.memberId)
        .toSorted()
        .join()
    let described = ''
    await cluster.until(async () => {
      described = (await this.#admin.members()).toSorted().join()
      return described === expected() ? null : `the coordinator has the members ${described}, not ${expected()}`
    })
    this.#isRunning = false
    await Promise.all([...this.#members].map(member => this.#stop(member, 'leave')))
    const session = cluster.session()
    for (const ledger of model.partitions) {
      await probeLeader(session, ledger)
      const sentMs = cluster.nowMs
      const fetched = await this.#admin.fetchOffset(ledger)
      if (!this.#context.topicNames.isReused(ledger.topic)) this.#history.fetched(ledger, fetched, sentMs)
    }
    for (const offset of await this.#admin.allOffsets()) this.#history.stored(offset)
    if (this.#plan.transactionVersion !== null)
      for (const each of model.partitions) this.#processed.checkExactlyOnce(each)
  }

  #resetOffset(ledger: PartitionLedger): Promise<void> {
    const offset = this.#plan.skips ? this.#random.between(0, ledger.endOffset) : 0
    this.#processed.fates.skipping(ledger, 0, offset)
    return this.#admin.resetOffset(ledger, offset)
  }

  /** A producer that gets the id and epoch of its predecessor has not fenced it. */
  #checkFenced({ producerId, producerEpoch }: ProducerId): void {
    const name = `producer id ${producerId} with epoch ${producerEpoch}`
    holds(!this.#producerEpochs.has(name), 'ZOMBIE', () => `InitProducerId has returned ${name} twice`)
    this.#producerEpochs.add(name)
  }

  #startMember(place: number): Member {
    const { cluster } = this.#context
    const { protocol, isCooperative, staticCount, transactionVersion, keepsTransactionalId } = this.#plan
    const process = this.#context.users.session()
    const instanceId = place < staticCount ? `instance-${place}` : null
    const options = { context: this.#context, process, history: this.#history, instanceId }
    const isClassic = protocol === 'mixed' ? this.#random.chance(0.5) : protocol === 'classic'
    const membership = isClassic ? new ClassicMembership(options, isCooperative) : new ConsumerMembership(options)
    const transactionalId = keepsTransactionalId && place !== NO_PLACE ? `processor-${place}` : process.name
    const onProducerId = (id: ProducerId): void => this.#checkFenced(id)
    const session = { ...process, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS, onProducerId }
    const producer = transactionVersion && new TransactionalProducer(session, transactionalId, transactionVersion)
    const parts = { membership, producer, processed: this.#processed, commitsWhenIdle: () => !this.#isCalm }
    const consumer = new Consumer({ ...options, ...this.#plan, ...parts })
    const member = { place, process, membership, consumer, consuming: consumer.run() }
    this.#members.add(member)
    membership.trace(`starts in place ${place}, with the ${isClassic ? 'classic' : 'consumer'} protocol`)
    // The application notices a fatal error only at its next poll, and may still commit.
    void membership
      .run()
      .then(() => cluster.sleep(RESTART_MS))
      .then(() => this.#replace([member], 'kill'))
    return member
  }

  /** Stops members, and starts new processes in the places that are then vacant. */
  async #replace(members: readonly Member[], how: 'kill' | 'power' | 'leave', meanwhile?: () => Promise<void>) {
    await Promise.all(members.map(member => this.#stop(member, how)))
    await meanwhile?.()
    await this.#context.cluster.sleep(this.#random.between(0, RESTART_MS))
    for (const { place } of members)
      if (this.#isRunning && place !== NO_PLACE && ![...this.#members].some(each => each.place === place))
        this.#startMember(place)
  }

  /** A graceful shutdown that takes too long ends with a kill. */
  async #stop(member: Member, how: 'kill' | 'power' | 'leave'): Promise<void> {
    const { process, membership, consumer, consuming } = member
    if (!this.#members.delete(member)) return
    consumer.isStopping = true
    if (how === 'leave') {
      const left = consuming.then(() => membership.leave())
      await Promise.race([left, this.#context.cluster.sleep(TRANSACTION_TIMEOUT_MS)])
    }
    membership.trace(`exits (${how})`)
    process.end(how === 'power' ? how : 'kill')
  }

  async #scale(): Promise<void> {
    const member = this.#startMember(NO_PLACE)
    await this.#context.cluster.sleep(drawFaultMs(this.#random))
    await this.#stop(member, 'leave')
  }

  /** A supervisor takes a stalled process for dead, and starts another. Both run for a while. */
  async #duplicate(member: Member): Promise<void> {
    const stall = stallClient(this.#context, member.process)
    this.#startMember(member.place)
    await stall
    await this.#context.cluster.sleep(this.#random.between(0, 1_500))
    await this.#replace([...this.#members].filter(({ place }) => place === member.place).slice(0, -1), 'kill')
  }

  /** Null if all members are in one epoch, and each partition has exactly one owner among its subscribers. */
  #unsettled(): string | null {
    const { groupId } = this.#history
    const all = [...this.#members].map(({ membership }) => membership)
    if (all.length !== this.#plan.size) return `${groupId} has ${all.length} of ${this.#plan.size} processes`
    const waiting = all.find(({ isSettled, epoch }) => !isSettled || epoch !== all[0]?.epoch)
    if (waiting !== undefined) return `${waiting.memberId} of ${groupId} is rebalancing in epoch ${waiting.epoch}`
    for (const ledger of this.#context.model.partitions) {
      const subscribers = all.filter(each => each.subscribesTo(ledger.topic))
      const owners = all.filter(({ tenures }) =>
        tenures.some(({ topicId, index }) => topicId === ledger.topic.id && index === ledger.index)
      )
      if (owners.length !== Math.min(1, subscribers.length) || !owners.every(each => subscribers.includes(each)))
        return `${labelOf(ledger)} has the owners [${owners.map(({ memberId }) => memberId).join()}] in ${groupId}`
    }
    return null
  }

  #backlog(): string | null {
    const members = [...this.#members]
    const read = this.#context.model.partitions.filter(({ topic }) =>
      members.some(({ membership }) => membership.subscribesTo(topic))
    )
    return read.map(ledger => this.#processed.backlog(ledger)).find(problem => problem !== null) ?? null
  }
}

function drawPlan(random: Random, transactionVersion: 1 | 2 | null) {
  const isCooperative = random.chance(0.4)
  return {
    protocol: random.pick(['classic', 'classic', 'consumer', 'consumer', 'mixed'] as const),
    size: random.pick([1, 2, 2, 3, 4]),
    isCooperative,
    staticCount: random.pick([0, 0, 1, 4]),
    hasTopicIds: transactionVersion !== 1 && random.chance(0.5),
    pauseMsMax: random.pick([150, 600]),
    transactionVersion,
    /** Otherwise only the group fences a zombie (KIP-447). */
    keepsTransactionalId: random.chance(0.4)
  }
}
