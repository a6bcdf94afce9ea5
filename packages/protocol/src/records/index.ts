export {
  CODEC_NAMES,
  type CodecName,
  codecId,
  codecName,
  compress,
  DECOMPRESSED_BYTES_MAX,
  decompress
} from '../compression/codec.ts'
export { CorruptCompressedData, DecompressedTooLarge } from '../compression/compression-error.ts'
export { decompressStream, type StreamCodec } from '../compression/decompress-stream.ts'
export { BatchRefused, UNPACKED_BYTES_MAX, UnpacksTooLarge } from '../deprecated.ts'
export { ADDED_HEADER, DELAY_HEADER, ORIGIN_HEADER } from '../share.ts'
export {
  type BatchOptions,
  buildEndMarker,
  type EndMarker,
  RecordBatchBuilder,
  recompressBatch,
  summaryOfBuilt
} from './batch-builder.ts'
export * from './batch-header.ts'
export type { Pause } from './check-parts.ts'
export {
  type DeadLetterError,
  type DeadLetterOrigin,
  deadLetterErrorHeaders,
  deadLetterHeaders,
  readDeadLetterError,
  readDeadLetterOrigin,
  redrivenHeaders,
  withoutDeadLetterHeaders
} from './dead-letter-headers.ts'
export { IndexedBatch } from './indexed-batch.ts'
export { DecompressionLimitError, InvalidRecordError, type RecordError } from './invalid-record-error.ts'
export { murmur2, partitionForKey } from './key-partition.ts'
export { asRecordBatches, hasLegacyMessages, toRecordBatches } from './legacy-messages.ts'
export { MalformedRecords } from './record-cursor.ts'
export {
  type BatchRecord,
  forEachRecord,
  type ReadLimits,
  type RecordHeader,
  type RecordView,
  readRecords
} from './record-iterator.ts'
export type { RecordInput } from './record-writer.ts'
export { uncommittedTransactionOf } from './uncommitted.ts'
export { type BatchRules, type BatchSummary, checkLargeBatch, validateBatch } from './validate-batch.ts'
export { countRecords, RecordCounter, walkBatches } from './walk-batches.ts'
