// Runs the rebalances of classic groups, and the timers for them and for the members' sessions.

import { type ErrorName, Errors } from '@streambus/protocol'
import { nothing } from '../../runtime/shard.ts'
import type { GroupResult } from '../group.ts'
import type { ProtocolContext } from '../group-context.ts'
import type { RebalanceReason } from '../group-reporter.ts'
import type { ClassicGroup } from './classic-group.ts'
import type { ClassicMember, JoinResponse } from './classic-member.ts'

/** The timeout of a new member's pending JoinGroup. The member sends no heartbeats yet, so it may fail undetected. */
const NEW_MEMBER_JOIN_MS = 300_000
const EMPTY_BUFFER = Buffer.alloc(0)

/**
 * Drives the two phases of a rebalance. The join phase lasts until all members have rejoined or the rebalance timeout
 * expires. The sync phase lasts until all members have sent SyncGroup.
 */
export class Rebalance {
  readonly #context: ProtocolContext<ClassicGroup>
  readonly #rebalanceStarts = new WeakMap<ClassicGroup, { readonly atMs: number; readonly reason: RebalanceReason }>()

  constructor(context: ProtocolContext<ClassicGroup>) {
    this.#context = context
  }

  /** Starts or advances a rebalance after a member was added, updated or removed. */
  memberChanged(group: ClassicGroup, cause: RebalanceCause): GroupResult {
    const canPrepare = group.state === 'Empty' || group.state === 'Stable' || group.state === 'CompletingRebalance'
    return canPrepare ? this.prepare(group, cause) : this.completeIfAllJoined(group, cause.nowMs)
  }

  /** Moves the group to PreparingRebalance, in which every member must rejoin. */
  prepare(group: ClassicGroup, { reason, nowMs }: RebalanceCause): GroupResult {
    const { timers, settings, reporter } = this.#context
    if (group.state === 'CompletingRebalance') this.failSyncs(group, 'REBALANCE_IN_PROGRESS')
    group.pendingSync.clear()
    timers.cancel(syncKey(group))
    const isInitial = group.state === 'Empty'
    group.transitionTo('PreparingRebalance', nowMs)
    this.#rebalanceStarts.set(group, { atMs: nowMs, reason })
    reporter.rebalanceStarted(group.groupId, group.generation, reason)
    if (!isInitial) return group.haveAllJoined ? this.#completeJoinPhase(group, nowMs) : this.#awaitJoins(group)
    // The initial delay lets members that start together join in a single rebalance.
    const delayMs = settings().initialRebalanceDelayMs
    const leftMs = Math.max(group.rebalanceTimeoutMs - delayMs, 0)
    timers.set(joinKey(group), delayMs, laterMs =>
      this.#onInitialDelayExpired(group.groupId, { delayMs, leftMs }, laterMs)
    )
    return nothing()
  }

  /** Ends the join phase early if all members have rejoined, except during the initial rebalance delay. */
  completeIfAllJoined(group: ClassicGroup, nowMs: number): GroupResult {
    if (group.state !== 'PreparingRebalance' || group.previousState === 'Empty' || !group.haveAllJoined)
      return nothing()
    return this.#completeJoinPhase(group, nowMs)
  }

  /** Completes the pending SyncGroup requests once the leader's assignment is stored. */
  onAssignmentStored(group: ClassicGroup, assignments: ReadonlyMap<string, Buffer>, nowMs: number): void {
    for (const member of group.members.values()) member.assignment = assignments.get(member.memberId) ?? EMPTY_BUFFER
    this.#completeSyncs(group, 'NONE')
    group.transitionTo('Stable', nowMs)
    const start = this.#rebalanceStarts.get(group)
    this.#rebalanceStarts.delete(group)
    if (start === undefined) return
    const { reason, atMs } = start
    this.#context.reporter.rebalanceEnded(group.groupId, group.generation, { reason, tookMs: nowMs - atMs })
  }

  failSyncs(group: ClassicGroup, error: ErrorName): void {
    for (const member of group.members.values()) member.assignment = EMPTY_BUFFER
    this.#completeSyncs(group, error)
  }

