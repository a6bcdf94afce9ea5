// Removes members of consumer protocol groups that miss a deadline, such as their session timeout.

import type { GroupRecord } from '@streambus/protocol/group-records'
import { nothing } from '../../runtime/shard.ts'
import type { GroupResult } from '../group.ts'
import type { ProtocolContext } from '../group-context.ts'
import type { MemberEvent, RebalanceReason } from '../group-reporter.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import type { ConsumerMember } from './consumer-member.ts'
import { epochRecord, memberTombstones } from './consumer-records.ts'
import { downgrade } from './migration.ts'
import { subscribedRegexes, unusedRegexTombstones } from './regex-refresh.ts'
import { metadataHash, subscribedNames } from './subscriptions.ts'

export interface RemovalCause {
  readonly event: MemberEvent
  readonly reason: RebalanceReason
  readonly nowMs: number
  /** Set if the members' session timeout has expired. */
  readonly sessionTimeoutMs?: number | undefined
}

const TIMEOUT_KINDS = ['session', 'revoke', 'join', 'sync'] as const
type TimeoutKind = (typeof TIMEOUT_KINDS)[number]

/** Enforces the session and revocation timeouts, and for classic members also the join and sync timeouts. */
export class MemberTimeouts {
  readonly #context: ProtocolContext<ConsumerGroup>
  /** The rebalances in progress, by group id. */
  readonly #rebalanceStarts = new Map<string, { readonly atMs: number; readonly reason: RebalanceReason }>()

  constructor(context: ProtocolContext<ConsumerGroup>) {
    this.#context = context
  }

  /** Restarts the timeouts of all members after the group was loaded or upgraded. */
  onGroupLoaded(group: ConsumerGroup): void {
    for (const member of group.members.values()) {
      this.#cancelTimeouts(group.groupId, member.memberId)
      this.#restartTimeouts(group.groupId, member)
    }
  }

  restartSessionTimeout(groupId: string, member: ConsumerMember): void {
    const timeoutMs = member.classic?.sessionTimeoutMs ?? this.#context.timing(groupId).sessionTimeoutMs
    this.#startTimeout('session', groupId, member.memberId, { timeoutMs, reason: 'member_expired' })
  }

  /** The time since the member's session timeout was last restarted; null if it has none. */
  silentMs(groupId: string, memberId: string): number | null {
    return this.#context.timers.elapsedMs(timerKey('session', groupId, memberId))
  }

