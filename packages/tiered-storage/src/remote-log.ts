// Describes a partition's segments in the object store. The broker's metadata log stores these field names.
import type { PartitionId } from './keys.ts'

/** Consecutive batches of a partition, stored as one object in the object store. */
export interface RemoteSegment {
  readonly baseOffset: number
  /** The offset after the segment's last record. */
  readonly endOffset: number
  /** The remote log's change counter when the upload began. With `baseOffset` and `nonce`, it forms the object key. */
  readonly sequence: number
  readonly nonce: number
  /** The size of the batches. The index follows them in the object. */
  readonly sizeBytes: number
  readonly indexBytes: number
  /** The largest record timestamp or, if no record has one, the time of the last append. */
  readonly maxTimestampMs: number
  readonly lastEpoch: number
  /** After a restore, the URLs of the source object stores, until the segment is copied to this cluster's store. */
  readonly origin?: string
}

export interface RemoteBounds {
  /** The first offset that clients may read. It can lie inside the first segment. */
  readonly startOffset: number
  /** The offset after the last segment. Equals `startOffset` if there are no segments. */
  readonly endOffset: number
  /** A counter that increases whenever `endOffset` changes. Uploads that began at a lower value are rejected. */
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
