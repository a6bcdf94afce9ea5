// Asynchronous reads of a partition, wherever its leader is. Fetch does not use this: it reads local logs directly.
import type { Outcome } from './access-error.ts'

/** The most that one read returns, unless its first batch is larger. */
export const READ_BYTES_MAX = 256 * 1024

export interface PartitionName {
  readonly topic: string
  readonly partition: number
}

export interface LogOffsets {
  readonly logStartOffset: number
  readonly highWatermark: number
  readonly lastStableOffset: number
}

export interface OffsetsRequest {
  readonly topic: string
  readonly partitions: readonly number[]
  /** Also look up the first record at or after this timestamp. */
  readonly timestamp: number | null
}

export interface PartitionOffsets extends LogOffsets {
  /** Null: no timestamp was requested, or no committed record is that recent. */
  readonly timestampOffset: number | null
}

export interface ReadRequest extends PartitionName {
  /** An offset below the log start offset reads from the log start. */
  readonly fromOffset: number
  /** Stop at the last stable offset instead of the high watermark. */
  readonly isReadCommitted: boolean
}

/** A transaction whose records read_committed consumers do not see. */
export interface UncommittedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset of its abort marker; null: it is open. */
  readonly abortedAt: number | null
}

export interface PartitionBatches extends LogOffsets {
  readonly topicId: string
  readonly leaderEpoch: number
  /** Whole batches, owned by the caller. The first one may begin before `fromOffset`. */
  readonly batches: Uint8Array
  readonly nextOffset: number
  /** The aborted and open transactions of the producers in `batches`. */
  readonly uncommitted: readonly UncommittedTransaction[]
}

export interface ReadOptions {
  /** How long to retry across a failover. */
  readonly timeoutMs?: number
  /** Read this broker's in-sync replica if the leader runs a release without these RPCs. */
  readonly allowsFollower?: boolean
}

/** Methods reject with DataAccessError. They check no ACLs: that is the caller's job. */
export interface PartitionReader {
  /** One outcome for each partition, in order. */
  offsets(request: OffsetsRequest, options?: ReadOptions): Promise<readonly Outcome<PartitionOffsets>[]>
  read(request: ReadRequest, options?: ReadOptions): Promise<PartitionBatches>
}
