// Builds the heartbeats of a simulated member, with only the fields that have changed.
import type { ConsumerGroupHeartbeatRequest, Input } from '@streambus/protocol'
import type { Topics } from '../topics.ts'
import type { Subscription } from './subscription.ts'

/** As in the Java client, `localEpoch` increases whenever the partitions change, even back to an earlier set. */
export interface LocalAssignment {
  readonly localEpoch: number
  readonly partitions: ReadonlySet<string>
}

export const NO_ASSIGNMENT: LocalAssignment = { localEpoch: -1, partitions: new Set() }

/** The member state from which a heartbeat is built. */
export interface HeartbeatSource {
  readonly groupId: string
  readonly memberId: string
  readonly epoch: number
  readonly instanceId: string | null
  readonly rebalanceTimeoutMs: number
  readonly subscription: Subscription
  /** Null lets the broker choose the assignor. */
  readonly serverAssignor: string | null
  /** The partitions that the member owns. */
  readonly current: LocalAssignment
  readonly isJoining: boolean
}

/** Tracks the fields already sent, so that heartbeats omit them. After a failure, all must be sent again. */
export class HeartbeatFields {
  readonly #topics: Topics
  readonly #version: number
  #sentNames: string | null = null
  #sentRegex: string | null = null
  #sentAssignor: string | null = null
  #sentAssignment: LocalAssignment | null = null
  #isTimeoutSent = false
  #hadRegex = false

  constructor(topics: Topics, version: number) {
    this.#topics = topics
    this.#version = version
  }

  /** Makes the next heartbeat include all fields. */
  reset(): void {
    this.#sentNames = null
    this.#sentRegex = null
    this.#sentAssignor = null
    this.#sentAssignment = null
    this.#isTimeoutSent = false
  }

  next(source: HeartbeatSource): Input<ConsumerGroupHeartbeatRequest> {
    if (source.isJoining) this.reset()
    const { subscription, serverAssignor, rebalanceTimeoutMs, current } = source
    const names = subscription.names.join()
    const { regex } = subscription
    const isNewRegex = regex !== this.#sentRegex && (regex !== '' || this.#hadRegex)
    const isNewAssignment = current.localEpoch !== this.#sentAssignment?.localEpoch
    const body = {
      groupId: source.groupId,
      memberId: source.memberId,
      memberEpoch: source.epoch,
      instanceId: source.instanceId,
      ...(this.#isTimeoutSent ? {} : { rebalanceTimeoutMs }),
      ...(names === this.#sentNames ? {} : { subscribedTopicNames: [...subscription.names] }),
      ...(this.#version >= 1 && isNewRegex ? { subscribedTopicRegex: regex } : {}),
      ...(serverAssignor === this.#sentAssignor ? {} : { serverAssignor }),
      ...(isNewAssignment ? { topicPartitions: this.#topics.toWire(current.partitions) } : {})
    }
    this.#isTimeoutSent = true
    this.#sentNames = names
    this.#sentRegex = regex
    this.#hadRegex ||= regex !== ''
    this.#sentAssignor = serverAssignor
    this.#sentAssignment = current
    return body
  }
}