  onMemberSynced(group: ClassicGroup, memberId: string): void {
    group.pendingSync.delete(memberId)
    if (group.pendingSync.size === 0) this.#context.timers.cancel(syncKey(group))
  }

  restartSessionTimeout(group: ClassicGroup, member: ClassicMember): void {
    this.#expectHeartbeat(group, member.memberId, member.isNew ? NEW_MEMBER_JOIN_MS : member.sessionTimeoutMs)
  }

  /** Adds a pending member, which must rejoin with its new id within the session timeout. */
  expectJoin(group: ClassicGroup, memberId: string, sessionTimeoutMs: number): void {
    group.pendingMembers.add(memberId)
    this.#expectHeartbeat(group, memberId, sessionTimeoutMs)
  }

  /** Removes the member and fails its pending requests with UNKNOWN_MEMBER_ID, so that its client rejoins. */
  remove(group: ClassicGroup, memberId: string): void {
    const { timers } = this.#context
    timers.cancel(sessionKey(group, memberId))
    const member = group.members.get(memberId)
    member?.completeJoin(joinFailure('UNKNOWN_MEMBER_ID'))
    member?.completeSync({ errorCode: Errors.UNKNOWN_MEMBER_ID.code, assignment: EMPTY_BUFFER })
    group.remove(memberId)
  }

  cancelSessionTimeout(group: ClassicGroup, memberId: string): void {
    this.#context.timers.cancel(sessionKey(group, memberId))
  }

  cancelTimers(group: ClassicGroup): void {
    const { timers } = this.#context
    for (const memberId of [...group.members.keys(), ...group.pendingMembers])
      timers.cancel(sessionKey(group, memberId))
    timers.cancel(joinKey(group))
    timers.cancel(syncKey(group))
  }

