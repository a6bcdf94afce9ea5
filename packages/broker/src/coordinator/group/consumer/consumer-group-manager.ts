// Handles heartbeats from members of consumer protocol groups, including those that join or leave.

import { randomUuid } from '../../../metadata/uuid.ts'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import type { GroupResult } from '../group.ts'
import type { GroupContext } from '../group-context.ts'
import { applyMemberUpdate, type HeartbeatOutcome, type MemberUpdate, membersWith } from './advance.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { type ConsumerMember, newConsumerMember } from './consumer-member.ts'
import { currentAssignmentRecord } from './consumer-records.ts'
import {
  type ConsumerHeartbeat,
  type HeartbeatResponse,
  isFullHeartbeat,
  JOIN_EPOCH,
  STATIC_LEAVE_EPOCH
} from './heartbeat.ts'
import type { MemberTimeouts } from './member-timeouts.ts'
import type { RegexRefresh } from './regex-refresh.ts'
import { includesAll, isSame, NO_PARTITIONS } from './topic-partitions.ts'

export interface ConsumerContext extends GroupContext {
  readonly timeouts: MemberTimeouts
  readonly regexes: RegexRefresh
}

type HeartbeatResult = GroupResult<HeartbeatResponse>

export class ConsumerGroupManager {
  readonly #context: ConsumerContext

  constructor(context: ConsumerContext) {
    this.#context = context
  }

  /** `group` may be new and not stored yet. Throws CoordinatorError. */
  heartbeat(group: ConsumerGroup, request: ConsumerHeartbeat, nowMs: number): HeartbeatResult {
    const { timeouts, prng, timing, reporter } = this.#context
    const memberId = request.memberId === '' ? randomUuid(prng) : request.memberId
    checkGroupSize(this.#context, group, memberId)
    const { before, replaced } = this.#resolveMember(group, { ...request, memberId })
    const after = withHeartbeat(before, request)
    const { records, member, reason, waitMs } = advanceMember(this.#context, group, {
      before,
      after,
      replaced,
      owned: request.owned,
      isVisible: request.isVisible,
      nowMs
    })

    timeouts.restartSessionTimeout(group.groupId, member)
    if (member.state === 'unrevoked' && !isSame(before.pendingRevocation, member.pendingRevocation)) {
      timeouts.expectRevocation(group.groupId, member)
    }
    const hasJoined = request.memberEpoch === JOIN_EPOCH && !group.members.has(memberId)
    const { heartbeatIntervalMs } = timing(group.groupId)
    const response = {
      memberId,
      memberEpoch: member.memberEpoch,
      // If the target assignment is delayed, the member sends its next heartbeat as soon as the delay ends.
      heartbeatIntervalMs: waitMs > 0 ? Math.min(waitMs, heartbeatIntervalMs) : heartbeatIntervalMs,
      assignment: isFullHeartbeat(request) || !isSame(before.assigned, member.assigned) ? member.assigned : null
    }
    if (records.length === 0) return { records, response }
    const committed = (): void => {
      if (hasJoined) reporter.member(group.groupId, 'joined', member)
      timeouts.reportRebalance(group.groupId, reason, nowMs)
    }
    return { records, response, committed }
  }

  /** Handles a heartbeat with which a member leaves the group. Throws CoordinatorError. */
  leave(group: ConsumerGroup, request: ConsumerHeartbeat, nowMs: number): HeartbeatResult {
    const { timeouts } = this.#context
    const { memberId, memberEpoch, instanceId } = request
    const member = instanceId === null ? group.memberFor(memberId) : group.staticMemberFor(instanceId, memberId)
    const response = { memberId, memberEpoch, heartbeatIntervalMs: 0, assignment: null }
    if (memberEpoch === STATIC_LEAVE_EPOCH) {
      // The static member keeps its partitions until its session expires.
      const departedMember = { ...member, memberEpoch, pendingRevocation: NO_PARTITIONS }
      return { records: [currentAssignmentRecord(group.groupId, departedMember)], response }
    }
    return { ...timeouts.remove(group, [member], { event: 'left', reason: 'member_left', nowMs }), response }
  }

  #resolveMember(group: ConsumerGroup, request: ConsumerHeartbeat) {
    const { memberId, memberEpoch, instanceId, owned } = request
    const isJoin = memberEpoch === JOIN_EPOCH
    const existingMember = instanceId === null ? group.members.get(memberId) : group.staticMember(instanceId)
    if (isJoin && existingMember === undefined) {
      return { before: group.members.get(memberId) ?? newConsumerMember(memberId), replaced: null }
    }
    if (isJoin && existingMember !== undefined && existingMember.memberId !== memberId)
      return replaceStaticMember(group, existingMember, request)
    const member = instanceId === null ? group.memberFor(memberId) : group.staticMemberFor(instanceId, memberId)
    if (!isJoin) checkEpoch(member, memberEpoch, owned)
    return { before: member, replaced: null }
  }
}

