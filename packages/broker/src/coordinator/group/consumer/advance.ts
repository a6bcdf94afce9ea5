// Decides what one heartbeat changes: the group's epoch, its target assignment and the member's partitions.

import { assert } from '@streambus/base'
import type { GroupRecord } from '@streambus/protocol/group-records'
import { rangeAssignor } from '../assignor/range.ts'
import { uniformAssignor } from '../assignor/uniform.ts'
import type { GroupContext } from '../group-context.ts'
import type { RebalanceReason } from '../group-reporter.ts'
import { type ConsumerGroup, preferredAssignor } from './consumer-group.ts'
import { type ConsumerMember, withEpochs } from './consumer-member.ts'
import {
  currentAssignmentRecord,
  epochRecord,
  memberRecord,
  memberTombstones,
  targetEpochRecord,
  targetRecord
} from './consumer-records.ts'
import { reconcile } from './reconcile.ts'
import { metadataHash, type Regexes, subscribedNames, subscriptionsOf, topicIdsOf } from './subscriptions.ts'
import { computeTarget } from './target-assignment.ts'
import { NO_PARTITIONS, type TopicPartitions } from './topic-partitions.ts'

/** Above this member count, the interval between target assignments grows with the group. */
const SMALL_GROUP_SIZE_MAX = 100

const ASSIGNORS = new Map([uniformAssignor, rangeAssignor].map(assignor => [assignor.name, assignor]))

/** The change that one heartbeat makes to a member. */
export interface MemberUpdate {
  /** The member before the heartbeat; a new member has only its id. */
  readonly before: ConsumerMember
  readonly after: ConsumerMember
  /** The static member that this member replaces, if any. */
  readonly replaced: ConsumerMember | null
  /** The partitions that the member reports as owned; null if the request omits them. */
  readonly owned: TopicPartitions | null
  /** The group's resolved regexes after this heartbeat. */
  readonly regexes: Regexes
  readonly isMatchChanged: boolean
  readonly nowMs: number
}

export interface HeartbeatOutcome {
  readonly records: readonly GroupRecord[]
  readonly member: ConsumerMember
  /** Why the group epoch is bumped; null if it is unchanged. */
  readonly reason: RebalanceReason | null
  /** The time until the next target assignment may be computed; 0 if the target is current. */
  readonly waitMs: number
}

/** The group's members including the updated one. Computed lazily, because most heartbeats do not need it. */
interface LazyMembers {
  readonly members: () => ReadonlyMap<string, ConsumerMember>
}

/**
 * Applies one heartbeat (KIP-848): bumps the group epoch if a subscription or topic has changed, computes a target
 * assignment for a new epoch, and reconciles the member. Its only side effect is to set `group.checkedVersion`.
 */
export function applyMemberUpdate(context: GroupContext, group: ConsumerGroup, update: MemberUpdate): HeartbeatOutcome {
  const { before, after, replaced, nowMs } = update
  const { groupId } = group
  const records: GroupRecord[] = []
  if (replaced !== null) records.push(...memberTombstones(groupId, replaced.memberId))
  const isNew = replaced !== null || !group.members.has(after.memberId)
  if (isNew || after !== before) records.push(memberRecord(groupId, after))

  const subscriptionChanged = !isSameSubscription(before, after)
  let cachedMembers: ReadonlyMap<string, ConsumerMember> | null = null
  const members = (): ReadonlyMap<string, ConsumerMember> => (cachedMembers ??= membersWith(group, update))
  const { epoch, reason, hash } = groupEpoch(context, group, { ...update, isNew, subscriptionChanged, members })
  if (reason !== null) records.push(epochRecord(groupId, epoch, hash))

  const waitMs = epoch <= group.assignmentEpoch ? 0 : nextTargetDelayMs(context, group, after, nowMs)
  const hasTarget = epoch <= group.assignmentEpoch || waitMs > 0
  const target = hasTarget
    ? group.targetOf((replaced ?? after).memberId)
    : newTarget(context, group, { ...update, members }, records)
  if (!hasTarget) records.push(targetEpochRecord(groupId, epoch, nowMs))
  else if (replaced !== null) records.push(targetRecord(groupId, after.memberId, target))

  const targetEpoch = hasTarget ? group.assignmentEpoch : epoch
  const member = reconcileMember(context, group, { ...update, targetEpoch, target, subscriptionChanged })
  if (member !== after || isNew) records.push(currentAssignmentRecord(groupId, member))
  return { records, member, reason, waitMs }
}

/** The group's members after the update. */
export function membersWith(group: ConsumerGroup, { after, replaced }: Pick<MemberUpdate, 'after' | 'replaced'>) {
  const members = new Map(group.members)
  if (replaced !== null) members.delete(replaced.memberId)
  return members.set(after.memberId, after)
}

