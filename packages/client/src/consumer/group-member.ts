// One member of a classic consumer group: joins, sends heartbeats, commits offsets and leaves.
import type { Timer } from '@streambus/base'
import {
  Errors,
  errorByCode,
  heartbeatApi,
  type JoinGroupResponse,
  joinGroupApi,
  leaveGroupApi,
  offsetCommitApi,
  syncGroupApi
} from '@streambus/protocol'
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription
} from '@streambus/protocol/consumer-protocol'
import { BrokerError, type ClusterClient, type Connection, type RetryPolicy } from '@streambus/wire-client'
import { check } from '../check.ts'
import { findCoordinator } from '../coordinators.ts'
import { ASSIGNOR_NAMES, type AssignorName, assign } from './assignors.ts'

export interface GroupMemberOptions {
  readonly cluster: ClusterClient
  readonly groupId: string
  readonly topic: string
  /** Retry policy for an unavailable coordinator. */
  readonly retry: RetryPolicy
  /** Called when the assignment is revoked; the caller must `join` again. */
  readonly onRebalance: () => void
}

const SESSION_TIMEOUT_MS = 45_000
const HEARTBEAT_MS = 3000
/** How long the group waits for this member to finish processing. */
const REBALANCE_TIMEOUT_MS = 60_000
/** The JoinGroup response arrives only after all members have joined. */
const JOIN_TIMEOUT_MS = REBALANCE_TIMEOUT_MS + 10_000
/** The last OffsetCommit version that identifies topics by name. */
const COMMIT_VERSION_MAX = 9
const LEAVE_MANY_VERSION = 3
const PROTOCOL_TYPE = 'consumer'
const CONNECTION_NAME = 'group'

/** Errors that require a rejoin; UNKNOWN_MEMBER_ID also resets the member id. */
const REJOIN_ERRORS: ReadonlySet<number> = new Set([
  Errors.REBALANCE_IN_PROGRESS.code,
  Errors.ILLEGAL_GENERATION.code,
  Errors.UNKNOWN_MEMBER_ID.code
])

export class GroupMember {
  readonly #options: GroupMemberOptions
  #memberId = ''
  #generationId = -1
  #heartbeatTimer: Timer | null = null
  #isLeaving = false
  /** The group coordinator's broker id; null until it is looked up. */
  #coordinatorId: number | null = null

  constructor(options: GroupMemberOptions) {
    this.#options = options
  }

