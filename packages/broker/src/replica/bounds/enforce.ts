// Moves log starts within a partition's bounds: by retention in both tiers, and as the metadata or a mirror requires.
import { type Clock, DiskError, mark, skippedMs } from '@streambus/base'
import type { SteppedWork } from '@streambus/base/scheduling'
import { countExpired, isUnreadable, type Log, LogCorrupt, type RetainedSegment } from '@streambus/storage-log'
import type { TopicSettings } from '../../config/topic.ts'
import type { MetadataImage, PartitionImage } from '../../metadata/image.ts'
import { localRetention } from '../local-retention.ts'
import type { DirectoryState } from '../log-dirs/directory-state.ts'
import { tryRead } from '../log-dirs/disk-failure.ts'
import type { ReplicaState } from '../replica-state.ts'
import { type Bounds, type BoundsInput, boundsOf, isTiered } from './bounds.ts'
import { limitsOf, requiredLogStart } from './limits.ts'

/** The members of Replica that this file uses. They are documented in replica.ts. */
interface BoundedReplica extends BoundsInput, Pick<ReplicaState, 'isClosed' | 'recordExpiry'> {
  readonly topicId: string
  readonly index: number
  readonly clock: Clock
  readonly log: Log
  readonly directory: DirectoryState
  readonly settings: TopicSettings
  readonly bounds: Bounds
  markCorrupt(error: Error, endOffset: number): void
  updateHighWatermark(offset: number): void
  moveLogStart(offset: number): void
}

/**
 * Deletes the local records below the remote log's start, and then expired segments, one per step. Stops on a stalled
 * disk. `nowMs` is the retention clock's time. Throws DiskError.
 */
export function* deleteLocalRecords(replica: BoundedReplica, nowMs: number, onMoved: () => void): SteppedWork {
  if (!replica.directory.isStalled) yield* replica.log.prepareDeletion(replica.bounds.localTrimEnd)
  const { localTrimEnd } = replica.bounds
  if (!replica.isClosed && !replica.directory.isStalled && localTrimEnd > replica.log.logStartOffset) {
    replica.log.deleteRecordsBefore(localTrimEnd)
    onMoved()
    yield
  }
  while (!replica.directory.isStalled && (yield* deleteExpiredSegment(replica, nowMs, onMoved))) yield
}

/** Retention is the first to read a segment whose index is missing, and may find it corrupt. */
function* deleteExpiredSegment(
  replica: BoundedReplica,
  nowMs: number,
  onMoved: () => void
): Generator<() => Promise<void>, boolean, void> {
  yield* replica.log.background.awaitRolls()
  const { logStartOffset } = replica.log
  try {
    const offset = replica.log.retainedOffset(nowMs, replica.bounds.localDeleteEnd, localRetention(replica.settings))
    if (offset > logStartOffset)
      replica.log.lookUp(({ all }) => replica.recordExpiry(all[0], replica.settings.log.retentionMs, nowMs))
    yield* replica.log.prepareDeletion(offset)
    // The bounds may have changed during the fsyncs. Segments that have expired meanwhile wait for the next step.
    const { localDeleteEnd } = replica.bounds
    const endOffset = offset > logStartOffset ? Math.min(offset, localDeleteEnd) : localDeleteEnd
    return !replica.directory.isStalled && replica.log.retainStep(nowMs, endOffset, localRetention(replica.settings))
  } catch (error) {
    if (!(error instanceof LogCorrupt)) throw error
    if (!replica.isSoleReplica) replica.markCorrupt(error, replica.log.logEndOffset)
    return false
  } finally {
    if (replica.log.logStartOffset !== logStartOffset) onMoved()
  }
}

/**
 * The end of the remote segments that are beyond `retention.ms` or `retention.bytes`; null if there are none. Records
 * that are not uploaded yet are left to a later check. `nowMs` is the retention clock's time.
 */
export function expiredRemoteEnd(
  replica: BoundedReplica,
  nowMs: number,
  { retentionEnd } = replica.bounds
): number | null {
  const { remote, settings, clock } = replica
  if (remote === null || remote.segments.length === 0) return null
  const { retentionMs, retentionBytes } = settings.log
  let excessBytes = retentionBytes < 0 ? -1 : remote.sizeBytes + bytesAfter(replica, remote.endOffset) - retentionBytes
  let offset: number | null = null
  for (const { sizeBytes, maxTimestampMs, endOffset } of remote.segments) {
    if (endOffset > retentionEnd) break
    const ageMs = nowMs - maxTimestampMs + skippedMs(clock.skips, maxTimestampMs)
    if (excessBytes < sizeBytes && (retentionMs < 0 || ageMs <= retentionMs)) break
    excessBytes -= sizeBytes
    offset = endOffset
  }
  return offset
}

