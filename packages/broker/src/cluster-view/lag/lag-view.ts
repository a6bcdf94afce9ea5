// The lag of a group and of its partitions, as metrics and the admin API show it. Null always means unknown.
import type { TopicFates } from '@streambus/diagnosis/fates'
import type { GroupFacts, PartitionLagFacts } from '@streambus/diagnosis/lag'
import type { Group } from '../../coordinator/group/group.ts'
import type { GroupPartition } from '../../coordinator/group/offsets/offset-store.ts'
import { type Backlog, lagOf, RECENT_MS } from '../../partition-access/backlog/backlog.ts'
import { type LagStatus, statusOf, worstOf } from './burrow.ts'
import { type CommitWindow, WINDOW_WIDTH_MS } from './commit-window.ts'
import type { Trend } from './trend.ts'

/** A group's lag in one partition. Only the commit is known while the leader is absent or does not respond. */
export interface PartitionLagView extends GroupOffset, PartitionLagFacts {
  /** Markers, aborted records and compaction gaps, which Kafka's tools count as lag. */
  readonly hiddenOffsets: number | null
  readonly newlyLostRecords: number | null
  readonly isAboveEnd: boolean
}

/** The totals of several partitions. A total is unknown if it is unknown for any partition. */
export interface LagSum {
  readonly lag: number | null
  /** The lag of the partitions whose lag is known: a lower bound. */
  readonly knownLag: number
  /** The number of partitions whose leader did not respond. */
  readonly unknownPartitions: number
  readonly hiddenOffsets: number | null
  /** The highest lag in seconds of any partition. */
  readonly lagSeconds: number | null
  /** Unlike the other totals, these three report a problem in one partition even if another partition is unknown. */
  readonly newlyLostRecords: number | null
  readonly headroomSeconds: number | null
  readonly status: LagStatus | null
}

export type GroupSummary = Pick<Group, 'groupId' | 'type' | 'stateName' | 'protocolName' | 'protocolTypeName'>

/** A group's lag, from one snapshot of its offsets and members, and end offsets that were read right afterwards. */
export interface GroupLagView
  extends LagSum,
    Pick<GroupFacts, 'isActive' | 'commitIntervalMs' | 'hasLostRecords' | 'reason'> {
  readonly group: GroupSummary
  readonly memberCount: number
  /** Null before there are two samples. */
  readonly trend: Trend | null
  readonly partitions: readonly PartitionLagView[]
  readonly uncommitted?: readonly PartitionLagView[]
  /** Whether there is evidence that the group works, and it has lost no records. */
  readonly isHealthy?: boolean
  readonly unsubscribed?: readonly GroupOffset[]
  /** Absent below FATES_VERSION. */
  readonly fates?: readonly TopicFates[] | undefined
}

export function isActive(view: GroupLagView): boolean {
  return view.isActive ?? view.memberCount > 0
}

/**
 * The totals of a group or of one of its topics. Many clients never commit an idle partition, so an uncommitted
 * partition with an unknown start makes the totals unknown only if there is no commit at all.
 */
export function totalOf(committed: readonly PartitionLagView[], uncommitted: readonly PartitionLagView[]): LagSum {
  const sum = sumOf([...committed, ...uncommitted.filter(({ lag, endOffset }) => lag !== null || endOffset === null)])
  return committed.length > 0 ? sum : { ...sumOf(uncommitted), unknownPartitions: sum.unknownPartitions }
}

export function sumOf(partitions: readonly PartitionLagView[]): LagSum {
  let knownLag = 0
  let unknownPartitions = 0
  let hiddenOffsets = 0
  let newlyLostRecords = 0
  let lagSeconds: number | null = 0
  let headroomSeconds = Number.POSITIVE_INFINITY
  for (const each of partitions) {
    if (each.lag === null) unknownPartitions++
    knownLag += each.lag ?? 0
    hiddenOffsets += each.hiddenOffsets ?? 0
    newlyLostRecords += each.newlyLostRecords ?? 0
    lagSeconds = each.lagSeconds === null || lagSeconds === null ? null : Math.max(lagSeconds, each.lagSeconds)
    headroomSeconds = Math.min(headroomSeconds, each.headroomSeconds ?? Number.POSITIVE_INFINITY)
  }
  const status = worstOf(partitions.map(each => each.status ?? 'OK'))
  const isKnown = unknownPartitions === 0
  return {
    lag: isKnown ? knownLag : null,
    knownLag,
    unknownPartitions,
    hiddenOffsets: isKnown ? hiddenOffsets : null,
    newlyLostRecords: isKnown || newlyLostRecords > 0 ? newlyLostRecords : null,
    lagSeconds,
    headroomSeconds: isKnown || Number.isFinite(headroomSeconds) ? headroomSeconds : null,
    status: isKnown || status !== 'OK' ? status : null
  }
}

