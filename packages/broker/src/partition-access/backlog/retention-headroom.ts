// Estimates how long it will take until retention deletes records that a group has not read.
import type { LogConfig, RetainedSegment } from '@streambus/storage-log'
import { type RemoteLog, segmentIndexAt } from '../../metadata/remote-table.ts'
import { remoteRange } from '../../replica/across-tiers.ts'
import type { Replica } from '../../replica/replica.ts'

export interface HeadroomInput {
  /** The segments in offset order, ending with the active segment. */
  readonly segments: readonly RetainedSegment[]
  /** The effective config. `retentionMs` and `retentionBytes` are −1 for a topic that is only compacted. */
  readonly config: Pick<LogConfig, 'retentionMs' | 'retentionBytes' | 'segmentMs' | 'segmentBytes'>
  readonly logStartOffset: number
  readonly committedOffset: number
  /** The offset of the group's oldest unread record, or null if the group has read everything. */
  readonly unreadOffset: number | null
  /** Measured growth of the log. */
  readonly bytesPerSecond: number
  /** The current time according to RetentionClock, which delays forward jumps of the wall clock. */
  readonly nowMs: number
}

/**
 * Seconds until retention may delete the group's next unread record. Retention deletes whole segments, oldest first, so
 * the record's segment and all older ones must be due: by `retention.ms`, by `retention.bytes`, or because they are
 * below the log start offset. While there are writes, the active segment starts to age only when it rolls.
 *
 * Infinity: never, at the current write rate. 0: the segment is due, or unread records are already deleted. Retention
 * runs every few minutes, so records survive slightly longer than this estimate.
 */
export function retentionHeadroomSeconds(input: HeadroomInput): number {
  const { segments, logStartOffset, committedOffset, unreadOffset, nowMs } = input
  if (committedOffset < logStartOffset) return 0
  if (unreadOffset === null) return Number.POSITIVE_INFINITY
  let newerBytes = 0
  for (const { sizeBytes } of segments) newerBytes += sizeBytes
  let dueMs = nowMs
  for (const [i, segment] of segments.entries()) {
    if (segment.baseOffset > unreadOffset) break
    newerBytes -= segment.sizeBytes
    const isBelowStart = segment.endOffset <= logStartOffset
    const isActive = i === segments.length - 1
    if (!isBelowStart)
      dueMs = Math.max(dueMs, isActive ? activeDueMs(segment, input) : segmentDueMs(segment, input, newerBytes))
  }
  return (dueMs - nowMs) / 1000
}

function segmentDueMs(segment: RetainedSegment, input: HeadroomInput, newerBytes: number): number {
  const { retentionMs, retentionBytes } = input.config
  const dueByTimeMs = retentionMs < 0 ? Number.POSITIVE_INFINITY : newestMs(segment) + retentionMs
  const bytesUntilLimit = Math.max(0, retentionBytes - newerBytes)
  const dueBySizeMs = retentionBytes < 0 ? Number.POSITIVE_INFINITY : timeWhenWritten(bytesUntilLimit, input)
  return Math.min(dueByTimeMs, dueBySizeMs)
}

/** When retention may delete the active segment. While there are writes, its age counts from when it will roll. */
function activeDueMs(segment: RetainedSegment, input: HeadroomInput): number {
  const { config, nowMs, bytesPerSecond } = input
  const { retentionMs, retentionBytes, segmentMs, segmentBytes } = config
  if (retentionBytes === 0) return nowMs
  const fullMs = timeWhenWritten(Math.max(0, segmentBytes - segment.sizeBytes), input)
  const rollMs = Math.max(nowMs, Math.min(segment.createdMs + segmentMs, fullMs))
  const lastRecordMs = bytesPerSecond > 0 ? Math.max(rollMs, newestMs(segment)) : newestMs(segment)
  const dueByTimeMs = retentionMs < 0 ? Number.POSITIVE_INFINITY : lastRecordMs + retentionMs
  const dueBySizeMs =
    retentionBytes < 0 ? Number.POSITIVE_INFINITY : rollMs + timeWhenWritten(retentionBytes, input) - nowMs
  return Math.min(dueByTimeMs, dueBySizeMs)
}

function newestMs({ maxTimestampMs, writtenMs }: RetainedSegment): number {
  return maxTimestampMs >= 0 ? maxTimestampMs : writtenMs
}

function timeWhenWritten(bytes: number, { bytesPerSecond, nowMs }: HeadroomInput): number {
  if (bytes === 0) return nowMs
  return bytesPerSecond > 0 ? nowMs + (bytes / bytesPerSecond) * 1000 : Number.POSITIVE_INFINITY
}

const remoteSegmentCache = new WeakMap<RemoteLog, readonly RetainedSegment[]>()

/** The remote and local segments. A segment that is partly local counts twice, which can only lower the estimate. */
export function withRemoteSegments(
  replica: Replica,
  localSegments: readonly RetainedSegment[]
): readonly RetainedSegment[] {
  const { remote } = replica
  const range = remoteRange(replica)
  if (remote === null || range === null) return localSegments
  const segments =
    remoteSegmentCache.get(remote) ??
    remote.segments.map(({ baseOffset, endOffset, sizeBytes, maxTimestampMs }) => {
      return { baseOffset, endOffset, sizeBytes, maxTimestampMs, createdMs: maxTimestampMs, writtenMs: maxTimestampMs }
    })
  remoteSegmentCache.set(remote, segments)
  return segments.slice(0, segmentIndexAt(remote.segments, range.endOffset - 1) + 1).concat(localSegments)
}
