// Combines a group's measured partitions into its totals and its verdict.

import type { Clock } from '@streambus/base'
import {
  commitDueMs,
  decideVerdict,
  type GroupEvent,
  hasGeneratedId,
  isHealthy,
  lossReason,
  maxBy,
  mayBeAheadOfCommits,
  type ObservedGroup,
  type PartitionProgress,
  PROBLEM_MS,
  type RejectedRequest
} from '@streambus/diagnosis/lag'
import { CONSUMER_PROTOCOL_TYPE } from '../../coordinator/group/group.ts'
import type { Backlog } from '../../partition-access/backlog/backlog.ts'
import type { ClusterBacklogs } from './cluster-backlogs.ts'
import type { CommitWindows } from './commit-window.ts'
import type { ConsumedPartition, GroupSnapshot } from './group-tracker.ts'
import { deletedPartitionLag, type GroupLagView, type PartitionLagView, partitionLag, totalOf } from './lag-view.ts'
import { showsPermanentId } from './permanent-id.ts'
import { trendOf } from './trend.ts'

export interface ViewSources {
  readonly clock: Clock
  readonly backlogs: Pick<ClusterBacklogs, 'exists'>
  readonly windows: CommitWindows
  readonly isImported: (topic: string) => boolean
  readonly events: readonly GroupEvent[]
  /** When this broker became the coordinator. It may have older events, but not the observations from their time. */
  readonly loadedMs: number
  readonly rejected: RejectedRequest | null
}

const UNKNOWN_TOTAL = { lag: null, hiddenOffsets: null, lagSeconds: null, status: null }
const NO_LOSS = { lostRecords: 0, newlyLostRecords: 0 }

type Totals = Omit<GroupLagView, 'reason' | 'hasLostRecords' | 'isHealthy'> & {
  readonly isActive: boolean
  readonly commitIntervalMs: number | null
}

interface MeasuredGroup {
  readonly facts: Totals
  /** In the order of the snapshot's partitions. */
  readonly views: readonly PartitionLagView[]
  readonly isStandalone: boolean
}

/** Computes a group's view. Yields twice per partition. */
export function* groupViewSteps(snapshot: GroupSnapshot, sources: ViewSources): Generator<void, GroupLagView> {
  const { group, members, consumed, tracker } = snapshot
  const { clock, windows, events, loadedMs } = sources
  const nowMs = clock.wallMs()
  const monotonicMs = clock.monotonicMs()
  tracker.hasPermanentId ||= hasGeneratedId(snapshot) && showsPermanentId(members, events)
  const { facts, views, isStandalone } = yield* totalSteps(snapshot, sources, nowMs)
  tracker.measured(facts.unknownPartitions === 0)
  const context = { isActive: facts.isActive, commitIntervalMs: facts.commitIntervalMs, wallMs: nowMs }
  const reliesOnCommits = commitRelianceOf(snapshot, sources)
  const progress: PartitionProgress[] = []
  for (const [index, each] of consumed.entries()) {
    const view = views[index] as PartitionLagView
    // Only the fetch position shows the progress of a consumer that does not commit.
    const isFetchBased = reliesOnCommits === false && facts.partitions.length === 0
    const position = isFetchBased ? fetchedPart(view, each.backlog) : view
    if (position !== null) each.tracker.observeAge(position, context, monotonicMs)
    progress.push(each.tracker.progress(view, each.backlog, monotonicMs))
    yield
  }
  const lastCommit = maxBy(facts.partitions, each => each.commitMs)
  const commits = lastCommit && windows.find(lastCommit)?.commits()
  const observed: ObservedGroup = {
    group: facts,
    members,
    partitions: progress,
    events,
    commitTimes: commits?.map(({ timeMs }) => timeMs) ?? [],
    caughtUpMs: commits?.slice(0, -1).find(({ lag }) => lag === 0)?.timeMs ?? null,
    isStandalone,
    reliesOnCommits,
    transactionMs: consumed.reduce((longestMs, each) => Math.max(longestMs, each.tracker.transactionMs), 0),
    hasPermanentId: tracker.hasPermanentId,
    assignor: group.protocolName,
    rejected: sources.rejected,
    nowMs,
    ...tracker.observation(nowMs - loadedMs),
    ...tracker.growth.observation()
  }
  const reason = tracker.observeVerdict(decideVerdict(observed), observed)
  if (reason.kind !== 'unknown') for (const each of consumed) each.tracker.hasProblem = reason.cause !== null
  const isAhead = facts.isActive && mayBeAheadOfCommits(observed, reason)
  const hasLostRecords = tracker.observeLoss(facts.newlyLostRecords, isAhead) && reason.kind !== 'abandoned'
  // A problem that has caused the loss stays the verdict. One that follows from the loss is replaced by it.
  const isExplained = !tracker.followsLoss(reason, observed) && reason.cause !== null
  const loss = hasLostRecords && !isExplained ? lossReason(observed, reason) : null
  const isWorking = !hasLostRecords && isHealthy(observed, reason)
  return Object.assign(facts, { reason: loss ?? reason, hasLostRecords, isHealthy: isWorking })
}

