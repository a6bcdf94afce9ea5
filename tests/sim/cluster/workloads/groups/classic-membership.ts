// A member of the classic group protocol, with eager or cooperative rebalancing (KIP-429), as in the Java client.
import {
  type ErrorName,
  heartbeatApi,
  type JoinGroupResponse,
  joinGroupApi,
  leaveGroupApi,
  syncGroupApi
} from '@streambus/protocol'
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  type TopicPartitions
} from '@streambus/protocol/consumer-protocol'
import { sleep } from '@streambus/wire-client'
import { errorName } from '../../../../faults/safety/session.ts'
import { holds } from '../../../kit/violation.ts'
import { isSamePartition, Membership, type MembershipOptions, type PartitionId } from './membership.ts'
import { HEARTBEAT_MS, REBALANCE_MS, SESSION_MS } from './timing.ts'

const JOIN_TIMEOUT_MS = REBALANCE_MS + 2_000
/** JoinGroup needs this version for static membership. */
const STATIC_VERSION = 5

export class ClassicMembership extends Membership {
  readonly #isCooperative: boolean
  readonly #joinVersion: number
  /** The subscribed topics at the last JoinGroup. The member joins again when they change. */
  #layout: string | null = null

  constructor(options: MembershipOptions, isCooperative: boolean) {
    super(options)
    this.#isCooperative = isCooperative
    this.#joinVersion = options.process.random.between(options.instanceId === null ? 2 : STATIC_VERSION, 9)
  }

  async run(): Promise<void> {
    for (;;) {
      const error = (await this.#join()) ?? (await this.#sendHeartbeats())
      this.isSettled = false
      this.heartbeatSucceeded(null)
      if (error === 'FENCED_INSTANCE_ID') return
      if (error === 'UNKNOWN_MEMBER_ID' || error === 'ILLEGAL_GENERATION' || error === 'GROUP_ID_NOT_FOUND') {
        this.evicted(error)
        if (error !== 'ILLEGAL_GENERATION') this.memberId = ''
      } else if (error !== 'REBALANCE_IN_PROGRESS' && error !== 'MEMBER_ID_REQUIRED') await this.backOff(error)
    }
  }

  protected sendLeave(): Promise<unknown> {
    const { groupId, memberId, groupInstanceId } = this.#member
    if (groupInstanceId === null) return this.request(leaveGroupApi, { groupId, memberId }, { version: 1 })
    return this.request(leaveGroupApi, { groupId, members: [{ memberId, groupInstanceId }] }, { version: 4 })
  }

  get #member(): { groupId: string; memberId: string; groupInstanceId: string | null } {
    return { groupId: this.history.groupId, memberId: this.memberId, groupInstanceId: this.instanceId }
  }