  /** Starts the timeout within which the member must revoke its partitions. */
  expectRevocation(groupId: string, { memberId, memberEpoch, rebalanceTimeoutMs }: ConsumerMember): void {
    const isLate = (member: ConsumerMember) => member.memberEpoch === memberEpoch && member.state === 'unrevoked'
    this.#startTimeout('revoke', groupId, memberId, {
      timeoutMs: rebalanceTimeoutMs,
      reason: 'revocation_timeout',
      isLate
    })
  }

  /** Remembers the id of a MEMBER_ID_REQUIRED response, until its member has joined or `timeoutMs` has passed. */
  expectNewMember(groupId: string, memberId: string, timeoutMs: number): void {
    this.#context.timers.set(timerKey('session', groupId, memberId), timeoutMs, () => nothing())
  }

  isExpected(groupId: string, memberId: string): boolean {
    return this.#context.timers.has(timerKey('session', groupId, memberId))
  }

  /** Starts the timeout within which a classic member must rejoin. */
  expectJoin(groupId: string, { memberId, rebalanceTimeoutMs }: ConsumerMember): void {
    if (this.#context.timers.has(timerKey('join', groupId, memberId))) return
    this.#startTimeout('join', groupId, memberId, { timeoutMs: rebalanceTimeoutMs, reason: 'member_expired' })
  }

  /** Starts the timeout within which a classic member must send SyncGroup. */
  expectSync(groupId: string, { memberId, rebalanceTimeoutMs }: ConsumerMember): void {
    this.#context.timers.cancel(timerKey('join', groupId, memberId))
    this.#startTimeout('sync', groupId, memberId, { timeoutMs: rebalanceTimeoutMs, reason: 'sync_timeout' })
  }

  onMemberSynced(groupId: string, memberId: string): void {
    this.#context.timers.cancel(timerKey('sync', groupId, memberId))
  }

  /** Removes the members, so that their partitions are reassigned. */
  remove(
    group: ConsumerGroup,
    members: readonly ConsumerMember[],
    { event, reason, nowMs, sessionTimeoutMs }: RemovalCause
  ): GroupResult {
    const { reporter } = this.#context
    const { groupId } = group
    const records =
      downgrade(this.#context, group, members, { replacement: null, nowMs }) ?? this.#removalRecords(group, members)
    for (const { memberId } of members) this.#cancelTimeouts(groupId, memberId)
    return {
      records,
      response: undefined,
      committed: () => {
        for (const member of members) reporter.member(groupId, event, member, sessionTimeoutMs)
        this.reportRebalance(groupId, reason, nowMs)
      },
      // The removal was not committed, so restart the members' timeouts.
      failed: () => {
        for (const member of members) this.#restartTimeouts(groupId, member)
      }
    }
  }

  /**
   * Reports the start or end of a rebalance. A non-null `reason` means that the
   * group epoch was bumped.
   */
  reportRebalance(groupId: string, reason: RebalanceReason | null, nowMs: number): void {
    const { find, reporter } = this.#context
    const group = find(groupId)
    const epoch = group?.epoch ?? 0
    if (reason !== null) {
      // Overlapping rebalances are timed as one.
      if (!this.#rebalanceStarts.has(groupId)) this.#rebalanceStarts.set(groupId, { atMs: nowMs, reason })
      reporter.rebalanceStarted(groupId, epoch, reason)
    }
    const start = this.#rebalanceStarts.get(groupId)
    const state = start === undefined ? null : (group?.state ?? 'Empty')
    if (start === undefined || (state !== 'Stable' && state !== 'Empty')) return
    this.#rebalanceStarts.delete(groupId)
    if (state === 'Empty') return
    reporter.rebalanceEnded(groupId, epoch, { reason: start.reason, tookMs: nowMs - start.atMs })
  }

  #restartTimeouts(groupId: string, member: ConsumerMember): void {
    this.restartSessionTimeout(groupId, member)
    if (member.classic === null && member.state === 'unrevoked') this.expectRevocation(groupId, member)
  }

  #cancelTimeouts(groupId: string, memberId: string): void {
    for (const kind of TIMEOUT_KINDS) this.#context.timers.cancel(timerKey(kind, groupId, memberId))
  }

  #removalRecords(group: ConsumerGroup, leavingMembers: readonly ConsumerMember[]): GroupRecord[] {
    const { groupId } = group
    const members = new Map(group.members)
    for (const { memberId } of leavingMembers) members.delete(memberId)
    const hash = metadataHash(subscribedNames(members.values(), group.regexes), this.#context.topics)
    return [
      ...leavingMembers.flatMap(({ memberId }) => memberTombstones(groupId, memberId)),
      ...unusedRegexTombstones(group, subscribedRegexes(members)),
      epochRecord(groupId, group.epoch + 1, hash)
    ]
  }

  #startTimeout(
    kind: TimeoutKind,
    groupId: string,
    memberId: string,
    timeout: { timeoutMs: number; reason: RebalanceReason; isLate?: (member: ConsumerMember) => boolean }
  ): void {
    const { timers, find } = this.#context
    timers.set(timerKey(kind, groupId, memberId), timeout.timeoutMs, nowMs => {
      const group = find(groupId)
      const member = group?.members.get(memberId)
      if (group === undefined || member === undefined || timeout.isLate?.(member) === false) return nothing()
      const sessionTimeoutMs = kind === 'session' ? timeout.timeoutMs : undefined
      return this.remove(group, [member], { event: 'expired', reason: timeout.reason, nowMs, sessionTimeoutMs })
    })
  }
}

// The prefix avoids collisions with the timer keys of classic groups. The member id precedes the group id because it
// has no spaces, which keeps the key unambiguous.
function timerKey(kind: TimeoutKind, groupId: string, memberId: string): string {
  return `consumer ${kind} ${memberId} ${groupId}`
}
