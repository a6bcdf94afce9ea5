// Follows one group over time: which partitions it consumes, who owns them, and how its lag and rebalances develop.

import { type Clock, ownText } from '@streambus/base'
import {
  CLIENT_ID_LENGTH_MAX,
  type GroupObservation,
  type LagReason,
  type MemberFacts,
  type ObservedGroup,
  PROBLEM_MS
} from '@streambus/diagnosis/lag'
import type { ClassicGroup } from '../../coordinator/group/classic/classic-group.ts'
import type { ConsumerGroup } from '../../coordinator/group/consumer/consumer-group.ts'
import { awaitedMembers } from '../../coordinator/group/describe.ts'
import type { Ledger } from '../../coordinator/group/fates/ledger.ts'
import { CONSUMER_PROTOCOL_TYPE } from '../../coordinator/group/group.ts'
import type { Backlog } from '../../partition-access/backlog/backlog.ts'
import type { TopicLookup } from '../broker-calls.ts'
import { SKIPPED_MS } from './commit-window.ts'
import { Dormancy } from './dormancy.ts'
import { LagGrowth } from './lag-growth.ts'
import type { GroupOffset, GroupSummary } from './lag-view.ts'
import { LeftTopics, type TopicOffsets } from './left-topics.ts'
import { PartitionTracker } from './partition-tracker.ts'
import { LagSamples } from './trend.ts'

/** A duplicate `group.instance.id` is reported for this long after the last rejected request. */
const DUPLICATE_MS = 60_000
/** How long a group that was stuck at a record keeps that verdict while its consumer restarts. */
const RESTART_MS = 120_000
/** The verdicts that a consumer can get if it fails on OFFSET_OUT_OF_RANGE. */
const STALLS: readonly LagReason['kind'][] = ['restarting', 'stuck', 'not-fetching', 'silent', 'neglected']

type LiveGroup = ClassicGroup | ConsumerGroup

/** A partition that a group consumes. Without a commit, `offset` has the start offset and a `commitMs` of −1. */
export interface ConsumedPartition {
  offset: GroupOffset
  readonly isCommitted: boolean
  readonly tracker: PartitionTracker
  readonly ledger: Ledger | null
  /** Null until it is measured, or if the leader does not respond. */
  backlog: Backlog | null
}

export interface GroupSnapshot {
  readonly group: GroupSummary
  readonly members: readonly MemberFacts[]
  readonly consumed: readonly ConsumedPartition[]
  readonly unsubscribed: readonly GroupOffset[]
  readonly hasRequestedOffsets: boolean
  readonly tracker: GroupTracker
}

interface GroupLookups {
  readonly silentMsOf: (memberId: string) => number | null
  readonly isAdded: (topic: string, partition: number) => boolean
  readonly ledgerOf: (topic: string, partition: number, committedOffset: number) => Ledger | null
}

