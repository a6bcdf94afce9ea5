// What the leaders of mirrored partitions store and report.
import { array, boolean, nullable, number, string, struct, type ValueOf } from '../shape.ts'

/** From `offset` on, the batches that were appended in `localEpoch` or later have the source's leader epoch `epoch`. */
const sourceEpoch = struct({ epoch: number, offset: number, localEpoch: number })
export type SourceEpoch = ValueOf<typeof sourceEpoch>

/**
 * For `retentionMs` after `atMs`, the source keeps every tombstone and transaction marker that a copy needs if it has
 * reached `offset`.
 */
const safePoint = struct({ offset: number, atMs: number, retentionMs: number })
export type SafePoint = ValueOf<typeof safePoint>

/** What a new leader must know about the source of one partition. Both lists have the oldest entry first. */
export const sourceLog = struct({ epochs: array(sourceEpoch), safePoints: array(safePoint) })
export type SourceLog = ValueOf<typeof sourceLog>

/** A value that is unknown is null. */
export const partitionProgress = struct({
  topicId: string,
  index: number,
  leaderEpoch: number,
  logEndOffset: number,
  highWatermark: number,
  hasOpenTransaction: boolean,
  /** Compaction at the source may have removed copied offsets in favor of records below this offset. */
  consistentOffset: nullable(number),
  sourceEndOffset: nullable(number),
  bytesLeft: nullable(number),
  bytesPerSecond: number,
  /** The time since the source had no more records than this partition has committed now. */
  lagMs: nullable(number),
  /** Why the leader cannot copy at the moment. */
  problem: nullable(string)
})
export type PartitionProgress = ValueOf<typeof partitionProgress>
