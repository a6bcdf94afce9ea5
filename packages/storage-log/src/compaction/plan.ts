// Rules of compaction: which segments can be compacted, when a round is due, and which segments are merged.
import type { LogConfig } from '../config.ts'

/** The segment metadata that compaction needs. It is plain data, because it is sent to a worker thread. */
export interface SegmentMetadata {
  readonly baseOffset: number
  /** One past the last offset. For an inactive segment, this is the next segment's base offset. */
  readonly endOffset: number
  readonly sizeBytes: number
  /** The size of the larger index file (offset or time index), or an upper bound of that size. */
  readonly indexBytes: number
  /** Timestamp of the first batch; −1 when there is none or it is not known. */
  readonly firstTimestampMs: number
  /** The largest record timestamp, or −1 if no record has one. */
  readonly maxTimestampMs: number
  /** The time of the last write, used if the records have no timestamps; −1 if unknown. */
  readonly lastModifiedMs: number
}

/** Index entries hold positions and relative offsets in 31 bits. */
const INT32_MAX = 2 ** 31 - 1
/** Size of a time index entry; offset index entries are smaller. */
const INDEX_ENTRY_BYTES = 12

/**
 * Collects a segment's metadata. Timestamps may cost a read, so they are looked up only for segments above
 * `firstDirtyOffset`. The index size is an upper bound.
 */
export function segmentMetadata(
  segment: Omit<SegmentMetadata, 'indexBytes' | 'lastModifiedMs'> & { readonly writtenMs: number },
  log: { readonly firstDirtyOffset: number; readonly indexIntervalBytes: number }
): SegmentMetadata {
  const { baseOffset, endOffset, sizeBytes, writtenMs } = segment
  const isDirty = endOffset > log.firstDirtyOffset
  return {
    baseOffset,
    endOffset,
    sizeBytes,
    indexBytes: Math.ceil(sizeBytes / Math.max(log.indexIntervalBytes, 1)) * INDEX_ENTRY_BYTES,
    firstTimestampMs: isDirty ? segment.firstTimestampMs : -1,
    maxTimestampMs: isDirty ? segment.maxTimestampMs : -1,
    lastModifiedMs: writtenMs
  }
}

/** The log settings that compaction uses. */
export type CompactionConfig = Pick<
  LogConfig,
  | 'minCompactionLagMs'
  | 'maxCompactionLagMs'
  | 'minCleanableDirtyRatio'
  | 'deleteRetentionMs'
  | 'segmentBytes'
  | 'indexBytesMax'
  | 'indexIntervalBytes'
  | 'maxMessageBytes'
> &
  Partial<Pick<LogConfig, 'retentionMs' | 'segmentMs'>>

export interface PlanInput {
  /** All segments in offset order. The last is the active segment. */
  readonly segments: readonly SegmentMetadata[]
  /** The result of `firstDirtyOffset()`. */
  readonly firstDirtyOffset: number
  /** The first offset of the oldest transaction that is open at the high watermark, or else the high watermark. */
  readonly lastStableOffset: number
  readonly highWatermark: number
  readonly durableEndOffset: number
  readonly nowMs: number
  readonly config: CompactionConfig
}

export interface CompactionPlan {
  readonly firstDirtyOffset: number
  /**
   * The first uncleanable offset, which is a segment's base offset. At or below `firstDirtyOffset`, there is no work.
   */
  readonly upToOffset: number
  readonly cleanBytes: number
  readonly dirtyBytes: number
  /** Dirty bytes divided by total bytes, or 0 if there are none. The log with the highest ratio is compacted first. */
  readonly dirtyRatio: number
  /** How far the oldest dirty record is beyond max.compaction.lag.ms; 0 when it is not. */
  readonly overdueMs: number
  readonly isDue: boolean
}

/**
 * Returns the first dirty offset. If the checkpoint is missing (−1) or outside the log, the whole log is dirty, which
 * costs work but loses no data.
 */
export function firstDirtyOffset(
  checkpointOffset: number,
  log: { readonly logStartOffset: number; readonly logEndOffset: number }
): number {
  const isUsable = checkpointOffset >= log.logStartOffset && checkpointOffset <= log.logEndOffset
  return isUsable ? checkpointOffset : log.logStartOffset
}

/**
 * Computes the cleanable range and whether compaction is due. The range consists of whole inactive segments that are
 * durable and below both the last stable offset and the high watermark. It ends before the first segment with a record
 * younger than min.compaction.lag.ms.
 */
