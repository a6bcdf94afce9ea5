// Follows one group's progress in one partition. All times are monotonic.
import {
  BACKLOG_AGE_MS_MAX,
  CLIENT_ID_LENGTH_MAX,
  type FetchPosition,
  type MemberFacts,
  type PartitionLagFacts,
  type PartitionProgress
} from '@streambus/diagnosis/lag'
import type { Backlog, BacklogQuery } from '../../partition-access/backlog/backlog.ts'
import { type AgeSample, AgeTracker } from './age-tracker.ts'
import type { GroupOffset } from './lag-view.ts'

/** Fetches count for a former owner for this long, so that the next sample sees a consumer that crashed at once. */
const FORMER_OWNER_MS = 15_000
/** The same for an owner that was retrying a record. KafkaJS waits up to 30 s before it restarts such a consumer. */
const FORMER_RETRYING_OWNER_MS = 45_000
/** A new owner is expected to fetch within this time. */
const FIRST_FETCH_MS = 10_000
/** A consumer that fetches one offset for this long is retrying a record. */
const REFETCH_MS = 15_000
/** A record may have waited this long before two lag samples show that the group is behind. */
const UNCONFIRMED_MS = 25_000

interface AgeContext {
  readonly isActive: boolean
  readonly commitIntervalMs: number | null
  readonly wallMs: number
}

export class PartitionTracker {
  owner: MemberFacts | null = null
  /** The offset from which lag is counted while the partition has no commit; −1 if unknown. */
  startOffset = -1
  /** Whether the group's last verdict with a known lag was a problem. */
  hasProblem = false
  /** The time since the owner's last heartbeat; null if unknown. */
  ownerSilentMs: number | null = null
  /** The partition's leader at the last snapshot. */
  leader: number | undefined
  isSubscribed = false
  /** True if the last owner left while it retried a record, and the partition has had no owner since. */
  hasGivenUp = false
  readonly #age = new AgeTracker()
  #lastOwner: MemberFacts | null = null
  #assignedMs = 0
  #lastOwnedMs = 0
  /** The first end offset measured since the assignment. The consumer began at or before it. */
  #assignedEndOffset = -1
  #isStartFetched = false
  /** When the start offset was estimated, until the backlog after it has been measured. */
  #estimatedMs: number | null = null
  #offset = -1
  #offsetChangedMs = 0
  #rewindCount = 0
  #rewoundMs = 0
  #firstObservedMs: number | null = null
  #hasCommittedEnd = false
  #hasKeptUp = false
  #headroomSeconds = 0
  #headroomRoseMs = 0
  #waitingSinceMs: number | null = null
  #lastWaitMs = 0
  #stallResetMs = 0
  /** When the owner last changed, or a rebalance was last seen. */
  #interruptedMs = 0
  #fetchOffset: number | null = null
  #fetchMovedMs = 0
  #isRefetching = false
  #wasHeldBack = false
  #sampledOffset = -1
  #sampledEndOffset = -1
  #earlierEndOffset = -1
  #appended = 0
  #behindSinceMs: number | null = null
  /** The longest wait for a transaction that has since ended. */
  transactionMs = 0

  get isBehind(): boolean {
    return this.#behindSinceMs !== null
  }

  get wasAssigned(): boolean {
    return this.#lastOwner !== null
  }

