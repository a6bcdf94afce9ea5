// Decides whether a producer's batch may be appended: checks its header, checksum and records.
import type { CodecName } from '../compression/codec.ts'
import { decompressStream } from '../compression/decompress-stream.ts'
import { lz4ProblemForJava } from '../compression/lz4-format.ts'
import { Errors } from '../errors.ts'
import * as header from './batch-header.ts'
import { checkHeader } from './check-header.ts'
import { checkParts, type Pause } from './check-parts.ts'
import { RecordCheck } from './check-records.ts'
import { asInvalidRecordError, decompressOrReject, InvalidRecordError } from './invalid-record-error.ts'
import { RecordCursor } from './record-cursor.ts'

export interface BatchRules {
  /** `max.message.bytes`: the batch with its header, as sent. */
  readonly maxMessageBytes: number
  /** Whether the topic is compacted, in which case every record needs a key. */
  readonly isCompacted: boolean
  /** `message.timestamp.type` of the topic. */
  readonly timestampType: header.TimestampType
  readonly nowMs: number
  /** How far record timestamps may lie before and after `nowMs`; for CreateTime only. */
  readonly timestampBeforeMaxMs: number
  readonly timestampAfterMaxMs: number
  /** Version of the Produce request. */
  readonly apiVersion: number
  /** If false, only the batch header is validated, not the records. */
  readonly checkRecords: boolean
  /** The result of `checkLargeBatch`. If it is set, the records are not validated again. */
  readonly checkedMaxTimestamp?: number
  /**
   * The topic's `compression.type`. A batch with another codec is validated, but its timestamp and CRC are not updated,
   * because it will be recompressed.
   */
  readonly targetCodec: 'producer' | CodecName
  /** The maximum decompressed size of the batch's records. */
  readonly decompressedBytesMax: number
}

/** The header fields of a batch that passed validation. */
export interface BatchSummary {
  readonly sizeBytes: number
  readonly recordCount: number
  readonly lastOffsetDelta: number
  readonly baseTimestamp: number
  readonly maxTimestamp: number
  /** −1 for a non-idempotent producer, whose epoch and sequence are ignored. */
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly isTransactional: boolean
  readonly codec: CodecName
  /** −1 when the topic keeps the producer's timestamps. */
  readonly logAppendTimeMs: number
}

/**
 * Validates a produced batch, which must span exactly `start` to `end`. If necessary, corrects the header's maximum
 * timestamp, timestamp type and CRC in place; the records are never modified. Throws `InvalidRecordError` without
 * changing the buffer.
 */
export function validateBatch(buffer: Buffer, start: number, end: number, rules: BatchRules): BatchSummary {
  const codec = checkHeader(buffer, start, end, rules)
  const isAppendTime = rules.timestampType === 'LogAppendTime'
  let maxTimestamp = header.readMaxTimestamp(buffer, start)
  if (rules.checkedMaxTimestamp !== undefined) maxTimestamp = rules.checkedMaxTimestamp
  else if (rules.checkRecords) {
    const records = compressedRecords(buffer, { start, end, codec })
    maxTimestamp = checkRecords(buffer, start, decompressOrReject(codec, records, rules.decompressedBytesMax), rules)
  } else if (!isAppendTime) checkMaxTimestamp(maxTimestamp, rules)
  if (isAppendTime) maxTimestamp = rules.nowMs
  const willBeRebuilt = rules.targetCodec !== 'producer' && rules.targetCodec !== codec
  if (!willBeRebuilt && (isAppendTime || maxTimestamp !== header.readMaxTimestamp(buffer, start))) {
    header.setMaxTimestampAndType(buffer, start, maxTimestamp, rules.timestampType)
    header.recomputeCrc(buffer, start, end)
  }
  return {
    sizeBytes: end - start,
    recordCount: header.readRecordCount(buffer, start),
    lastOffsetDelta: header.readLastOffsetDelta(buffer, start),
    baseTimestamp: header.readBaseTimestamp(buffer, start),
    maxTimestamp,
    producerId: header.readProducerId(buffer, start),
    producerEpoch: header.readProducerEpoch(buffer, start),
    baseSequence: header.readBaseSequence(buffer, start),
    isTransactional: header.isTransactional(buffer, start),
    codec,
    logAppendTimeMs: isAppendTime ? rules.nowMs : header.NONE
  }
}

