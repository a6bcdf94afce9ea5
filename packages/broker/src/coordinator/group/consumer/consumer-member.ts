// One member of a consumer protocol group: its subscription, epoch and partitions.
import type { ConsumerMemberValue, CurrentAssignmentValue } from '@streambus/protocol/group-records'
import type { MemberProtocol } from '../classic/classic-member.ts'
import { fromList, NO_PARTITIONS, type TopicPartitions } from './topic-partitions.ts'

/**
 * A member's reconciliation state (KIP-848). Stable: it has its target assignment. Unrevoked: it must revoke partitions
 * first. Unreleased: it waits for other members to revoke partitions. The indexes are Kafka's stored values.
 */
export const MEMBER_STATES = ['stable', 'unrevoked', 'unreleased'] as const
export type MemberState = (typeof MEMBER_STATES)[number]

/** An immutable snapshot of a member's metadata and current assignment. */
export interface ConsumerMember {
  readonly memberId: string
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: number
  readonly subscribedTopics: readonly string[]
  /** Empty if the member has no regex subscription. */
  readonly subscribedRegex: string
  /** Null if the member requests no particular assignor. */
  readonly serverAssignor: string | null
  /** The session timeout and protocols of a member that uses the classic protocol; null for other members. */
  readonly classic: { readonly sessionTimeoutMs: number; readonly protocols: readonly MemberProtocol[] } | null
  /** The member epoch, or −2 for a static member that has left temporarily. */
  readonly memberEpoch: number
  /** The previous member epoch, which the member still sends if the response with the new one was lost. */
  readonly previousEpoch: number
  readonly state: MemberState
  readonly assigned: TopicPartitions
  /** The partitions that the member still owns but must revoke. */
  readonly pendingRevocation: TopicPartitions
  /** The member epoch in which each partition was assigned. Commits from that epoch on are valid (KIP-1251). */
  readonly partitionEpochs: PartitionEpochs
}

/** Epochs by topic id and partition. */
export type PartitionEpochs = ReadonlyMap<string, ReadonlyMap<number, number>>

const NO_EPOCHS: PartitionEpochs = new Map()

export function newConsumerMember(memberId: string): ConsumerMember {
  return {
    memberId,
    instanceId: null,
    rackId: null,
    clientId: '',
    clientHost: '',
    rebalanceTimeoutMs: -1,
    subscribedTopics: [],
    subscribedRegex: '',
    serverAssignor: null,
    classic: null,
    memberEpoch: 0,
    previousEpoch: -1,
    state: 'stable',
    assigned: NO_PARTITIONS,
    pendingRevocation: NO_PARTITIONS,
    partitionEpochs: NO_EPOCHS
  }
}

/** Applies a member metadata record. */
export function withMetadata(member: ConsumerMember, value: ConsumerMemberValue): ConsumerMember {
  const { classicMemberMetadata: classic } = value
  return {
    ...member,
    instanceId: value.instanceId,
    rackId: value.rackId,
    clientId: value.clientId,
    clientHost: value.clientHost,
    rebalanceTimeoutMs: value.rebalanceTimeoutMs,
    subscribedTopics: value.subscribedTopicNames,
    subscribedRegex: value.subscribedTopicRegex ?? '',
    serverAssignor: value.serverAssignor,
    classic: classic && { sessionTimeoutMs: classic.sessionTimeoutMs, protocols: classic.supportedProtocols }
  }
}

/** Applies a current assignment record. A tombstone resets the assignment. */
export function withAssignment(member: ConsumerMember, value: CurrentAssignmentValue | null): ConsumerMember {
  if (value === null) {
    const emptyAssignment = { assigned: NO_PARTITIONS, pendingRevocation: NO_PARTITIONS, partitionEpochs: NO_EPOCHS }
    return { ...member, ...emptyAssignment, memberEpoch: 0, previousEpoch: -1, state: 'stable' }
  }
  return {
    ...member,
    memberEpoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: MEMBER_STATES[value.state] ?? 'stable',
    assigned: fromList(value.assignedPartitions),
    pendingRevocation: fromList(value.partitionsPendingRevocation),
    partitionEpochs: epochsOf(value)
  }
}

/** Sets the assignment epochs. Retained partitions keep those of `oldMember`, and new ones get the member epoch. */
export function withEpochs(member: ConsumerMember, oldMember: ConsumerMember): ConsumerMember {
  const partitionEpochs = new Map<string, Map<number, number>>()
  for (const partitions of [member.assigned, member.pendingRevocation]) {
    for (const [topicId, partitionIds] of partitions) {
      const previousEpochs = oldMember.partitionEpochs.get(topicId)
      const epochs = partitionEpochs.get(topicId) ?? new Map<number, number>()
      for (const partition of partitionIds) epochs.set(partition, previousEpochs?.get(partition) ?? member.memberEpoch)
      partitionEpochs.set(topicId, epochs)
    }
  }
  return { ...member, partitionEpochs }
}

/** Old record versions lack assignment epochs, which then default to the member epoch. */
function epochsOf({ memberEpoch, assignedPartitions, partitionsPendingRevocation }: CurrentAssignmentValue) {
  const epochsByTopic = new Map<string, Map<number, number>>()
  for (const { topicId, partitions, assignmentEpochs } of [...assignedPartitions, ...partitionsPendingRevocation]) {
    const epochs = epochsByTopic.get(topicId) ?? new Map<number, number>()
    for (const [i, partition] of partitions.entries()) epochs.set(partition, assignmentEpochs[i] ?? memberEpoch)
    epochsByTopic.set(topicId, epochs)
  }
  return epochsByTopic
}
