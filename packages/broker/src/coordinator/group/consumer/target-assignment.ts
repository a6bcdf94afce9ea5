// Computes the target assignment of a group, and which members' targets have changed.
import type {
  MemberAssignment,
  MemberSpec,
  MemberSubscription,
  PartitionAssignor,
  PartitionCounts
} from '../assignor/assignor.ts'
import { isSame, NO_PARTITIONS, type TopicPartitions } from './topic-partitions.ts'

export interface TargetInput {
  readonly assignor: PartitionAssignor
  /** All members that the group will have, by id. */
  readonly members: ReadonlyMap<string, MemberSubscription>
  /** The current target by member id. It may lack new members and include departed ones. */
  readonly target: ReadonlyMap<string, TopicPartitions>
  /** Maps a rejoined static member's new id to its old id, whose target it inherits if it has none. */
  readonly replaced: ReadonlyMap<string, string>
  readonly partitionCounts: PartitionCounts
}

export interface TargetOutput {
  /** Every member's target assignment. An unchanged assignment keeps its object identity. */
  readonly target: ReadonlyMap<string, TopicPartitions>
  /** The entries of `target` that are new or changed, and must be written. */
  readonly changed: ReadonlyMap<string, TopicPartitions>
  /** The ids of members that had a target assignment and have left the group. */
  readonly removed: readonly string[]
}

/** Computes the new target assignment from the subscriptions and the previous target (KIP-848). A pure function. */
export function computeTarget(input: TargetInput): TargetOutput {
  const { assignor, members, target, partitionCounts } = input
  const specs = new Map<string, MemberSpec>()
  for (const [memberId, { instanceId, rackId, subscribedTopicIds }] of members) {
    specs.set(memberId, { instanceId, rackId, subscribedTopicIds, owned: ownedBy(memberId, input) })
  }
  const assignments = assignor.assign({ members: specs, partitionCounts })
  const nextTarget = new Map<string, TopicPartitions>()
  const changed = new Map<string, TopicPartitions>()
  for (const memberId of members.keys()) {
    const assignment: MemberAssignment = assignments.get(memberId) ?? NO_PARTITIONS
    const previousTarget = target.get(memberId)
    if (previousTarget !== undefined && isSame(previousTarget, assignment)) {
      nextTarget.set(memberId, previousTarget)
      continue
    }
    nextTarget.set(memberId, assignment)
    changed.set(memberId, assignment)
  }
  return { target: nextTarget, changed, removed: [...target.keys()].filter(memberId => !members.has(memberId)) }
}

function ownedBy(memberId: string, { members, target, replaced }: TargetInput): TopicPartitions {
  const memberTarget = target.get(memberId)
  if (memberTarget !== undefined) return memberTarget
  const previousMemberId = replaced.get(memberId)
  // If the old id is still a member, it keeps its target.
  if (previousMemberId === undefined || members.has(previousMemberId)) return NO_PARTITIONS
  return target.get(previousMemberId) ?? NO_PARTITIONS
}