function groupEpoch(
  { topics }: GroupContext,
  group: ConsumerGroup,
  update: MemberUpdate & LazyMembers & { readonly isNew: boolean; readonly subscriptionChanged: boolean }
): { epoch: number; reason: RebalanceReason | null; hash: number } {
  const { subscriptionChanged, isMatchChanged, isNew } = update
  // Members adopt the group epoch, and member epoch 0 means "joining", so the group epoch must exceed 0.
  let needsEpochBump = subscriptionChanged || isMatchChanged || group.epoch === 0
  const { topicsVersion } = topics
  if (!needsEpochBump && group.checkedVersion === topicsVersion) return { epoch: group.epoch, reason: null, hash: 0 }
  const hash = metadataHash(subscribedNames(update.members().values(), update.regexes), topics)
  const haveTopicsChanged = hash !== group.metadataHash
  needsEpochBump ||= haveTopicsChanged
  // Mark `topicsVersion` as checked only without an epoch bump: if writing the bump fails, the next heartbeat must
  // check the topics again.
  if (!needsEpochBump) group.checkedVersion = topicsVersion
  if (!needsEpochBump) return { epoch: group.epoch, reason: null, hash }
  const memberReason: RebalanceReason = isNew ? 'member_joined' : 'subscription_changed'
  const reason = isNew || subscriptionChanged ? memberReason : 'topics_changed'
  return { epoch: group.epoch + 1, reason, hash }
}

/**
 * The delay until the next target assignment may be computed. It grows with the group, as the computation's cost does;
 * otherwise a thousand simultaneous joins would each compute one. Classic protocol members cannot wait.
 */
function nextTargetDelayMs(
  { timing }: GroupContext,
  { groupId, members, assignedMs }: ConsumerGroup,
  { classic }: ConsumerMember,
  nowMs: number
): number {
  if (classic !== null || assignedMs > nowMs) return 0
  const sizeDelayMs = members.size > SMALL_GROUP_SIZE_MAX ? members.size : 0
  return Math.max(0, assignedMs + Math.max(sizeDelayMs, timing(groupId).assignmentIntervalMs) - nowMs)
}

/** Computes a target assignment, appends its changes to `records`, and returns this member's target. */
function newTarget(
  { topics, settings }: GroupContext,
  group: ConsumerGroup,
  update: MemberUpdate & LazyMembers,
  records: GroupRecord[]
): TopicPartitions {
  const { after, replaced, regexes } = update
  const { groupId } = group
  const members = update.members()
  const requestedAssignor = ASSIGNORS.get(preferredAssignor(members.values()))
  const { target, changed, removed } = computeTarget({
    assignor: requestedAssignor ?? ASSIGNORS.get(settings().consumer.assignors[0] ?? '') ?? uniformAssignor,
    members: subscriptionsOf(members, regexes, topics),
    target: group.targets,
    replaced: new Map(replaced === null ? [] : [[after.memberId, replaced.memberId]]),
    partitionCounts: { get: topicId => topics.topicById(topicId)?.partitions.length }
  })
  for (const [memberId, partitions] of changed) records.push(targetRecord(groupId, memberId, partitions))
  for (const memberId of removed) {
    if (memberId !== replaced?.memberId) records.push({ kind: 'target-member', groupId, memberId, value: null })
  }
  return target.get(after.memberId) ?? NO_PARTITIONS
}

function reconcileMember(
  { topics }: GroupContext,
  group: ConsumerGroup,
  update: MemberUpdate & { targetEpoch: number; target: TopicPartitions; subscriptionChanged: boolean }
): ConsumerMember {
  const { after, targetEpoch, target, owned, subscriptionChanged, regexes } = update
  const isReconciled = after.state === 'stable' && after.memberEpoch === targetEpoch
  if (isReconciled && !subscriptionChanged) return after
  const member = reconcile(after, {
    targetEpoch,
    target,
    subscribedTopicIds: topicIdsOf(after, regexes, topics),
    subscriptionChanged,
    owned,
    ownerEpoch: (topicId, partition) => group.ownerEpoch(topicId, partition)
  })
  if (member === after) return after
  assert(isGrantedFreely(group, after, member), 'a member receives only partitions without another owner')
  assert(member.state === 'unrevoked' || member.pendingRevocation.size === 0, 'a revocation ends before the next step')
  return withEpochs(member, after)
}

function isGrantedFreely(group: ConsumerGroup, before: ConsumerMember, after: ConsumerMember): boolean {
  return [...after.assigned].every(([topicId, partitions]) => {
    const own = new Set([...(before.assigned.get(topicId) ?? []), ...(before.pendingRevocation.get(topicId) ?? [])])
    return partitions.every(partition => own.has(partition) || group.ownerEpoch(topicId, partition) === -1)
  })
}

function isSameSubscription(a: ConsumerMember, b: ConsumerMember): boolean {
  if (a.subscribedRegex !== b.subscribedRegex) return false
  const names = new Set(a.subscribedTopics)
  const otherNames = new Set(b.subscribedTopics)
  return names.size === otherNames.size && b.subscribedTopics.every(name => names.has(name))
}
