// Kafka's `range` assignor, which gives each member a contiguous range of every topic's partitions.
import { type AssignmentSpec, byId, type MemberAssignment, type PartitionAssignor } from './assignor.ts'
import { poolsOf } from './pools.ts'

interface RangeMember {
  readonly memberId: string
  readonly instanceId: string | null
  readonly topics: ReadonlySet<string>
  readonly assignment: Map<string, readonly number[]>
}

/**
 * Splits each topic into contiguous ranges in member order, larger ranges first. Topics with the same partition count
 * and subscribers are co-partitioned. Static members come first, by instance id, so that they keep their ranges when
 * they rejoin with a new member id (KIP-848). The current assignment is ignored.
 */
export const rangeAssignor: PartitionAssignor = { name: 'range', assign }

function assign({ members, partitionCounts }: AssignmentSpec): ReadonlyMap<string, MemberAssignment> {
  const rangeMembers: RangeMember[] = []
  for (const [memberId, { instanceId, subscribedTopicIds: topics }] of members) {
    rangeMembers.push({ memberId, instanceId, topics, assignment: new Map() })
  }
  rangeMembers.sort(staticMembersFirst)
  for (const { topicIds, subscribers } of poolsOf(rangeMembers.map(({ topics }) => topics))) {
    for (const topicId of topicIds) {
      for (const [i, range] of rangesOf(partitionCounts.get(topicId) ?? 0, subscribers.length).entries()) {
        rangeMembers[subscribers[i] as number]?.assignment.set(topicId, range)
      }
    }
  }
  return new Map(rangeMembers.map(({ memberId, assignment }) => [memberId, assignment]))
}

function staticMembersFirst(a: RangeMember, b: RangeMember): number {
  if (a.instanceId !== null && b.instanceId !== null && a.instanceId !== b.instanceId) {
    return byId(a.instanceId, b.instanceId)
  }
  if ((a.instanceId === null) !== (b.instanceId === null)) return a.instanceId === null ? 1 : -1
  return byId(a.memberId, b.memberId)
}

/** Splits the partitions into at most `members` non-empty ranges. */
function rangesOf(partitions: number, members: number): number[][] {
  const largerRangeCount = partitions % members
  let nextPartition = 0
  return Array.from({ length: Math.min(partitions, members) }, (_, i) => {
    return Array.from(
      { length: Math.floor(partitions / members) + (i < largerRangeCount ? 1 : 0) },
      () => nextPartition++
    )
  })
}
