// Reads from group requests and responses which partitions a member owns, releases or receives.
import { consumerGroupHeartbeatApi, joinGroupApi, leaveGroupApi, syncGroupApi } from '@streambus/protocol'
import { decodeAssignment, decodeSubscription, type TopicPartitions } from '@streambus/protocol/consumer-protocol'
import { type Arrival, errorNameOf, requestOf, responseOf } from '../facts.ts'
import { partitionName, type Topics } from '../topics.ts'

/** The partitions that a member claims in a request. It has released all others. */
export interface OwnershipClaim {
  readonly groupId: string
  readonly memberId: string
  readonly owned: ReadonlySet<string>
}

/** The partitions that a response assigns to a member, in addition to those that it owns. */
export interface Grant {
  readonly groupId: string
  readonly memberId: string
  readonly epoch: number
  readonly partitions: readonly string[]
}

const NOTHING: ReadonlySet<string> = new Set()

/**
 * A member that joins with epoch 0 or leaves owns nothing. In JoinGroup, the subscription lists the owned partitions
 * (KIP-429); the list is empty in old versions and with eager rebalancing.
 */
export function claimsOf(arrival: Arrival, topics: Topics): OwnershipClaim[] {
  const beat = requestOf(arrival, consumerGroupHeartbeatApi)
  if (beat !== null) {
    const { groupId, memberId, memberEpoch, topicPartitions = null } = beat
    if (memberEpoch <= 0) return [{ groupId, memberId, owned: NOTHING }]
    return topicPartitions === null ? [] : [{ groupId, memberId, owned: new Set(topics.fromWire(topicPartitions)) }]
  }
  const join = requestOf(arrival, joinGroupApi)
  if (join !== null) {
    const [protocol] = join.protocols
    const owned = protocol === undefined ? [] : decodeSubscription(protocol.metadata).ownedPartitions
    return [{ groupId: join.groupId, memberId: join.memberId, owned: new Set(named(owned)) }]
  }
  const leave = requestOf(arrival, leaveGroupApi)
  if (leave === null) return []
  const memberIds = arrival.version >= 3 ? (leave.members ?? []).map(each => each.memberId) : [leave.memberId ?? '']
  return memberIds.map(memberId => ({ groupId: leave.groupId, memberId, owned: NOTHING }))
}

export function grantOf(arrival: Arrival, response: unknown, topics: Topics): Grant | null {
  const beat = responseOf(arrival, response, consumerGroupHeartbeatApi)
  if (beat !== null) {
    const request = requestOf(arrival, consumerGroupHeartbeatApi)
    if (errorNameOf(beat.errorCode) !== 'NONE' || beat.assignment === null) return null
    const partitions = topics.fromWire(beat.assignment.topicPartitions)
    const memberId = beat.memberId ?? request?.memberId ?? ''
    return { groupId: request?.groupId ?? '', memberId, epoch: beat.memberEpoch, partitions }
  }
  const synced = responseOf(arrival, response, syncGroupApi)
  const request = requestOf(arrival, syncGroupApi)
  if (synced === null || request === null || errorNameOf(synced.errorCode) !== 'NONE') return null
  const { groupId, memberId, generationId } = request
  const partitions = synced.assignment.length === 0 ? [] : named(decodeAssignment(synced.assignment).partitions)
  return { groupId, memberId, epoch: generationId, partitions }
}

function named(lists: readonly TopicPartitions[]): string[] {
  return lists.flatMap(({ topic, partitions }) => partitions.map(index => partitionName(topic, index)))
}
