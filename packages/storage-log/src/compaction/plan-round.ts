// Decides from an open log whether a round of compaction is due, and prepares its input.
import type { TimeSkips } from '@streambus/base'
import type { LogConfig } from '../config.ts'
import type { ProducerState } from '../producer/producer-state.ts'
import { type AppendTimes, skippedSinceAppend } from '../retention.ts'
import type { Segment } from '../segment/segment.ts'
import { lastRecordsOf } from './batch-filter.ts'
import type { CompactionInput } from './compact-log.ts'
import { type CompactionPlan, firstDirtyOffset, planCompaction, type SegmentMetadata, segmentMetadata } from './plan.ts'

/** The inputs of compaction planning that come from outside the log. */
export interface RoundBounds {
  /** The first dirty offset in the cleaner checkpoint, or −1 if there is none. */
  readonly checkpointed: number
  readonly lastStableOffset: number
  readonly highWatermark: number
  /**
   * The time against which record ages are measured: the wall clock, without forward jumps that are not trusted yet.
   */
  readonly nowMs: number
}

/** The part of `CompactionInput` that comes from the log. The cleaner adds the buffer sizes and the hash seed. */
export type RoundInput = Omit<CompactionInput, 'keyMapBytes' | 'hashSeed' | 'ioBytes'>

export interface CompactionRound {
  readonly plan: CompactionPlan
  /** The log's truncation count. Pass it to `Log.swapIn`, which uses it to detect a truncation during the round. */
  readonly generation: number
  readonly input: () => RoundInput
}

export interface PlanRoundOptions extends RoundBounds {
  readonly log: {
    readonly directory: string
    readonly config: LogConfig
    readonly logStartOffset: number
    readonly logEndOffset: number
    readonly durableEndOffset: number
  }
  readonly segments: readonly Segment[]
  readonly producers: ProducerState
  readonly generation: number
  readonly skips?: TimeSkips
}

/** Plans a compaction round. It may read segment timestamps from disk, so it throws LogCorrupt and DiskError. */
export function planRound(options: PlanRoundOptions): CompactionRound {
  const { log, segments, nowMs, highWatermark, skips } = options
  const { config, durableEndOffset } = log
  const dirtyStart = firstDirtyOffset(options.checkpointed, log)
  const { indexIntervalBytes } = config
  const metadataFrom = (dirtyOffset: number): SegmentMetadata[] =>
    segments.map(segment =>
      backdateMetadata(segmentMetadata(segment, { firstDirtyOffset: dirtyOffset, indexIntervalBytes }), segment, skips)
    )
  const metadata = metadataFrom(dirtyStart)
  const plan = planCompaction({
    ...options,
    segments: metadata,
    firstDirtyOffset: dirtyStart,
    durableEndOffset,
    config
  })
  const input = (): RoundInput => ({
    directory: log.directory,
    // With time-based retention, a merged segment may span at most segment.ms, so the timestamps of already compacted
    // segments are needed too.
    segments: config.retentionMs < 0 ? metadata : metadataFrom(-1),
    firstDirtyOffset: dirtyStart,
    upToOffset: plan.upToOffset,
    decidedOffset: Math.min(highWatermark, durableEndOffset),
    config,
    nowMs,
    skips,
    lastRecords: lastRecordsOf(options.producers.recent()),
    idleProducers: options.producers.idle.pages()
  })
  return { plan, generation: options.generation, input }
}

/** Subtracts from a segment's timestamps the time that a test has fast-forwarded since its records were appended. */
function backdateMetadata(
  metadata: SegmentMetadata,
  { firstAppendMs, lastAppendMs }: AppendTimes,
  skips: TimeSkips
): SegmentMetadata {
  if (skips === undefined) return metadata
  const backdate = (ms: number, appendMs: number | undefined): number =>
    ms < 0 ? ms : Math.max(0, ms - skippedSinceAppend(skips, appendMs, ms))
  return {
    ...metadata,
    firstTimestampMs: backdate(metadata.firstTimestampMs, firstAppendMs),
    maxTimestampMs: backdate(metadata.maxTimestampMs, lastAppendMs),
    lastModifiedMs: backdate(metadata.lastModifiedMs, lastAppendMs)
  }
}