export interface ExpiredSegment {
  readonly endOffset: number
  readonly sizeBytes: number
  /** The time from which the segment's age counts. */
  readonly newestMs: number
}

/** The segments whose last copy retention would delete if no job were unfinished, oldest first. */
export function expiredSegments(replica: BoundedReplica, nowMs: number): ExpiredSegment[] {
  const { log, remote, settings, clock } = replica
  const bounds = boundsOf(replica, { ...replica.limits, keepsJobs: false })
  if (isTiered(settings, remote)) {
    const expiredEnd = expiredRemoteEnd(replica, nowMs, bounds) ?? 0
    const segments = remote?.segments.filter(({ endOffset }) => endOffset <= expiredEnd) ?? []
    return segments.map(({ endOffset, sizeBytes, maxTimestampMs }) => ({
      endOffset,
      sizeBytes,
      newestMs: maxTimestampMs
    }))
  }
  // A hold on `localDeleteEnd` only delays the deletion.
  const deletableEndOffset = Math.min(bounds.retentionEnd, bounds.readEnd)
  const input = {
    config: settings.log,
    logStartOffset: log.logStartOffset,
    deletableEndOffset,
    nowMs,
    skips: clock.skips
  }
  const find = (segments: readonly RetainedSegment[]): ExpiredSegment[] => {
    let count = 0
    for (let more = 1; more > 0; count += more) more = countExpired({ ...input, segments: segments.slice(count) })
    return segments.slice(0, count).map(({ endOffset, sizeBytes, maxTimestampMs, writtenMs }) => {
      return { endOffset, sizeBytes, newestMs: maxTimestampMs >= 0 ? maxTimestampMs : writtenMs }
    })
  }
  return tryRead(() => log.lookUp(({ all }) => find(all))) ?? []
}

/** The local bytes that are not also in the remote log (KAFKA-20732). 0 if unreadable, which deletes no extra data. */
function bytesAfter({ log }: BoundedReplica, offset: number): number {
  try {
    return log.bytesBetween(offset, log.logEndOffset)
  } catch (error) {
    if (!isUnreadable(error)) throw error
    return 0
  }
}

/** The bounds by the newest metadata. A mirror's copy may learn of a change before its replica has applied it. */
export function currentBounds(image: MetadataImage, replica: BoundedReplica): Bounds {
  return boundsOf(replica, limitsOf(image.topicById(replica.topicId), replica.index))
}

/** The log start that a mirrored partition must reach. Pass a `sourceStartOffset` of 0 if the mirror does not copy. */
export function mirroredLogStart(image: MetadataImage, replica: BoundedReplica, sourceStartOffset: number): number {
  const topic = image.topicById(replica.topicId)
  const requiredOffset = topic === undefined ? 0 : requiredLogStart(image, topic, replica.index)
  const followedOffset = Math.min(sourceStartOffset, currentBounds(image, replica).followEnd ?? 0)
  return Math.min(Math.max(followedOffset, requiredOffset), replica.highWatermark)
}

/** Applies the partition's `logStart` on a new leader. The records below it are committed. */
export function catchUpLogStart(
  replica: BoundedReplica,
  { logStart, leaderEpoch, uncleanEpoch = -1 }: PartitionImage
): void {
  if (logStart === undefined) return
  const { log } = replica
  const { offset } = logStart
  if (offset <= log.logStartOffset || offset > log.logEndOffset) return
  // A later leader may have other records at those offsets, after an unclean election or a rewind.
  const recordEpoch = log.epochOf(offset - 1)
  const hasSameRecords = recordEpoch >= 0 && Math.max(recordEpoch, uncleanEpoch) < logStart.leaderEpoch
  if (logStart.leaderEpoch !== leaderEpoch && !hasSameRecords) return
  mark('a new leader applies a log start that it had missed')
  replica.updateHighWatermark(offset)
  try {
    replica.moveLogStart(offset)
  } catch (error) {
    // Serving deleted records again is better than failing the metadata update for every other partition.
    if (!(error instanceof DiskError)) throw error
  }
}