  get #currentLayout(): string {
    return this.topics.map(({ ref, partitions }) => `${ref.id} ${partitions.length}`).join()
  }

  /** Resolves with null once the member has its assignment. */
  async #join(): Promise<ErrorName | null> {
    if (!this.#isCooperative && this.tenures.length > 0) {
      await this.revocation()
      this.tenures = []
    }
    this.#layout = this.#currentLayout
    const topics = this.topics.map(({ ref }) => ref.name)
    const ownedPartitions = this.#named(this.tenures)
    const metadata = encodeSubscription({ version: 2, topics, ownedPartitions, generationId: this.epoch })
    const timeouts = { sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: REBALANCE_MS }
    const request = { ...this.#member, ...timeouts, protocolType: 'consumer', protocols: [{ name: 'even', metadata }] }
    const joined = await this.send(joinGroupApi, request, { version: this.#joinVersion, timeoutMs: JOIN_TIMEOUT_MS })
    const error = errorOf(joined)
    if (joined !== null && (error === 'NONE' || error === 'MEMBER_ID_REQUIRED')) this.identify(joined.memberId)
    return joined !== null && error === 'NONE' ? this.#sync(joined) : error
  }

  async #sync({ generationId, leader, members, skipAssignment }: JoinGroupResponse): Promise<ErrorName | null> {
    const isLeader = leader === this.memberId
    const assignments = isLeader && !skipAssignment ? this.#assign(members) : []
    const sentMs = this.context.cluster.nowMs
    const request = { ...this.#member, generationId, assignments }
    const synced = await this.send(syncGroupApi, request, { version: 3, timeoutMs: JOIN_TIMEOUT_MS })
    if (synced === null || synced.errorCode !== 0) return errorOf(synced)
    const isOlder = generationId < this.epoch && request.memberId === this.tenures[0]?.memberId
    holds(!isOlder, 'EPOCH', () => `${this.memberId} gets generation ${generationId} after ${this.epoch}`)
    this.epoch = generationId
    const assigned = this.#resolve(synced.assignment.length === 0 ? [] : decodeAssignment(synced.assignment).partitions)
    const isRevoking = this.tenures.some(tenure => !assigned.some(each => isSamePartition(each, tenure)))
    const receivedMs = this.context.cluster.nowMs
    if (isRevoking) await this.revocation()
    this.own(assigned, sentMs, receivedMs)
    // A static leader that restarts does not know for which topics its predecessor has assigned.
    if (skipAssignment) this.#layout = null
    return isRevoking ? 'REBALANCE_IN_PROGRESS' : null
  }

  /** Resolves with the reason to join again. */
  async #sendHeartbeats(): Promise<ErrorName> {
    this.isSettled = true
    for (;;) {
      await sleep(this.process.clock, HEARTBEAT_MS)
      if (this.#layout !== this.#currentLayout) return 'REBALANCE_IN_PROGRESS'
      const sentMs = this.context.cluster.nowMs
      const response = await this.send(heartbeatApi, { ...this.#member, generationId: this.epoch }, { version: 4 })
      const error = errorOf(response)
      if (error === 'NONE') this.heartbeatSucceeded(sentMs)
      else if (error.includes('COORDINATOR')) await this.backOff(error)
      else return error
    }
  }

  /** Assigns round-robin. A partition that another member claims stays unassigned until that member has revoked it. */
  #assign(members: JoinGroupResponse['members']): { memberId: string; assignment: Buffer }[] {
    const subscribers = members
      .map(({ memberId, metadata }) => ({ memberId, ...decodeSubscription(metadata), share: [] as PartitionId[] }))
      .toSorted((a, b) => a.memberId.localeCompare(b.memberId))
    let turn = 0
    for (const { topic, index } of [...this.context.model.topics.values()].flatMap(({ partitions }) => partitions)) {
      const candidates = subscribers.filter(({ topics }) => topics.includes(topic.name))
      const next = candidates[turn++ % candidates.length]
      const [owner = next] = subscribers
        .filter(each => each.ownedPartitions.some(its => its.topic === topic.name && its.partitions.includes(index)))
        .toSorted((a, b) => b.generationId - a.generationId)
      if (owner === next) next?.share.push({ topicId: topic.id, index })
    }
    return subscribers.map(({ memberId, share }) => ({
      memberId,
      assignment: encodeAssignment({ version: 0, partitions: this.#named(share) })
    }))
  }

  #named(partitions: readonly PartitionId[]): { topic: string; partitions: number[] }[] {
    return [...Map.groupBy(partitions, ({ topicId }) => topicId)].flatMap(([topicId, its]) => {
      const topic = this.context.model.topics.get(topicId)?.ref.name
      return topic === undefined ? [] : [{ topic, partitions: its.map(({ index }) => index) }]
    })
  }

  #resolve(assigned: readonly TopicPartitions[]): PartitionId[] {
    return assigned.flatMap(({ topic, partitions }) => {
      const topicId = [...this.context.model.topics.values()].find(({ ref }) => ref.name === topic)?.ref.id
      return topicId === undefined ? [] : partitions.map(index => ({ topicId, index }))
    })
  }
}

/** Clients react to a missing response as to a missing coordinator. */
function errorOf(response: { readonly errorCode: number } | null): ErrorName {
  return response === null ? 'COORDINATOR_NOT_AVAILABLE' : errorName(response.errorCode)
}
