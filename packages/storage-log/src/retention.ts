// Decides how many of a log's oldest segments to delete, and how large or old a segment may grow.
import { skippedMs, type TimeSkips } from '@streambus/base'
import type { LogConfig } from './config.ts'

/** A segment covers at most this fraction of the retention limit, which bounds how far a log can exceed that limit. */
const SEGMENT_RETENTION_FRACTION = 1 / 4
/**
 * Lower bounds for the segment limits derived from retention. Retention runs only every few minutes, and each roll
 * costs files and fsyncs.
 */
const SEGMENT_MS_MIN = 60_000
const SEGMENT_BYTES_MIN = 1024 * 1024
/**
 * An active segment entirely below the log start offset is rolled and deleted only if it has at least this size, so
 * that not every DeleteRecords request causes a roll.
 */
const DELETED_BYTES_MIN = 1024 * 1024
/** Limits the segments examined per call, because finding a segment's age may need a disk read. */
const SEGMENTS_PER_CHECK_MAX = 100
/**
 * With tiered storage, local retention rolls a segment under 1 MiB only at this age, because each uploaded segment
 * costs a PUT request and a metadata entry.
 */
const SMALL_SEGMENT_MS = 6 * 3_600_000

export interface RetentionLimits extends Pick<LogConfig, 'retentionBytes' | 'retentionMs'> {
  /** True for the local retention of a tiered log, which a future timestamp must not delay (KAFKA-20609). */
  readonly isLocal?: boolean
}

/** The lower of two retention limits. A negative limit means unlimited. Returns −1 if both are unlimited. */
export function shorterLimit(a: number, b: number): number {
  return a >= 0 && b >= 0 ? Math.min(a, b) : Math.max(a, b, -1)
}

/** A topic's effective retention and segment settings, including inherited ones. */
export interface RetentionSettings {
  /** Whether `cleanup.policy` has `delete`. */
  readonly deletes: boolean
  /** `retention.ms`; −1 means no limit. */
  readonly retentionMs: number
  /** `retention.bytes`; −1 means no limit. */
  readonly retentionBytes: number
  /** The local retention limits of a tiered topic, which also limit the size and age of its segments. */
  readonly local?: RetentionLimits
  readonly segmentMs: number
  readonly segmentBytes: number
  readonly maxMessageBytes: number
  /** Whether the topic overrides `segment.ms` (`segment.bytes`), which is then used unchanged. Default false. */
  readonly hasOwnSegmentMs?: boolean
  readonly hasOwnSegmentBytes?: boolean
}

/**
 * A topic's effective segment limits. A segment rolls at the latest after a quarter of `retention.ms` and at a quarter
 * of `retention.bytes`, unless the topic sets `segment.ms` or `segment.bytes` itself.
 */
export function segmentLimits(
  settings: RetentionSettings
): Pick<LogConfig, 'segmentMs' | 'segmentBytes' | 'localSegmentMs'> {
  const { local, deletes, segmentMs, segmentBytes, maxMessageBytes } = settings
  const segmentMsFor = (retentionMs: number): number =>
    retentionMs < 0 || settings.hasOwnSegmentMs === true
      ? segmentMs
      : Math.min(segmentMs, Math.max(SEGMENT_MS_MIN, Math.floor(retentionMs * SEGMENT_RETENTION_FRACTION)))
  const retentionBytes = local?.retentionBytes ?? (deletes ? settings.retentionBytes : -1)
  const derivedSegmentBytes = Math.max(
    SEGMENT_BYTES_MIN,
    maxMessageBytes,
    Math.floor(retentionBytes * SEGMENT_RETENTION_FRACTION)
  )
  const usesConfiguredBytes = retentionBytes < 0 || settings.hasOwnSegmentBytes === true
  return {
    segmentMs: segmentMsFor(deletes ? settings.retentionMs : -1),
    segmentBytes: usesConfiguredBytes ? segmentBytes : Math.min(segmentBytes, derivedSegmentBytes),
    ...(local !== undefined && { localSegmentMs: segmentMsFor(local.retentionMs) })
  }
}

/** Whether a tiered log's active segment is large or old enough to roll. Its age ignores record timestamps. */
export function isWorthUploading(active: RetainedSegment, nowMs: number, skips: TimeSkips): boolean {
  const { sizeBytes, createdMs } = active
  return (
    sizeBytes >= SEGMENT_BYTES_MIN ||
    nowMs - createdMs + skippedSinceAppend(skips, active.firstAppendMs, createdMs) >= SMALL_SEGMENT_MS
  )
}

