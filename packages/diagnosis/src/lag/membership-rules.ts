// The verdicts that follow from a group's membership: crash loops, rebalances and missing consumers.
import { formatDuration } from '@streambus/base/format'
import type { GroupEvent } from './group-facts.ts'
import {
  hasGeneratedId,
  lagIn,
  maxBy,
  nextRecord,
  type ObservedGroup,
  type PartitionProgress,
  RARE_COMMIT_MS
} from './observation.ts'
import { consumerText, type LagReason, PROBLEM_MS, partitionText, verdict } from './verdict.ts'

/** Older exits of members do not count toward a crash loop. */
const CRASH_WINDOW_MS = 30 * 60_000
/** Restarts are a crash loop once a partition has not advanced for this long. */
const CRASH_WAIT_MS = PROBLEM_MS / 2
/** Records may wait this long before a lag sample shows them. */
const UNNOTICED_MS = 10_000
/** The partitions of one lag sample are measured within this time. */
const SAME_SAMPLE_MS = 1_000
/** Older rebalances do not count toward a rebalance loop. */
const REBALANCE_WINDOW_MS = 120_000
/** A rebalance loop has ended after at least this long without a restart. */
const REBALANCE_QUIET_MS = 5_000
/** This many restarts in a row are a loop. A rolling deploy restarts each consumer once. */
const RESTARTS_MIN = 3
/** The period of a loop is measured over this many of its latest restarts, which leaves out earlier deploys. */
const PERIOD_RESTARTS = 6
/** This many rebalances without a change of members are a loop. */
const REBALANCES_MIN = 5
/** A group that is empty for less than this time was restarted, not scheduled. */
const RESTART_MS = 3_000
/** Consumers that leave the group within this time of joining are taken for a finished job. */
const SHORT_RUN_MS = 20_000
/** A job exits at the log end. A consumer that stays there for this long is taken for a service. */
const FOLLOWING_MS = 10_000
/** If the topics were idle for this long before new records arrived, an autoscaler may have stopped the consumers. */
const IDLE_MS = 20_000
/** The time that an autoscaler gets to notice new records and start a consumer, which may need a new machine. */
const SCALE_UP_MS = 300_000
/** A poll timeout needs this share of max.poll.interval.ms. Otherwise any early exit would match a short limit. */
const POLL_LIMIT_SHARE_MIN = 0.75

const ABANDONED = verdict('abandoned', {
  text: 'The group id looks generated and its consumer has left, so no consumer is expected to return.',
  next: 'Its offsets expire after offsets.retention.minutes. If the id is permanent, start its consumers.'
})

/** The time that a former member spent in the group. */
interface Membership {
  readonly clientId: string
  /** −Infinity if the timeline does not reach back that far. */
  readonly fromMs: number
  readonly toMs: number
  readonly hasExpired: boolean
  readonly sessionTimeoutMs: number | undefined
  readonly rebalanceTimeoutMs: number | undefined
}

export function membershipReason(observed: ObservedGroup): LagReason | null {
  const { duplicate, awaited, events } = observed
  if (duplicate !== null) {
    return verdict('duplicate', {
      text: `The coordinator rejected a consumer because ${consumerText(duplicate)} has the same group.instance.id, ${duplicate.instanceId}.`,
      next: 'Give each consumer its own group.instance.id, and stop a consumer before its replacement starts.',
      consumers: [duplicate]
    })
  }
  const memberships = membershipsOf(events)
  const loop = crashLoopReason(observed, memberships) ?? rebalanceLoopReason(observed, memberships)
  if (loop !== null || awaited === null) return loop ?? delayedRebalanceReason(observed)
  if (awaited.waitedMs < PROBLEM_MS) return null
  const text = `A rebalance cannot end, because the group has waited ${formatDuration(awaited.waitedMs)} for ${consumerText(awaited.consumer)}.`
  return verdict('rebalance-stuck', {
    text: awaited.isSilent
      ? `${text} It sends no heartbeats, so it has probably exited without leaving the group.`
      : text,
    next: awaited.isSilent
      ? 'The group continues when its session ends. To avoid this wait, close consumers before they exit, or lower session.timeout.ms.'
      : 'Restart that consumer if it hangs. Otherwise the group waits for its session timeout or max.poll.interval.ms.',
    consumers: [awaited.consumer]
  })
}

