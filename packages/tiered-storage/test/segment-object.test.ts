import { crc32c } from '@streambus/base'
import { type BatchOptions, buildEndMarker, RecordBatchBuilder, stampOffsetAndEpoch } from '@streambus/protocol/records'
import { SeededPrng } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { parseSegmentIndex, SegmentObjectBuilder, StoreError, verifySegmentObject } from '../src/index.ts'

const PARTITION = { topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', index: 3 }
const CORRUPT = expect.objectContaining({ kind: 'corrupt' })
const ABORTED = [{ producerId: 7, firstOffset: 12, lastOffset: 14 }]

/** Two records, whose timestamps are their offsets. */
function batch(baseOffset: number, options: BatchOptions = {}, valueBytes = 1): Buffer {
  const builder = new RecordBatchBuilder()
  for (const timestamp of [baseOffset, baseOffset + 1])
    builder.append({ key: null, value: Buffer.alloc(valueBytes), timestamp })
  return builder.build({ baseOffset, leaderEpoch: 1, ...options })
}

function sample(valueBytes = 1) {
  const producer = { producerId: 7, producerEpoch: 0 }
  const marker = buildEndMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: 14 })
  stampOffsetAndEpoch(marker, 0, 14, 1)
  const builder = new SegmentObjectBuilder(PARTITION, 11)
  builder.add(batch(10, {}, valueBytes))
  const aborted = batch(12, { ...producer, baseSequence: 0, isTransactional: true }, valueBytes)
  builder.add(Buffer.concat([aborted, marker, batch(20, { leaderEpoch: 4 }, valueBytes)]))
  const { parts, summary } = builder.finish(ABORTED)
  return { bytes: Buffer.concat(parts), summary }
}

test('the index describes chunks, epochs and aborted records, across a gap', () => {
  const { bytes, summary } = sample(200_000)
  verifySegmentObject(bytes, PARTITION, summary)
  expect(summary).toMatchObject({ baseOffset: 11, endOffset: 22, maxTimestampMs: 21, lastEpoch: 4 })
  expect(parseSegmentIndex(bytes.subarray(summary.sizeBytes), PARTITION, summary)).toMatchObject({
    chunks: [
      { baseOffset: 11, endOffset: 15, firstTimestampMs: 10, maxTimestampMs: 14, records: 4, abortedRecords: 2 },
      { baseOffset: 15, endOffset: 22, firstTimestampMs: 20, maxTimestampMs: 21, records: 2, abortedRecords: 0 }
    ],
    epochs: [
      { epoch: 1, startOffset: 11 },
      { epoch: 4, startOffset: 15 }
    ],
    aborted: ABORTED
  })
})

test('every flipped bit and every truncation is detected, also outside the CRCs of the batches', () => {
  const { bytes, summary } = sample()
  for (let at = 0; at < bytes.length; at++) {
    const flipped = Buffer.from(bytes)
    flipped.writeUInt8(bytes.readUInt8(at) ^ (1 << (at % 8)), at)
    for (const corrupted of [flipped, bytes.subarray(0, at)])
      expect(() => verifySegmentObject(corrupted, PARTITION, summary)).toThrow(CORRUPT)
  }
})

test('an intact object of another partition or offset is rejected', () => {
  const { bytes, summary } = sample()
  for (const other of [{ index: 4 }, { topicId: 'AAAAAAAAAAAAAAAAAAAAAg' }])
    expect(() => verifySegmentObject(bytes, { ...PARTITION, ...other }, summary)).toThrow(/another segment/)
  expect(() => verifySegmentObject(bytes, PARTITION, { ...summary, baseOffset: 10 })).toThrow(/another segment/)
  expect(() => verifySegmentObject(bytes, PARTITION, { ...summary, endOffset: 23 })).toThrow(CORRUPT)
})

test('a fuzzed index with a valid CRC is rejected, or its chunks cover the segment', () => {
  const { bytes, summary } = sample(200_000)
  const prng = new SeededPrng(1)
  const values = [-1, 0, 1, 2, 0.5, 2 ** 32, 2 ** 60, Number.NaN, Number.POSITIVE_INFINITY]
  const outcomes = new Set<unknown>()
  for (let round = 0; round < 3_000; round++) {
    const index = Buffer.from(bytes.subarray(summary.sizeBytes))
    const crcAt = index.length - 4
    for (let count = 1 + (prng.u32() % 3); count > 0; count--)
      index.writeDoubleBE(values[prng.u32() % values.length] as number, 8 * (prng.u32() % (crcAt / 8)))
    index.writeUInt32BE(crc32c(index.subarray(0, crcAt)), crcAt)
    try {
      const { chunks } = parseSegmentIndex(index, PARTITION, summary)
      outcomes.add(chunks.reduce((sum, chunk) => sum + chunk.sizeBytes, 0))
    } catch (error) {
      outcomes.add(error instanceof StoreError ? error.kind : error)
    }
  }
  expect(outcomes).toEqual(new Set([summary.sizeBytes, 'corrupt']))
})

test.for([
  ['CRC mismatch', batch(2).fill(9, 62, 63)],
  ['out of order', batch(1)],
  ['incomplete', batch(2).subarray(0, 65)]
] as const)('the builder rejects a batch: %s', ([problem, bytes]) => {
  const builder = new SegmentObjectBuilder(PARTITION, 0)
  builder.add(batch(0))
  expect(() => builder.add(bytes)).toThrow(problem)
})
