// Rebuilds a batch with only the records that compaction keeps.
import {
  ATTRIBUTES_AT,
  BASE_TIMESTAMP_AT,
  CODEC_BITS,
  compress,
  DELETE_HORIZON_BIT,
  HEADER_BYTES,
  LENGTH_AT,
  MAX_TIMESTAMP_AT,
  NONE,
  PREFIX_BYTES,
  RECORD_COUNT_AT,
  readAttributes,
  readBaseTimestamp,
  readCodec,
  readMaxTimestamp,
  recomputeCrc,
  writeInt64
} from '@streambus/protocol/records'
import type { BatchFilter } from './batch-filter.ts'
import type { BatchReader } from './batch-reader.ts'

/** How much a rewritten record can grow: ten bytes for the timestamp delta, and four for the length prefix. */
const RECORD_GROWTH_BYTES_MAX = 14

/**
 * Rebuilds the reader's batch with only the records that the filter keeps. The compression codec, producer, sequence
 * and all offsets are preserved, so removed records leave offset gaps. A new delete horizon replaces the base timestamp
 * (KIP-534), as does the first record's timestamp if the horizon is removed. The timestamp deltas are then adjusted.
 * Otherwise the records are copied unchanged.
 */
export function rebuildBatch(reader: BatchReader, filter: BatchFilter): Buffer {
  const { bytes, at, batch } = reader
  const { record, newHorizonMs, isHorizonChanged } = filter
  const baseTimestamp = newHorizonMs < 0 ? filter.firstTimestamp : newHorizonMs
  const shiftMs = readBaseTimestamp(bytes, at) - baseTimestamp
  const recordBuffer = Buffer.allocUnsafe(
    record.records.length + (isHorizonChanged ? filter.retainedCount * RECORD_GROWTH_BYTES_MAX : 0)
  )
  let position = 0
  record.rewind(filter.recordCount)
  for (let i = 0; record.next(); i++) {
    if (filter.retainFlags[i] !== 1) continue
    if (isHorizonChanged) position = writeShifted(recordBuffer, position, record, shiftMs)
    else position += record.records.copy(recordBuffer, position, record.start, record.end)
  }
  const records = compress(readCodec(bytes, at) ?? 'none', recordBuffer.subarray(0, position))
  const result = Buffer.allocUnsafe(HEADER_BYTES + records.length)
  bytes.copy(result, 0, at, at + HEADER_BYTES)
  records.copy(result, HEADER_BYTES)
  result.writeInt32BE(result.length - PREFIX_BYTES, LENGTH_AT)
  if (isHorizonChanged) {
    const horizonBit = newHorizonMs < 0 ? 0 : DELETE_HORIZON_BIT
    result.writeInt16BE((readAttributes(bytes, at) & ~DELETE_HORIZON_BIT) | horizonBit, ATTRIBUTES_AT)
    writeInt64(result, BASE_TIMESTAMP_AT, baseTimestamp)
  }
  writeInt64(result, MAX_TIMESTAMP_AT, batch.isLogAppendTime ? batch.maxTimestamp : filter.maxTimestamp)
  result.writeInt32BE(filter.retainedCount, RECORD_COUNT_AT)
  recomputeCrc(result, 0, result.length)
  return result
}

/** Returns the current batch without its records. The header keeps its offsets, producer, sequence and epoch. */
export function emptyBatch({ bytes, at }: BatchReader): Buffer {
  const result = Buffer.from(bytes.subarray(at, at + HEADER_BYTES))
  result.writeInt32BE(HEADER_BYTES - PREFIX_BYTES, LENGTH_AT)
  result.writeInt16BE(readAttributes(bytes, at) & ~(CODEC_BITS | DELETE_HORIZON_BIT), ATTRIBUTES_AT)
  writeInt64(result, BASE_TIMESTAMP_AT, NONE)
  writeInt64(result, MAX_TIMESTAMP_AT, readMaxTimestamp(bytes, at))
  result.writeInt32BE(0, RECORD_COUNT_AT)
  recomputeCrc(result, 0, result.length)
  return result
}

/** Writes the current record with `shiftMs` added to its timestamp delta. Returns the end position in `target`. */
function writeShifted(target: Buffer, at: number, record: BatchFilter['record'], shiftMs: number): number {
  const zigZag = zigZagOf(record.timestampDelta + shiftMs)
  const bodyBytes = 1 + varintBytes(zigZag) + record.end - record.offsetDeltaAt
  let position = writeVarint(target, at, bodyBytes * 2)
  target[position++] = attributesOf(record)
  position = writeVarint(target, position, zigZag)
  return position + record.records.copy(target, position, record.offsetDeltaAt, record.end)
}

/** Returns the record's attributes byte, which follows its length. */
function attributesOf({ records, start }: BatchFilter['record']): number {
  let position = start
  while ((records[position] as number) >= 0x80) position++
  return records[position + 1] as number
}

/** Zigzag-encodes a value. The result is exact for magnitudes below 2^52, and for all non-negative values. */
function zigZagOf(value: number): number {
  return value >= 0 ? value * 2 : -value * 2 - 1
}

function varintBytes(value: number): number {
  let bytes = 1
  for (let remainder = value; remainder >= 128; remainder = Math.floor(remainder / 128)) bytes++
  return bytes
}

function writeVarint(target: Buffer, at: number, value: number): number {
  let remainder = value
  let position = at
  for (; remainder >= 128; remainder = Math.floor(remainder / 128)) target[position++] = (remainder % 128) | 0x80
  target[position++] = remainder
  return position
}
