export { type AnyApi, apiByKey, apis } from './api.ts'
export { CLEANUP_PAUSE, parsePause, UNTIL_REMOVED } from './cleanup-pause.ts'
export { DELETION_PROTECTION, hasDeletionProtection, protectedTopicMessage } from './deletion-protection.ts'
export { type ErrorCode, type ErrorName, Errors, errorByCode } from './errors.ts'
export { continuesRange, fateRange } from './fate-ranges.ts'
export {
  type Fate,
  type FateRange,
  type FateReason,
  FINAL_FATES,
  type FinalFate,
  OPEN_FATES
} from './fates.ts'
export { checkFrameLength, FRAME_LENGTH_BYTES, FrameError, Framer } from './frame/framer.ts'
export {
  CLIENT_ID_BYTES_MAX,
  decodeRequestHeader,
  encodeRequestFrame,
  type RequestFrame,
  type RequestHeader
} from './frame/request-frame.ts'
export {
  decodeResponse,
  encodeApiVersionsFallback,
  encodeResponseAround,
  encodeResponseBody,
  encodeResponseFrame,
  encodeResponseParts,
  isApiVersionsAboveMax,
  type ResponseFrame
} from './frame/response-frame.ts'
export { isInternalTopic, OFFSETS_TOPIC, PROBE_TOPIC, TRANSACTIONS_TOPIC } from './internal-topics.ts'
export * from './messages/index.ts'
export { DecodeError, EncodeError } from './primitives/codec-error.ts'
export { readInt64, writeInt64 } from './primitives/int64.ts'
export { isUuid, UUID_BYTES, ZERO_UUID } from './primitives/uuid.ts'
export { OBJECTS_MAX, STRING_BYTES_MAX, TAGGED_FIELDS_MAX, WireReader } from './primitives/wire-reader.ts'
export {
  type MessagePart,
  type RecordBytes,
  unsignedVarintSize,
  varintSize,
  varlongSize,
  WireWriter
} from './primitives/wire-writer.ts'
export {
  DEAD_LETTER_SETTING,
  KEEP_JOBS_SETTING,
  keepsJobs,
  occurrenceId,
  PAUSED_SETTING,
  parseOccurrenceId,
  SCHEDULE_GROUP_HEADER
} from './queue-names.ts'
export type { ScheduleDefinition } from './schedule-definition.ts'
export type { ApiSchema, FieldSpec, Input, Message, MessageCodec, VersionRange } from './schema/index.ts'
export {
  AcknowledgeType,
  ADDED_HEADER,
  DELAY_HEADER,
  DELAY_MS_MAX,
  DUE_AHEAD_MS_MAX,
  ERROR_MESSAGE_BYTES_MAX,
  ERROR_STACK_BYTES_MAX,
  IDEMPOTENCY_DIGEST_HEADER,
  IDEMPOTENCY_HEADER_PREFIX,
  IDEMPOTENCY_KEY_HEADER,
  JOB_ID_HEADER
} from './share.ts'
