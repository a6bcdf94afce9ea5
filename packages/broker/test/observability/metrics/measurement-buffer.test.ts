import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { MeasurementBuffer } from '../../../src/observability/metrics/requests.ts'

test('each row is counted once and in order, however many are added between two flushes', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(700), { maxLength: 5 }), lengths => {
      const counted: number[][] = []
      const rows = new MeasurementBuffer(2, (numbers, at) => counted.push([...numbers.subarray(at, at + 2)]))
      const added: number[][] = []
      for (const length of lengths) {
        for (let i = 0; i < length; i++) {
          const row = [added.length, -added.length - 1]
          rows.numbers.set(row, rows.next())
          added.push(row)
        }
        rows.flush()
        expect(counted).toEqual(added)
      }
    }),
    { numRuns: 30 }
  )
})
