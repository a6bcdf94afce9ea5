// Decides a consumer group's verdict: whether and why it lags, and what to do next.
import { formatDuration } from '../format.ts'
import type { GroupFacts, MemberFacts } from './group-facts.ts'
import { membershipReason, stoppedReason } from './membership-rules.ts'
import {
  BEHIND_SECONDS,
  commitDueMs,
  estimateObservation,
  expiresWithin,
  maxBy,
  NON_REBALANCING_STATES,
  nextRecord,
  type ObservedGroup,
  type PartitionProgress
} from './observation.ts'
import { consumerText, type LagReason, PROBLEM_MS, partitionText, verdict } from './verdict.ts'

/** A partition or member with this fraction of the group's lag is reported as the cause of the lag. */
const DOMINANT_LAG_SHARE = 0.8
/** A hot partition receives at least this multiple of the other partitions' mean traffic. */
const HOT_TRAFFIC_RATIO = 2
/** A lag that does not shrink is a problem if it equals the traffic of this period, as in ConsumerLagSecondsHigh. */
const STANDING_LAG_MS_MAX = 300_000
/** A group that needs longer than this to catch up is too slow. */
const CATCH_UP_MS_MAX = 86_400_000
/** The time allowed for a commit while the commit interval is unknown. Kafka Connect commits every 60 s by default. */
const FIRST_COMMIT_MS = 75_000
/** How long a group without commits may process its first batch without fetching. A hang is still reported in 60 s. */
const FIRST_BATCH_MS = 50_000

const UP_TO_DATE = verdict('up-to-date', { text: 'The group has no lag.' })
const UNCOMMITTED = verdict('uncommitted', {
  text: 'The group has committed no offsets, so the brokers cannot tell which records it has processed. Its lag counts from its first fetch.',
  next: 'This is normal for a new group, and for consumers that store their offsets elsewhere. Otherwise check their log.'
})
const REBALANCING = verdict('rebalancing', {
  text: 'The group is rebalancing, and some partitions are not consumed meanwhile.',
  next: 'If this lasts or repeats, the timeline shows which member keeps joining and leaving.'
})

/** The coordinator's verdict, or an estimate without a cause if the coordinator runs an earlier release. */
export function reasonOf(group: GroupFacts, nowMs: number): LagReason {
  return group.reason ?? { ...(explainLag(group, [], nowMs) ?? UP_TO_DATE), cause: null }
}

/** Estimates the verdict from one report of a group's lag. Returns null if the group has no lag. */
export function explainLag(group: GroupFacts, members: readonly MemberFacts[], nowMs: number): LagReason | null {
  if (group.lag === 0) return null
  const observation = estimateObservation(group, members, nowMs)
  return decideVerdict({ ...observation, group: { commitIntervalMs: 0, ...group }, members, nowMs })
}

export function decideVerdict(observed: ObservedGroup): LagReason {
  const { group } = observed
  const reason = unknownLagReason(observed) ?? membershipReason(observed)
  if (reason !== null) return reason
  if (group.lag === 0) return UP_TO_DATE
  if (!(group.isActive ?? group.memberCount > 0)) return group.lag === null ? UNCOMMITTED : stoppedReason(observed)
  if (!NON_REBALANCING_STATES.has(group.group.stateName)) return REBALANCING
  const obstacle = stallReason(observed) ?? openTransactionReason(observed)
  if (obstacle !== null) return obstacle
  return group.partitions.length === 0 ? UNCOMMITTED : progressReason(observed)
}

function unknownLagReason({ partitions, unknownMs }: ObservedGroup): LagReason | null {
  if (unknownMs === null) return null
  const unknown = partitions.map(each => each.facts).filter(({ lag }) => lag === null)
  const first = unknown.find(({ endOffset }) => endOffset === null) ?? unknown[0]
  const others = unknown.length > 1 ? ` and ${unknown.length - 1} more` : ''
  return verdict('unknown', {
    text: `No leader reports the end offset of ${first === undefined ? 'a partition' : partitionText(first)}${others}.`,
    next: 'Check whether a broker is down.',
    isProblem: unknownMs >= PROBLEM_MS,
    topics: unknown.map(({ topic }) => topic)
  })
}

