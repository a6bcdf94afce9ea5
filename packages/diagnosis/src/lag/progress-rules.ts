// The verdicts of a group that consumes and commits: whether it keeps up, and what would help if it does not.
import { formatDuration } from '@streambus/base/format'
import { REPEATS_MIN } from '../findings/finding.ts'
import { ageingPartitions, ageingText, isRising, oldestOf } from './ageing.ts'
import { delayedReason, isDelayed } from './delays.ts'
import {
  BACKLOG_AGE_MS_MAX,
  BEHIND_SECONDS,
  commitDueMs,
  expiresWithin,
  lagIn,
  maxBy,
  nextRecord,
  type ObservedGroup,
  type PartitionProgress
} from './observation.ts'
import { consumerText, type LagReason, PROBLEM_MS, partitionText, verdict } from './verdict.ts'

/** A partition or member with this fraction of the group's lag is reported as the cause of the lag. */
const DOMINANT_LAG_SHARE = 0.8
/** A hot partition receives at least this multiple of the other partitions' mean traffic. */
const HOT_TRAFFIC_RATIO = 2
/** A group that needs longer than this to catch up is too slow. */
const CATCH_UP_MS_MAX = 86_400_000
/** The retention headroom must have fallen for this share of what is left of it. */
const HEADROOM_FALL_SHARE = 0.25

export function progressReason(observed: ObservedGroup): LagReason {
  const { group, partitions } = observed
  const backlog = backlogReason(observed)
  const repeating = partitions.find(
    ({ rewindCount = 0, age }) => rewindCount >= REPEATS_MIN && (backlog?.cause || age?.isLooping)
  )
  if (repeating !== undefined) {
    return verdict('repeating', {
      text: `The committed offset of ${partitionText(repeating.facts)} has gone back ${repeating.rewindCount} times, so the group processes the same records again instead of new ones.`,
      next: 'Look for a consumer that seeks to an old offset, or for two that commit this partition. More consumers do not help.',
      topics: [repeating.facts.topic],
      consumers: [repeating.owner]
    })
  }
  if (backlog?.cause || backlog?.kind === 'catching-up') return backlog
  const rewound = group.partitions.find(({ status }) => status === 'REWIND')
  if (rewound !== undefined) {
    return verdict('rewound', {
      text: `The group committed an earlier offset of ${partitionText(rewound)} and is reading those records again.`,
      next: 'This is expected after an offset reset. Otherwise two consumers may be committing the same partition.',
      topics: [rewound.topic]
    })
  }
  const reason = backlog ?? delayedReason(observed)
  if (reason?.kind === 'delayed') return reason
  const mayAwaitCommit = group.memberCount === 0 || partitions.some(each => each.stalledMs >= PROBLEM_MS)
  if ((group.commitIntervalMs ?? null) === null && mayAwaitCommit) {
    return verdict('awaiting-commit', { text: 'The group has committed only once, so its commit interval is unknown.' })
  }
  const manner = group.memberCount === 0 ? ' without members, as with assign(),' : ''
  return reason ?? verdict('steady', { text: `The group consumes${manner} and its next commit is not overdue.` })
}

/** The partitions in which the group is behind the producers, and whether its lag keeps growing. */
function backlogOf(observed: ObservedGroup): { readonly behind: PartitionProgress[]; readonly isGrowing: boolean } {
  const { group, partitions, growingMs } = observed
  const intervalMs = group.commitIntervalMs ?? null
  const behindMsMin = intervalMs === null ? commitDueMs() : Math.max(BEHIND_SECONDS * 1000, 2 * intervalMs)
  // A checkpoint commits the offsets at which it began, so such a group never reaches the log end, even if it keeps up.
  // Records that are younger than two commit intervals therefore do not count as a backlog.
  const isFresh = ({ facts }: PartitionProgress): boolean =>
    facts.lagSeconds !== null && facts.lagSeconds * 1000 < 2 * (intervalMs ?? 0)
  const isBehind = (each: PartitionProgress): boolean =>
    lagIn(each) > 0 && each.behindMs >= behindMsMin && !isFresh(each) && !isDelayed(each)
  const behind = partitions.filter(each => isBehind(each) || (each.age?.isAdvancing && isRising(each, observed)))
  return {
    behind,
    isGrowing: behind.some(each => each.stalledMs < behindMsMin) && growingMs >= commitDueMs(intervalMs)
  }
}