/** A rebalance that waits for no member is held up by group.initial.rebalance.delay.ms. */
function delayedRebalanceReason({ group, events, members, nowMs }: ObservedGroup): LagReason | null {
  const waitedMs = nowMs - (events.at(-1)?.timeMs ?? nowMs)
  if (group.group.stateName !== 'PreparingRebalance' || waitedMs < PROBLEM_MS) return null
  return verdict('rebalance-stuck', {
    text: `All members have joined, but the rebalance has waited ${formatDuration(waitedMs)} for further ones.`,
    next: "Lower the broker's group.initial.rebalance.delay.ms.",
    consumers: members
  })
}

/** The memberships that have ended, in the order of their ends. */
function membershipsOf(events: readonly GroupEvent[]): Membership[] {
  const joinTimes = new Map<string, number>()
  const memberships: Membership[] = []
  for (const event of events) {
    if (!('memberId' in event)) continue
    const { kind, clientId, timeMs, sessionTimeoutMs, rebalanceTimeoutMs } = event
    const key = event.instanceId ?? event.memberId
    const fromMs = joinTimes.get(key) ?? Number.NEGATIVE_INFINITY
    if (kind !== 'joined')
      memberships.push({
        clientId,
        fromMs,
        toMs: timeMs,
        hasExpired: kind === 'expired',
        sessionTimeoutMs,
        rebalanceTimeoutMs
      })
    // A static member is fenced when its successor joins.
    if (kind === 'joined' || kind === 'fenced') joinTimes.set(key, timeMs)
  }
  return memberships
}

/**
 * The memberships that followed one another and ended after `sinceMs`. Empty unless they form a loop that still runs. A
 * loop is over after two periods without a restart, and at least `quietMs`: with a restart every 20 s, after 40 s.
 */
function restartLoop(
  memberships: readonly Membership[],
  sinceMs: number,
  nowMs: number,
  quietMs: number
): Membership[] {
  const chain: Membership[] = []
  for (const each of memberships) {
    const previous = chain.at(-1)
    // A crashed consumer restarts before its session expires, so its memberships overlap.
    const earliestMs = previous?.hasExpired && each.hasExpired ? previous.fromMs + RESTART_MS : previous?.toMs
    const follows = earliestMs === undefined || each.fromMs >= Math.max(earliestMs, sinceMs)
    if (each.toMs >= sinceMs && follows) chain.push(each)
  }
  if (chain.length < RESTARTS_MIN) return []
  const recent = chain.slice(-PERIOD_RESTARTS)
  const firstMs = recent[0]?.toMs ?? 0
  const lastMs = recent.at(-1)?.toMs ?? 0
  return nowMs - lastMs > Math.max(quietMs, (2 * (lastMs - firstMs)) / (recent.length - 1)) ? [] : chain
}

/** Whether an operator has reset an offset of the empty group since this member left. */
function isResetSince({ members, partitions }: ObservedGroup, { toMs }: Membership): boolean {
  return members.length === 0 && partitions.some(({ facts }) => facts.commitMs > toMs)
}

function crashLoopReason(
  observed: ObservedGroup,
  memberships: readonly Membership[],
  waitMsMin = CRASH_WAIT_MS
): LagReason | null {
  const { partitions, events, nowMs } = observed
  const candidates = partitions.filter(({ facts, waitingMs }) => !facts.isHeldBack && waitingMs >= waitMsMin)
  const suspect = firstBlocked(candidates)
  if (suspect === undefined) return null
  const late = pollTimeoutReason(observed, suspect, memberships.at(-1))
  if (late !== null) return late
  const loop = restartLoop(memberships, nowMs - Math.min(suspect.waitingMs, CRASH_WINDOW_MS), nowMs, PROBLEM_MS)
  const restarts = loop.length > 0 ? loop : failedStarts(observed, suspect, memberships)
  const latest = restarts.at(-1)
  if (latest === undefined) return null
  // The other partitions only waited for the one that was reset, and must not be blamed now.
  if (isResetSince(observed, latest)) return null
  const endings = new Set(restarts.map(({ hasExpired }) => (hasExpired ? 'timed out' : 'left')))
  // The coordinator keeps only a group's latest events, so the loop may have begun before them.
  const isPartial = suspect.waitingMs > Math.min(CRASH_WINDOW_MS, nowMs - (events[0]?.timeMs ?? nowMs))
  const times =
    restarts.length > 1 ? `${isPartial ? 'at least ' : ''}${restarts.length} times in a row` : 'after joining'
  return verdict('restarting', {
    text: `Its consumers ${[...endings].join(' or ')} ${times}, and ${partitionText(suspect.facts)} has not advanced for ${formatDuration(suspect.waitingMs)}.`,
    next: `${departureAdvice(latest)} Check the next unread record and the consumer's log.`,
    record: nextRecord(suspect),
    topics: [suspect.facts.topic],
    consumers: restarts.toReversed()
  })
}