function openTransactionReason({ partitions, transactionMs }: ObservedGroup): LagReason | null {
  const blocked = partitions.filter(({ facts }) => facts.isHeldBack)
  const longest = maxBy(blocked, each => each.waitingMs)
  if (longest === undefined) return null
  const isProblem = longest.waitingMs >= Math.max(PROBLEM_MS, 2 * transactionMs)
  if (!isProblem && partitions.some(each => lagIn(each) > 0 && !each.facts.isHeldBack)) return null
  return verdict('waiting', {
    text: `The group has read everything up to an open transaction in ${partitionText(longest.facts)}.`,
    next: 'Find the transaction, and abort it if its producer is gone.',
    isProblem,
    topics: blocked.map(({ facts }) => facts.topic),
    consumers: blocked.map(({ owner }) => owner)
  })
}

/** Explains the partition with the most lag among those whose offset should have advanced by now. */
function stallReason(observed: ObservedGroup): LagReason | null {
  const { group, partitions, members } = observed
  const intervalMs = group.commitIntervalMs ?? null
  const knowsOwners = members.length > 0 && members.every(({ owned }) => owned !== null)
  const lagging = partitions.filter(each => lagIn(each) > 0 && !each.facts.isHeldBack)
  const unassigned = lagging.filter(each => knowsOwners && each.owner === null && each.stalledMs >= PROBLEM_MS)
  if (unassigned[0] !== undefined) {
    const others = unassigned.length > 1 ? ` and ${unassigned.length - 1} more` : ''
    return verdict('unassigned', {
      text: `No member is assigned ${partitionText(unassigned[0].facts)}${others}, where records wait.`,
      next: 'Restart the consumer of that topic if it has stopped or partitions were added. Otherwise check the assignor and the subscriptions, or delete the offsets of an unused topic.',
      topics: unassigned.map(({ facts }) => facts.topic),
      consumers: members
    })
  }
  const dueMs = stallLimitMs(observed)
  const isStalled = ({ fetch, stalledMs, fetchStalledMs }: PartitionProgress): boolean => {
    if (stalledMs >= dueMs) return true
    if (intervalMs !== null && fetch?.state !== 'retrying') return false
    const isFirstBatch = group.partitions.length === 0 && fetch?.state === 'idle' && fetch.offset >= 0
    return Math.min(stalledMs, fetchStalledMs) >= (isFirstBatch ? FIRST_BATCH_MS : PROBLEM_MS)
  }
  const stalled = lagging.filter(each => isStalled(each) || wasOverdueBefore(each, observed))
  const worst = stalled.find(({ fetch }) => fetch?.state === 'retrying') ?? maxBy(stalled, lagIn)
  return worst === undefined ? null : explainStall(worst, observed)
}

/** How long records may wait for a commit. */
function stallLimitMs({ group, partitions, reliesOnCommits }: ObservedGroup): number {
  const dueMs = commitDueMs(group.commitIntervalMs)
  if (reliesOnCommits && group.commitIntervalMs === null) {
    // Until the second commit, the wait for the first one is the best estimate of the commit interval.
    const waitMs = partitions.reduce((longestMs, each) => Math.max(longestMs, each.lastWaitMs ?? 0), 0)
    return Math.min(dueMs, Math.max(FIRST_COMMIT_MS, commitDueMs(waitMs)))
  }
  return group.partitions.length > 0 ? dueMs : Number.POSITIVE_INFINITY
}

/** Whether a commit was already overdue under the previous coordinator, judging by the commit and record timestamps. */
function wasOverdueBefore(progress: PartitionProgress, { group, events, nowMs }: ObservedGroup): boolean {
  const { facts, stalledMs, isStallInherited } = progress
  if (!isStallInherited || stalledMs < PROBLEM_MS || facts.commitMs < 0) return false
  const unchangedMs = nowMs - Math.max(facts.commitMs, events.at(-1)?.timeMs ?? 0)
  return Math.min(unchangedMs, (facts.lagSeconds ?? 0) * 1000) >= commitDueMs(group.commitIntervalMs)
}

