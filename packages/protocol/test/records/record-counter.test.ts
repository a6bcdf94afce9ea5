import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { countRecords, RecordCounter } from '../../src/records/index.ts'
import { batchOf, goodBatch, record } from './batches.ts'

const all = Buffer.concat([
  goodBatch(),
  batchOf([record()], { codec: 'zstd' }),
  batchOf([record(), record()]),
  goodBatch()
])

test('the record count does not depend on chunk boundaries', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 0, max: 200 })), sizes => {
      const counter = new RecordCounter()
      let count = 0
      let at = 0
      for (const size of [...sizes, all.length]) {
        count += counter.add(all.subarray(at, at + size))
        at += size
      }
      expect(count).toBe(countRecords(all))
    })
  )
})