/** A group's committed offset in one partition. */
export interface GroupOffset extends GroupPartition {
  readonly committedOffset: number
  readonly metadata: string
  readonly commitMs: number
}

const NO_BACKLOG = {
  logStartOffset: null,
  endOffset: null,
  lag: 0,
  hiddenOffsets: 0,
  lostRecords: 0,
  newlyLostRecords: 0,
  isAboveEnd: false,
  isHeldBack: false,
  lagSeconds: 0,
  headroomSeconds: Number.POSITIVE_INFINITY,
  status: 'OK'
} as const

const UNKNOWN_LAG = {
  ...NO_BACKLOG,
  lag: null,
  hiddenOffsets: null,
  lostRecords: null,
  newlyLostRecords: null,
  lagSeconds: null,
  headroomSeconds: null,
  status: null
} as const

/** The lag of a deleted partition, whose committed offset is about to be deleted too. */
export function deletedPartitionLag(groupOffset: GroupOffset): PartitionLagView {
  return { ...groupOffset, ...NO_BACKLOG }
}

export function partitionLag(
  groupOffset: GroupOffset,
  backlog: Backlog | null,
  window: CommitWindow | null,
  nowMs: number
): PartitionLagView {
  if (backlog === null) return { ...groupOffset, ...UNKNOWN_LAG }
  const { group, topic, partition, committedOffset, metadata, commitMs } = groupOffset
  const { logStartOffset, endOffset, records, isHeldBack, earlyExpiry } = backlog
  const offsets = lagOf({ committedOffset, logStartOffset, endOffset })
  const skippedRecords = window?.skippedRecords(nowMs) ?? 0
  if (offsets === null) {
    const loss = { newlyLostRecords: skippedRecords, earlyExpiry }
    return { ...groupOffset, ...NO_BACKLOG, ...loss, logStartOffset, endOffset }
  }
  const isOldLoss = offsets.lostRecords > 0 && committedOffset < backlog.dayAgoStartOffset
  // Avoid object spread: adding fields to a copy is slow in V8, and this runs for every committed offset.
  return {
    group,
    topic,
    partition,
    committedOffset,
    metadata,
    commitMs,
    logStartOffset,
    endOffset,
    lag: records,
    hiddenOffsets: offsets.records - records,
    lostRecords: offsets.lostRecords,
    newlyLostRecords: (isOldLoss ? 0 : offsets.lostRecords) + skippedRecords,
    earlyExpiry,
    isAboveEnd: offsets.isAboveEnd,
    isHeldBack,
    lagSeconds: backlog.lagSeconds,
    headroomSeconds: isOldLoss ? Number.POSITIVE_INFINITY : backlog.headroomSeconds,
    status: window === null ? 'OK' : evaluateStatus(window, backlog, nowMs)
  }
}

/**
 * Records in `window` that a group has caught up. In a partition with transactions its committed offset cannot show
 * that, because markers, aborted records or an open transaction keep it below the high watermark.
 */
export function recordIfCaughtUp(
  groupOffset: GroupOffset,
  backlog: Backlog,
  window: CommitWindow | null,
  nowMs: number
): void {
  if (window !== null && backlog.records === 0) window.idleMs = nowMs
  if (backlog.hasTransactions && (backlog.records === 0 || backlog.isHeldBack)) {
    window?.recordCaughtUp(groupOffset.committedOffset, nowMs)
  }
}

function evaluateStatus(window: CommitWindow, backlog: Backlog, nowMs: number): LagStatus {
  const commits = window.commits()
  const lastCommit = commits.at(-1)
  if (lastCommit === undefined) return 'OK'
  // Report OK for a new group: its commits span so little time that Burrow's rules would report STOP.
  const widthMs = lastCommit.timeMs - (commits[0] ?? lastCommit).timeMs
  if (widthMs < WINDOW_WIDTH_MS && nowMs - lastCommit.timeMs < WINDOW_WIDTH_MS) return 'OK'
  const recentEndOffset = window.allReadMs >= nowMs - RECENT_MS ? lastCommit.offset : backlog.recentEndOffset
  const status = statusOf({ commits, recentEndOffsets: [recentEndOffset], currentLag: backlog.records, nowMs })
  // A group that waits for an open transaction has nothing to commit.
  return backlog.isHeldBack && (status === 'STOP' || status === 'STALL') ? 'OK' : status
}
