// Handles join, sync, heartbeat and leave requests from members of classic groups.

import { assert } from '@streambus/base'
import { type ErrorName, Errors } from '@streambus/protocol'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import { nothing } from '../../runtime/shard.ts'
import type { GroupResult } from '../group.ts'
import type { ProtocolContext } from '../group-context.ts'
import type { MemberEvent } from '../group-reporter.ts'
import type { ClassicGroup } from './classic-group.ts'
import {
  assignedPartitions,
  ClassicMember,
  type JoinResponse,
  type MemberMetadata,
  newMemberId,
  ownsPartitions,
  type SyncResponse
} from './classic-member.ts'
import { joinFailure, joinResponse, memberList, Rebalance } from './rebalance.ts'

export interface JoinRequest extends MemberMetadata {
  readonly apiVersion: number
  readonly protocolType: string
}

export interface SyncRequest extends MemberIdentity {
  readonly generation: number
  /** The protocol type that the member expects, or null if the request omits it. */
  readonly protocolType: string | null
  readonly protocol: string | null
  readonly assignments: ReadonlyMap<string, Buffer>
}

export interface MemberIdentity {
  readonly memberId: string
  readonly instanceId: string | null
}

export type JoinReply = (response: JoinResponse) => void
export type SyncReply = (response: SyncResponse) => void

/**
 * From this JoinGroup version, a new member first obtains an id and then joins with it, so a retry after a lost
 * response does not add a second member (KIP-394).
 */
export const KNOWN_MEMBER_ID_VERSION = 4
/** From this JoinGroup version, the response can make the leader skip the assignment (KIP-814). */
const SKIP_ASSIGNMENT_VERSION = 9

export class ClassicGroupManager {
  readonly #context: ProtocolContext<ClassicGroup>
  readonly #rebalance: Rebalance

  constructor(context: ProtocolContext<ClassicGroup>) {
    this.#context = context
    this.#rebalance = new Rebalance(context)
  }

  forceRebalance(group: ClassicGroup, nowMs: number): GroupResult {
    return this.#rebalance.memberChanged(group, { reason: 'forced', nowMs })
  }

  /** `reply` is called once, immediately or when the join phase ends. */
  join(group: ClassicGroup, request: JoinRequest, reply: JoinReply, nowMs: number): GroupResult {
    const { memberId, protocolType, protocols } = request
    if (!this.#hasCapacityFor(group, memberId)) {
      this.#rebalance.remove(group, memberId)
      reply(joinFailure('GROUP_MAX_SIZE_REACHED'))
      return this.#rebalance.completeIfAllJoined(group, nowMs)
    }
    if (!group.supports(protocolType, protocols)) {
      reply(joinFailure('INCONSISTENT_GROUP_PROTOCOL', memberId))
      return nothing()
    }
    return memberId === '' ? this.#joinAsNew(group, request, reply, nowMs) : this.#rejoin(group, request, reply, nowMs)
  }

  /** `reply` is called once, when the leader's assignment is stored. Throws CoordinatorError. */
  sync(group: ClassicGroup, request: SyncRequest, reply: SyncReply, nowMs: number): GroupResult {
    const member = group.memberFor(request.memberId, request.instanceId)
    group.checkGeneration(request.generation)
    if (isMismatch(request.protocolType, group.protocolType) || isMismatch(request.protocol, group.protocol)) {
      const message = `the group has protocol ${group.protocolType}/${group.protocol}`
      throw new CoordinatorError('INCONSISTENT_GROUP_PROTOCOL', message)
    }
    switch (group.state) {
      case 'PreparingRebalance':
        throw new CoordinatorError('REBALANCE_IN_PROGRESS', `group ${group.groupId} is rebalancing`)
      case 'CompletingRebalance':
        member.completeSync({ errorCode: Errors.REBALANCE_IN_PROGRESS.code, assignment: member.assignment })
        member.syncReply = reply
        this.#rebalance.onMemberSynced(group, member.memberId)
        return group.isLeader(member.memberId) ? this.#storeAssignment(group, request.assignments, nowMs) : nothing()
      case 'Stable': {
        this.#rebalance.onMemberSynced(group, member.memberId)
        const { protocolType, protocol: protocolName } = group
        const response = { errorCode: Errors.NONE.code, protocolType, protocolName, assignment: member.assignment }
        // A new coordinator may have loaded the assignment from a record that the next failover loses.
        return { ...nothing(), committed: () => reply(response) }
      }
      case 'Empty':
        throw new CoordinatorError('UNKNOWN_MEMBER_ID', `group ${group.groupId} has no members`)
    }
  }

