// Checks the header and checksum of a producer's batch, without looking at its records.
import type { CodecName } from '../compression/codec.ts'
import { type ErrorCode, Errors } from '../errors.ts'
import * as header from './batch-header.ts'
import { InvalidRecordError } from './invalid-record-error.ts'

/** Kafka accepts zstd from Produce v7 (KIP-110), because older consumers cannot read it. */
const ZSTD_API_VERSION_MIN = 7

export interface HeaderRules {
  /** `max.message.bytes` of the topic: the whole batch with its header, as sent. */
  readonly maxMessageBytes: number
  /** Version of the Produce request. */
  readonly apiVersion: number
}

/**
 * Validates a client's batch header and returns its codec. The checks are in Kafka's order, except that only the magic
 * and length are used before the CRC is verified. Throws `InvalidRecordError`.
 */
export function checkHeader(buffer: Buffer, start: number, end: number, rules: HeaderRules): CodecName {
  checkFrame(buffer, start, end)
  const sizeBytes = end - start
  if (sizeBytes > rules.maxMessageBytes) {
    reject(Errors.MESSAGE_TOO_LARGE, `the batch has ${sizeBytes} bytes, max.message.bytes is ${rules.maxMessageBytes}`)
  }
  const crc = header.computeCrc(buffer, start, end)
  if (crc !== header.readCrc(buffer, start)) {
    reject(
      Errors.CORRUPT_MESSAGE,
      `the CRC of the batch is ${crc}, but its header has ${header.readCrc(buffer, start)}`
    )
  }
  checkCounts(buffer, start)
  checkAttributes(buffer, start)
  checkProducer(buffer, start)
  checkTimestamps(buffer, start)
  return checkCodec(buffer, start, rules.apiVersion)
}

/** Checks that the bytes between `start` and `end` are exactly one record batch with magic 2. */
function checkFrame(buffer: Buffer, start: number, end: number): void {
  const sizeBytes = end - start
  if (sizeBytes < header.HEADER_BYTES) {
    reject(
      Errors.INVALID_RECORD,
      `${sizeBytes} bytes are too few for a record batch, which has at least ${header.HEADER_BYTES}`
    )
  }
  const magic = header.readMagic(buffer, start)
  if (magic === 0 || magic === 1) {
    reject(
      Errors.INVALID_RECORD,
      `message format ${magic} is from before Kafka 0.11; only record batches (format 2) are accepted`
    )
  }
  if (magic !== header.MAGIC) reject(Errors.CORRUPT_MESSAGE, `message format ${magic} does not exist`)
  const declaredBytes = header.readSizeInBytes(buffer, start)
  if (declaredBytes < header.HEADER_BYTES || declaredBytes > sizeBytes) {
    reject(Errors.CORRUPT_MESSAGE, `the batch declares ${declaredBytes} bytes, but has ${sizeBytes}`)
  }
  if (declaredBytes < sizeBytes) {
    reject(
      Errors.INVALID_RECORD,
      `${sizeBytes - declaredBytes} bytes follow the batch; a request may have only one batch per partition`
    )
  }
}

function checkCounts(buffer: Buffer, start: number): void {
  const baseOffset = header.readBaseOffset(buffer, start)
  if (baseOffset !== 0) reject(Errors.INVALID_RECORD, `the base offset is ${baseOffset}; a producer must send 0`)
  const count = header.readRecordCount(buffer, start)
  if (count <= 0) reject(Errors.INVALID_RECORD, `the batch declares ${count} records; there must be at least 1`)
  const lastOffsetDelta = header.readLastOffsetDelta(buffer, start)
  if (count !== lastOffsetDelta + 1) {
    reject(Errors.INVALID_RECORD, `the record count is ${count}, but the last offset delta is ${lastOffsetDelta}`)
  }
}

function checkAttributes(buffer: Buffer, start: number): void {
  const attributes = header.readAttributes(buffer, start)
  if ((attributes & header.CONTROL_BIT) !== 0) reject(Errors.INVALID_RECORD, 'clients may not write control records')
  if ((attributes & header.DELETE_HORIZON_BIT) !== 0)
    reject(Errors.INVALID_RECORD, 'producers may not set a delete horizon')
  if ((attributes & header.LOG_APPEND_TIME_BIT) !== 0) {
    reject(Errors.INVALID_TIMESTAMP, 'producers may not set the timestamp type to LogAppendTime')
  }
}

function checkProducer(buffer: Buffer, start: number): void {
  const producerId = header.readProducerId(buffer, start)
  if (producerId === header.NONE) {
    if (header.isTransactional(buffer, start))
      reject(Errors.INVALID_RECORD, 'a transactional batch needs a producer id')
    return
  }
  if (!Number.isSafeInteger(producerId) || producerId < 0)
    reject(Errors.INVALID_RECORD, `producer id ${producerId} is outside −1 … 2^53 − 1`)
  const epoch = header.readProducerEpoch(buffer, start)
  const sequence = header.readBaseSequence(buffer, start)
  if (epoch < 0 || sequence < 0) {
    reject(
      Errors.INVALID_RECORD,
      `producer id ${producerId} comes with epoch ${epoch} and base sequence ${sequence}; both must be at least 0`
    )
  }
}

/** Rejects only unrepresentable timestamps; negative ones are valid. The topic's limits are checked per record. */
function checkTimestamps(buffer: Buffer, start: number): void {
  const baseTimestamp = header.readBaseTimestamp(buffer, start)
  const max = header.readMaxTimestamp(buffer, start)
  if (!Number.isSafeInteger(baseTimestamp) || !Number.isSafeInteger(max)) {
    reject(
      Errors.INVALID_TIMESTAMP,
      `base timestamp ${baseTimestamp} and maximum timestamp ${max} must be within ±(2^53 − 1)`
    )
  }
}

function checkCodec(buffer: Buffer, start: number, apiVersion: number): CodecName {
  const codec = header.readCodec(buffer, start)
  if (codec === undefined) {
    const id = header.readAttributes(buffer, start) & header.CODEC_BITS
    return reject(
      Errors.UNSUPPORTED_COMPRESSION_TYPE,
      `compression codec ${id} does not exist; the codecs are 0 (none) to 4 (zstd)`
    )
  }
  if (codec === 'zstd' && apiVersion < ZSTD_API_VERSION_MIN) {
    reject(
      Errors.UNSUPPORTED_COMPRESSION_TYPE,
      `zstd needs Produce version ${ZSTD_API_VERSION_MIN}, the request has ${apiVersion}`
    )
  }
  return codec
}

function reject(error: ErrorCode, message: string): never {
  throw new InvalidRecordError(error, message)
}