export class GroupTracker {
  readonly samples = new LagSamples()
  readonly growth = new LagGrowth()
  readonly dormancy: Dormancy
  /** The wall time since which the group is known to have had no members. */
  emptySinceMs: number
  /** Whether a group id that looks generated has been shown to be permanent. */
  hasPermanentId = false
  readonly #clock: Clock
  readonly #image: TopicLookup
  readonly #topics = new Map<string, Map<number, PartitionTracker>>()
  readonly #leftTopics = new LeftTopics()
  /** The members that a rebalance waits for, by member id and epoch. */
  #awaited = new Map<
    string,
    { readonly consumer: Omit<MemberFacts, 'owned'>; readonly sinceMs: number; readonly isSilent: boolean }
  >()
  #duplicate: { readonly member: NonNullable<GroupObservation['duplicate']>; readonly atMs: number } | null = null
  #unknownSinceMs: number | null = null
  #leaderChangeMs = Number.NEGATIVE_INFINITY
  #crashLoopEndMs = Number.NEGATIVE_INFINITY
  /** The last verdict that the group is stuck, and the last time at which its consumer was known to run. */
  #stuck: { readonly reason: LagReason; readonly wallMs: number } | null = null
  #lastSample = { lag: 0, endOffsets: 0 }
  #deletedRecords = 0
  #wasAhead = true
  #lossMs = Number.NEGATIVE_INFINITY
  /** The last wall time at which all committed offsets were in the log; Infinity if the group already had a problem. */
  #inRangeMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, image: TopicLookup) {
    this.#clock = clock
    this.#image = image
    this.dormancy = new Dormancy(clock, image)
    this.emptySinceMs = clock.wallMs()
  }

  /** Records the group's current state, and lists the partitions to measure. */
  snapshot(
    live: LiveGroup,
    members: readonly MemberFacts[],
    offsets: ReadonlyMap<string, TopicOffsets>,
    { silentMsOf, ledgerOf, isAdded }: GroupLookups
  ): GroupSnapshot {
    const { groupId, type, stateName, protocolName, protocolTypeName } = live
    const nowMs = this.#clock.monotonicMs()
    const owners = ownersOf(members)
    const isStable = stateName === 'Stable' && protocolTypeName === CONSUMER_PROTOCOL_TYPE
    const consumed: ConsumedPartition[] = []
    const unsubscribed: GroupOffset[] = []
    this.#observeMembers(live, nowMs, silentMsOf)
    this.#leftTopics.observe(members, offsets, this.#clock.wallMs())
    const subscribed = new Set([...owners.keys(), ...(isStable ? live.subscribedTopics() : [])])
    for (const topic of new Set([...offsets.keys(), ...subscribed, ...this.#topics.keys()])) {
      const commits: TopicOffsets = offsets.get(topic) ?? new Map()
      const offsetOf = (partition: number, startOffset = -1): GroupOffset => {
        const { offset = startOffset, metadata = '', commitMs = -1 } = commits.get(partition) ?? {}
        return { group: groupId, topic, partition, committedOffset: offset, metadata, commitMs }
      }
      const previous = this.#topics.get(topic)
      this.#topics.delete(topic)
      if (this.#leftTopics.hasLeft(topic, commits, isStable ? owners.has(topic) || live.isSubscribedTo(topic) : null)) {
        for (const partition of commits.keys()) unsubscribed.push(offsetOf(partition))
        continue
      }
      const trackers = new Map<number, PartitionTracker>()
      const indexes = new Set(commits.keys())
      const placements = this.#image.topicByName(topic)?.partitions ?? []
      for (const index of placements.keys()) {
        if (indexes.has(index)) continue
        const isAssigned = owners.get(topic)?.has(index) || previous?.get(index)?.wasAssigned
        if (isAssigned || (isStable && subscribed.has(topic)) || isAdded(topic, index)) indexes.add(index)
      }
      for (const index of indexes) {
        const tracker = previous?.get(index) ?? new PartitionTracker()
        tracker.assign(owners.get(topic)?.get(index) ?? null, this.#awaited.size > 0, nowMs)
        tracker.ownerSilentMs = tracker.owner && silentMsOf(tracker.owner.memberId)
        tracker.isSubscribed = subscribed.has(topic)
        const leader = placements[index]?.leader
        if (leader === -1 || leader !== (tracker.leader ?? leader)) this.#leaderChangeMs = nowMs
        tracker.leader = leader
        trackers.set(index, tracker)
        const ledger = ledgerOf(topic, index, commits.get(index)?.offset ?? -1)
        // A group without any commit may store its offsets elsewhere, so only its current consumer's start counts.
        const position = offsets.size > 0 ? (ledger?.head.position ?? -1) : -1
        const offset = offsetOf(index, position >= 0 ? position : tracker.wasAssigned ? tracker.startOffset : 0)
        consumed.push({ offset, isCommitted: commits.has(index), tracker, ledger, backlog: null })
      }
      if (trackers.size > 0) this.#topics.set(topic, trackers)
    }
    // A commit in an empty group is an offset reset. The other partitions only waited for the one that was reset, so
    // they must not count as stuck now.
    if (members.length === 0 && consumed.some(({ offset }) => offset.commitMs > this.emptySinceMs))
      for (const { tracker } of consumed) tracker.hasGivenUp = false
    const group: GroupSummary = { groupId, type, stateName, protocolName, protocolTypeName }
    return { group, members, consumed, unsubscribed, hasRequestedOffsets: live.hasRequestedOffsets, tracker: this }
  }

  /** Call when a committed offset is deleted. */
  forget(topic: string, partition: number): void {
    this.#topics.get(topic)?.delete(partition)
  }

  /** Records a periodic sample of the lag. */
  sample(consumed: readonly ConsumedPartition[], lag: number): void {
    const timeMs = this.#clock.monotonicMs()
    this.samples.add({ timeMs: this.#clock.wallMs(), lag })
    const advanced = consumed.filter(({ tracker, backlog }) => backlog !== null && tracker.sample(backlog, timeMs))
    // A consumer that works through a backlog may serve its partitions one after another.
    const busyOwners = new Set(advanced.filter(each => each.tracker.isBehind).map(each => each.tracker.owner))
    for (const { tracker, backlog } of consumed) {
      if (busyOwners.has(tracker.owner) && backlog?.fetch?.state !== 'retrying') tracker.resetStall(timeMs)
    }
    const endOffsets = consumed.reduce((sum, { backlog }) => sum + (backlog?.endOffset ?? 0), 0)
    this.#lastSample = { lag, endOffsets }
    if (advanced.length === 0 && lag > 0) return
    const isBehind = consumed.some(({ tracker }) => tracker.isBehind)
    this.growth.add({ timeMs, lag, endOffsets }, isBehind)
  }

  /** Takes the place of `sample` while the group is dormant. */
  repeatSample(): void {
    const { lag, endOffsets } = this.#lastSample
    this.samples.add({ timeMs: this.#clock.wallMs(), lag })
    if (lag === 0) this.growth.add({ timeMs: this.#clock.monotonicMs(), lag, endOffsets }, false)
  }

  /**
   * Records how many records were deleted before their commit, and returns whether they count as lost. They do not if
   * the consumers had read beyond their commits (`isAhead`) both before and after each deletion.
   */
  observeLoss(deletedRecords: number | null, isAhead: boolean): boolean {
    if (deletedRecords === null) return false
    const nowMs = this.#clock.monotonicMs()
    if (deletedRecords > this.#deletedRecords && !(isAhead && this.#wasAhead)) this.#lossMs = nowMs
    const isLost = deletedRecords > 0 && nowMs - this.#lossMs < SKIPPED_MS
    // A loss is reported for as long as the group does not recover.
    if (isLost && !isAhead) this.#lossMs = nowMs
    this.#deletedRecords = deletedRecords
    this.#wasAhead = isAhead
    return isLost
  }

  /**
   * Records a verdict, and returns whether a loss explains it: the stalled consumers joined after their offset was
   * deleted, and so fail with OFFSET_OUT_OF_RANGE.
   */
  followsLoss({ kind, cause }: LagReason, { group, events, nowMs }: ObservedGroup): boolean {
    const deleted = group.partitions.filter(each => each.lostRecords)
    if (deleted.length === 0 && kind !== 'unknown')
      this.#inRangeMs = cause === null || kind === 'stopped' ? nowMs : Number.POSITIVE_INFINITY
    if (!STALLS.includes(kind) || !deleted.some(each => each.lag)) return false
    return events.some(each => each.kind === 'joined' && each.timeMs >= this.#inRangeMs)
  }

  /**
   * Records a verdict, and returns the one to report. A consumer's restart resets the stall durations, which would make
   * a stuck group look healthy. So it stays stuck until it gets beyond that record, or has another problem.
   */
  observeVerdict(reason: LagReason, { group, partitions, events, nowMs }: ObservedGroup): LagReason {
    this.#crashLoopEndMs =
      reason.kind === 'restarting' ? Number.POSITIVE_INFINITY : Math.min(this.#crashLoopEndMs, nowMs)
    const lastEventMs = events.at(-1)?.timeMs ?? 0
    const wallMs = group.isActive ? nowMs : lastEventMs
    if (reason.cause !== null) this.#stuck = reason.kind === 'stuck' ? { reason, wallMs } : null
    const stuck = this.#stuck
    const record = stuck?.reason.record
    if (!stuck || !record || nowMs - stuck.wallMs > RESTART_MS) return reason
    const hasRestarted = lastEventMs >= stuck.wallMs
    const isAtRecord = partitions.some(
      ({ facts, fetch }) =>
        facts.topic === record.topic &&
        facts.partition === record.partition &&
        facts.lag !== 0 &&
        Math.max(facts.committedOffset, fetch?.offset ?? -1) <= record.offset
    )
    return hasRestarted && isAtRecord ? stuck.reason : reason
  }

  /** Records whether all partition leaders responded to a measurement. */
  measured(isComplete: boolean): void {
    this.#unknownSinceMs = isComplete ? null : (this.#unknownSinceMs ?? this.#clock.monotonicMs())
  }

  /** `coordinatedMs` is how long this broker has been the coordinator. */
  observation(
    coordinatedMs: number
  ): Pick<GroupObservation, 'unknownMs' | 'awaited' | 'duplicate' | 'sameLeadersMs' | 'crashLoopEndMs'> {
    const nowMs = this.#clock.monotonicMs()
    const [awaited] = [...this.#awaited.values()].sort((a, b) => a.sinceMs - b.sinceMs)
    return {
      unknownMs: this.#unknownSinceMs === null ? null : nowMs - this.#unknownSinceMs,
      sameLeadersMs: Math.min(nowMs - this.#leaderChangeMs, coordinatedMs),
      crashLoopEndMs: this.#crashLoopEndMs,
      awaited:
        awaited === undefined
          ? null
          : { consumer: awaited.consumer, waitedMs: nowMs - awaited.sinceMs, isSilent: awaited.isSilent },
      duplicate: this.#duplicate !== null && nowMs - this.#duplicate.atMs < DUPLICATE_MS ? this.#duplicate.member : null
    }
  }

  #observeMembers(live: LiveGroup, nowMs: number, silentMsOf: (memberId: string) => number | null): void {
    if (live.memberCount > 0) this.emptySinceMs = this.#clock.wallMs()
    this.#awaited = new Map(
      awaitedMembers(live).map(({ epoch, ...consumer }) => {
        const key = `${epoch} ${consumer.memberId}`
        // If the member has crashed, its partitions have waited since then, and not since its successor joined.
        const silentMs = silentMsOf(consumer.memberId) ?? 0
        const sinceMs = this.#awaited.get(key)?.sinceMs ?? nowMs - silentMs
        return [key, { consumer, sinceMs, isSilent: silentMs >= PROBLEM_MS }]
      })
    )
    if (live.duplicatedMember === undefined) return
    const { clientId, clientHost, instanceId } = live.duplicatedMember
    const member = { clientId, clientHost, instanceId: instanceId ? ownText(instanceId, CLIENT_ID_LENGTH_MAX) : null }
    this.#duplicate = { member, atMs: nowMs }
    live.duplicatedMember = undefined
  }
}

function ownersOf(members: readonly MemberFacts[]): Map<string, Map<number, MemberFacts>> {
  const owners = new Map<string, Map<number, MemberFacts>>()
  for (const member of members) {
    for (const [topic, partitions] of member.owned ?? []) {
      const byPartition = owners.get(topic) ?? new Map<number, MemberFacts>()
      for (const partition of partitions) byPartition.set(partition, member)
      owners.set(topic, byPartition)
    }
  }
  return owners
}