/** Null if the group is not behind the producers. */
function backlogReason(observed: ObservedGroup): LagReason | null {
  const { group, members, growingMs, lagPerSecond, standingLagMs } = observed
  const { behind, isGrowing } = backlogOf(observed)
  if (behind.length === 0) return null
  const oldest = oldestOf(ageingPartitions(observed).filter(({ age }) => age?.isAdvancing))
  const isFallingBehind = isGrowing || oldest !== undefined
  const isShrinking = lagPerSecond < 0 && standingLagMs === null && !isFallingBehind
  const remainingMs = isShrinking ? ((group.lag ?? 0) / -lagPerSecond) * 1000 : Number.POSITIVE_INFINITY
  const expiring = behind.filter(each => expiresWithin(each, remainingMs))
  const isHigh = (standingLagMs ?? 0) >= Math.max(BACKLOG_AGE_MS_MAX, commitDueMs(group.commitIntervalMs))
  const isProblem = isFallingBehind || isHigh || expiring.some(losesToRetention)
  const topics = behind.map(({ facts }) => facts.topic)
  const details = { next: scalingAdvice(observed, behind), isProblem, consumers: members, topics }
  if (isShrinking) {
    const text = `The group is catching up and will be done in about ${formatDuration(remainingMs)}.`
    if (expiring.length > 0)
      return verdict('too-slow', { ...details, text: `${text} Retention may delete records first.` })
    if (remainingMs <= CATCH_UP_MS_MAX) return verdict('catching-up', { text })
    return verdict('too-slow', { ...details, text, isProblem: behind.some(each => isRising(each, observed)) })
  }
  const isYoung = behind.every(({ facts }) => (facts.lagSeconds ?? 0) * 1000 < BACKLOG_AGE_MS_MAX)
  if (observed.isBurst && isYoung && !expiring.some(losesToRetention)) {
    const text = `The traffic is far above its usual rate, which the group exceeds. The backlog may age to ${formatDuration(BACKLOG_AGE_MS_MAX)}.`
    return verdict('burst', { text })
  }
  const skew = skewReason(observed, isProblem)
  if (skew !== null) return skew
  const ageing = oldest === undefined ? '' : ` ${ageingText(oldest)}`
  if (!isFallingBehind && (growingMs === 0 || standingLagMs !== null)) {
    return verdict('lasting', { ...details, text: 'The group is behind, and its lag does not shrink.' })
  }
  const growth =
    lagPerSecond > 0
      ? `The lag grows by ${lagPerSecond.toFixed(lagPerSecond < 10 ? 1 : 0)} records per second.`
      : 'The group commits new offsets, but does not catch up.'
  return verdict('slow', { ...details, text: growth + ageing })
}

/** Another consumer helps only if it would take a partition from the owner of one that is behind. */
function scalingAdvice({ partitions, members, assignor }: ObservedGroup, behind: readonly PartitionProgress[]): string {
  const byOwner = Map.groupBy(partitions, ({ owner }) => owner)
  if (behind.some(({ owner }) => owner === null)) return 'Make the consumers faster.'
  // The range assignor divides each topic separately.
  const isDivisible = ({ owner, facts }: PartitionProgress): boolean =>
    (assignor === 'range' ? (owner?.owned?.get(facts.topic) ?? []) : (byOwner.get(owner) ?? [])).length > 1
  if (!behind.some(isDivisible)) {
    return 'Make the consumers faster, or add partitions first: with the current ones, another consumer would be idle.'
  }
  return members.every(member => byOwner.has(member))
    ? `Start more consumers: the group has ${members.length} for ${partitions.length} partitions.`
    : 'Some members have no partition while others have several. Check the assignor and the subscriptions.'
}

/**
 * Whether retention is catching up with the group. A replay starts with little headroom, and gains some only with each
 * finished segment. So the headroom must have fallen for a while: from 50 min, for 10 min.
 */
function losesToRetention({ facts, headroomFallingMs = 0 }: PartitionProgress): boolean {
  return headroomFallingMs >= Math.max(PROBLEM_MS, (facts.headroomSeconds ?? 0) * 1000 * HEADROOM_FALL_SHARE)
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