  /** Throws CoordinatorError. The session is extended even if the error is REBALANCE_IN_PROGRESS. */
  heartbeat(group: ClassicGroup, { memberId, instanceId }: MemberIdentity, generation: number): void {
    const member = group.memberFor(memberId, instanceId)
    group.checkGeneration(generation)
    this.#rebalance.restartSessionTimeout(group, member)
    if (group.state === 'PreparingRebalance') {
      throw new CoordinatorError('REBALANCE_IN_PROGRESS', `group ${group.groupId} is rebalancing`)
    }
  }

  /** An offset commit extends the member's session, like a heartbeat. */
  committed(group: ClassicGroup, memberId: string): void {
    const member = group.members.get(memberId)
    if (member !== undefined && group.state !== 'CompletingRebalance')
      this.#rebalance.restartSessionTimeout(group, member)
  }

  /** Responds with one error code per member, in request order. */
  leave(
    group: ClassicGroup,
    leavingMembers: readonly MemberIdentity[],
    nowMs: number
  ): GroupResult<readonly ErrorName[]> {
    let hasLeft = false
    const response = leavingMembers.map(identity => {
      const { memberId, errorName } = this.#resolveMember(group, identity)
      if (errorName !== 'NONE') return errorName
      hasLeft = true
      this.#report(group, 'left', memberId)
      this.#rebalance.remove(group, memberId)
      return errorName
    })
    if (!hasLeft || group.isEmpty) return { records: [], response }
    return { ...this.#rebalance.memberChanged(group, { reason: 'member_left', nowMs }), response }
  }

  /**
   * Gives every member of a loaded group a full session timeout. A group with members but no leader was downgraded from
   * the consumer protocol, and must rebalance.
   */
  loaded(group: ClassicGroup, nowMs: number): void {
    for (const member of group.members.values()) this.#rebalance.restartSessionTimeout(group, member)
    if (group.isEmpty || group.leaderId !== null) return
    const { records } = this.#rebalance.prepare(group, { reason: 'protocol_changed', nowMs })
    assert(records.length === 0, 'a group with members that have not joined waits for them')
  }

  /** Cancels the group's timers and fails its pending requests with `error`. */
  forget(group: ClassicGroup, error: ErrorName): void {
    this.#rebalance.cancelTimers(group)
    for (const member of group.members.values()) {
      member.completeJoin(joinFailure(error, member.isNew ? '' : member.memberId))
      member.completeSync({ errorCode: Errors[error].code, assignment: Buffer.alloc(0) })
    }
  }

  /** Admin clients remove static members by instance id, without a member id. */
  #resolveMember(
    group: ClassicGroup,
    { memberId, instanceId }: MemberIdentity
  ): { memberId: string; errorName: ErrorName } {
    if (memberId === '') {
      const staticId = instanceId === null ? undefined : group.staticMemberId(instanceId)
      return { memberId: staticId ?? '', errorName: staticId === undefined ? 'UNKNOWN_MEMBER_ID' : 'NONE' }
    }
    if (group.pendingMembers.has(memberId)) return { memberId, errorName: 'NONE' }
    try {
      group.memberFor(memberId, instanceId)
      return { memberId, errorName: 'NONE' }
    } catch (error) {
      if (error instanceof CoordinatorError) return { memberId, errorName: error.errorName }
      throw error
    }
  }

