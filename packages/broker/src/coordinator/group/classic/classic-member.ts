// A member of a classic group: its pending JoinGroup and SyncGroup requests, subscription and assignment.
import type { Prng } from '@streambus/base'
import { DecodeError, type Input, type JoinGroupResponse, type SyncGroupResponse } from '@streambus/protocol'
import { decodeAssignment, decodeSubscription } from '@streambus/protocol/consumer-protocol'
import { randomUuid } from '../../../metadata/uuid.ts'

export interface MemberProtocol {
  readonly name: string
  /** Protocol metadata, which is opaque to the broker. */
  readonly metadata: Buffer
}

export type JoinResponse = Input<JoinGroupResponse>
export type SyncResponse = Input<SyncGroupResponse>

const EMPTY_BUFFER = Buffer.alloc(0)
/** Limits the prefix of a member id, so that the whole id fits in a protocol string. */
const MEMBER_ID_PREFIX_MAX = 255

/** Builds a member id as Kafka does: the instance id or client id, then a UUID. */
export function newMemberId(
  { instanceId, clientId }: Pick<ClassicMember, 'instanceId' | 'clientId'>,
  prng: Prng
): string {
  return `${(instanceId ?? clientId).slice(0, MEMBER_ID_PREFIX_MAX)}-${randomUuid(prng)}`
}

/** The fields that a member's JoinGroup request sets. */
export type MemberMetadata = Pick<
  ClassicMember,
  'memberId' | 'instanceId' | 'clientId' | 'clientHost' | 'sessionTimeoutMs' | 'rebalanceTimeoutMs' | 'protocols'
>

export class ClassicMember {
  memberId: string
  readonly instanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  sessionTimeoutMs: number
  rebalanceTimeoutMs: number
  /** The supported protocols, in order of preference. */
  protocols: readonly MemberProtocol[]
  /** The member's encoded assignment. Empty until the group leader has sent it. */
  assignment: Buffer = EMPTY_BUFFER
  /** True while the member's first JoinGroup request is pending. */
  isNew = false
  /** The callbacks of the member's pending JoinGroup and SyncGroup requests. */
  joinReply: ((response: JoinResponse) => void) | null = null
  syncReply: ((response: SyncResponse) => void) | null = null

  constructor(metadata: MemberMetadata) {
    this.memberId = metadata.memberId
    this.instanceId = metadata.instanceId
    this.clientId = metadata.clientId
    this.clientHost = metadata.clientHost
    this.sessionTimeoutMs = metadata.sessionTimeoutMs
    this.rebalanceTimeoutMs = metadata.rebalanceTimeoutMs
    this.protocols = metadata.protocols
  }

  metadataFor(protocol: string | null): Buffer {
    return this.protocols.find(({ name }) => name === protocol)?.metadata ?? EMPTY_BUFFER
  }

  /** Whether the member already has exactly these protocols and their metadata. */
  hasProtocols(protocols: readonly MemberProtocol[]): boolean {
    return (
      protocols.length === this.protocols.length &&
      protocols.every(({ name, metadata }, i) => {
        const currentProtocol = this.protocols[i]
        return currentProtocol?.name === name && currentProtocol.metadata.equals(metadata)
      })
    )
  }

  completeJoin(response: JoinResponse): boolean {
    const reply = this.joinReply
    this.joinReply = null
    reply?.(response)
    return reply !== null
  }

  completeSync(response: SyncResponse): boolean {
    const reply = this.syncReply
    this.syncReply = null
    reply?.(response)
    return reply !== null
  }
}

/** The topics in a classic consumer's subscription; null if the metadata cannot be decoded. */
export function subscribedTopics(metadata: Buffer): readonly string[] | null {
  // Version 0 is a prefix of every later version, and includes the topics.
  return tryDecode(() => decodeSubscription(metadata, 0).topics)
}

/** Whether a classic consumer's subscription lists partitions that it kept while it rejoined. */
export function ownsPartitions(metadata: Buffer): boolean {
  return tryDecode(() => decodeSubscription(metadata).ownedPartitions.length > 0) === true
}

/**
 * The partitions in a classic consumer's assignment, by topic. The assignment is empty during a rebalance. Returns null
 * if it cannot be decoded.
 */
export function assignedPartitions(assignment: Buffer): ReadonlyMap<string, readonly number[]> | null {
  if (assignment.length === 0) return new Map()
  return tryDecode(() => {
    // librdkafka can list a topic several times.
    const byTopic = Map.groupBy(decodeAssignment(assignment).partitions, ({ topic }) => topic)
    return new Map(Array.from(byTopic, ([topic, entries]) => [topic, entries.flatMap(({ partitions }) => partitions)]))
  })
}

function tryDecode<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}
