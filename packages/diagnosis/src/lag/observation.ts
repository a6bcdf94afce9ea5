// What a coordinator has observed of a group over time. The durations do not depend on record timestamps.
import type { ClientIdentity } from '../findings/finding.ts'
import { THRESHOLDS } from '../findings/thresholds.ts'
import type { GroupEvent, GroupFacts, MemberFacts, PartitionLagFacts } from './group-facts.ts'
import { type Consumer, type LagReason, PROBLEM_MS } from './verdict.ts'

/** A group counts as lagging at this time lag or more. */
export const BEHIND_SECONDS = 10
/** The states of a group that is not rebalancing. */
export const NON_REBALANCING_STATES: ReadonlySet<string> = new Set(['Stable', 'Empty', 'Dead'])
/** How long a consumer may go without a commit while its commit interval is unknown. */
export const RARE_COMMIT_MS = 15 * 60_000
/** The time allowed for a commit while the commit interval is unknown. Kafka Connect commits every 60 s by default. */
const FIRST_COMMIT_MS = 75_000
/** A commit is overdue after this many of the group's usual intervals, so one or two failed commits are tolerated. */
const OVERDUE_INTERVALS = 3
/**
 * From this time lag on, a group has a problem unless it catches up or delays its records on purpose. The alert
 * ConsumerLagSecondsHigh has the same limit.
 */
export const BACKLOG_AGE_MS_MAX = 300_000
/** Unread records are at risk if retention may delete them within this time. */
export const HEADROOM_SECONDS_MIN = THRESHOLDS.retentionHeadroomSeconds.warning

/** How a client fetches a partition, according to the partition's leader. */
export interface FetchPosition {
  /** `retrying`: the client keeps returning to `offset`. `idle`: it sends no Fetch requests although records wait. */
  readonly state: 'fetching' | 'retrying' | 'idle'
  /** The current fetch offset and the first one; −1 if unknown. */
  readonly offset: number
  readonly firstOffset: number
  /** Set if the client has received the records from `offset` up to this one. */
  readonly receivedOffset?: number | undefined
}

/** A transaction that is open in a partition, according to the partition's leader. */
export interface OpenTransaction {
  readonly producerId: number
  /** The time since its producer last wrote to the partition. */
  readonly idleMs: number
}

/** A request of a group that its coordinator keeps rejecting. */
export interface RejectedRequest {
  readonly api: string
  /** The name of the Kafka error. */
  readonly error: string
  readonly client: ClientIdentity
  /** The wall time since which it has been rejected. */
  readonly sinceMs: number
}

/**
 * How the age of a partition's oldest unprocessed record develops. A *rise* is a period in which commits do not bring
 * that age back down. If three commits leave it at 5 s, 20 s and 45 s, it has risen by 40 s.
 */
export interface BacklogAge {
  readonly ageMs: number
  /** The increase of the age during the current rise. */
  readonly riseMs: number
  /** True if the group commits new offsets, but so slowly that the age still rises. False if it is stalled. */
  readonly isAdvancing: boolean
  /** The usual commit interval before the rise; null if unknown. */
  readonly intervalMs: number | null
  /** Whether the lag has doubled during the rise. */
  readonly hasLagGrown: boolean
  /** Whether the lag is past its peak, so that the rise will end. */
  readonly isWorkedOff: boolean
  /** Whether a periodic job falls behind: each of its last runs has left more and older records than the one before. */
  readonly risesAcrossRuns: boolean
  /** Whether the committed offset keeps going back to about the same records, which get older each time. */
  readonly isLooping?: boolean
  /** The constant age at which the group processes its records; null if it has shown none. */
  readonly delayMs: number | null
  /** The highest age that the backlog has reached before commits brought it down again. */
  readonly recoveredMs: number
}