/**
 * A consumer that does not poll for max.poll.interval.ms leaves its group, although its process keeps running. This
 * rule matches if the last member left about that long after its last progress: for a limit of 300 s and a commit every
 * 5 s, after 285 to 315 s.
 */
function pollTimeoutReason(
  { group, nowMs }: ObservedGroup,
  { facts, waitingMs }: PartitionProgress,
  latest: Membership | undefined
): LagReason | null {
  if (latest?.rebalanceTimeoutMs === undefined || nowMs - latest.toMs > CRASH_WINDOW_MS) return null
  const { clientId, fromMs, toMs, rebalanceTimeoutMs: limitMs } = latest
  const busyMs = toMs - Math.max(fromMs, facts.commitMs, nowMs - waitingMs - UNNOTICED_MS)
  // The last poll is up to one commit interval away from the last commit.
  const errorMs = UNNOTICED_MS + (group.commitIntervalMs ?? 0)
  if (busyMs < Math.max(limitMs - errorMs, POLL_LIMIT_SHARE_MIN * limitMs) || busyMs > limitMs + errorMs) return null
  return verdict('poll-timeout', {
    text: `Consumer ${clientId} left the group after ${formatDuration(busyMs)} without a commit in ${partitionText(facts)}, which matches its max.poll.interval.ms of ${formatDuration(limitMs)}. It cannot commit the batch that it is still processing, so that batch is repeated.`,
    next: 'Find out why processing has become slow or hangs. If a batch needs that long, poll fewer records at a time (max.poll.records), or raise max.poll.interval.ms.',
    isProblem: waitingMs >= PROBLEM_MS,
    topics: [facts.topic],
    consumers: [latest]
  })
}

/** The partition in which records began to wait first. Within one lag sample, the records' age decides. */
function firstBlocked(partitions: readonly PartitionProgress[]): PartitionProgress | undefined {
  const byWait = partitions.toSorted((a, b) => b.waitingMs - a.waitingMs)
  const earliest = byWait.filter(({ waitingMs }) => waitingMs + SAME_SAMPLE_MS >= (byWait[0]?.waitingMs ?? 0))
  return maxBy(earliest, ({ facts }) => facts.lagSeconds ?? 0)
}

/** The members that joined and timed out while the partition was stalled. Empty if its owner has fetched further. */
function failedStarts(
  { nowMs }: ObservedGroup,
  { owner, fetch, facts, waitingMs }: PartitionProgress,
  memberships: readonly Membership[]
): Membership[] {
  if (owner === null || fetch === null || fetch.offset > facts.committedOffset || waitingMs < PROBLEM_MS) return []
  const sinceMs = nowMs - Math.min(waitingMs + UNNOTICED_MS, CRASH_WINDOW_MS)
  return memberships.filter(({ hasExpired, fromMs }) => hasExpired && fromMs >= sinceMs)
}

/** The likely cause of a member's exit, from how it ended: by leaving, or by one of two timeouts. */
function departureAdvice({ hasExpired, sessionTimeoutMs }: Membership): string {
  if (!hasExpired)
    return 'The consumer leaves the group, so it probably fails and restarts, or exceeds max.poll.interval.ms.'
  if (sessionTimeoutMs === undefined)
    return 'The consumer does not complete a rebalance within its rebalance timeout (max.poll.interval.ms).'
  return `The consumer sends no heartbeat for its session timeout of ${formatDuration(sessionTimeoutMs)}. Either it crashes, or processing blocks its heartbeats: then send them while processing, or raise the session timeout.`
}