/**
 * Validates the records of a large batch in chunks, without decompressing all of it into memory. Returns the value for
 * `checkedMaxTimestamp`. `batch` must not change meanwhile. Rejects with `InvalidRecordError`.
 */
export async function checkLargeBatch(batch: Buffer, rules: BatchRules, pause: Pause): Promise<number> {
  const codec = checkHeader(batch, 0, batch.length, rules)
  const recordBytes = compressedRecords(batch, { start: 0, end: batch.length, codec })
  const check = createRecordCheck(batch, 0, rules)
  try {
    await checkParts(check, decompressStream(codec, recordBytes, rules.decompressedBytesMax), pause)
  } catch (error) {
    throw asInvalidRecordError(error)
  }
  if (check.errorCount > 0) throw invalidRecordsError(check)
  return check.maxTimestamp
}

/** Returns the batch's records, still compressed. Rejects LZ4 frames that Java clients cannot read. */
function compressedRecords(
  buffer: Buffer,
  { start, end, codec }: { readonly start: number; readonly end: number; readonly codec: CodecName }
): Buffer {
  const records = buffer.subarray(start + header.RECORDS_START, end)
  const problem = codec === 'lz4' ? lz4ProblemForJava(records) : null
  if (problem !== null) throw new InvalidRecordError(Errors.INVALID_RECORD, problem)
  return records
}

/** Returns the real maximum timestamp of `records`, which belong to the header at `start`. */
function checkRecords(buffer: Buffer, start: number, records: Buffer, rules: BatchRules): number {
  const check = createRecordCheck(buffer, start, rules)
  try {
    check.run(new RecordCursor(records, 0, records.length))
  } catch (error) {
    throw asInvalidRecordError(error)
  }
  if (check.errorCount > 0) throw invalidRecordsError(check)
  return check.maxTimestamp
}

function createRecordCheck(buffer: Buffer, start: number, rules: BatchRules): RecordCheck {
  const isAppendTime = rules.timestampType === 'LogAppendTime'
  return new RecordCheck({
    recordCount: header.readRecordCount(buffer, start),
    baseTimestamp: header.readBaseTimestamp(buffer, start),
    isKeyRequired: rules.isCompacted,
    timestampMin: isAppendTime ? Number.NEGATIVE_INFINITY : timestampMin(rules),
    timestampMax: isAppendTime ? Number.POSITIVE_INFINITY : timestampMax(rules)
  })
}

/** As in Kafka, an invalid timestamp takes precedence over a missing key. */
function invalidRecordsError(check: RecordCheck): InvalidRecordError {
  const error = check.hasTimestampError ? Errors.INVALID_TIMESTAMP : Errors.INVALID_RECORD
  const firstError = check.errors[0]
  const message = `${check.errorCount} record(s) rejected; record ${firstError?.index}: ${firstError?.message}`
  return new InvalidRecordError(error, message, check.errors)
}

function checkMaxTimestamp(maxTimestamp: number, rules: BatchRules): void {
  if (maxTimestamp === header.NONE) return
  if (maxTimestamp >= timestampMin(rules) && maxTimestamp <= timestampMax(rules)) return
  const range = `${timestampMin(rules)} … ${timestampMax(rules)}`
  throw new InvalidRecordError(Errors.INVALID_TIMESTAMP, `maximum timestamp ${maxTimestamp} is outside ${range}`)
}

/** The lowest allowed timestamp. It is clamped to a safe integer, because the setting goes up to 2^63 − 1. */
function timestampMin(rules: BatchRules): number {
  return Math.max(rules.nowMs - rules.timestampBeforeMaxMs, Number.MIN_SAFE_INTEGER)
}

function timestampMax(rules: BatchRules): number {
  return Math.min(rules.nowMs + rules.timestampAfterMaxMs, Number.MAX_SAFE_INTEGER)
}
