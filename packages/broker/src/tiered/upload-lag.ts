// Finds the local segments of a tiered partition that are due for upload. Independent of the store's state.
import { skippedMs } from '@streambus/base'
import { isUnreadable, type RetainedSegment } from '@streambus/storage-log'
import type { Replica } from '../replica/replica.ts'

export interface UploadLag {
  readonly bytes: number
  /** How long the oldest of these bytes have been due for upload. */
  readonly ms: number
}

/** A closed local segment that is not completely uploaded. */
export interface DueSegment {
  readonly segment: RetainedSegment
  /** When the segment was rolled, or when it reached `remote.copy.lag.ms` if that was later. */
  readonly sinceMs: number
}

/** The first offset that is neither uploaded nor deleted. */
export function uploadOffsetOf({ remote, sharedLogStart }: Replica): number {
  return Math.max(remote?.endOffset ?? 0, sharedLogStart)
}

/** Yields, oldest first, the closed segments below the last stable offset that have reached the topic's copy lag. */
export function* dueSegments(replica: Replica, nowMs: number): Generator<DueSegment, void> {
  const { log, settings, lastStableOffset } = replica
  const fromOffset = uploadOffsetOf(replica)
  if (settings.tiering === null || fromOffset >= log.activeSegment.baseOffset) return
  const { copyLagMs, copyLagBytes } = settings.tiering
  const segments = log.lookUp(({ all }) => all)
  let followingBytes = log.sizeBytes
  for (const [index, segment] of segments.entries()) {
    const next = segments[index + 1]
    followingBytes -= segment.sizeBytes
    if (next === undefined || segment.endOffset > lastStableOffset) return
    // Check the bytes too: a segment that was once compacted may end with an offset gap, which leaves nothing to
    // upload.
    if (segment.endOffset <= fromOffset || bytesToUpload(replica, segment) === 0) continue
    const dueMs =
      copyLagMs === 0 || followingBytes >= copyLagBytes ? 0 : newestTimestampMs(replica, segment, next) + copyLagMs
    if (dueMs > nowMs) return
    yield { segment, sinceMs: Math.max(dueMs, rollTimeMs(replica, segment, next)) }
  }
}

/** The data that is due for upload and not yet committed. Null if the topic does not upload segments. */
export function uploadLagOf(replica: Replica, nowMs: number): UploadLag | null {
  if (replica.settings.tiering === null) return null
  let bytes = 0
  let oldestMs = nowMs
  for (const { segment, sinceMs } of dueSegments(replica, nowMs)) {
    bytes += bytesToUpload(replica, segment)
    oldestMs = Math.min(oldestMs, sinceMs)
  }
  return { bytes, ms: nowMs - oldestMs }
}

/** The bytes of the segment beyond the remote log's end offset, or its whole size if the log is unreadable. */
export function bytesToUpload(replica: Replica, { baseOffset, endOffset, sizeBytes }: RetainedSegment): number {
  const fromOffset = uploadOffsetOf(replica)
  if (fromOffset <= baseOffset) return sizeBytes
  return orElse(() => replica.log.bytesBetween(fromOffset, endOffset), sizeBytes)
}

/** When the segment was rolled. After a restart that time is unknown, and its newest timestamp is used instead. */
function rollTimeMs(replica: Replica, segment: RetainedSegment, next: RetainedSegment): number {
  return next.isReopened === true ? newestTimestampMs(replica, segment, next) : next.createdMs
}

/** The segment's newest timestamp, capped at its roll time so that future timestamps cannot postpone the upload. */
function newestTimestampMs({ clock }: Replica, segment: RetainedSegment, next: RetainedSegment): number {
  const timestampMs = orElse(() => segment.maxTimestampMs, -1)
  const atMs = timestampMs < 0 ? next.createdMs : Math.min(timestampMs, next.createdMs)
  return atMs - skippedMs(clock.skips, atMs)
}

function orElse(read: () => number, fallback: number): number {
  try {
    return read()
  } catch (error) {
    if (!isUnreadable(error)) throw error
    return fallback
  }
}
