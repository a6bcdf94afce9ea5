// Converts groups between the classic and the consumer protocol while they have members. A group is upgraded when the
// first consumer protocol member joins, and downgraded when the last one leaves (KIP-848).

import { DecodeError } from '@streambus/protocol'
import { decodeAssignment, decodeSubscription, encodeAssignment } from '@streambus/protocol/consumer-protocol'
import type { GroupRecord } from '@streambus/protocol/group-records'
import { ClassicGroup } from '../classic/classic-group.ts'
import { ClassicMember } from '../classic/classic-member.ts'
import { CONSUMER_PROTOCOL_TYPE } from '../group.ts'
import type { GroupContext } from '../group-context.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { type ConsumerMember, newConsumerMember, withEpochs } from './consumer-member.ts'
import {
  currentAssignmentRecord,
  epochRecord,
  memberRecord,
  targetEpochRecord,
  targetRecord
} from './consumer-records.ts'
import { byTopicId, byTopicName, NO_PARTITIONS, type TopicPartitions } from './topic-partitions.ts'

/**
 * Returns the records that convert a classic group to the consumer protocol, or null if that is impossible or
 * `group.consumer.migration.policy` disables it. Members keep their assignments; the generation becomes their epoch.
 */
export function upgrade(context: GroupContext, group: ClassicGroup, nowMs: number): readonly GroupRecord[] | null {
  const { migrationPolicy, membersMax } = context.settings().consumer
  if (migrationPolicy !== 'upgrade' && migrationPolicy !== 'bidirectional') return null
  if (group.protocolType !== CONSUMER_PROTOCOL_TYPE || group.members.size > membersMax) return null
  const protocol = group.protocol ?? group.selectProtocol()
  try {
    const members = withUniqueOwners(
      [...group.members.values()].map(member => toConsumer(context, group, member, protocol))
    )
    const { groupId, generation } = group
    return [
      ...group.tombstones(),
      ...members.map(member => memberRecord(groupId, member)),
      epochRecord(groupId, generation, 0),
      ...members.map(member => targetRecord(groupId, member.memberId, member.assigned)),
      targetEpochRecord(groupId, generation, nowMs),
      ...members.map(member => currentAssignmentRecord(groupId, member))
    ]
  } catch (error) {
    // A member's metadata is not in the format of the "consumer" protocol type.
    if (error instanceof DecodeError) return null
    throw error
  }
}

/**
 * Returns the records that convert the group to classic after removing `leavingMembers` and adding `replacement`, or
 * null if no downgrade applies. The members may be mid-reconciliation, so the classic group must rebalance first. The
 * group is stored without a leader, which triggers that rebalance even after a restart.
 */
export function downgrade(
  { settings, topics }: GroupContext,
  group: ConsumerGroup,
  leavingMembers: readonly ConsumerMember[],
  { replacement, nowMs }: { readonly replacement: ConsumerMember | null; readonly nowMs: number }
): readonly GroupRecord[] | null {
  const { consumer, membersMax } = settings()
  if (consumer.migrationPolicy !== 'downgrade' && consumer.migrationPolicy !== 'bidirectional') return null
  const remainingMembers = [...group.members.values()].filter(member => !leavingMembers.includes(member))
  const members = replacement === null ? remainingMembers : [...remainingMembers, replacement]
  if (members.length === 0 || members.length > membersMax) return null
  if (members.some(({ classic }) => classic === null)) return null

  const classicGroup = new ClassicGroup(group.groupId, nowMs)
  classicGroup.generation = group.epoch
  for (const member of members) classicGroup.add(toClassic(member), CONSUMER_PROTOCOL_TYPE)
  classicGroup.protocol = classicGroup.selectProtocol()
  classicGroup.leaderId = null
  // Use the current assignment, because partitions in a member's target may still have another owner.
  const assignmentByMember = new Map(members.map(member => [member.memberId, member.assigned]))
  const assignmentOf = ({ memberId }: ClassicMember): Buffer =>
    encodeAssignment({ partitions: byTopicName(assignmentByMember.get(memberId) ?? NO_PARTITIONS, topics) })
  return [...group.tombstones(), classicGroup.toRecord(assignmentOf)]
}

function toConsumer(
  { topics }: GroupContext,
  group: ClassicGroup,
  member: ClassicMember,
  protocol: string
): ConsumerMember {
  const { topics: subscribedTopics, rackId, ownedPartitions } = decodeSubscription(member.metadataFor(protocol))
  const { memberId, instanceId, clientId, clientHost, sessionTimeoutMs, rebalanceTimeoutMs, protocols } = member
  const partitions = member.assignment.length === 0 ? [] : decodeAssignment(member.assignment).partitions
  return {
    ...newConsumerMember(memberId),
    instanceId,
    rackId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    subscribedTopics,
    classic: { sessionTimeoutMs, protocols },
    memberEpoch: group.generation,
    previousEpoch: group.generation,
    assigned: byTopicId(partitions, topics),
    pendingRevocation: byTopicId(ownedPartitions, topics)
  }
}

/**
 * Gives each partition one owner, because a classic leader may have assigned it to several members. A partition that a
 * member owned when it joined and that is now unassigned stays pending revocation (KIP-429).
 */
function withUniqueOwners(members: readonly ConsumerMember[]): ConsumerMember[] {
  const claimedKeys = new Set<string>()
  const claimUnowned = (candidates: TopicPartitions): TopicPartitions => {
    const claimedByTopic = new Map<string, readonly number[]>()
    for (const [topicId, partitions] of candidates) {
      const unownedPartitions = partitions.filter(partition => !claimedKeys.has(`${topicId} ${partition}`))
      for (const partition of unownedPartitions) claimedKeys.add(`${topicId} ${partition}`)
      if (unownedPartitions.length > 0) claimedByTopic.set(topicId, unownedPartitions)
    }
    return claimedByTopic
  }
  const assignedMembers = members.map(member => ({ ...member, assigned: claimUnowned(member.assigned) }))
  return assignedMembers.map(member => {
    const pendingRevocation = claimUnowned(member.pendingRevocation)
    const state = pendingRevocation.size === 0 ? 'stable' : 'unrevoked'
    return withEpochs({ ...member, state, pendingRevocation }, member)
  })
}

function toClassic(member: ConsumerMember): ClassicMember {
  const { sessionTimeoutMs = member.rebalanceTimeoutMs, protocols = [] } = member.classic ?? {}
  return new ClassicMember({ ...member, sessionTimeoutMs, protocols })
}
