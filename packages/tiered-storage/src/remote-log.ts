// Describes a partition's segments in the object store. The broker's metadata log stores these field names.
import type { PartitionId } from './keys.ts'

/** Consecutive batches of a partition, stored as one object in the object store. */
export interface RemoteSegment {
  readonly baseOffset: number
  /** The offset after the segment's last record. */
  readonly endOffset: number
  /** The object's key is built from `baseOffset`, `sequence` and `nonce`. */
  readonly sequence: number
  readonly nonce: number
  /** The size of the batches. The index follows them in the object. */
  readonly sizeBytes: number
  readonly indexBytes: number
  /** The largest record timestamp or, if no record has one, the time of the last append. */
  readonly maxTimestampMs: number
  readonly lastEpoch: number
  /** After a restore, the source URLs of the object until this cluster has copied it. */
  readonly origin?: string
}

export interface RemoteBounds {
  /** The first offset that clients may read. It can lie inside the first segment. */
  readonly startOffset: number
  /** The offset after the last segment. Equals `startOffset` if there are no segments. */
  readonly endOffset: number
  /** Increases whenever `endOffset` changes, which invalidates every upload that began earlier. */
  readonly sequence: number
  /** The leader epoch that last advanced `endOffset`. The leader of a later unclean election may have diverged. */
  readonly leaderEpoch: number
}

/** A partition's remote segments, which are ascending and contiguous. Immutable. */
export interface RemoteLog extends RemoteBounds {
  readonly segments: readonly RemoteSegment[]
  readonly sizeBytes: number
}

export interface PartitionRemoteLog extends PartitionId {
  readonly topic: string
  readonly log: RemoteLog
}
