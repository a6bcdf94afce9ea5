// Picking records from a batch.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  CODEC_NAMES,
  type CodecName,
  computeCrc,
  IndexedBatch,
  RecordBatchBuilder,
  type RecordInput,
  readCrc,
  readRecords
} from '../../src/records/index.ts'

const bytes = fc.option(fc.uint8Array().map(array => Buffer.from(array)))
const record = fc.record({
  key: bytes,
  value: bytes,
  timestamp: fc.nat(),
  headers: fc.array(fc.record({ key: fc.string(), value: bytes }), { maxLength: 2 }),
  isPicked: fc.boolean()
})

function batchOf(records: readonly RecordInput[], codec: CodecName) {
  const builder = new RecordBatchBuilder()
  for (const each of records) builder.append(each)
  return builder.build({ codec, baseOffset: 1000 })
}

test('the picked records are unchanged, in a batch with a valid CRC', async () => {
  await fc.assert(
    fc.property(fc.array(record, { minLength: 1 }), fc.constantFrom(...CODEC_NAMES), (records, codec) => {
      const batch = batchOf(records, codec)
      const picked = new IndexedBatch(batch).select(records.flatMap(({ isPicked }, at) => (isPicked ? [at] : [])))
      const expected = readRecords(batch).filter((_, at) => records[at]?.isPicked)
      expect(readRecords(picked)).toEqual(expected)
      expect(readCrc(picked, 0)).toBe(computeCrc(picked, 0, picked.length))
      expect(new IndexedBatch(picked).offsets).toEqual(expected.map(({ offset }) => offset))
    })
  )
})
