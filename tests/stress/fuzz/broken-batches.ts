// Generates invalid record batches that the broker must reject.
import zlib from 'node:zlib'
import { CODEC_NAMES, codecId, PREFIX_BYTES, RecordBatchBuilder, recomputeCrc } from '@streambus/protocol/records'
import { SeededPrng } from '@streambus/testkit'

// Byte positions in a record batch, magic 2.
const LENGTH_AT = 8
const MAGIC_AT = 16
const CRC_AT = 17
const ATTRIBUTES_AT = 21
const LAST_OFFSET_DELTA_AT = 23
const RECORD_COUNT_AT = 57
const RECORDS_AT = 61

type Corruption = (batch: Buffer, prng: SeededPrng) => Buffer

/** Each function makes a valid batch invalid. */
const CORRUPTIONS: readonly Corruption[] = [
  (batch, prng) => withField(batch, CRC_AT, prng.u32()),
  (batch, prng) => batch.subarray(0, prng.below(batch.length)),
  (batch, prng) => withField(batch, LENGTH_AT, prng.pick([-1, 0, 48, 2 ** 31 - 1, batch.length])),
  (batch, prng) => withField(batch, MAGIC_AT, (prng.pick([0, 1, 3, 127, 255]) << 24) >>> 0, 1),
  (batch, prng) => withValidCrc(withField(batch, RECORD_COUNT_AT, prng.pick([-1, 0, 4, 1000, 2 ** 31 - 1]))),
  (batch, prng) => withValidCrc(withField(batch, LAST_OFFSET_DELTA_AT, prng.pick([-1, 0, 7, 2 ** 31 - 1]))),
  // An unknown codec, a transactional batch without a transaction, a control batch from a client.
  (batch, prng) =>
    withValidCrc(withField(batch, ATTRIBUTES_AT, (prng.pick([5, 6, 7, 0x10, 0x20, 0x30]) << 16) >>> 0, 2)),
  // Wrong record lengths.
  (batch, prng) =>
    withValidCrc(withField(batch, RECORDS_AT, prng.pick([0xffffffff, 0xfeffff0f, 0x80808080, 0x01000000]))),
  // Compressed garbage, and a bomb: a few KiB that would become 64 MiB.
  (batch, prng) => compressed(batch, prng, Buffer.from(prng.bytes(200))),
  (batch, prng) => compressed(batch, prng, zlib.gzipSync(Buffer.alloc(64 << 20)), 'gzip')
]
/** The decompression bomb is rare, because it is slow for both the test and the broker. */
const BOMB_SHARE = 0.01

/** Bytes for a `records` field that no broker may append, unless `isGoodBatch` says otherwise. */
export function brokenRecords(prng: SeededPrng): Buffer {
  if (prng.chance(0.1)) return Buffer.from(prng.bytes(prng.below(200)))
  const count = CORRUPTIONS.length - (prng.chance(BOMB_SHARE) ? 0 : 1)
  const broken = (CORRUPTIONS[prng.below(count)] as Corruption)(goodBatch(prng), prng)
  // One invalid batch causes all batches in the field to be rejected.
  return prng.chance(0.1) ? Buffer.concat([goodBatch(prng), broken]) : broken
}

export function goodBatch(prng: SeededPrng): Buffer {
  const builder = new RecordBatchBuilder()
  for (let index = 0; index < 3; index++) {
    builder.append({ timestamp: 1_700_000_000_000 + index, key: null, value: Buffer.from(prng.bytes(20)), headers: [] })
  }
  return builder.build()
}

const TEMPLATE = goodBatch(new SeededPrng(0))

/**
 * Whether the bytes are a result of `goodBatch` after all. A mutation of the frame can undo a corruption, and a broker
 * ignores bytes after a batch that are too few to begin another one.
 */
export function isGoodBatch(records: Buffer): boolean {
  const batch = records.subarray(0, TEMPLATE.length)
  const isIntact = (from: number, until: number): boolean => batch.compare(TEMPLATE, from, until, from, until) === 0
  return (
    records.length >= TEMPLATE.length &&
    records.length < TEMPLATE.length + PREFIX_BYTES &&
    isIntact(LENGTH_AT, PREFIX_BYTES) &&
    isIntact(MAGIC_AT, CRC_AT) &&
    isIntact(ATTRIBUTES_AT, RECORDS_AT + 4) &&
    withValidCrc(Buffer.from(batch)).equals(batch)
  )
}

function withField(batch: Buffer, at: number, value: number, bytes = 4): Buffer {
  const copy = Buffer.from(batch)
  const raw = Buffer.alloc(4)
  raw.writeUInt32BE(value >>> 0)
  raw.copy(copy, at, 0, bytes)
  return copy
}

function withValidCrc(batch: Buffer): Buffer {
  recomputeCrc(batch, 0, batch.length)
  return batch
}

function compressed(batch: Buffer, prng: SeededPrng, content: Buffer, codec = prng.pick(CODEC_NAMES.slice(1))): Buffer {
  const whole = Buffer.concat([batch.subarray(0, RECORDS_AT), content])
  whole.writeInt32BE(whole.length - 12, LENGTH_AT)
  whole.writeInt16BE(codecId(codec), ATTRIBUTES_AT)
  return withValidCrc(whole)
}