/**
 * The maximum record age and size of a partition right after a retention check; null means no limit. A partition can
 * exceed them until the next check, `log.retention.check.interval.ms` later.
 */
export function maxRetained(settings: RetentionSettings): {
  readonly ms: number | null
  readonly bytes: number | null
} {
  const { deletes, retentionMs, retentionBytes } = settings
  const { segmentMs, segmentBytes, localSegmentMs = segmentMs } = segmentLimits(settings)
  const spanMs = Math.min(segmentMs, Math.max(localSegmentMs, SMALL_SEGMENT_MS))
  return {
    ms: deletes && retentionMs >= 0 ? retentionMs + spanMs : null,
    bytes: deletes && retentionBytes >= 0 ? retentionBytes + segmentBytes : null
  }
}

/** The segment metadata that retention uses; `maxTimestampMs` is read only when retention by time is on. */
export interface RetainedSegment extends AppendTimes {
  readonly baseOffset: number
  readonly endOffset: number
  readonly sizeBytes: number
  readonly createdMs: number
  /** Whether `createdMs` is only an upper bound, because the log was opened later. */
  readonly isReopened?: boolean
  /** When a batch without timestamps was last written. Equals `createdMs` if that is unknown. */
  readonly writtenMs: number
  /** The largest record timestamp, or −1 if no record has one. */
  readonly maxTimestampMs: number
}

export interface RetentionInput {
  /** All segments in offset order. The last is the active segment. */
  readonly segments: readonly RetainedSegment[]
  readonly config: RetentionLimits
  readonly logStartOffset: number
  /** The lower of the durable end offset and the high watermark. Records at or above it are not deleted. */
  readonly deletableEndOffset: number
  readonly nowMs: number
  readonly skips?: TimeSkips
}

/**
 * Counts the oldest segments that can be deleted, up to 100 per call. If that includes the active segment, the caller
 * must roll it first. The active segment is kept if it is empty, or if it is small and only DeleteRecords has made it
 * obsolete.
 */
export function countExpired(input: RetentionInput): number {
  const { segments, config } = input
  let excessBytes = config.retentionBytes < 0 ? 0 : totalBytes(segments) - config.retentionBytes
  let count = 0
  for (const segment of segments.slice(0, SEGMENTS_PER_CHECK_MAX)) {
    const isActive = count === segments.length - 1
    const isEmptyActive = isActive && segment.sizeBytes === 0
    if (isEmptyActive || segment.endOffset > input.deletableEndOffset) break
    const isWorthRolling = !isActive || segment.sizeBytes >= DELETED_BYTES_MIN
    const isBelowStart = segment.endOffset <= input.logStartOffset && isWorthRolling
    // As in Kafka, a segment is deleted only if the remaining log still has at least retention.bytes.
    const exceedsSize = config.retentionBytes >= 0 && excessBytes >= segment.sizeBytes
    if (!isBelowStart && !exceedsSize && !isTooOld(segment, segments[count + 1], input)) break
    excessBytes -= segment.sizeBytes
    count++
  }
  return count
}

function isTooOld(segment: RetainedSegment, next: RetainedSegment | undefined, input: RetentionInput): boolean {
  if (input.config.retentionMs < 0) return false
  let newestTimestampMs = segment.maxTimestampMs >= 0 ? segment.maxTimestampMs : segment.writtenMs
  if (input.config.isLocal === true && newestTimestampMs > (next?.createdMs ?? input.nowMs)) {
    // Use the time of the roll, or of the last append. A follower knows only when it created its active segment.
    newestTimestampMs = next?.createdMs ?? Math.max(segment.lastAppendMs ?? -1, segment.createdMs)
  }
  return (
    input.nowMs - newestTimestampMs + skippedSinceAppend(input.skips, segment.lastAppendMs, newestTimestampMs) >
    input.config.retentionMs
  )
}

function totalBytes(segments: readonly RetainedSegment[]): number {
  let total = 0
  for (const segment of segments) total += segment.sizeBytes
  return total
}

export interface AppendTimes {
  /**
   * The wall-clock time of the segment's first append. It is −1 unless this broker appended that batch as the leader,
   * after the log was last opened.
   */
  readonly firstAppendMs?: number
  /** Like `firstAppendMs`, for the last append. */
  readonly lastAppendMs?: number
}

/**
 * How far the testkit's `advanceTime` has advanced the clock since a record was appended. A client can set any
 * timestamp, so `timestampMs` is used only if the append time is unknown.
 */
export function skippedSinceAppend(skips: TimeSkips, appendMs: number | undefined, timestampMs: number): number {
  return skippedMs(skips, appendMs === undefined || appendMs < 0 ? timestampMs : appendMs)
}
