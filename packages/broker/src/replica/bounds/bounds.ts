// The rule that decides which records of a partition may be read, and which may or must be deleted. See README.md.
import type { RemoteLog } from '../../metadata/remote-table.ts'
import { followsLogStart, isRetentionStopped, type PartitionLimits } from './limits.ts'

/** A start is inclusive, and an end is exclusive. Infinity means that there is no limit. */
export interface Bounds {
  /** The log start that clients see. */
  readonly readStart: number
  /** The high watermark that clients see. */
  readonly readEnd: number
  /** The last stable offset that clients see. */
  readonly stableEnd: number
  /** Retention may delete the local records below this offset. */
  readonly localDeleteEnd: number
  /** Retention may delete the last copy of the records below this offset, whether it is local or remote. */
  readonly retentionEnd: number
  /** The local records below this offset must be deleted, because the remote log starts later. */
  readonly localTrimEnd: number
  /** A mirror may follow its source's log start up to this offset. Null if the operator has stopped that. */
  readonly followEnd: number | null
  /** Compaction may remove records below this offset, and only in favor of later ones below it. */
  readonly compactEnd: number
  /** Compaction may rely on the transaction markers below this offset. */
  readonly decidedEnd: number
  /** Compaction may remove the tombstones and transaction markers below this offset. */
  readonly purgeEnd: number
}

type CleanupBound = 'localDeleteEnd' | 'retentionEnd' | 'compactEnd' | 'decidedEnd' | 'purgeEnd'

/** A feature's reason to keep records: each field lowers the bound of the same name. A field may be a getter. */
export type Hold = Partial<Pick<Bounds, CleanupBound>>

/** The members of Replica that decide its bounds. They are documented there and in ReplicaState. */
export interface BoundsInput {
  readonly limits: PartitionLimits
  readonly holds: Readonly<Record<string, Hold>>
  readonly settings: { readonly tiering: object | null }
  readonly log: { readonly logStartOffset: number; readonly durableEndOffset: number }
  readonly remote: RemoteLog | null
  readonly sharedLogStart: number
  readonly sourceLogStart: number
  readonly releasedEnd: number
  readonly highWatermark: number
  readonly logStableOffset: number
  readonly isSoleReplica: boolean
  readonly replicatedOffset: number
}

/** Pass `limits` to use newer metadata than the replica has applied. */
export function boundsOf(input: BoundsInput, limits = input.limits): Bounds {
  const { log, remote, highWatermark } = input
  const holds = Object.values(input.holds)
  const held = (bound: CleanupBound, ...ends: number[]): number =>
    Math.min(...ends, ...holds.map(hold => hold[bound] ?? Infinity))
  const readEnd = readEndOf(input, limits)
  const stableEnd = stableEndOf(input, limits)
  const retentionEnd = held('retentionEnd', retentionEndOf(limits, input))
  // A tiered partition may delete only what it has uploaded. In any other, the local log is the only copy.
  const localEnd = isTiered(input.settings, remote)
    ? (remote?.endOffset ?? 0)
    : Math.max(retentionEnd, log.logStartOffset)
  return {
    readStart: readStartOf(input),
    readEnd,
    stableEnd,
    localDeleteEnd: held('localDeleteEnd', localEnd, readEnd),
    retentionEnd,
    localTrimEnd: held('localDeleteEnd', remote?.startOffset ?? 0, highWatermark, log.durableEndOffset),
    followEnd: followsLogStart(limits) ? (limits.cut?.startOffset ?? Infinity) : null,
    compactEnd: limits.isPaused ? 0 : held('compactEnd', stableEnd),
    decidedEnd: held('decidedEnd', readEnd),
    purgeEnd: held('purgeEnd', input.isSoleReplica ? Infinity : input.replicatedOffset)
  }
}

// Produce and Fetch call the next three functions directly, because they allocate nothing.

/** A gap between the tiers does not hide the remote segments. */
export function readStartOf({ remote, sharedLogStart, highWatermark }: BoundsInput): number {
  if (remote === null || (remote.segments.length === 0 && remote.endOffset < sharedLogStart)) return sharedLogStart
  return Math.min(remote.startOffset, Math.max(highWatermark, sharedLogStart))
}

export function readEndOf(input: BoundsInput, { cut } = input.limits): number {
  return limitToCut(input, input.highWatermark, cut?.endOffset)
}

export function stableEndOf(input: BoundsInput, { cut } = input.limits): number {
  return limitToCut(input, input.logStableOffset, cut?.stableOffset)
}

function limitToCut(input: BoundsInput, offset: number, cutOffset: number | undefined): number {
  return cutOffset === undefined ? offset : Math.min(offset, Math.max(cutOffset, input.log.logStartOffset))
}

/**
 * The offset below which retention may delete the last copy of a record. A mirrored topic's retention settings may be
 * stale, so it keeps what its source has. If it follows the source's log start, it needs no retention at all.
 */
function retentionEndOf(limits: PartitionLimits, { sourceLogStart, releasedEnd }: BoundsInput): number {
  if (isRetentionStopped(limits)) return 0
  if (!limits.isMirrored) return limits.keepsJobs ? releasedEnd : Infinity
  return followsLogStart(limits) ? 0 : (limits.cut?.startOffset ?? sourceLogStart)
}

/** Whether forecasts may assume that the retention settings will delete the record at `offset`. */
export function isExpirable({ limits, holds }: BoundsInput, offset: number): boolean {
  return (
    !isRetentionStopped(limits) && Object.values(holds).every(({ retentionEnd = Infinity }) => offset < retentionEnd)
  )
}

/** Like `isExpirable`, for a record that a share group has not finished. */
export function isJobExpirable(input: BoundsInput, offset: number): boolean {
  return !input.limits.keepsJobs && isExpirable(input, offset)
}

/** A partition stays tiered after tiering is turned off, for as long as it has remote segments. */
export function isTiered({ tiering }: BoundsInput['settings'], remote: RemoteLog | null | undefined): boolean {
  return tiering !== null || (remote?.segments.length ?? 0) > 0
}

/** The offsets of a partition that a backup has read from its leader. */
interface BackupRange {
  readonly clientStartOffset: number
  readonly startOffset: number
  readonly endOffset: number
  readonly committedOffset: number
}

/** Limits a backup to the cut and the required log start of its own metadata, because the leader may know others. */
export function backupRangeOf(range: BackupRange, { cut }: PartitionLimits, requiredStart: number): BackupRange {
  const limit = Math.max(cut?.endOffset ?? Infinity, range.startOffset)
  const endOffset = Math.min(range.endOffset, limit)
  const committedOffset = Math.min(range.committedOffset, limit)
  const clientStartOffset = Math.max(range.clientStartOffset, Math.min(requiredStart, committedOffset))
  return { clientStartOffset, startOffset: range.startOffset, endOffset, committedOffset }
}