export function planCompaction(input: PlanInput): CompactionPlan {
  const { segments, config, nowMs } = input
  const upToOffset = firstUncleanableOffset(input)
  let cleanBytes = 0
  let dirtyBytes = 0
  let overdueMs = 0
  for (const segment of segments) {
    if (segment.baseOffset >= upToOffset) break
    if (segment.endOffset <= input.firstDirtyOffset) cleanBytes += segment.sizeBytes
    else {
      dirtyBytes += segment.sizeBytes
      const sinceMs = segment.firstTimestampMs >= 0 ? segment.firstTimestampMs : segment.lastModifiedMs
      if (segment.sizeBytes > 0 && sinceMs >= 0) {
        overdueMs = Math.max(overdueMs, nowMs - Math.max(config.maxCompactionLagMs, 0) - sinceMs)
      }
    }
  }
  const totalBytes = cleanBytes + dirtyBytes
  const dirtyRatio = totalBytes === 0 ? 0 : dirtyBytes / totalBytes
  const hasWork = dirtyBytes > 0 && upToOffset > input.firstDirtyOffset
  return {
    firstDirtyOffset: input.firstDirtyOffset,
    upToOffset,
    cleanBytes,
    dirtyBytes,
    dirtyRatio,
    overdueMs,
    isDue: hasWork && (dirtyRatio > config.minCleanableDirtyRatio || overdueMs > 0)
  }
}

/** The first uncleanable offset, rounded down to a segment's base offset. */
function firstUncleanableOffset(input: PlanInput): number {
  const { segments } = input
  const active = segments.at(-1)
  if (active === undefined) return 0
  const bound = Math.min(input.lastStableOffset, input.highWatermark, input.durableEndOffset, active.baseOffset)
  const cutoffMs = input.nowMs - Math.max(input.config.minCompactionLagMs, 0)
  for (const segment of segments) {
    const isDirty = segment.endOffset > input.firstDirtyOffset
    const newestMs = segment.maxTimestampMs >= 0 ? segment.maxTimestampMs : segment.lastModifiedMs
    const isTooYoung = input.config.minCompactionLagMs > 0 && isDirty && segment.sizeBytes > 0 && newestMs > cutoffMs
    if (segment === active || segment.endOffset > bound || isTooYoung) return segment.baseOffset
  }
  return active.baseOffset
}

/**
 * Groups adjacent segments to be merged, so that compaction does not leave many tiny ones. A group must fit into
 * segment.bytes and segment.index.bytes, and its relative offsets into an index entry. With time-based retention it
 * also spans at most segment.ms, because a segment is deleted only when its newest record expires.
 */
export function groupSegments(
  segments: readonly SegmentMetadata[],
  config: Pick<CompactionConfig, 'segmentBytes' | 'indexBytesMax' | 'retentionMs' | 'segmentMs'>
): SegmentMetadata[][] {
  const { retentionMs = -1, segmentMs = Number.POSITIVE_INFINITY } = config
  const spanMaxMs = retentionMs < 0 ? Number.POSITIVE_INFINITY : segmentMs
  const groups: SegmentMetadata[][] = []
  let group: SegmentMetadata[] = []
  let sizeBytes = 0
  let indexBytes = 0
  let timeRange = EMPTY_TIME_RANGE
  for (const segment of segments) {
    const first = group[0]
    const mergedRange = extendTimeRange(segment, timeRange)
    const fitsInGroup =
      first !== undefined &&
      sizeBytes + segment.sizeBytes <= config.segmentBytes &&
      indexBytes + segment.indexBytes <= config.indexBytesMax &&
      mergedRange.newestMs - mergedRange.oldestMs <= spanMaxMs &&
      // Exempt an empty segment from the relative offset limit: it has no index entries, and might otherwise never be
      // merged.
      (segment.sizeBytes === 0 || segment.endOffset - 1 - first.baseOffset <= INT32_MAX)
    if (!fitsInGroup) {
      group = []
      groups.push(group)
      sizeBytes = 0
      indexBytes = 0
    }
    group.push(segment)
    sizeBytes += segment.sizeBytes
    indexBytes += segment.indexBytes
    timeRange = fitsInGroup ? mergedRange : extendTimeRange(segment, EMPTY_TIME_RANGE)
  }
  return groups
}

interface TimeRange {
  readonly oldestMs: number
  readonly newestMs: number
}

const EMPTY_TIME_RANGE: TimeRange = { oldestMs: Number.POSITIVE_INFINITY, newestMs: Number.NEGATIVE_INFINITY }

function extendTimeRange({ firstTimestampMs, maxTimestampMs }: SegmentMetadata, range: TimeRange): TimeRange {
  if (maxTimestampMs < 0) return range
  const firstMs = firstTimestampMs < 0 ? maxTimestampMs : firstTimestampMs
  return {
    oldestMs: Math.min(range.oldestMs, firstMs, maxTimestampMs),
    newestMs: Math.max(range.newestMs, maxTimestampMs)
  }
}
