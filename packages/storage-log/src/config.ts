// Settings of one log, and their defaults.
/** The settings of one log. The names in brackets are the corresponding Kafka topic settings. */
export interface LogConfig {
  /** Roll when the next batch would pass this size [segment.bytes]. At most 2^31 − 1: indexes hold 32-bit positions. */
  readonly segmentBytes: number
  /** Roll when the active segment's first record is older than this [segment.ms]. */
  readonly segmentMs: number
  /** A shorter `segmentMs` derived from local retention, for segments large enough to upload to tiered storage. */
  readonly localSegmentMs?: number
  /**
   * Also roll when the active segment has more than this size and more than the rest of the log, so that compaction
   * keeps the log within a small multiple of its live records. Default: never.
   */
  readonly dirtySegmentBytesMin?: number
  /** The maximum jitter subtracted from segmentMs, to stagger segment rolls [segment.jitter.ms]. Default: 0. */
  readonly segmentJitterMs?: number
  /** One index entry per this many bytes of batches [index.interval.bytes]. */
  readonly indexIntervalBytes: number
  /** Roll when an index would pass this size [segment.index.bytes]. */
  readonly indexBytesMax: number
  /** The log size above which old segments are deleted; −1 means no limit [retention.bytes]. */
  readonly retentionBytes: number
  /** The age above which segments are deleted; −1 means no limit [retention.ms]. */
  readonly retentionMs: number
  /** A larger batch is rejected with MESSAGE_TOO_LARGE [max.message.bytes]. */
  readonly maxMessageBytes: number
  /** An fsync is requested after this many records [flush.messages]. */
  readonly flushMessages: number
  /** An fsync is requested when the oldest unsynced record is older than this [flush.ms]. */
  readonly flushMs: number
  /**
   * Whether the broker acknowledges after an fdatasync (`synced`) or after the write (`os`). The log itself ignores it.
   */
  readonly flushPolicy: 'synced' | 'os'
  /** Records younger than this are not compacted [min.compaction.lag.ms]. */
  readonly minCompactionLagMs: number
  /** A dirty record older than this triggers compaction regardless of the dirty ratio [max.compaction.lag.ms]. */
  readonly maxCompactionLagMs: number
  /** A compaction is due above this share of dirty bytes, 0 … 1 [min.cleanable.dirty.ratio]. */
  readonly minCleanableDirtyRatio: number
  /** Tombstones and markers are kept this long after compaction first reaches them [delete.retention.ms]. */
  readonly deleteRetentionMs: number
  /** Producer state expires this long after the last write [producer.id.expiration.ms]. */
  readonly producerIdExpirationMs: number
}

/** Kafka's defaults, except for the flush policy. */
export const LOG_CONFIG_DEFAULTS: LogConfig = {
  segmentBytes: 1024 * 1024 * 1024,
  segmentMs: 7 * 24 * 3_600_000,
  segmentJitterMs: 0,
  indexIntervalBytes: 4096,
  indexBytesMax: 10 * 1024 * 1024,
  retentionBytes: -1,
  retentionMs: 7 * 24 * 3_600_000,
  maxMessageBytes: 1024 * 1024 + 12,
  flushMessages: Number.MAX_SAFE_INTEGER,
  flushMs: Number.MAX_SAFE_INTEGER,
  flushPolicy: 'synced',
  minCompactionLagMs: 0,
  maxCompactionLagMs: Number.MAX_SAFE_INTEGER,
  minCleanableDirtyRatio: 0.5,
  deleteRetentionMs: 24 * 3_600_000,
  producerIdExpirationMs: 24 * 3_600_000
}

/** A log's effective segment.ms, reduced by `jitterShare` (0 to 1) × segment.jitter.ms to stagger segment rolls. */
export function segmentMsOf(config: LogConfig, jitterShare: number): number {
  return config.segmentMs - Math.floor((config.segmentJitterMs ?? 0) * jitterShare)
}