function rebalanceLoopReason(observed: ObservedGroup, memberships: readonly Membership[]): LagReason | null {
  const { members, nowMs, sameLeadersMs = Number.POSITIVE_INFINITY, crashLoopEndMs = 0 } = observed
  // KafkaJS rejoins whenever a leader changes, as in a rolling restart. So count only the time since the last change.
  const windowMs = Math.min(REBALANCE_WINDOW_MS, sameLeadersMs)
  const sinceMs = nowMs - windowMs
  const events = observed.events.filter(({ timeMs }) => timeMs >= sinceMs)
  const rebalances = events.filter(({ kind }) => kind === 'rebalance-started')
  const changes = events.filter(event => 'memberId' in event)
  const text = `The group rebalanced ${rebalances.length} times in the last ${formatDuration(windowMs)}`
  const restarts = restartLoop(memberships, sinceMs, nowMs, REBALANCE_QUIET_MS)
  const latest = restarts.at(-1)
  if (latest !== undefined && rebalances.length >= RESTARTS_MIN) {
    const newIds = new Set(changes.filter(({ timeMs }) => timeMs >= latest.fromMs).map(each => each.memberId))
    if (members.every(each => newIds.has(each.memberId)) && isPeriodic(memberships)) return null
    if (isResetSince(observed, latest)) return null
    // The group has a problem either way, so three missed commits are enough to name the partition.
    if (beganWithStall(observed, memberships))
      return crashLoopReason(observed, memberships, 3 * (observed.group.commitIntervalMs ?? CRASH_WAIT_MS))
    // The restarts of a crash loop are no new problem after its repair.
    if (restarts.filter(({ toMs }) => toMs > crashLoopEndMs).length < RESTARTS_MIN) return null
    return verdict('rebalance-loop', {
      text: `${text}, because ${latest.clientId} keeps ${latest.hasExpired ? 'timing out' : 'leaving'} and rejoining.`,
      next: `${departureAdvice(latest)} Check its log.`,
      consumers: restarts.toReversed()
    })
  }
  // With a cooperative assignor, each change of members causes a second rebalance, so subtract the changes.
  const unexplained = rebalances.filter(each => 'reason' in each && /rejoined|subscription/.test(each.reason))
  const isCurrent = nowMs - (unexplained.at(-1)?.timeMs ?? 0) < PROBLEM_MS
  if (!isCurrent || unexplained.length - changes.length < REBALANCES_MIN) return null
  return verdict('rebalance-loop', {
    text: `${text}, because members keep rejoining or changing their subscriptions.`,
    next: 'Check that each consumer subscribes once, and not before every poll.',
    consumers: members
  })
}

/** Whether a partition has just stopped advancing, and the consumers were not yet in a loop when it did. */
function beganWithStall({ partitions, nowMs }: ObservedGroup, memberships: readonly Membership[]): boolean {
  // `unchangedMs` counts from a measurement, and a commit may repeat an offset, so either can be too short.
  const stallOf = ({ facts, waitingMs, unchangedMs = 0 }: PartitionProgress): number =>
    Math.min(Math.max(unchangedMs, nowMs - facts.commitMs), waitingMs + UNNOTICED_MS)
  const waiting = partitions.filter(each => lagIn(each) > 0 && !each.facts.isHeldBack)
  const stallMs = waiting.reduce((longestMs, each) => Math.max(longestMs, stallOf(each)), 0)
  if (stallMs === 0 || stallMs >= PROBLEM_MS) return false
  const startMs = nowMs - stallMs
  const earlier = memberships.filter(({ toMs }) => toMs < startMs)
  return restartLoop(earlier, startMs - REBALANCE_WINDOW_MS, startMs, REBALANCE_QUIET_MS).length === 0
}

/** The last period in which the group had members, and how long it was empty before that; 0 if it never was. */
function lastRun(memberships: readonly Membership[]): { readonly runMs: number; readonly pauseMs: number } {
  const endMs = memberships.at(-1)?.toMs ?? 0
  let startMs = endMs
  for (const { fromMs, toMs } of memberships.toReversed()) {
    if (startMs - toMs >= RESTART_MS) return { runMs: endMs - startMs, pauseMs: startMs - toMs }
    startMs = Math.min(startMs, fromMs)
  }
  return { runMs: endMs - startMs, pauseMs: 0 }
}

/**
 * Tells a periodic job from a crash loop, which also joins and leaves repeatedly. A job's group is empty for more than
 * half as long as it then runs: a run of 60 s needs a pause of over 30 s before it.
 */
function isPeriodic(memberships: readonly Membership[]): boolean {
  const { runMs, pauseMs } = lastRun(memberships)
  return 2 * pauseMs > runMs
}