function explainStall(stalled: PartitionProgress, { partitions, nowMs }: ObservedGroup): LagReason {
  const { facts, owner, fetch, stalledMs, fetchStalledMs } = stalled
  const consumer = owner === null ? 'The consumer' : `Consumer ${consumerText(owner)}`
  const [name, duration, record] = [partitionText(facts), formatDuration(stalledMs), nextRecord(stalled)]
  const details = { record, topics: [facts.topic], consumers: [owner] }
  const next = 'Inspect the next record: the consumer probably cannot process it.'
  const commits = (each: PartitionProgress): boolean => nowMs - each.facts.commitMs < stalledMs / 2
  const repeats = (action: string): LagReason =>
    verdict('stuck', { ...details, next, text: `${consumer} keeps ${action} offset ${record?.offset} of ${name}.` })
  if (fetch?.state === 'retrying') return repeats('fetching')
  const advancesOthers = partitions.some(
    each => each.owner === owner && commits(each) && each.waitingMs < stalledMs / 2
  )
  if (fetch?.state === 'idle' && owner !== null && !advancesOthers) {
    return verdict('not-fetching', {
      ...details,
      text: `${consumer} is assigned ${name} but does not fetch it. Records have waited for ${duration}.`,
      next: 'The consumer hangs, has paused the partition or cannot reach its leader. Check its log and a thread dump.'
    })
  }
  if (commits(stalled)) return repeats('committing')
  const fetchesNewRecords = fetch?.state === 'fetching' && fetchStalledMs < stalledMs / 2
  if (advancesOthers && !fetchesNewRecords) {
    const text = `${consumer} commits other partitions, but has not committed ${name} for ${duration}.`
    return verdict('neglected', { ...details, next, text })
  }
  if (fetch?.state === 'fetching' && fetchStalledMs >= PROBLEM_MS) return repeats('fetching')
  const fetchText =
    fetch?.state === 'fetching' ? `It has fetched up to offset ${fetch.offset}.` : 'Whether it fetches is unknown.'
  return verdict('silent', {
    ...details,
    text: `${consumer} has not committed ${name} for ${duration}. ${fetchText}`,
    next: 'Check enable.auto.commit, and its log for failed commits. It may also hang on the next record while its client library prefetches.'
  })
}

/** The verdict of a group that consumes and commits. */
function progressReason(observed: ObservedGroup): LagReason {
  const { group, partitions, growingMs } = observed
  const intervalMs = group.commitIntervalMs ?? null
  const behindMsMin = intervalMs === null ? commitDueMs() : Math.max(BEHIND_SECONDS * 1000, 2 * intervalMs)
  // A checkpoint commits the offsets from its start, so the group never reaches the end although it keeps up.
  const isFresh = ({ facts }: PartitionProgress): boolean =>
    facts.lagSeconds !== null && facts.lagSeconds * 1000 < 2 * (intervalMs ?? 0)
  const behind = partitions.filter(each => lagIn(each) > 0 && each.behindMs >= behindMsMin && !isFresh(each))
  const isGrowing = behind.some(each => each.stalledMs < behindMsMin) && growingMs >= commitDueMs(intervalMs)
  const rewound = group.partitions.find(({ status }) => status === 'REWIND')
  if (rewound !== undefined && !isGrowing) {
    return verdict('rewound', {
      text: `The group committed an earlier offset of ${partitionText(rewound)} and is reading those records again.`,
      next: 'This is expected after an offset reset. Otherwise two consumers may be committing the same partition.',
      topics: [rewound.topic]
    })
  }
  if (intervalMs === null && (group.memberCount === 0 || partitions.some(each => each.stalledMs >= PROBLEM_MS))) {
    return verdict('awaiting-commit', { text: 'The group has committed only once, so its commit interval is unknown.' })
  }
  if (behind.length === 0) {
    const manner = group.memberCount === 0 ? ' without members, as with assign(),' : ''
    return verdict('steady', { text: `The group consumes${manner} and its next commit is not overdue.` })
  }
  return backlogReason(observed, behind, isGrowing)
}