  /** During the join phase only rejoined members count, so a lowered group.max.size rejects the last ones to rejoin. */
  #hasCapacityFor(group: ClassicGroup, memberId: string): boolean {
    const { membersMax } = this.#context.settings()
    const member = group.members.get(memberId)
    switch (group.state) {
      case 'Empty':
        return true
      case 'PreparingRebalance':
        return member?.joinReply != null || group.awaitingJoinCount < membersMax
      case 'CompletingRebalance':
      case 'Stable':
        return member !== undefined || group.members.size < membersMax
    }
  }

  #joinAsNew(group: ClassicGroup, request: JoinRequest, reply: JoinReply, nowMs: number): GroupResult {
    const { instanceId, apiVersion } = request
    const memberId = newMemberId(request, this.#context.prng)
    if (instanceId !== null) {
      const oldId = group.staticMemberId(instanceId)
      const member = oldId === undefined ? undefined : group.members.get(oldId)
      if (member !== undefined) return this.#replaceStaticMember(group, member, { memberId, request, reply, nowMs })
    } else if (apiVersion >= KNOWN_MEMBER_ID_VERSION) {
      this.#rebalance.expectJoin(group, memberId, request.sessionTimeoutMs)
      reply(joinFailure('MEMBER_ID_REQUIRED', memberId))
      return nothing()
    }
    return this.#addMember(group, { ...request, memberId }, reply, nowMs)
  }

  #rejoin(group: ClassicGroup, request: JoinRequest, reply: JoinReply, nowMs: number): GroupResult {
    const { memberId, instanceId, protocols } = request
    if (group.pendingMembers.has(memberId) && instanceId === null) return this.#addMember(group, request, reply, nowMs)
    let member: ClassicMember
    try {
      member = group.memberFor(memberId, instanceId)
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      reply(joinFailure(error.errorName, memberId))
      return nothing()
    }
    const isUnchanged = member.hasProtocols(protocols)
    // An unchanged rejoin needs no rebalance, except from a stable group's leader, which may have seen new partitions.
    const canSkipRebalance =
      group.state === 'CompletingRebalance' || (group.state === 'Stable' && !group.isLeader(memberId))
    if (isUnchanged && canSkipRebalance) {
      reply(joinResponse(group, member))
      return nothing()
    }
    this.#updateMember(member, request, reply)
    return this.#rebalance.memberChanged(group, { reason: 'member_rejoined', nowMs })
  }

  #addMember(group: ClassicGroup, request: JoinRequest, reply: JoinReply, nowMs: number): GroupResult {
    const member = new ClassicMember(request)
    member.isNew = true
    member.joinReply = reply
    if (group.state === 'PreparingRebalance' && group.previousState === 'Empty') group.hasNewMember = true
    group.add(member, request.protocolType)
    this.#rebalance.restartSessionTimeout(group, member)
    const { memberId } = member
    this.#report(group, 'joined', memberId)
    return this.#rebalance.memberChanged(group, { reason: 'member_joined', nowMs })
  }

  /** Replaces a restarted static member, which gets a new member id (KIP-345). */
  #replaceStaticMember(
    group: ClassicGroup,
    member: ClassicMember,
    { memberId, request, reply, nowMs }: { memberId: string; request: JoinRequest; reply: JoinReply; nowMs: number }
  ): GroupResult {
    this.#report(group, 'fenced', member.memberId)
    const { leaderId } = group
    const subscription = (): string | undefined => group.topicsOf(member)?.toSorted().join()
    const formerSubscription = subscription()
    const wasCooperative = formerSubscription !== undefined && ownsPartitions(member.metadataFor(group.protocol))
    this.#rebalance.cancelSessionTimeout(group, member.memberId)
    member.completeJoin(joinFailure('FENCED_INSTANCE_ID', member.memberId))
    member.completeSync({ errorCode: Errors.FENCED_INSTANCE_ID.code, assignment: Buffer.alloc(0) })
    group.replaceStatic(member, memberId)
    this.#updateMember(member, request, reply)
    this.#rebalance.restartSessionTimeout(group, member)
    this.#report(group, 'joined', memberId)
    const cause = { reason: 'static_member_replaced', nowMs } as const
    if (group.state === 'CompletingRebalance') return this.#rebalance.prepare(group, cause)
    // Kafka keeps the assignment if only the subscription has changed, so no member reads an added topic.
    const hasOtherTopics = subscription() !== formerSubscription
    const isLeader = group.isLeader(memberId)
    // The leader watches for new partitions, but its new process cannot know which were added since the assignment.
    // A cooperative member rejoins after it has revoked partitions, but its new process has none to revoke.
    const isOutdated = hasOtherTopics || ((isLeader || wasCooperative) && this.#hasUnassignedPartitions(group))
    if (group.state !== 'Stable' || group.selectProtocol() !== group.protocol || isOutdated) {
      return this.#rebalance.memberChanged(group, cause)
    }
    // No rebalance is needed, but the new member id must be stored to survive a failover.
    const canSkip = request.apiVersion >= SKIP_ASSIGNMENT_VERSION
    const response = canSkip
      ? { ...joinResponse(group, member), skipAssignment: isLeader, members: isLeader ? memberList(group) : [] }
      : { ...joinResponse(group, member), leader: leaderId ?? '', members: [] }
    return {
      records: [group.toRecord(each => each.assignment)],
      response: undefined,
      isApplied: true,
      // A newer instance may have replaced this member in the meantime.
      committed: () => void (member.joinReply === reply && member.completeJoin(response)),
      failed: error => void (member.joinReply === reply && member.completeJoin(joinFailure(error)))
    }
  }

  /** False if an assignment cannot be decoded. */
  #hasUnassignedPartitions(group: ClassicGroup): boolean {
    const counts = new Map<string, number>()
    for (const { assignment } of group.members.values()) {
      const assigned = assignedPartitions(assignment)
      if (assigned === null) return false
      for (const [topic, { length }] of assigned) counts.set(topic, (counts.get(topic) ?? 0) + length)
    }
    const { topics } = this.#context
    return [...group.subscribedTopics()].some(
      name => (counts.get(name) ?? 0) < (topics.topicByName(name)?.partitions.length ?? 0)
    )
  }

  #storeAssignment(group: ClassicGroup, assignments: ReadonlyMap<string, Buffer>, nowMs: number): GroupResult {
    const { generation } = group
    const isSameGeneration = (): boolean => group.state === 'CompletingRebalance' && group.generation === generation
    return {
      records: [group.toRecord(({ memberId }) => assignments.get(memberId) ?? Buffer.alloc(0))],
      response: undefined,
      isApplied: true,
      committed: () => {
        group.isStored = true
        if (isSameGeneration()) this.#rebalance.onAssignmentStored(group, assignments, nowMs)
      },
      failed: error => {
        if (!isSameGeneration()) return
        this.#rebalance.failSyncs(group, error)
        this.#rebalance.prepare(group, { reason: 'assignment_not_stored', nowMs })
      }
    }
  }

  #updateMember(member: ClassicMember, request: JoinRequest, reply: JoinReply): void {
    member.completeJoin(joinFailure('UNKNOWN_MEMBER_ID'))
    member.joinReply = reply
    member.sessionTimeoutMs = request.sessionTimeoutMs
    member.rebalanceTimeoutMs = request.rebalanceTimeoutMs
    member.protocols = request.protocols
  }

  #report(group: ClassicGroup, event: MemberEvent, memberId: string): void {
    const member = group.members.get(memberId)
    if (member !== undefined) this.#context.reporter.member(group.groupId, event, member)
  }
}

function isMismatch(requested: string | null, actual: string | null): boolean {
  return requested !== null && actual !== null && requested !== actual
}
