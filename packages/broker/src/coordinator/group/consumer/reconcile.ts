// Moves one member a step closer to its target assignment, without giving a partition two owners.
import type { ConsumerMember, MemberState } from './consumer-member.ts'
import { isSame, NO_PARTITIONS, type TopicPartitions } from './topic-partitions.ts'

/** The fields of a member that reconciliation changes. */
export type MemberProgress = Pick<
  ConsumerMember,
  'memberEpoch' | 'previousEpoch' | 'state' | 'assigned' | 'pendingRevocation'
>

export interface ReconciliationInput {
  /** The group's assignment epoch, to which `target` belongs. */
  readonly targetEpoch: number
  readonly target: TopicPartitions
  /** The subscribed topics. Partitions of other topics are revoked immediately, even if the target includes them. */
  readonly subscribedTopicIds: ReadonlySet<string>
  /** Whether the member's subscription has changed. The target assignment may not reflect that yet. */
  readonly subscriptionChanged: boolean
  /**
   * The partitions that the member reports as owned; null if omitted. A member's requests must be processed in order,
   * because a stale empty list would release partitions that it has received since.
   */
  readonly owned: TopicPartitions | null
  /** The member epoch of the partition's owner, even if revocation is pending; −1 if it has no owner. */
  readonly ownerEpoch: (topicId: string, partition: number) => number
}

/**
 * Returns the member one step closer to its target, or the same object if it cannot advance (KIP-848). Two rules
 * prevent double ownership: a member keeps its epoch until it acknowledges a revocation, and it receives only
 * partitions without an owner. This pure function is called on every heartbeat and after every new target.
 */
export function reconcile<M extends MemberProgress>(member: M, input: ReconciliationInput): M {
  switch (member.state) {
    case 'stable':
      if (member.memberEpoch !== input.targetEpoch) return towardsTarget(member, input)
      return input.subscriptionChanged ? revokeUnsubscribed(member, input) : member
    case 'unrevoked':
      if (!mayOwn(input.owned, member.pendingRevocation)) return towardsTarget(member, input, nextEpoch(member, input))
      return input.subscriptionChanged ? revokeUnsubscribed(member, input) : member
    case 'unreleased':
      return towardsTarget(member, input)
  }
}

interface AssignmentDiff {
  readonly retained: number[]
  readonly revoked: number[]
  readonly added: number[]
  /** Whether other members still own some of the target partitions. */
  readonly hasUnreleased: boolean
}

/**
 * The member epoch after a revocation. The bump fences the member's earlier offset commits for partitions that others
 * may now own. The result never exceeds the target epoch, so a member that unsubscribes keeps its epoch until a new
 * target assignment is computed.
 */
function nextEpoch({ memberEpoch }: MemberProgress, { targetEpoch }: ReconciliationInput): number {
  return Math.min(memberEpoch + 1, targetEpoch)
}

/** Moves the member to the target epoch or, if it must revoke partitions first, to `memberEpoch`. */
function towardsTarget<M extends MemberProgress>(
  member: M,
  input: ReconciliationInput,
  memberEpoch = member.memberEpoch
): M {
  const retainedPartitions = new Map<string, readonly number[]>()
  const revokedPartitions = new Map<string, readonly number[]>()
  const assigned = new Map<string, readonly number[]>()
  let state: MemberState = 'stable'
  for (const topicId of new Set([...input.target.keys(), ...member.assigned.keys()])) {
    const diff = diffOf(topicId, member, input)
    if (diff.hasUnreleased) state = 'unreleased'
    if (diff.retained.length > 0) retainedPartitions.set(topicId, diff.retained)
    if (diff.revoked.length > 0) revokedPartitions.set(topicId, diff.revoked)
    const nextPartitions = [...diff.retained, ...diff.added].sort((a, b) => a - b)
    if (nextPartitions.length > 0) assigned.set(topicId, nextPartitions)
  }
  if (revokedPartitions.size > 0 && mayOwn(input.owned, revokedPartitions)) {
    return transition(member, {
      state: 'unrevoked',
      memberEpoch,
      assigned: retainedPartitions,
      pendingRevocation: revokedPartitions
    })
  }
  return transition(member, { state, memberEpoch: input.targetEpoch, assigned, pendingRevocation: NO_PARTITIONS })
}

function diffOf(
  topicId: string,
  member: MemberProgress,
  { target, subscribedTopicIds, ownerEpoch }: ReconciliationInput
): AssignmentDiff {
  const targetPartitions = new Set(subscribedTopicIds.has(topicId) ? target.get(topicId) : [])
  const currentPartitions = member.assigned.get(topicId) ?? []
  const currentSet = new Set(currentPartitions)
  const missingPartitions = [...targetPartitions].filter(partition => !currentSet.has(partition))
  // A partition that the member has just revoked is still registered to it, so it can get that partition back.
  const justRevoked = new Set(member.pendingRevocation.get(topicId))
  const isFree = (partition: number) => justRevoked.has(partition) || ownerEpoch(topicId, partition) === -1
  const added = missingPartitions.filter(isFree)
  return {
    retained: currentPartitions.filter(partition => targetPartitions.has(partition)),
    revoked: currentPartitions.filter(partition => !targetPartitions.has(partition)),
    added,
    hasUnreleased: added.length < missingPartitions.length
  }
}

/** Revokes the partitions of unsubscribed topics without changing the member epoch. */
function revokeUnsubscribed<M extends MemberProgress>(member: M, input: ReconciliationInput): M {
  const assigned = new Map(member.assigned)
  const revokedPartitions = new Map(member.pendingRevocation)
  for (const [topicId, partitions] of member.assigned) {
    if (input.subscribedTopicIds.has(topicId)) continue
    assigned.delete(topicId)
    revokedPartitions.set(
      topicId,
      [...(revokedPartitions.get(topicId) ?? []), ...partitions].sort((a, b) => a - b)
    )
  }
  if (assigned.size === member.assigned.size) return member
  const { memberEpoch } = member
  if (mayOwn(input.owned, revokedPartitions)) {
    return transition(member, { state: 'unrevoked', memberEpoch, assigned, pendingRevocation: revokedPartitions })
  }
  return transition(member, { state: member.state, memberEpoch, assigned, pendingRevocation: member.pendingRevocation })
}

/** Whether the member may still own any of `partitions`. True if it did not report its partitions. */
function mayOwn(ownedPartitions: TopicPartitions | null, partitions: TopicPartitions): boolean {
  if (ownedPartitions === null) return true
  for (const [topicId, partitionIds] of ownedPartitions) {
    const partitionSet = new Set(partitions.get(topicId))
    if (partitionIds.some(partition => partitionSet.has(partition))) return true
  }
  return false
}

/** Applies `nextProgress`. Any change also updates `previousEpoch`, so that older epochs are no longer accepted. */
function transition<M extends MemberProgress>(member: M, nextProgress: Omit<MemberProgress, 'previousEpoch'>): M {
  const isUnchanged =
    member.state === nextProgress.state &&
    member.memberEpoch === nextProgress.memberEpoch &&
    isSame(member.assigned, nextProgress.assigned) &&
    isSame(member.pendingRevocation, nextProgress.pendingRevocation)
  return isUnchanged ? member : { ...member, ...nextProgress, previousEpoch: member.memberEpoch }
}