  #awaitJoins(group: ClassicGroup): GroupResult {
    const { timers, find } = this.#context
    timers.set(joinKey(group), group.rebalanceTimeoutMs, nowMs => {
      const currentGroup = find(group.groupId)
      return currentGroup?.state === 'PreparingRebalance' ? this.#completeJoinPhase(currentGroup, nowMs) : nothing()
    })
    return nothing()
  }

  #onInitialDelayExpired(
    groupId: string,
    { delayMs, leftMs }: { delayMs: number; leftMs: number },
    nowMs: number
  ): GroupResult {
    const group = this.#context.find(groupId)
    if (group?.state !== 'PreparingRebalance') return nothing()
    if (!group.hasNewMember || leftMs === 0) return this.#completeJoinPhase(group, nowMs)
    group.hasNewMember = false
    const nextDelayMs = Math.min(this.#context.settings().initialRebalanceDelayMs, leftMs)
    const nextDelay = { delayMs: nextDelayMs, leftMs: Math.max(leftMs - delayMs, 0) }
    this.#context.timers.set(joinKey(group), nextDelayMs, laterMs =>
      this.#onInitialDelayExpired(groupId, nextDelay, laterMs)
    )
    return nothing()
  }

  /** Ends the join phase. Dynamic members that have not rejoined are removed; static members stay. */
  #completeJoinPhase(group: ClassicGroup, nowMs: number): GroupResult {
    const { timers, reporter } = this.#context
    timers.cancel(joinKey(group))
    for (const member of group.members.values()) {
      if (member.joinReply !== null || member.instanceId !== null) continue
      reporter.member(group.groupId, 'expired', member)
      this.remove(group, member.memberId)
    }
    if (group.members.size > 0 && !group.electJoinedLeader()) {
      // Only static members remain and none has rejoined. Wait until one rejoins or their sessions expire.
      return this.#awaitJoins(group)
    }
    group.hasNewMember = false
    group.beginGeneration(nowMs)
    if (group.isEmpty) return this.#storeEmptyGroup(group)
    for (const member of group.members.values()) {
      member.isNew = false
      member.completeJoin(joinResponse(group, member))
      this.restartSessionTimeout(group, member)
      group.pendingSync.add(member.memberId)
    }
    const { generation, groupId } = group
    timers.set(syncKey(group), group.rebalanceTimeoutMs, laterMs => this.#onSyncTimeout(groupId, generation, laterMs))
    return nothing()
  }

  #storeEmptyGroup(group: ClassicGroup): GroupResult {
    this.#rebalanceStarts.delete(group)
    group.isStored = true
    return { records: [group.toRecord(() => EMPTY_BUFFER)], response: undefined, isApplied: true }
  }

  /** Removes members that joined but never sent SyncGroup, because their partitions would not be consumed. */
  #onSyncTimeout(groupId: string, generation: number, nowMs: number): GroupResult {
    const group = this.#context.find(groupId)
    if (group === undefined || group.generation !== generation || group.pendingSync.size === 0) return nothing()
    if (group.state !== 'CompletingRebalance' && group.state !== 'Stable') return nothing()
    for (const memberId of group.pendingSync) {
      const member = group.members.get(memberId)
      if (member !== undefined) this.#context.reporter.member(groupId, 'expired', member)
      this.remove(group, memberId)
    }
    return this.prepare(group, { reason: 'sync_timeout', nowMs })
  }

  #expectHeartbeat(group: ClassicGroup, memberId: string, timeoutMs: number): void {
    const { groupId } = group
    const operation = (nowMs: number): GroupResult => this.#onSessionTimeout(groupId, memberId, nowMs)
    this.#context.timers.set(sessionKey(group, memberId), timeoutMs, operation)
  }

  #onSessionTimeout(groupId: string, memberId: string, nowMs: number): GroupResult {
    const { find, reporter } = this.#context
    const group = find(groupId)
    if (group === undefined) return nothing()
    const member = group.members.get(memberId)
    if (member === undefined) {
      group.pendingMembers.delete(memberId)
      return this.completeIfAllJoined(group, nowMs)
    }
    // A member cannot send heartbeats while its JoinGroup or SyncGroup is pending.
    if (!member.isNew && (member.joinReply !== null || member.syncReply !== null)) return nothing()
    reporter.member(groupId, 'expired', member, member.isNew ? undefined : member.sessionTimeoutMs)
    this.remove(group, memberId)
    return this.memberChanged(group, { reason: 'member_expired', nowMs })
  }

  #completeSyncs(group: ClassicGroup, error: ErrorName): void {
    const { protocolType, protocol } = group
    const protocolFields = error === 'NONE' ? { protocolType, protocolName: protocol } : {}
    for (const member of group.members.values()) {
      const { assignment } = member
      // Restart the session timeout, which was not enforced while the request was pending.
      if (member.completeSync({ errorCode: Errors[error].code, ...protocolFields, assignment }))
        this.restartSessionTimeout(group, member)
    }
  }
}

export interface RebalanceCause {
  readonly reason: RebalanceReason
  readonly nowMs: number
}

/** Builds a successful JoinGroup response. Only the leader receives the member list. */
export function joinResponse(group: ClassicGroup, { memberId }: ClassicMember): JoinResponse {
  return {
    errorCode: Errors.NONE.code,
    generationId: group.generation,
    protocolType: group.protocolType,
    protocolName: group.protocol,
    leader: group.leaderId ?? '',
    memberId,
    members: group.isLeader(memberId) ? memberList(group) : []
  }
}

export function memberList(group: ClassicGroup): JoinResponse['members'] {
  return [...group.members.values()].map(member => ({
    memberId: member.memberId,
    groupInstanceId: member.instanceId,
    metadata: member.metadataFor(group.protocol)
  }))
}

export function joinFailure(error: ErrorName, memberId = ''): JoinResponse {
  return { errorCode: Errors[error].code, protocolName: null, leader: '', memberId, members: [] }
}

function joinKey({ groupId }: ClassicGroup): string {
  return `join ${groupId}`
}

function syncKey({ groupId }: ClassicGroup): string {
  return `sync ${groupId}`
}

// The member id comes first because it has no spaces, which keeps the key unambiguous.
export function sessionKey({ groupId }: ClassicGroup, memberId: string): string {
  return `session ${memberId} ${groupId}`
}
