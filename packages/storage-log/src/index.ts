export { BackgroundWriter } from './background-writer.ts'
export { bytesToRecover, type CheckedLog, checkLog } from './check-log.ts'
export type { CompactionStats } from './compaction/batch-filter.ts'
export { hasHorizonPassed } from './compaction/batch-filter.ts'
export {
  type CompactionHost,
  type CompactionInput,
  type CompactionResult,
  compactLog
} from './compaction/compact-log.ts'
export { KeyHash } from './compaction/key-hash.ts'
export type { CompactionRound } from './compaction/plan-round.ts'
export type { CleanedGroup } from './compaction/rewrite.ts'
export { LOG_CONFIG_DEFAULTS, type LogConfig } from './config.ts'
export {
  type AppendRefusal,
  AppendRefused,
  isShortage,
  type KeepSettings,
  type KeptTail,
  keptAtMost,
  type LogProbe,
  SILENT_LOG_PROBE
} from './deprecated.ts'
export { BALLAST_BYTES, Ballast } from './directory/ballast.ts'
export {
  LOG_START_CHECKPOINT,
  type OffsetEntry,
  RECOVERY_POINT_CHECKPOINT,
  readOffsetCheckpoint,
  withChecksumLine,
  writeOffsetCheckpoint
} from './directory/checkpoints.ts'
export { CleanShutdownMarker } from './directory/clean-shutdown.ts'
export { type CheckpointedLog, LogDirectory } from './directory/log-directory.ts'
export type { EpochEnd } from './epoch-cache.ts'
export {
  AppendError,
  type AppendErrorName,
  isDiskFull,
  isOutOfDescriptors,
  isResourceExhausted,
  isTransient,
  isUnreadable,
  LogCorrupt,
  OffsetOutOfRange,
  SegmentOffline
} from './errors.ts'
export {
  BACKUP_MANIFEST_FILE,
  HISTORY_DIRECTORY,
  logFileName,
  METADATA_DIRECTORY,
  METADATA_LOG,
  parseLogFileName,
  parsePartitionDirectoryName,
  parsePendingSegmentName,
  partitionDirectoryName,
  SECURE_DIRECTORY,
  STATIC_DEFAULTS_FILE,
  UNFINISHED_RESTORE_FILE
} from './file-names.ts'
export { FsyncQueue } from './flush/fsync-queue.ts'
export { syncLastSegment } from './journal/replay-journal.ts'
export { fillerFor } from './leader-batches.ts'
export { Log } from './log.ts'
export { LogCopy } from './log-copy.ts'
export type {
  AppendOptions,
  AppendOrigin,
  AppendResult,
  LogOptions,
  ReadBufferPool,
  ReadOptions,
  ReadResult
} from './log-options.ts'
export {
  type Hole,
  type IgnoredFile,
  type IndexFault,
  type LogReporter,
  SILENT_LOG_REPORTER,
  type TornTail
} from './log-reporter.ts'
export {
  findUnread,
  type SearchedLog,
  type SegmentView,
  type Unread,
  type UnreadSearch
} from './lookup/record-after.ts'
export { type CountSearch, type RecordCount, RecordCounts } from './lookup/record-counts.ts'
export type { TimestampOffset } from './lookup/time-lookup.ts'
export type { AbortedTransaction } from './lookup/transaction-index.ts'
export type { LostRange } from './lost-ranges.ts'
export type { ProducerEntry } from './producer/producer-entry.ts'
export { findLastBatch, type LastBatch } from './recovery/find-last-batch.ts'
export {
  countExpired,
  maxRetained,
  type RetainedSegment,
  type RetentionLimits,
  type RetentionSettings,
  segmentLimits,
  shorterLimit
} from './retention.ts'
export { OpenFiles } from './segment/open-files.ts'
export { beginLog } from './segment/segment-lifecycle.ts'
export type { IndexFiles } from './segment/segment-list.ts'
export { TailCache } from './segment/tail-cache.ts'
export { readTopicId, topicIdFile, writeTopicId } from './topic-id.ts'
export * from './verify/index.ts'
