// Builds and checks Kafka record batches without using the broker's own code.
import { crc32c } from '@streambus/base'

// The layout of a record batch with magic 2, duplicated here so that the checks are independent of the broker.
const HEADER_BYTES = 61
const LENGTH_AT = 8
const MAGIC_AT = 16
const CRC_AT = 17
const CHECKED_AT = 21
const COUNT_AT = 57

export interface BatchShape {
  readonly recordBytes: number
  readonly recordCount: number
}

/** As many records of `recordBytes` as fit `batchBytes`, at least one. */
export function batchShape(recordBytes: number, batchBytes: number): BatchShape {
  return { recordBytes, recordCount: Math.max(1, Math.floor(batchBytes / recordBytes)) }
}

/** Builds an uncompressed batch with base offset 0, no keys, and incompressible values generated from `seed`. */
export function buildBatch(shape: BatchShape, seed: number): Buffer {
  const { recordBytes, recordCount } = shape
  const values = seededBytes(recordBytes * recordCount, seed)
  const out = Buffer.alloc(HEADER_BYTES + recordCount * (recordBytes + 20))
  let at = HEADER_BYTES
  for (let i = 0; i < recordCount; i++) {
    const deltas = [0, varint(0), varint(i), varint(-1), varint(recordBytes)].flat()
    const length = varint(deltas.length + recordBytes + 1)
    for (const byte of length) out[at++] = byte
    for (const byte of deltas) out[at++] = byte
    at += values.copy(out, at, i * recordBytes, (i + 1) * recordBytes)
    out[at++] = 0 // no headers
  }
  const timestampMs = Math.floor(performance.timeOrigin) // constant, so that a rebuilt batch is identical
  out.writeInt32BE(at - LENGTH_AT - 4, LENGTH_AT)
  out.writeInt8(2, MAGIC_AT)
  out.writeInt32BE(recordCount - 1, 23)
  out.writeBigInt64BE(BigInt(timestampMs), 27)
  out.writeBigInt64BE(BigInt(timestampMs), 35)
  out.fill(0xff, 43, COUNT_AT) // no producer id, epoch or sequence
  out.writeInt32BE(recordCount, COUNT_AT)
  out.writeUInt32BE(crc32c(out.subarray(CHECKED_AT, at)), CRC_AT)
  return out.subarray(0, at)
}

export interface BatchInfo {
  readonly baseOffset: number
  readonly recordCount: number
  readonly crc: number
  /** The size of the whole batch, including its header. */
  readonly bytes: number
}

/** Verifies the CRC of each batch and returns the batch count. Ignores a truncated last batch, as clients do. */
export function walkBatches(records: Buffer, onBatch: (batch: BatchInfo) => void): number {
  let at = 0
  let count = 0
  while (at + HEADER_BYTES <= records.length) {
    const bytes = records.readInt32BE(at + LENGTH_AT) + LENGTH_AT + 4
    if (records[at + MAGIC_AT] !== 2 || bytes < HEADER_BYTES)
      throw new Error(`no record batch at byte ${at} of the answer`)
    if (at + bytes > records.length) break
    const crc = records.readUInt32BE(at + CRC_AT)
    const actual = crc32c(records.subarray(at + CHECKED_AT, at + bytes))
    if (actual !== crc) throw new Error(`batch at byte ${at} has checksum ${actual}, its header says ${crc}`)
    const baseOffset = Number(records.readBigInt64BE(at))
    onBatch({ baseOffset, recordCount: records.readInt32BE(at + COUNT_AT), crc, bytes })
    at += bytes
    count++
  }
  return count
}

export function batchCrc(batch: Buffer): number {
  return batch.readUInt32BE(CRC_AT)
}

export function stampBaseOffset(batch: Buffer, baseOffset: number): void {
  batch.writeBigInt64BE(BigInt(baseOffset), 0)
}

function varint(value: number): number[] {
  let rest = ((value << 1) ^ (value >> 31)) >>> 0
  const out: number[] = []
  for (; rest > 0x7f; rest >>>= 7) out.push((rest & 0x7f) | 0x80)
  out.push(rest)
  return out
}

/** xorshift32: the same bytes for the same seed on every machine. */
export function seededBytes(bytes: number, seed: number): Buffer {
  const words = new Uint32Array(Math.ceil(bytes / 4))
  let state = (seed * 2654435761 + 1) >>> 0 || 1
  for (let i = 0; i < words.length; i++) {
    state ^= state << 13
    state ^= state >>> 17
    state = (state ^ (state << 5)) >>> 0
    words[i] = state
  }
  return Buffer.from(words.buffer, 0, bytes)
}

/** Folds `value` into a hash of the work done. */
export function mixHash(hash: number, value: number): number {
  return (Math.imul(hash, 31) + value) | 0
}
