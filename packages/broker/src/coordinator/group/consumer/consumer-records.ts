// Creates the records that store changes to consumer protocol groups.
import type { GroupRecord } from '@streambus/protocol/group-records'
import { type ConsumerMember, MEMBER_STATES } from './consumer-member.ts'
import { type TopicPartitions, toList } from './topic-partitions.ts'

export function epochRecord(groupId: string, epoch: number, metadataHash: number): GroupRecord {
  return { kind: 'consumer-group', groupId, value: { epoch, metadataHash } }
}

/** Builds the record of a member's metadata and subscription. */
export function memberRecord(groupId: string, member: ConsumerMember): GroupRecord {
  const { memberId, instanceId, rackId, clientId, clientHost, classic } = member
  return {
    kind: 'consumer-member',
    groupId,
    memberId,
    value: {
      instanceId,
      rackId,
      clientId,
      clientHost,
      subscribedTopicNames: member.subscribedTopics,
      subscribedTopicRegex: member.subscribedRegex,
      rebalanceTimeoutMs: member.rebalanceTimeoutMs,
      serverAssignor: member.serverAssignor,
      classicMemberMetadata: classic && {
        sessionTimeoutMs: classic.sessionTimeoutMs,
        supportedProtocols: classic.protocols
      }
    }
  }
}

/** Builds the record of a member's current assignment and reconciliation state. */
export function currentAssignmentRecord(groupId: string, member: ConsumerMember): GroupRecord {
  const { memberId, memberEpoch, previousEpoch, state, assigned, pendingRevocation, partitionEpochs } = member
  const withEpochs = (partitions: TopicPartitions) =>
    toList(partitions).map(each => ({
      ...each,
      assignmentEpochs: each.partitions.map(partition => partitionEpochs.get(each.topicId)?.get(partition) ?? 0)
    }))
  return {
    kind: 'current-assignment',
    groupId,
    memberId,
    value: {
      memberEpoch,
      previousMemberEpoch: previousEpoch,
      state: MEMBER_STATES.indexOf(state),
      assignedPartitions: withEpochs(assigned),
      partitionsPendingRevocation: withEpochs(pendingRevocation)
    }
  }
}

export function targetRecord(groupId: string, memberId: string, target: TopicPartitions): GroupRecord {
  const topicPartitions = toList(target)
  return { kind: 'target-member', groupId, memberId, value: { topicPartitions } }
}

/** Builds the record that marks the target assignment of an epoch as complete. */
export function targetEpochRecord(groupId: string, assignmentEpoch: number, nowMs: number): GroupRecord {
  return { kind: 'target-assignment', groupId, value: { assignmentEpoch, assignmentTimestamp: nowMs } }
}

export function memberTombstones(groupId: string, memberId: string): GroupRecord[] {
  return [
    { kind: 'current-assignment', groupId, memberId, value: null },
    { kind: 'target-member', groupId, memberId, value: null },
    { kind: 'consumer-member', groupId, memberId, value: null }
  ]
}

export function regexTombstone(groupId: string, regularExpression: string): GroupRecord {
  return { kind: 'regex', groupId, regularExpression, value: null }
}