/** The verdict of a group that commits, but is behind the producers in the partitions `behind`. */
function backlogReason(observed: ObservedGroup, behind: readonly PartitionProgress[], isGrowing: boolean): LagReason {
  const { group, partitions, members, growingMs, lagPerSecond, standingLagMs } = observed
  const isShrinking = lagPerSecond < 0 && standingLagMs === null && !isGrowing
  const remainingMs = isShrinking ? ((group.lag ?? 0) / -lagPerSecond) * 1000 : Number.POSITIVE_INFINITY
  const expiring = behind.filter(each => expiresWithin(each, remainingMs))
  const isHigh = (standingLagMs ?? 0) >= Math.max(STANDING_LAG_MS_MAX, commitDueMs(group.commitIntervalMs))
  const isProblem = isGrowing || isHigh || expiring.some(losesToRetention)
  const next =
    group.memberCount > 0 && group.memberCount < partitions.length
      ? `Start more consumers: the group has ${group.memberCount} for ${partitions.length} partitions.`
      : 'Make the consumers faster, or add partitions and consumers.'
  const details = { next, isProblem, consumers: members, topics: behind.map(({ facts }) => facts.topic) }
  if (isShrinking) {
    const text = `The group is catching up and will be done in about ${formatDuration(remainingMs)}.`
    if (expiring.length > 0)
      return verdict('too-slow', { ...details, text: `${text} Retention may delete records first.` })
    return remainingMs > CATCH_UP_MS_MAX ? verdict('too-slow', { ...details, text }) : verdict('catching-up', { text })
  }
  const skew = skewReason(observed, isProblem)
  if (skew !== null) return skew
  if (growingMs === 0 || (standingLagMs !== null && !isGrowing)) {
    return verdict('lasting', { ...details, text: 'The group is behind, and its lag does not shrink.' })
  }
  const text = `The lag grows by ${lagPerSecond.toFixed(lagPerSecond < 10 ? 1 : 0)} records per second.`
  return verdict('slow', { ...details, text })
}

/** A replay starts with little headroom, but gains some with each segment. It may use a fifth of it to show that. */
function losesToRetention({ facts, headroomFallingMs = 0 }: PartitionProgress): boolean {
  return headroomFallingMs >= Math.max(PROBLEM_MS, ((facts.headroomSeconds ?? 0) * 1000) / 4)
}

/** Returns a verdict if one partition or one member has nearly all of the lag. */
function skewReason({ partitions }: ObservedGroup, isProblem: boolean): LagReason | null {
  const totalLag = (some: readonly PartitionProgress[]): number => some.reduce((sum, each) => sum + lagIn(each), 0)
  const share = (some: readonly PartitionProgress[]): number => totalLag(some) / totalLag(partitions)
  const hot = maxBy(partitions, lagIn)
  if (hot === undefined) return null
  const others = partitions.filter(each => each !== hot && each.facts.topic === hot.facts.topic)
  const meanTraffic = others.reduce((sum, each) => sum + each.appended, 0) / others.length
  if (others.length > 0 && share([hot]) >= DOMINANT_LAG_SHARE && hot.appended > HOT_TRAFFIC_RATIO * meanTraffic) {
    return verdict('hot', {
      text: `Partition ${hot.facts.partition} of ${hot.facts.topic} has ${Math.floor(share([hot]) * 100)} % of the lag.`,
      next: 'Many records may share one key. More consumers do not help; better distributed keys do.',
      isProblem,
      record: nextRecord(hot),
      topics: [hot.facts.topic],
      consumers: [hot.owner]
    })
  }
  const byOwner = [...Map.groupBy(partitions, ({ owner }) => owner)]
  const [slowest = null, owned = []] = maxBy(byOwner, ([, some]) => totalLag(some)) ?? []
  if (slowest === null || byOwner.length < 2 || share(owned) < DOMINANT_LAG_SHARE) return null
  return verdict('unbalanced', {
    text: `The partitions of one member, ${consumerText(slowest)}, have ${Math.floor(share(owned) * 100)} % of the lag.`,
    next: 'Check that consumer: its host may be slow, or it has more load than the others.',
    isProblem,
    topics: owned.map(({ facts }) => facts.topic),
    consumers: [slowest]
  })
}

function lagIn({ facts }: PartitionProgress): number {
  return facts.lag ?? 0
}