export interface PartitionProgress {
  readonly facts: PartitionLagFacts
  readonly owner: MemberFacts | null
  /** Null if fetches cannot be attributed to the group. */
  readonly fetch: FetchPosition | null
  /** How long records have waited at the current offset. */
  readonly waitingMs: number
  /** The part of `waitingMs` that has no excuse, such as a new owner, an open transaction or a busy other partition. */
  readonly stalledMs: number
  /** How long the fetch offset has stayed the same below the end offset. */
  readonly fetchStalledMs: number
  /** How long the group has been more than one lag sample behind the producers. */
  readonly behindMs: number
  /** The number of offsets appended between the last two lag samples. */
  readonly appended: number
  /** Whether the consumer fetches, at most two lag samples behind the producers. */
  readonly fetchesAtEnd?: boolean
  /** Whether this coordinator has ever seen the group keep up with the producers. */
  readonly hasKeptUp?: boolean
  /** Whether the stall began before this coordinator first measured the partition. */
  readonly isStallInherited?: boolean
  /** How long the retention headroom has only fallen while the group was behind. */
  readonly headroomFallingMs?: number
  /** How long records had waited when the committed offset last changed. */
  readonly lastWaitMs?: number
  /** Null before the first measurement of the time lag. */
  readonly age?: BacklogAge | null
  /** The time since the partition was assigned to its latest owner. */
  readonly assignedMs?: number
  /** The time since the owner's last heartbeat; null if unknown. */
  readonly ownerSilentMs?: number | null
  /** The time since the offset last changed, or since the first measurement. */
  readonly unchangedMs?: number
  /** How often the committed offset has gone back in a row, at most 5 min apart, while the group had lag. */
  readonly rewindCount?: number
  /** Whether a member subscribes to the topic. */
  readonly isSubscribed?: boolean
  /** The partition's oldest open transaction; null if there is none, or the leader runs an earlier release. */
  readonly transaction?: OpenTransaction | null
}

export interface GroupObservation {
  readonly partitions: readonly PartitionProgress[]
  /** Oldest first. */
  readonly events: readonly GroupEvent[]
  /** The wall times of the recent commits of the partition that was committed last. */
  readonly commitTimes: readonly number[]
  /** When the group had caught up: the first of `commitTimes`, except the last, that left no lag. Otherwise null. */
  readonly caughtUpMs: number | null
  /** Whether the last commit was made without members. */
  readonly isStandalone: boolean
  /** Whether the members resume from committed offsets, and so must commit; null if unknown. */
  readonly reliesOnCommits: boolean | null
  /** How long a partition leader has not responded; null if all respond. */
  readonly unknownMs: number | null
  /** How long the lag has grown although the group commits new offsets. */
  readonly growingMs: number
  /** The recent change of the lag in records per second. */
  readonly lagPerSecond: number
  /** A lag that does not shrink, as time: 6,000 records at 100 new records per second are 60 s. Null if it shrinks. */
  readonly standingLagMs: number | null
  /** The longest wait for a transaction that has since ended. */
  readonly transactionMs: number
  /** The member for which the current rebalance has waited longest. */
  readonly awaited: { readonly consumer: Consumer; readonly waitedMs: number; readonly isSilent?: boolean } | null
  /** The static member whose `group.instance.id` another process has recently used. */
  readonly duplicate: (Consumer & { readonly instanceId: string | null }) | null
  /** How long all of the group's partitions are known to have kept their leaders. */
  readonly sameLeadersMs?: number
  /** The wall time of the first verdict after the latest crash loop. Infinity until then. */
  readonly crashLoopEndMs?: number
  readonly rejected?: RejectedRequest | null
  /** Whether the traffic is far above its usual rate, and the group could work off the lag at the usual rate. */
  readonly isBurst?: boolean
  /** Whether the members have shown that the group id is permanent, even if it looks generated. */
  readonly hasPermanentId?: boolean
  /** The name of the group's assignor. */
  readonly assignor?: string
}

/** The input of the rules that decide a verdict. */
export interface ObservedGroup extends GroupObservation {
  readonly group: GroupFacts
  readonly members: readonly MemberFacts[]
  readonly nowMs: number
}

/** The time after which a commit is overdue: 3 min for an interval of 60 s, and PROBLEM_MS for one of 5 s. */
export function commitDueMs(intervalMs: number | null = null): number {
  return intervalMs === null ? RARE_COMMIT_MS : Math.max(PROBLEM_MS, OVERDUE_INTERVALS * intervalMs)
}