  assign(owner: MemberFacts | null, isRebalancing: boolean, nowMs: number): void {
    if (isRebalancing || owner?.memberId !== this.owner?.memberId) {
      this.#interruptedMs = nowMs
      if (!this.#isRefetching) this.resetStall(nowMs)
    }
    if (this.owner !== null) this.hasGivenUp = this.#isRefetching && nowMs - this.#stallResetMs >= REFETCH_MS
    this.owner = owner
    if (owner === null) return
    this.hasGivenUp = false
    if (owner.memberId !== this.#lastOwner?.memberId) {
      this.#assignedMs = nowMs
      this.#age.ownerChanged()
      this.startOffset = -1
      this.#isStartFetched = false
      this.#assignedEndOffset = -1
    }
    this.#lastOwner = owner
    this.#lastOwnedMs = nowMs
  }

  /** Call while the consumer has a valid reason not to advance. */
  resetStall(nowMs: number): void {
    this.#stallResetMs = nowMs
  }

  consumer(nowMs: number): BacklogQuery['consumer'] {
    const attributedMs = this.hasGivenUp ? FORMER_RETRYING_OWNER_MS : FORMER_OWNER_MS
    if (this.#lastOwner === null || nowMs - this.#lastOwnedMs > attributedMs) return undefined
    return {
      clientId: this.#lastOwner.clientId.slice(0, CLIENT_ID_LENGTH_MAX),
      host: this.#lastOwner.clientHost,
      assignedAgoMs: nowMs - this.#assignedMs
    }
  }

  /** Learns the start offset, or estimates it until the owner fetches. Returns the first fetch offset, or −1. */
  findStart({ fetch, endOffset }: Backlog, groupHasCommits: boolean, nowMs: number): number {
    const firstOffset = fetch?.firstOffset ?? -1
    if (this.#isStartFetched) return firstOffset
    if (this.#assignedEndOffset < 0) this.#assignedEndOffset = endOffset
    this.#isStartFetched = firstOffset >= 0
    if (this.#isStartFetched) this.startOffset = firstOffset
    else if (this.owner !== null) {
      const isHung = !groupHasCommits && fetch?.state === 'idle' && nowMs - this.#assignedMs >= FIRST_FETCH_MS
      const wasUnknown = this.startOffset < 0
      if (isHung) this.startOffset = Math.max(0, fetch.offset)
      else if (endOffset > this.#assignedEndOffset) this.startOffset = this.#assignedEndOffset
      if (wasUnknown && this.startOffset >= 0) this.#estimatedMs = nowMs
    }
    return firstOffset
  }

  /** Records a measurement of the backlog after the committed offset, or after the start offset. */
  observe({ committedOffset: offset, commitMs }: GroupOffset, backlog: Backlog | null, nowMs: number): void {
    if (backlog === null) {
      // An unavailable leader explains a new stall, but not one that was already a problem.
      if (!this.hasProblem) this.#waitingSinceMs = null
      return
    }
    if (offset < 0) return
    const { fetch, endOffset, isHeldBack, headroomSeconds } = backlog
    const records = commitMs < 0 ? backlog.records : this.#recordsAfterCommit(backlog)
    const sinceMs = this.#estimatedMs ?? nowMs
    // Until the owner fetches, the start offset is an estimate. A change of that estimate is no progress.
    if (commitMs < 0 && this.owner !== null && !this.#isStartFetched) this.#offset = this.#sampledOffset = offset
    this.#estimatedMs = null
    this.#firstObservedMs ??= nowMs
    this.#hasKeptUp ||= records === 0
    if (records === 0 || (headroomSeconds ?? 0) > this.#headroomSeconds) this.#headroomRoseMs = nowMs
    this.#headroomSeconds = headroomSeconds ?? this.#headroomSeconds
    if (offset !== this.#offset && commitMs >= 0) this.#lastWaitMs = nowMs - (this.#waitingSinceMs ?? nowMs)
    if (offset !== this.#offset || records === 0) {
      if (this.#wasHeldBack) this.transactionMs = Math.max(this.transactionMs, nowMs - (this.#waitingSinceMs ?? nowMs))
      this.#wasHeldBack = false
      this.#waitingSinceMs = null
    }
    if (offset !== this.#offset) this.#offsetChangedMs = nowMs
    if (records === 0 || nowMs - this.#rewoundMs > BACKLOG_AGE_MS_MAX) this.#rewindCount = 0
    if (offset < this.#offset && commitMs >= 0) {
      this.#rewindCount++
      this.#rewoundMs = nowMs
    }
    this.#offset = offset
    if (records > 0) this.#waitingSinceMs ??= sinceMs
    if (records === 0 || isHeldBack) this.#behindSinceMs = null
    if (isHeldBack) this.resetStall(nowMs)
    this.#wasHeldBack ||= isHeldBack
    const fetchOffset = fetch && fetch.offset < endOffset ? fetch.offset : null
    // A read_committed consumer keeps fetching the last stable offset while a transaction is open. That is no retry.
    const mayBeBlocked = backlog.hasTransactions && fetch?.state === 'fetching'
    if (fetchOffset === null || fetchOffset !== this.#fetchOffset || mayBeBlocked) this.#fetchMovedMs = sinceMs
    this.#fetchOffset = fetchOffset
    this.#isRefetching = nowMs - this.#fetchMovedMs >= REFETCH_MS && (this.#isRefetching || fetch?.state === 'fetching')
    this.hasGivenUp &&= this.#isRefetching
  }

  /** Some clients commit the offset of their last record instead of the next one, so their lag never falls below 1. */
  #recordsAfterCommit({ records, fetch, endOffset }: Backlog): number {
    this.#hasCommittedEnd ||= records === 0
    const hasFetchedAll = fetch?.state === 'fetching' && fetch.offset >= endOffset
    return records === 1 && hasFetchedAll && !this.#hasCommittedEnd ? 0 : records
  }

  /** Call after `observe` for each periodic lag sample. Returns whether the offset advanced since the previous one. */
  sample({ endOffset }: Backlog, nowMs: number): boolean {
    const hasAdvanced = this.#offset > this.#sampledOffset
    if (this.#waitingSinceMs !== null && this.#offset < this.#sampledEndOffset) this.#behindSinceMs ??= nowMs
    else this.#behindSinceMs = null
    this.#hasKeptUp ||= this.#sampledEndOffset >= 0 && hasAdvanced && !this.isBehind
    this.#earlierEndOffset = this.#sampledEndOffset
    this.#appended = this.#sampledEndOffset < 0 ? 0 : endOffset - this.#sampledEndOffset
    this.#sampledOffset = this.#offset
    this.#sampledEndOffset = endOffset
    return hasAdvanced
  }

  /** Call after `observe` if the time lag was measured. */
  observeAge(facts: PartitionLagFacts, group: AgeContext, atMs: number): void {
    if (facts.lag === null || facts.lagSeconds === null) return
    const records = this.#waitingSinceMs === null ? 0 : facts.lag
    const confirmedMs = atMs - (this.#behindSinceMs ?? atMs) + UNCONFIRMED_MS
    const obstacle: AgeSample['obstacle'] = !group.isActive ? 'no-consumer' : facts.isHeldBack ? 'transaction' : null
    const lagMs = records === 0 ? 0 : facts.lagSeconds * 1000
    this.#age.observe({
      atMs,
      // A restarted or older leader knows only record timestamps, which may be far in the past. So cap the age until
      // the samples confirm that the group is behind.
      ageMs: this.isBehind || obstacle !== null ? lagMs : Math.min(lagMs, UNCONFIRMED_MS),
      offset: facts.committedOffset,
      records,
      sinceCommitMs: facts.commitMs < 0 ? 0 : Math.max(0, group.wallMs - facts.commitMs),
      intervalMs: group.commitIntervalMs,
      confirmedMs,
      obstacle
    })
  }

  progress(facts: PartitionLagFacts, backlog: Backlog | null, nowMs: number): PartitionProgress {
    const waitingMs = nowMs - (this.#waitingSinceMs ?? nowMs)
    const position = backlog?.fetch ?? null
    // A consumer that has given up on a record is still stalled by it: during its restart, and if it fetches it again.
    const fetch: FetchPosition | null = position && this.hasGivenUp ? { ...position, state: 'retrying' } : position
    const interruptedMs = this.#isRefetching && fetch?.state !== 'idle' ? 0 : this.#interruptedMs
    const stalledMs = Math.min(waitingMs, nowMs - Math.max(this.#stallResetMs, interruptedMs))
    const behindMs = nowMs - (this.#behindSinceMs ?? nowMs)
    const recentEndOffset = this.#earlierEndOffset < 0 ? (facts.endOffset ?? 0) : this.#earlierEndOffset
    return {
      facts,
      owner: this.hasGivenUp ? this.#lastOwner : this.owner,
      fetch,
      waitingMs,
      stalledMs,
      lastWaitMs: this.#lastWaitMs,
      fetchStalledMs: nowMs - this.#fetchMovedMs,
      behindMs,
      appended: this.#appended,
      fetchesAtEnd: fetch?.state === 'fetching' && fetch.offset >= recentEndOffset,
      hasKeptUp: this.#hasKeptUp,
      isStallInherited: stalledMs >= nowMs - (this.#firstObservedMs ?? nowMs),
      headroomFallingMs: Math.min(behindMs, nowMs - this.#headroomRoseMs),
      age: this.#age.age,
      assignedMs: nowMs - this.#assignedMs,
      ownerSilentMs: this.ownerSilentMs,
      unchangedMs: nowMs - this.#offsetChangedMs,
      rewindCount: this.#rewindCount,
      isSubscribed: this.isSubscribed,
      transaction: backlog?.transaction ?? null
    }
  }
}