/** The verdict of a group that has lag and no consumer. */
export function stoppedReason(observed: ObservedGroup): LagReason {
  const { group, partitions, isStandalone, nowMs } = observed
  const { lastMember, commitMs, absentMs, allowedMs, hasReturned } = absenceOf(observed)
  const isPermanent = observed.hasPermanentId || (hasReturned && lastMember !== null)
  if (hasGeneratedId(group) && !isPermanent) return ABANDONED
  const lagging = partitions.filter(({ facts }) => facts.lag !== 0)
  const latest = maxBy(lagging, ({ facts }) => facts.commitMs)
  const commitText = commitMs === undefined ? '' : ` The last commit was ${formatDuration(nowMs - commitMs)} ago.`
  const mayFetch = isStandalone && lagging.some(({ fetch }) => fetch === null)
  const waitingMs = lagging.reduce((longestMs, each) => Math.max(longestMs, each.waitingMs), 0)
  const wasIdle = partitions.every(({ unchangedMs = 0 }) => unchangedMs >= waitingMs + IDLE_MS)
  const mayScaleUp = wasIdle && waitingMs <= absentMs && !isStandalone && lastMember?.hasExpired !== true
  const isProblem = absentMs >= allowedMs && waitingMs >= (mayScaleUp ? SCALE_UP_MS : PROBLEM_MS)
  // An empty group has no subscription, so a new coordinator must guess from old commits that it has left a topic.
  const mayHaveLeft = lastMember === null && (commitMs ?? 0) - (latest?.facts.commitMs ?? nowMs) >= RARE_COMMIT_MS
  let next =
    'Start its consumers. If they stop again, check their logs. If the group is unused, delete it, which loses its position.'
  // Deleting offsets is advised only if nothing suggests that a consumer still uses them.
  if (mayFetch)
    next =
      'A client still fetches its partitions. If it is a consumer of this group, check why it does not commit. Otherwise start the consumers.'
  else if (mayScaleUp || (hasReturned && lastMember !== null))
    next = 'If a schedule or an autoscaler starts its consumers, check that it does. Otherwise start them.'
  else if (mayHaveLeft)
    next =
      'Only partitions with much older commits have lag. If the group has left their topics, run `streambus group delete-offsets`, which skips those records. Otherwise start its consumers.'
  return verdict('stopped', {
    text: `${mayFetch ? 'The group has no members' : 'No consumer is connected'}.${commitText}`,
    next,
    isProblem,
    record: latest === undefined ? null : nextRecord(latest),
    consumers: [lastMember]
  })
}

interface Absence {
  readonly lastMember: Membership | null
  readonly commitMs: number | undefined
  readonly absentMs: number
  readonly allowedMs: number
  /** Whether the consumers have returned after a pause. Until then, a batch job looks like a failed service. */
  readonly hasReturned: boolean
}

/** How long a group has been without a consumer, and how long it may be. */
export function absenceOf(observed: ObservedGroup): Absence {
  const { group, partitions, events, commitTimes, reliesOnCommits, nowMs } = observed
  const memberships = membershipsOf(events)
  const commitMs = maxBy(group.partitions, each => each.commitMs)?.commitMs
  // The timeline lacks the last consumer if that never joined the group, or left under another coordinator.
  const lastMember = memberships.findLast(({ toMs }) => toMs >= (commitMs ?? 0)) ?? null
  const allowedMs =
    lastMember === null ? allowedCommitPauseMs(commitTimes) : allowedPauseMs(memberships, observed.caughtUpMs)
  const absentMs = nowMs - (lastMember?.toMs ?? commitMs ?? 0)
  const hasReturned = lastMember === null ? commitTimes.length > 2 : lastRun(memberships).pauseMs > 0
  // A consumer that had records to process and left without any commit is not a finished job.
  const hasFailed = reliesOnCommits && commitMs === undefined && partitions.some(each => each.waitingMs > absentMs)
  return {
    lastMember,
    commitMs,
    absentMs,
    hasReturned,
    allowedMs: hasFailed ? Math.min(allowedMs, PROBLEM_MS) : allowedMs
  }
}

/**
 * How long a group may be empty. A service gets PROBLEM_MS. A periodic job gets twice its last pause, and at least
 * RARE_COMMIT_MS: a job that runs every hour is missed after about two hours.
 */
function allowedPauseMs(memberships: readonly Membership[], caughtUpMs: number | null): number {
  if (memberships.at(-1)?.hasExpired) return 0
  const { runMs, pauseMs } = lastRun(memberships)
  const followedMs = caughtUpMs === null ? 0 : (memberships.at(-1)?.toMs ?? 0) - caughtUpMs
  const hasFollowed = followedMs >= FOLLOWING_MS && followedMs <= runMs
  const isJob = (runMs < SHORT_RUN_MS && !hasFollowed) || isPeriodic(memberships)
  return isJob ? Math.max(RARE_COMMIT_MS, 2 * pauseMs) : PROBLEM_MS
}

/** Like `allowedPauseMs`, if only the times of the commits are known. */
function allowedCommitPauseMs(times: readonly number[]): number {
  const pauses = times.slice(1).map((timeMs, index) => timeMs - (times[index] ?? timeMs))
  return Math.max(pauses.length < 2 ? RARE_COMMIT_MS : PROBLEM_MS, 2 * Math.max(0, ...pauses))
}