  /** Resolves to this member's new assignment. Rejects with a fatal error. */
  async join(): Promise<number[]> {
    this.#heartbeatTimer?.cancel()
    for (;;) {
      const joinResult = await this.#sendToCoordinator(connection => this.#join(connection))
      const assignment = joinResult && (await this.#sendToCoordinator(connection => this.#sync(connection, joinResult)))
      if (!assignment) continue
      this.#scheduleHeartbeat()
      // An empty buffer is an empty assignment.
      const partitions = assignment.length === 0 ? [] : decodeAssignment(assignment).partitions
      return partitions.flatMap(({ topic, partitions: indexes }) => (topic === this.#options.topic ? indexes : []))
    }
  }

  /** Resolves to false if the commit was rejected because the group has rebalanced. */
  async commit(offsets: ReadonlyMap<number, number>): Promise<boolean> {
    if (offsets.size === 0) return true
    if (this.#memberId === '') return false
    const { groupId, topic } = this.#options
    const partitions = [...offsets].map(([partitionIndex, committedOffset]) => {
      return { partitionIndex, committedOffset, committedMetadata: '' }
    })
    return this.#sendToCoordinator(async connection => {
      const version = Math.min(connection.requireVersion(offsetCommitApi), COMMIT_VERSION_MAX)
      const body = { ...this.#identity(), topics: [{ name: topic, partitions }] }
      const response = await connection.send(offsetCommitApi, body, { version })
      for (const { partitionIndex, errorCode } of response.topics.flatMap(each => each.partitions)) {
        // A commit during a rebalance is valid unless the coordinator rejects it.
        if (REJOIN_ERRORS.has(errorCode)) return this.#revokeAssignment(errorCode)
        check(`group ${groupId}, partition ${partitionIndex} of ${topic}`, { errorCode })
      }
      return true
    })
  }

  /** Leaves the group, so that it need not wait for the session timeout. Never rejects. */
  async leave(): Promise<void> {
    this.#isLeaving = true
    this.#heartbeatTimer?.cancel()
    if (this.#memberId === '') return
    const { groupId } = this.#options
    const memberId = this.#memberId
    try {
      // Use a separate connection, because a pending JoinGroup may block the main coordinator connection.
      const connection = await this.#connect('leave')
      const isBatched = connection.requireVersion(leaveGroupApi) >= LEAVE_MANY_VERSION
      const members = [{ memberId, groupInstanceId: null }]
      await connection.send(leaveGroupApi, isBatched ? { groupId, members } : { groupId, memberId, members: [] })
    } catch {
      // The coordinator removes the member when its session times out.
    }
  }

  async #connect(connectionName: string): Promise<Connection> {
    const { cluster, groupId } = this.#options
    this.#coordinatorId ??= await findCoordinator(cluster, groupId)
    return cluster.node(this.#coordinatorId, connectionName)
  }

  #sendToCoordinator<T>(send: (connection: Connection) => Promise<T>): Promise<T> {
    const { cluster, retry } = this.#options
    return cluster.retry(async () => {
      try {
        return await send(await this.#connect(CONNECTION_NAME))
      } catch (error) {
        this.#coordinatorId = null
        throw error
      }
    }, retry)
  }

  #identity() {
    const { groupId } = this.#options
    const generation = this.#generationId
    return { groupId, memberId: this.#memberId, generationId: generation, generationIdOrMemberEpoch: generation }
  }

  /** Sends JoinGroup. Resolves with null if the request must be repeated immediately. */
  async #join(connection: Connection): Promise<JoinGroupResponse | null> {
    const { groupId, topic } = this.#options
    const metadata = encodeSubscription({ version: 1, topics: [topic], ownedPartitions: [] })
    const response = await connection.send(
      joinGroupApi,
      {
        groupId,
        sessionTimeoutMs: SESSION_TIMEOUT_MS,
        rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
        memberId: this.#memberId,
        protocolType: PROTOCOL_TYPE,
        protocols: ASSIGNOR_NAMES.map(name => ({ name, metadata }))
      },
      { timeoutMs: JOIN_TIMEOUT_MS }
    )
    const { errorCode } = response
    if (errorCode === Errors.MEMBER_ID_REQUIRED.code) {
      this.#memberId = response.memberId
      return null
    }
    if (REJOIN_ERRORS.has(errorCode)) {
      this.#memberId = ''
      return null
    }
    if (errorCode === Errors.INCONSISTENT_GROUP_PROTOCOL.code) {
      const detail = `its members support none of the assignors ${ASSIGNOR_NAMES.join(', ')}, or it is not a consumer group`
      throw new BrokerError(errorByCode(errorCode), `group ${groupId}`, detail)
    }
    check(`group ${groupId}`, response)
    this.#memberId = response.memberId
    this.#generationId = response.generationId
    return response
  }

  /** Sends SyncGroup. Resolves with this member's assignment, or null if the group has started another rebalance. */
  async #sync(connection: Connection, joinResponse: JoinGroupResponse): Promise<Buffer | null> {
    const { generationId, memberId, protocolName, leader, skipAssignment } = joinResponse
    const isLeader = leader === memberId && !skipAssignment
    const response = await connection.send(
      syncGroupApi,
      {
        ...this.#identity(),
        generationId,
        protocolType: PROTOCOL_TYPE,
        protocolName,
        assignments: isLeader ? await this.#assign(joinResponse) : []
      },
      { timeoutMs: JOIN_TIMEOUT_MS }
    )
    if (REJOIN_ERRORS.has(response.errorCode)) {
      if (response.errorCode === Errors.UNKNOWN_MEMBER_ID.code) this.#memberId = ''
      return null
    }
    check(`group ${this.#options.groupId}`, response)
    return response.assignment
  }

  /** Computes all members' assignments, as the group leader. */
  async #assign({ members, protocolName }: JoinGroupResponse) {
    const subscribers = members.map(({ memberId, metadata }) => ({
      memberId,
      subscription: decodeSubscription(metadata)
    }))
    const subscribedTopics = new Set(subscribers.flatMap(({ subscription }) => subscription.topics))
    const { topics } = await this.#options.cluster.metadata([...subscribedTopics])
    const counts = new Map(topics.map(({ name, partitions }) => [name ?? '', partitions.length]))
    return [...assign(protocolName as AssignorName, subscribers, counts)].map(([memberId, partitions]) => ({
      memberId,
      assignment: encodeAssignment({ version: 1, partitions })
    }))
  }

  /** Heartbeats run independently of fetching and processing. */
  #scheduleHeartbeat(): void {
    const generationId = this.#generationId
    this.#heartbeatTimer = this.#options.cluster.clock.after(HEARTBEAT_MS, () => void this.#sendHeartbeat(generationId))
  }

  async #sendHeartbeat(generationId: number): Promise<void> {
    const isStale = (): boolean => generationId !== this.#generationId || this.#isLeaving
    try {
      const connection = await this.#connect(CONNECTION_NAME)
      const { errorCode } = await connection.send(heartbeatApi, this.#identity())
      if (errorCode === Errors.NOT_COORDINATOR.code) this.#coordinatorId = null
      if (!isStale() && REJOIN_ERRORS.has(errorCode)) {
        this.#revokeAssignment(errorCode)
        return
      }
    } catch {
      // Keep trying: the session timeout is longer than a broker restart.
      this.#coordinatorId = null
      this.#options.cluster.forget()
    }
    if (!isStale()) this.#scheduleHeartbeat()
  }

  #revokeAssignment(errorCode: number): false {
    if (errorCode === Errors.UNKNOWN_MEMBER_ID.code) this.#memberId = ''
    this.#heartbeatTimer?.cancel()
    this.#options.onRebalance()
    return false
  }
}