function* totalSteps(snapshot: GroupSnapshot, sources: ViewSources, nowMs: number): Generator<void, MeasuredGroup> {
  const { group, members, consumed, unsubscribed, tracker } = snapshot
  const { backlogs, windows, events } = sources
  const committedTopics = new Set(consumed.filter(each => each.isCommitted).map(each => each.offset.topic))
  const views: PartitionLagView[] = []
  const intervals: number[] = []
  const reliesOnCommits = commitRelianceOf(snapshot, sources)
  for (const each of consumed) {
    const { offset, backlog, isCommitted } = each
    const window = windows.find(offset)
    if (!backlogs.exists(offset)) views.push(deletedPartitionLag(offset))
    else if (isCommitted) {
      const view = partitionLag(offset, backlog, window, nowMs)
      views.push(backlog !== null && sources.isImported(offset.topic) ? { ...view, ...NO_LOSS } : view)
    } else views.push(uncommittedLag(each, committedTopics.has(offset.topic) || reliesOnCommits, nowMs))
    if (window !== null && window.intervalMs !== null) intervals.push(window.intervalMs)
    yield
  }
  const partitions = views.filter((_, index) => consumed[index]?.isCommitted)
  const uncommitted = views.filter((_, index) => !consumed[index]?.isCommitted)
  const commitIntervalMs = intervals.sort((a, b) => a - b)[(intervals.length - 1) >> 1] ?? null
  const lastCommit = maxBy(partitions, each => each.commitMs)
  const isStandalone = lastCommit !== undefined && wasEmptyAt(lastCommit.commitMs, snapshot, events)
  const commitAgeMs = isStandalone ? nowMs - lastCommit.commitMs : Number.POSITIVE_INFINITY
  // A commit without members comes from a consumer with manual assignment, or from an offset reset. It counts as a
  // consumer's if it moves forward, and a client fetches or has just committed in the same way before.
  const previous = isStandalone ? windows.find(lastCommit)?.commits().at(-2) : undefined
  const isRewound = (previous?.offset ?? -1) > (lastCommit?.committedOffset ?? -1)
  const isRepeated = commitIntervalMs !== null && wasEmptyAt(previous?.timeMs ?? 0, snapshot, events)
  const mayFetch = consumed.some(({ backlog }) => backlog?.fetch?.state !== 'idle')
  const isConsuming = !isRewound && (mayFetch || (isRepeated && commitAgeMs < PROBLEM_MS))
  const isAssignmentUnknown = group.protocolTypeName === CONSUMER_PROTOCOL_TYPE && group.stateName !== 'Stable'
  const facts = {
    group,
    memberCount: members.length,
    ...totalOf(partitions, uncommitted),
    ...(consumed.length === 0 && isAssignmentUnknown && UNKNOWN_TOTAL),
    trend: partitions.length === 0 ? null : trendOf(tracker.samples.samples()),
    partitions,
    uncommitted,
    unsubscribed,
    isActive: members.length > 0 || (isConsuming && commitAgeMs < commitDueMs(commitIntervalMs)),
    commitIntervalMs
  }
  return { facts, views, isStandalone }
}

/**
 * Whether the members rely on commits. Such a member sends OffsetFetch after it joins, whereas one that stores its
 * offsets elsewhere seeks. Null if the members joined before this broker became the coordinator.
 */
function commitRelianceOf(snapshot: GroupSnapshot, { events, loadedMs }: ViewSources): boolean | null {
  if (hasGeneratedId(snapshot) && !snapshot.tracker.hasPermanentId) return false
  if (snapshot.hasRequestedOffsets) return true
  return events.some(({ kind, timeMs }) => kind === 'joined' && timeMs >= loadedMs) ? false : null
}

/** The lag after the fetch position, as if that were committed; null if it is unknown. */
function fetchedPart(view: PartitionLagView, backlog: Backlog | null): PartitionLagView | null {
  if (!backlog?.fetch || (backlog.fetchLagSeconds ?? null) === null) return null
  const { offset } = backlog.fetch
  return { ...view, committedOffset: offset, lag: Math.max(0, backlog.endOffset - offset) }
}

/** Whether the group has had no members since the wall time `timeMs`. */
function wasEmptyAt(
  timeMs: number,
  { group, members, tracker }: GroupSnapshot,
  events: readonly GroupEvent[]
): boolean {
  const emptySinceMs = Math.max(tracker.emptySinceMs, events.at(-1)?.timeMs ?? 0)
  return members.length === 0 && (group.protocolTypeName === '' || timeMs > emptySinceMs)
}

/**
 * The lag of a partition without a commit, counted from where its consumer began to fetch. It is unknown if neither
 * commits nor fetches can show the consumer's progress. `expectsCommits` is null if unknown.
 */
function uncommittedLag(
  { offset, backlog, tracker }: ConsumedPartition,
  expectsCommits: boolean | null,
  nowMs: number
): PartitionLagView {
  if (backlog === null) return partitionLag(offset, null, null, nowMs)
  const { fetch, logStartOffset, endOffset } = backlog
  const isObserved = expectsCommits || Boolean(fetch) || tracker.owner === null
  // A consumer that joined under an earlier coordinator may have jumped to the log end, so a lag of 0 proves nothing.
  const hasUnknownStart = offset.committedOffset < 0 || (expectsCommits === null && backlog.records === 0)
  const isKnown = logStartOffset === endOffset || (isObserved && !hasUnknownStart)
  const view = partitionLag(offset, isKnown ? backlog : null, null, nowMs)
  // A consumer that fetches may store its offsets elsewhere. Leave its time lag unknown, or that could raise an alert.
  let lagSeconds = expectsCommits === null && view.lag !== 0 && fetch?.state === 'fetching' ? null : view.lagSeconds
  if (expectsCommits === false && view.lag) lagSeconds = backlog.fetchLagSeconds ?? lagSeconds
  // Only a commit shows that a deleted record was not processed.
  return { ...view, ...NO_LOSS, headroomSeconds: Number.POSITIVE_INFINITY, lagSeconds, logStartOffset, endOffset }
}
