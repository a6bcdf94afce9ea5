// What the metadata says about a partition's bounds. It needs no replica, so the controller and backups use it too.
import type { RetentionLimits } from '@streambus/storage-log'
import { CLEANUP_PAUSE } from '../../config/cleanup-pause.ts'
import { hasDeletionProtection, keepsJobs, type MetadataImage, type TopicImage } from '../../metadata/image.ts'
import { isReadOnly, type MirrorFields } from '../../metadata/mirror-table.ts'

export interface PartitionLimits {
  /** The topic is a mirror's read-only copy. */
  readonly isMirrored: boolean
  /** The topic has deletion protection. */
  readonly isProtected: boolean
  /** The topic has a cleanup pause. */
  readonly isPaused: boolean
  /** The topic's retention keeps the records that a share group has not finished. */
  readonly keepsJobs: boolean
  /** Null if no standby's cut limits the partition. */
  readonly cut: PartitionCut | null
}

/** One partition's offsets in a standby's stored cut. A forced failover removes the records beyond it. */
export interface PartitionCut {
  /** The cut's groups may need the records from this offset on. */
  readonly startOffset: number
  readonly stableOffset: number
  readonly endOffset: number
}

export const NO_LIMITS: PartitionLimits = {
  isMirrored: false,
  isProtected: false,
  isPaused: false,
  keepsJobs: false,
  cut: null
}

export function limitsOf(topic: TopicImage | undefined, index: number): PartitionLimits {
  if (topic === undefined) return NO_LIMITS
  return {
    isMirrored: isReadOnly(topic),
    isProtected: hasDeletionProtection(topic.configs),
    isPaused: (topic.configs.get(CLEANUP_PAUSE) ?? '') !== '',
    keepsJobs: keepsJobs(topic.configs),
    cut: partitionCut(topic, index)
  }
}

export function partitionCut({ mirror, cut }: MirrorFields, index: number): PartitionCut | null {
  if (cut === undefined || mirror === undefined || mirror.state === 'promoted' || mirror.state === 'demoted')
    return null
  return {
    startOffset: cut.startOffsets[index] ?? 0,
    stableOffset: cut.stableOffsets[index] ?? 0,
    endOffset: cut.endOffsets[index] ?? 0
  }
}

/** Whether the metadata keeps every record from retention. */
export function isRetentionStopped({ isPaused }: PartitionLimits): boolean {
  return isPaused
}

/** Whether a reason to keep records from retention has ended. */
export function keepsLess(limits: PartitionLimits, before: PartitionLimits): boolean {
  return (isRetentionStopped(before) && !isRetentionStopped(limits)) || (before.keepsJobs && !limits.keepsJobs)
}

/** Whether retention needs the start offsets of the share groups. A mirror's source applies that rule for its copy. */
export function waitsForJobs(limits: PartitionLimits): boolean {
  return limits.keepsJobs && !limits.isMirrored && !isRetentionStopped(limits)
}

/**
 * The retention limits by which other features may judge that a record has expired, or when it will. −1 is no limit.
 * They apply to a mirrored partition too, because its source has the same settings.
 */
export function expectedRetention(limits: PartitionLimits, { log }: { log: RetentionLimits }): RetentionLimits {
  return isRetentionStopped(limits) ? { retentionMs: -1, retentionBytes: -1 } : log
}

/** Whether a client's DeleteRecords request may move the log start. */
export function allowsDeleteRecords({ isMirrored, isProtected }: PartitionLimits): boolean {
  return !isMirrored && !isProtected
}

/** Whether a mirrored partition deletes the records that its source has deleted. */
export function followsLogStart({ isProtected, isPaused }: PartitionLimits): boolean {
  return !isProtected && !isPaused
}

/**
 * The offset below which a standby must delete its records, even without contact to the source: the copy has skipped
 * later offsets, which may have had their tombstones or commit markers. 0 if the operator has stopped deletions.
 */
export function requiredLogStart(
  { mirrors }: Pick<MetadataImage, 'mirrors'>,
  topic: TopicImage,
  index: number
): number {
  const limits = limitsOf(topic, index)
  const { cut } = limits
  if (cut === null || !followsLogStart(limits)) return 0
  const skippedOffset = mirrors.sourceLogs.get(topic.id)?.get(index)?.missed?.untilOffset ?? 0
  // A checked promotion keeps the records beyond the stored cut.
  return topic.mirror?.promotion?.isForced === false ? skippedOffset : Math.min(skippedOffset, cut.startOffset)
}
