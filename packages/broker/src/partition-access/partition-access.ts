// The interfaces for reading and appending to a partition on any broker. Fetch and Produce use local logs instead.
import type { ErrorName } from '@streambus/protocol'

/** The maximum size of one read, unless its first batch is larger. */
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
  /** The first offset at or after the timestamp. Null if none was requested, or no committed record is that recent. */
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
  /** The offset of the transaction's abort marker, or null if the transaction is open. */
  readonly abortedAt: number | null
}

export interface PartitionBatches extends PartitionState {
  /** Whole batches, owned by the caller. The first one may begin before `fromOffset`. */
  readonly batches: Uint8Array
  readonly nextOffset: number
  /** The aborted and open transactions of the producers in `batches`. */
  readonly uncommitted: readonly UncommittedTransaction[]
}

/** A reader's next offset, and the leader epoch in which it got there. Either is negative if it is unknown. */
export interface ReaderPlace {
  readonly partition: number
  readonly offset: number
  readonly leaderEpoch: number
}

export interface FollowRequest {
  readonly topic: string
  readonly places: readonly ReaderPlace[]
  /** How long to wait for committed records at each place. Must be shorter than the inter-broker RPC timeout. */
  readonly waitMs: number
}

export interface PartitionState extends LogOffsets {
  readonly topicId: string
  readonly leaderEpoch: number
}

export interface ReadOptions {
  /** How long to retry across a failover. */
  readonly timeoutMs?: number
  /** Read this broker's in-sync replica if the leader runs a release without these RPCs. */
  readonly allowsFollower?: boolean
}

/** Reads partitions. Methods reject with DataAccessError. The caller must check the ACLs. */
export interface PartitionReader {
  /** One outcome for each partition, in order. */
  offsets(request: OffsetsRequest, options?: ReadOptions): Promise<readonly Outcome<PartitionOffsets>[]>
  read(request: ReadRequest, options?: ReadOptions): Promise<PartitionBatches>
  /**
   * One outcome for each place, in order. OFFSET_OUT_OF_RANGE means that the log does not continue from that place, as
   * after an unclean election or a restore.
   */
  follow(request: FollowRequest, options?: ReadOptions): Promise<readonly Outcome<PartitionState>[]>
}

export interface AppendRequest extends PartitionName {
  /** One non-transactional batch. With a producer id and a sequence it is written at most once. */
  readonly batch: Uint8Array
}

/** If a batch has known idempotency keys, nothing is appended, and `duplicates` has the committed originals. */
export interface AppendedOnce {
  readonly baseOffset: number
  readonly duplicates: readonly { readonly batchIndex: number; readonly offset: number }[]
}

export interface ProducerRequest {
  readonly topic: string
  readonly partitions: readonly number[]
  readonly producerId: number
}

/** The last committed record of a producer in a partition. */
export interface ProducerPosition {
  readonly lastSequence: number
  readonly lastOffset: number
}

/** Appends to partitions. Methods reject with DataAccessError. The caller must check the ACLs. */
export interface PartitionWriter {
  /** Appends with acks=all and the checks of Produce. Resolves with the base offset; −1 for an old duplicate. */
  append(request: AppendRequest): Promise<number>
  /** Like `append`, for an uncompressed batch whose first record has an idempotency key, and in which none repeats. */
  appendOnce(request: AppendRequest): Promise<AppendedOnce>
  /** The position at which a producer resumes in each partition, in order. Null where the producer is unknown. */
  producerPositions(request: ProducerRequest): Promise<readonly Outcome<ProducerPosition | null>[]>
}

/** The error of a read or write that may have been sent to another broker. */
export class DataAccessError extends Error {
  override readonly name = 'DataAccessError'
  readonly errorName: ErrorName
  /** True if the request may have taken effect, or may still take effect later. */
  readonly isUncertain: boolean

  constructor(errorName: ErrorName, message: string, isUncertain = false) {
    super(message)
    this.errorName = errorName
    this.isUncertain = isUncertain
  }
}

/** The result for one of several partitions. */
export type Outcome<T> = T | DataAccessError

export function unwrap<T>(outcome: Outcome<T> | undefined): T {
  if (outcome instanceof DataAccessError) throw outcome
  if (outcome === undefined) throw new DataAccessError('UNKNOWN_SERVER_ERROR', 'the response is incomplete')
  return outcome
}

/** Returns a DataAccessError as a value. Rethrows any other error, which is a bug. */
export function asOutcome(error: unknown): DataAccessError {
  if (error instanceof DataAccessError) return error
  throw error
}
