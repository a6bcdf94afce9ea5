// One member of a share group: joins, sends heartbeats, receives its assignment and leaves.
import type { Timer } from '@streambus/base'
import { Errors, errorByCode, type ShareGroupHeartbeatResponse, shareGroupHeartbeatApi } from '@streambus/protocol'
import {
  BrokerError,
  type ClusterClient,
  type Connection,
  DEFAULT_RETRY,
  pauseMs,
  WireError
} from '@streambus/wire-client'
import { check } from '../check.ts'
import { findCoordinator } from '../coordinators.ts'

/** Partitions by topic id. */
export type Assignment = ReadonlyMap<string, ReadonlySet<number>>

/** What the heartbeats and the sessions of one share consumer have in common. */
export interface ShareContext {
  readonly cluster: ClusterClient
  readonly groupId: string
  readonly memberId: string
  readonly topic: string
}

export interface ShareMemberOptions extends ShareContext {
  readonly onAssignment: (assignment: Assignment) => void
  readonly onRetry: (error: unknown) => void
  readonly onFatal: (error: unknown) => void
}

const JOIN_EPOCH = 0
const LEAVE_EPOCH = -1
const HEARTBEAT_TIMEOUT_MS = 10_000
const LEAVE_TIMEOUT_MS = 2000
const REJOIN_ERRORS: ReadonlySet<number> = new Set([
  Errors.UNKNOWN_MEMBER_ID.code,
  Errors.FENCED_MEMBER_EPOCH.code,
  Errors.GROUP_ID_NOT_FOUND.code
])

export class ShareMember {
  readonly #options: ShareMemberOptions
  #epoch = JOIN_EPOCH
  #connection: Connection | null = null
  #timer: Timer | null = null
  #hasPartitions = false
  /** Consecutive heartbeats that failed or left the member without partitions. */
  #attempts = 0
  #isStopped = false

  /** Sends the first heartbeat at once. */
  constructor(options: ShareMemberOptions) {
    this.#options = options
    void this.#heartbeat()
  }

  /** Stops the heartbeats without leaving the group. */
  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#connection?.destroy()
  }

  /** Never rejects: if the request fails, the member's session times out. */
  async leave(): Promise<void> {
    this.#isStopped = true
    const { groupId, memberId } = this.#options
    const body = { groupId, memberId, memberEpoch: LEAVE_EPOCH }
    await this.#connection?.send(shareGroupHeartbeatApi, body, { timeoutMs: LEAVE_TIMEOUT_MS }).catch(() => {})
    this.stop()
  }

  async #heartbeat(): Promise<void> {
    let delayMs: number
    try {
      const response = await this.#send()
      if (response === null || this.#isStopped) return
      if (response.errorCode === Errors.GROUP_ID_NOT_FOUND.code && this.#epoch === JOIN_EPOCH) {
        return this.#options.onFatal(this.#wrongGroupTypeError(response))
      }
      delayMs = this.#apply(response)
    } catch (error) {
      if (this.#isStopped) return
      if (isFatal(error)) return this.#options.onFatal(error)
      this.#connection?.destroy()
      this.#connection = null
      this.#options.onRetry(error)
      delayMs = pauseMs(DEFAULT_RETRY, this.#attempts++)
    }
    if (!this.#isStopped) this.#timer = this.#options.cluster.clock.after(delayMs, () => void this.#heartbeat())
  }

  /** Sends a heartbeat. Resolves to null if the member was stopped while connecting. */
  async #send(): Promise<ShareGroupHeartbeatResponse | null> {
    const { cluster, groupId, memberId, topic } = this.#options
    if (!this.#connection?.isOpen) {
      const nodeId = await findCoordinator(cluster, groupId)
      if (this.#isStopped) return null
      this.#connection = await cluster.node(nodeId, `heartbeat ${memberId}`)
    }
    if (this.#isStopped) {
      this.#connection.destroy()
      return null
    }
    // Always send the subscription: Kafka then repeats the assignment, in case an earlier response was lost.
    const body = { groupId, memberId, memberEpoch: this.#epoch, subscribedTopicNames: [topic] }
    return this.#connection.send(shareGroupHeartbeatApi, body, { timeoutMs: HEARTBEAT_TIMEOUT_MS })
  }

  /** Applies a heartbeat response, and returns the delay until the next heartbeat. */
  #apply(response: ShareGroupHeartbeatResponse): number {
    if (REJOIN_ERRORS.has(response.errorCode)) this.#epoch = JOIN_EPOCH
    check(`group ${this.#options.groupId}`, response)
    this.#epoch = response.memberEpoch
    const topics = response.assignment?.topicPartitions
    if (topics !== undefined) {
      this.#hasPartitions = topics.some(({ partitions }) => partitions.length > 0)
      this.#options.onAssignment(new Map(topics.map(({ topicId, partitions }) => [topicId, new Set(partitions)])))
    }
    if (this.#hasPartitions) this.#attempts = 0
    // Kafka assigns partitions only in a later heartbeat, so a member without partitions sends its next one early.
    const policy = { ...DEFAULT_RETRY, pauseMsMax: response.heartbeatIntervalMs }
    return this.#hasPartitions ? response.heartbeatIntervalMs : pauseMs(policy, this.#attempts++)
  }

  #wrongGroupTypeError({ errorCode, errorMessage }: ShareGroupHeartbeatResponse): BrokerError {
    const detail = `${errorMessage ?? 'it is not a share group'}; use another group id, or delete that group`
    return new BrokerError(errorByCode(errorCode), `group ${this.#options.groupId}`, detail)
  }
}

const FATAL_RESPONSES: ReadonlySet<string> = new Set([
  'CLUSTER_AUTHORIZATION_FAILED',
  'GROUP_AUTHORIZATION_FAILED',
  'TOPIC_AUTHORIZATION_FAILED',
  'GROUP_MAX_SIZE_REACHED',
  'INVALID_GROUP_ID',
  'INVALID_REQUEST',
  'INVALID_TOPIC_EXCEPTION',
  'UNSUPPORTED_VERSION'
])

/**
 * Whether an error stops a share consumer. Stricter than `!isRetriable`, because a restarting broker also causes failed
 * TLS handshakes, DNS errors and connections that close before ApiVersions.
 */
export function isFatal(error: unknown): boolean {
  if (error instanceof WireError) return error.failure === 'authentication' || error.failure === 'unsupported'
  return !(error instanceof BrokerError) || FATAL_RESPONSES.has(error.errorName)
}