/** Refreshes the group's regex subscriptions if needed, then applies the heartbeat to the group and the member. */
export function advanceMember(
  context: ConsumerContext,
  group: ConsumerGroup,
  update: Omit<MemberUpdate, 'regexes' | 'isMatchChanged'> & Pick<ConsumerHeartbeat, 'isVisible'>
): HeartbeatOutcome {
  const { before, after, nowMs } = update
  const isSameRegex = before.subscribedRegex === after.subscribedRegex
  if (isSameRegex && context.regexes.isUpToDate(group, after.subscribedRegex, nowMs)) {
    return applyMemberUpdate(context, group, { ...update, regexes: group.regexes, isMatchChanged: false })
  }
  const { regexes, isChanged, records } = context.regexes.step(group, membersWith(group, update), update)
  const outcome = applyMemberUpdate(context, group, { ...update, regexes, isMatchChanged: isChanged })
  return { ...outcome, records: [...records, ...outcome.records] }
}

/** Throws GROUP_MAX_SIZE_REACHED if the group cannot accept another member. */
export function checkGroupSize({ settings }: GroupContext, group: ConsumerGroup, memberId: string): void {
  const { membersMax } = settings().consumer
  if (group.members.size < membersMax || group.members.has(memberId)) return
  const message = `group ${group.groupId} is full: group.consumer.max.size is ${membersMax}`
  throw new CoordinatorError('GROUP_MAX_SIZE_REACHED', message)
}

/**
 * Gives a static member's assignment to its new member id. The partitions' assignment epochs are reset, because that id
 * may have been used before and may still have offset commits in flight.
 */
export function replaceStaticMember(
  group: ConsumerGroup,
  existingMember: ConsumerMember,
  { memberId, instanceId, isClassic = false }: { memberId: string; instanceId: string | null; isClassic?: boolean }
) {
  if (existingMember.memberEpoch !== STATIC_LEAVE_EPOCH && !isClassic && existingMember.classic === null) {
    group.duplicatedMember = existingMember
    const message = `instance id ${instanceId} is in use: ${existingMember.memberId} must leave before ${memberId} can join`
    throw new CoordinatorError('UNRELEASED_INSTANCE_ID', message)
  }
  const before = { ...existingMember, memberId, memberEpoch: 0, previousEpoch: 0, partitionEpochs: new Map() }
  return { before, replaced: existingMember }
}

/** Accepts the previous epoch if the member owns only assigned partitions: the last response may have been lost. */
function checkEpoch(member: ConsumerMember, epoch: number, ownedPartitions: ConsumerHeartbeat['owned']): void {
  const { memberEpoch, previousEpoch, assigned } = member
  if (epoch === memberEpoch) return
  if (
    epoch === previousEpoch &&
    epoch < memberEpoch &&
    ownedPartitions !== null &&
    includesAll(assigned, ownedPartitions)
  )
    return
  const message = `member ${member.memberId} has epoch ${memberEpoch}, not ${epoch}: it is fenced and must rejoin`
  throw new CoordinatorError('FENCED_MEMBER_EPOCH', message)
}

/** The defaults of the fields that a joining member omits. */
const JOIN_DEFAULTS = { rackId: null, serverAssignor: null, subscribedTopics: [], subscribedRegex: '' } as const

/**
 * Applies the heartbeat's fields to the member, and returns the same object if nothing changed. A joining member does
 * not inherit the subscription of the static member that it replaces.
 */
function withHeartbeat(oldMember: ConsumerMember, request: ConsumerHeartbeat): ConsumerMember {
  const { rebalanceTimeoutMs, clientId, clientHost } = request
  const defaults = request.memberEpoch === JOIN_EPOCH ? JOIN_DEFAULTS : oldMember
  const fields = {
    instanceId: request.instanceId ?? oldMember.instanceId,
    rackId: request.rackId ?? defaults.rackId,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? oldMember.rebalanceTimeoutMs : rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? defaults.serverAssignor,
    subscribedTopics: reuseIfEqual(oldMember.subscribedTopics, request.subscribedTopics ?? defaults.subscribedTopics),
    subscribedRegex: request.subscribedRegex ?? defaults.subscribedRegex,
    clientId,
    clientHost,
    classic: null
  }
  const keys = Object.keys(fields) as (keyof typeof fields)[]
  return keys.every(key => fields[key] === oldMember[key]) ? oldMember : { ...oldMember, ...fields }
}

function reuseIfEqual(oldNames: readonly string[], newNames: readonly string[]): readonly string[] {
  return oldNames.length === newNames.length && oldNames.every((name, i) => name === newNames[i]) ? oldNames : newNames
}
