// What the leaders of mirrored partitions store and report.
import { array, boolean, nullable, number, string, struct, tuple, type ValueOf } from '../shape.ts'

/** The source's leader epochs of one partition, each with its first offset, oldest first. */
export const sourceLog = struct({ epochs: array(tuple(number, number)) })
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
