// A member of the consumer group protocol (KIP-848), as in the Java client.
import { type ConsumerGroupHeartbeatRequest, consumerGroupHeartbeatApi, type Input } from '@streambus/protocol'
import { errorName, type TopicRef } from '../../../../faults/safety/session.ts'
import { holds } from '../../../kit/violation.ts'
import { isSamePartition, Membership, type MembershipOptions, type PartitionId } from './membership.ts'
import { REBALANCE_MS } from './timing.ts'

type Heartbeat = Input<ConsumerGroupHeartbeatRequest>

export class ConsumerMembership extends Membership {
  readonly #version: number
  readonly #isRegex: boolean
  readonly #serverAssignor: string | null
  /** The optional fields that the coordinator has. Heartbeats omit them until they change, or a request fails. */
  readonly #sent = new Map<string, string>()
  /** The assignment that the member is reconciling. */
  #target: { readonly partitions: readonly PartitionId[]; readonly sentMs: number; receivedMs: number } | null = null
  #isRevoking = false
  #wake = (): void => {}

  constructor(options: MembershipOptions) {
    super(options)
    const { random, name } = options.process
    this.#version = random.pick([0, 1, 1, 1])
    this.#isRegex = this.#version > 0 && random.chance(0.3)
    this.#serverAssignor = random.pick([null, 'uniform', 'range'])
    this.memberId = this.#version === 0 ? '' : name
    this.epoch = 0
  }

  override subscribesTo(topic: TopicRef): boolean {
    return this.#isRegex || super.subscribesTo(topic)
  }

  async run(): Promise<void> {
    for (;;) {
      const sentMs = this.context.cluster.nowMs
      const hasRevoked = this.#target === null
      const response = await this.send(consumerGroupHeartbeatApi, this.#nextHeartbeat(), { version: this.#version })
      const error = response && errorName(response.errorCode)
      if (response === null || error !== 'NONE') {
        this.#sent.clear()
        // Java also exits on GROUP_ID_NOT_FOUND, which it gets if its group was deleted after its eviction.
        if (error === 'UNRELEASED_INSTANCE_ID' || error === 'FENCED_INSTANCE_ID' || error === 'GROUP_ID_NOT_FOUND')
          return
        if (error !== 'FENCED_MEMBER_EPOCH' && error !== 'UNKNOWN_MEMBER_ID') await this.backOff(error)
        else {
          if (error === 'FENCED_MEMBER_EPOCH') this.#checkFenced(response?.errorMessage ?? '')
          this.evicted(error)
          this.epoch = 0
          this.#target = null
        }
        continue
      }
      const { memberId, memberEpoch, assignment, heartbeatIntervalMs } = response
      this.identify(memberId ?? this.memberId)
      holds(memberEpoch >= this.epoch, 'EPOCH', () => `${memberId} gets epoch ${memberEpoch} after ${this.epoch}`)
      this.epoch = memberEpoch
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#wake = resolve
      if (assignment !== null) {
        const partitions = assignment.topicPartitions.flatMap(({ topicId, partitions: indexes }) =>
          indexes.map(index => ({ topicId, index }))
        )
        this.#target = { partitions, sentMs, receivedMs: this.context.cluster.nowMs }
        this.#checkVisible(partitions)
        void this.#reconcile()
      }
      this.heartbeatSucceeded(hasRevoked && assignment === null ? sentMs : null)
      this.process.clock.after(heartbeatIntervalMs, resolve)
      await promise
    }
  }

  /** A static member that leaves keeps its partitions until its session expires. */
  protected async sendLeave(): Promise<void> {
    const { memberId, instanceId } = this
    const request = { groupId: this.history.groupId, memberId, instanceId, memberEpoch: instanceId === null ? -1 : -2 }
    if (memberId !== '') await this.request(consumerGroupHeartbeatApi, request, { version: this.#version })
  }

  #nextHeartbeat(): Heartbeat {
    const { memberId, instanceId, epoch: memberEpoch } = this
    // Java omits the partitions that it is about to take, and any coordinator may then give them to another member.
    const pending = this.#target?.partitions.filter(each => !this.tenures.some(own => isSamePartition(own, each)))
    const byTopic = Map.groupBy([...this.tenures, ...(pending ?? [])], ({ topicId }) => topicId)
    // Matches the topics of the model and the restored ones.
    const pattern = `(${this.context.plan.topicPrefix}|r)[0-9].*`
    const optional = {
      rebalanceTimeoutMs: REBALANCE_MS,
      serverAssignor: this.#serverAssignor,
      subscribedTopicNames: this.#isRegex ? [] : this.topics.map(({ ref }) => ref.name),
      subscribedTopicRegex: this.#isRegex ? pattern : null,
      topicPartitions: [...byTopic].map(([topicId, its]) => ({ topicId, partitions: its.map(({ index }) => index) }))
    }
    const changed = Object.entries(optional).filter(([name, value]) => this.#sent.get(name) !== JSON.stringify(value))
    for (const [name, value] of changed) this.#sent.set(name, JSON.stringify(value))
    return { groupId: this.history.groupId, memberId, instanceId, memberEpoch, ...Object.fromEntries(changed) }
  }

  /** Revokes and takes partitions while the heartbeats continue, and then acknowledges the assignment. */
  async #reconcile(): Promise<void> {
    const isRevoked = (): boolean =>
      this.tenures.some(tenure => this.#target?.partitions.some(each => isSamePartition(each, tenure)) === false)
    if (this.#isRevoking) return
    if (isRevoked()) {
      this.isSettled = false
      this.#isRevoking = true
      await this.revocation()
      this.#isRevoking = false
    }
    if (this.#target === null) return
    const { partitions, sentMs, receivedMs } = this.#target
    const isChanged = isRevoked() || partitions.length !== this.tenures.length
    this.own(partitions, sentMs, receivedMs)
    this.#target = null
    this.isSettled = true
    if (!isChanged) return
    this.#sent.delete('topicPartitions')
    this.#wake()
  }

  /** The member's epoch at the coordinator never falls, also in a failover. A static member's does when it leaves. */
  #checkFenced(message: string): void {
    const isAhead = Number(/has epoch (-?\d+)/.exec(message)?.[1]) > this.epoch
    holds(isAhead || this.instanceId !== null, 'EPOCH', () => `in epoch ${this.epoch}, ${message}`)
  }

  #checkVisible(partitions: readonly PartitionId[]): void {
    const { image } = this.context.cluster
    const hidden = partitions.find(({ topicId }) => image.topicById(topicId)?.restoreId !== undefined)
    holds(hidden === undefined, 'NOT_HIDDEN', () => `${this.memberId} gets ${hidden?.topicId} during its restore`)
  }
}
