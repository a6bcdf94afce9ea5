// Combines a committed offset, its backlog and the recent commits into the lag of one group in one partition.
import type { GroupPartition } from '../../coordinator/group/offsets/offset-listener.ts'
import { type Backlog, RECENT_MS } from '../../partition-access/backlog/backlog.ts'
import { lagOf } from '../../partition-access/backlog/partition-lag.ts'
import { type LagStatus, statusOf } from './burrow.ts'
import { type CommitWindow, WINDOW_WIDTH_MS } from './commit-window.ts'
import type { PartitionLagView } from './lag-view.ts'

/** A group's committed offset in one partition. */
export interface Pair extends GroupPartition {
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

const UNKNOWN = {
  ...NO_BACKLOG,
  lag: null,
  hiddenOffsets: null,
  lostRecords: null,
  newlyLostRecords: null,
  lagSeconds: null,
  headroomSeconds: null,
  status: null
} as const

/** The partition was deleted, and the offset is about to be. */
export function deletedLag(pair: Pair): PartitionLagView {
  return { ...pair, ...NO_BACKLOG }
}

export function pairLag(
  pair: Pair,
  backlog: Backlog | null,
  window: CommitWindow | null,
  nowMs: number
): PartitionLagView {
  if (backlog === null) return { ...pair, ...UNKNOWN }
  const { group, topic, partition, committedOffset, metadata, commitMs } = pair
  const { logStartOffset, endOffset, records, isHeldBack } = backlog
  const offsets = lagOf({ committedOffset, logStartOffset, endOffset })
  if (offsets === null) return { ...pair, ...NO_BACKLOG, logStartOffset, endOffset }
  const isOldLoss = offsets.lostRecords > 0 && committedOffset < backlog.dayAgoStartOffset
  // No spread: adding fields to a copy takes V8's slow path, for every pair in every round.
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
    newlyLostRecords: (isOldLoss ? 0 : offsets.lostRecords) + (window?.skippedRecords(nowMs) ?? 0),
    isAboveEnd: offsets.isAboveEnd,
    isHeldBack,
    lagSeconds: backlog.lagSeconds,
    headroomSeconds: isOldLoss ? Number.POSITIVE_INFINITY : backlog.headroomSeconds,
    status: window === null ? 'OK' : statusIn(window, backlog, nowMs)
  }
}

/** With transactions, offsets alone cannot show that a group has read everything that it could. */
export function noteIfAllRead(pair: Pair, backlog: Backlog, window: CommitWindow | null, nowMs: number): void {
  if (backlog.hasTransactions && (backlog.records === 0 || backlog.isHeldBack)) {
    window?.noteAllRead(pair.committedOffset, nowMs)
  }
}

function statusIn(window: CommitWindow, backlog: Backlog, nowMs: number): LagStatus {
  const commits = window.commits()
  const last = commits.at(-1)
  if (last === undefined) return 'OK'
  // Burrow's window has no width at the first commit, so every new group would count as stopped.
  const widthMs = last.timeMs - (commits[0] ?? last).timeMs
  if (widthMs < WINDOW_WIDTH_MS && nowMs - last.timeMs < WINDOW_WIDTH_MS) return 'OK'
  const recentEndOffset = window.allReadMs >= nowMs - RECENT_MS ? last.offset : backlog.recentEndOffset
  const status = statusOf({ commits, recentEndOffsets: [recentEndOffset], currentLag: backlog.records, nowMs })
  // A group that waits for an open transaction has nothing to commit.
  return backlog.isHeldBack && (status === 'STOP' || status === 'STALL') ? 'OK' : status
}
