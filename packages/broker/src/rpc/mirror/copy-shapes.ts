// What the leaders of mirrored partitions store and report.
import { array, boolean, nullable, number, optional, string, struct, type ValueOf } from '../shape.ts'

/** From `offset` on, the batches that were appended in `localEpoch` or later have the source's leader epoch `epoch`. */
const sourceEpoch = struct({ epoch: number, offset: number, localEpoch: number })
export type SourceEpoch = ValueOf<typeof sourceEpoch>

/** The source's replica from which an empty log began to copy, at that time. */
const firstCopy = struct({
  /** See `Route.logId`. */
  logId: string,
  endOffset: number,
  /** −1 if the source does not report it. */
  purgedOffset: number,
  /** The timestamp of the first copied records, or −1. */
  timestampMs: number
})

/**
 * For `retentionMs` after `atMs`, the source keeps every tombstone and transaction marker that a copy needs if it has
 * reached `offset`. Below `firstCopy.endOffset`, that holds for only one replica of the source.
 */
const safePoint = struct({ offset: number, atMs: number, retentionMs: number, firstCopy: optional(firstCopy) })
export type SafePoint = ValueOf<typeof safePoint>

/** What a new leader must know about the source of one partition. Both lists have the oldest entry first. */
export const sourceLog = struct({
  epochs: array(sourceEpoch),
  safePoints: array(safePoint),
  /**
   * Spans the offsets that the source deleted before they were copied. The range begins empty, at the source's log
   * start, and an acknowledgement raises `fromOffset` to `untilOffset`.
   */
  missed: optional(struct({ fromOffset: number, untilOffset: number }))
})
export type SourceLog = ValueOf<typeof sourceLog>

/** A value that is unknown is null. */
export const partitionProgress = struct({
  topicId: string,
  index: number,
  leaderEpoch: number,
  /** The lowest among the replicas that can be elected. Absent if the partition does not follow its source's. */
  logStartOffset: optional(number),
  logEndOffset: number,
  highWatermark: number,
  hasOpenTransaction: boolean,
  /** Compaction at the source may have removed copied offsets in favor of records below this offset. */
  consistentOffset: nullable(number),
  /** The time since a Fetch response last showed that the source's log continues the copy. */
  confirmedAgeMs: optional(number),
  sourceEndOffset: nullable(number),
  bytesLeft: nullable(number),
  bytesPerSecond: number,
  /** The time since the source had no more records than this partition has committed now. */
  lagMs: nullable(number),
  /** Why the leader cannot copy at the moment. */
  problem: nullable(string)
})
export type PartitionProgress = ValueOf<typeof partitionProgress>
