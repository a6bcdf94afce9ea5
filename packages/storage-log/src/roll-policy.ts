// Decides when a log starts a new segment: by size, by age, or when its indexes are full.
import type { TimeSkips } from '@streambus/base'
import { type LogConfig, segmentMsOf } from './config.ts'
import { isWorthUploading, skippedSinceAppend } from './retention.ts'
import type { Segment } from './segment/segment.ts'

/** Indexes hold offsets relative to the segment in 32 bits. */
export const MAX_RELATIVE_OFFSET = 2 ** 31 - 1

/** Indexes hold file positions in 32 bits. */
const MAX_SEGMENT_BYTES = 2 ** 31 - 1

/** Whether the segment's indexes could not address the batch, so that a roll cannot be postponed. */
export function isRollRequired(active: Segment, batch: { lastOffsetDelta: number }, sizeBytes: number): boolean {
  return (
    active.sizeBytes + sizeBytes > MAX_SEGMENT_BYTES ||
    active.endOffset + batch.lastOffsetDelta - active.baseOffset > MAX_RELATIVE_OFFSET
  )
}

/** Decides from the active segment and the settings when a log rolls a new segment. */
export class RollPolicy {
  readonly #jitterShare: number
  readonly #skips: TimeSkips
  #config: LogConfig

  constructor(config: LogConfig, jitterShare: number, skips?: TimeSkips) {
    this.#skips = skips
    this.#config = config
    this.#jitterShare = jitterShare
  }

  updateConfig(config: LogConfig): void {
    this.#config = config
  }

  /** Whether a batch of `sizeBytes` with these offsets and timestamps needs a new segment. */
  isDueBefore(
    active: Segment,
    batch: { lastOffsetDelta: number; maxTimestamp: number },
    sizeBytes: number,
    nowMs: number
  ): boolean {
    if (active.sizeBytes === 0) return false
    return (
      active.sizeBytes + sizeBytes > this.#config.segmentBytes ||
      active.indexSizeBytes > this.#config.indexBytesMax ||
      isRollRequired(active, batch, sizeBytes) ||
      this.isRollTimeElapsed(active, batch.maxTimestamp, nowMs)
    )
  }

  /** Whether the active segment has outgrown the rest of a log of `logBytes`; see `dirtySegmentBytesMin`. */
  isMostlyDirty({ sizeBytes }: Segment, logBytes: number): boolean {
    return sizeBytes > Math.max(this.#config.dirtySegmentBytesMin ?? Number.POSITIVE_INFINITY, logBytes - sizeBytes)
  }

  /**
   * Whether `segment.ms` has elapsed. It uses record timestamps if there are any (`timestampMs` is not −1), so that old
   * records that are produced again are split into segments by their original times.
   */
  isRollTimeElapsed(active: Segment, timestampMs: number, nowMs: number): boolean {
    if (active.sizeBytes === 0) return false
    const { firstTimestampMs, firstAppendMs, createdMs } = active
    const usesRecordTimestamps = firstTimestampMs >= 0 && timestampMs >= 0
    const ageMs = usesRecordTimestamps ? timestampMs - firstTimestampMs : nowMs - createdMs
    const skippedMs = skippedSinceAppend(
      this.#skips,
      firstAppendMs,
      firstTimestampMs >= 0 ? firstTimestampMs : createdMs
    )
    if (ageMs + skippedMs > segmentMsOf(this.#config, this.#jitterShare)) return true
    const { localSegmentMs = Number.POSITIVE_INFINITY } = this.#config
    return ageMs + skippedMs > localSegmentMs && isWorthUploading(active, nowMs, this.#skips)
  }
}