/** How long records may wait for a commit. */
export function stallLimitMs({ group, partitions, reliesOnCommits }: ObservedGroup): number {
  const dueMs = commitDueMs(group.commitIntervalMs)
  if (reliesOnCommits && group.commitIntervalMs === null) {
    // Until the second commit, the wait for the first one is the best estimate of the commit interval.
    const waitMs = partitions.reduce((longestMs, each) => Math.max(longestMs, each.lastWaitMs ?? 0), 0)
    return Math.min(dueMs, Math.max(FIRST_COMMIT_MS, commitDueMs(waitMs)))
  }
  return group.partitions.length > 0 ? dueMs : Number.POSITIVE_INFINITY
}

/** Whether a missing commit may be harmless: the consumer fetches at the log end, and has no known commit interval. */
export function mayCommitRarely({ fetchesAtEnd, stalledMs }: PartitionProgress, { group }: ObservedGroup): boolean {
  return fetchesAtEnd === true && (group.commitIntervalMs ?? null) === null && stalledMs < RARE_COMMIT_MS
}

/** Whether retention may delete the next unread record within `ms`, and within `HEADROOM_SECONDS_MIN`. */
export function expiresWithin({ facts }: PartitionProgress, ms: number): boolean {
  return (facts.headroomSeconds ?? Number.POSITIVE_INFINITY) < Math.min(HEADROOM_SECONDS_MIN, ms / 1000)
}

/** Whether the group id seems to be new in each run: it is that of Kafka's console consumer, or contains a UUID. */
export function hasGeneratedId({ group }: Pick<GroupFacts, 'group'>): boolean {
  return /^console-consumer-\d+$|[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}/i.test(group.groupId)
}

export function nextRecord({ facts, fetch }: PartitionProgress): LagReason['record'] {
  const offset = fetch?.state === 'retrying' ? fetch.offset : facts.committedOffset
  return offset < 0 ? null : { topic: facts.topic, partition: facts.partition, offset }
}

export function lagIn({ facts }: PartitionProgress): number {
  return facts.lag ?? 0
}

/** Whether records may wait unnoticed: the owner does not fetch the partition, and no position gives its lag. */
export function hidesLag({ facts, owner, fetch }: PartitionProgress): boolean {
  return facts.lag === null && owner !== null && fetch?.state === 'idle'
}

/** The first item with the highest value. */
export function maxBy<T>(items: readonly T[], valueOf: (item: T) => number): T | undefined {
  return items.length === 0 ? undefined : items.reduce((best, each) => (valueOf(each) > valueOf(best) ? each : best))
}

/** Estimates the observation from one report of a group's lag, for a coordinator of an earlier release. */
export function estimateObservation(
  group: GroupFacts,
  members: readonly MemberFacts[],
  nowMs: number
): GroupObservation {
  const partitions = group.partitions.map((facts): PartitionProgress => {
    const owner = members.find(({ owned }) => owned?.get(facts.topic)?.includes(facts.partition)) ?? null
    const lagMs = (facts.lagSeconds ?? BEHIND_SECONDS) * 1000
    const isStalled = facts.status === 'STALL' || facts.status === 'STOP'
    const waitingMs = isStalled ? Math.max(PROBLEM_MS, lagMs, nowMs - facts.commitMs) : 0
    const appended = facts.lag ?? 0
    return { facts, owner, fetch: null, waitingMs, stalledMs: waitingMs, fetchStalledMs: 0, behindMs: lagMs, appended }
  })
  return {
    partitions,
    events: [],
    commitTimes: [],
    caughtUpMs: null,
    isStandalone: false,
    reliesOnCommits: null,
    standingLagMs: null,
    unknownMs: group.lag === null ? 0 : null,
    growingMs: group.trend?.direction === 'growing' ? PROBLEM_MS : 0,
    lagPerSecond: group.trend?.direction === 'steady' ? 0 : (group.trend?.recordsPerSecond ?? 0),
    transactionMs: 0,
    awaited: null,
    duplicate: null
  }
}
