import { RecordBatchBuilder, readLastOffset, readRecords, walkBatches } from '@streambus/protocol/records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { slicesOf } from '../../src/topic/append-slices.ts'

test('slices continue each other from any offset, and have each missing record once', async () => {
  const gaps = fc.array(fc.constantFrom(0, 0, 3, 2 ** 35), { minLength: 1 })
  const property = fc.property(gaps, fc.nat(), fc.nat(), async (gapSizes, resumeAt, splitAt) => {
    let endOffset = 0
    const offsets = gapSizes.map(gap => (endOffset += gap + 1) - 1)
    const builder = new RecordBatchBuilder().append({ key: null, value: null, timestamp: 0 })
    const batches = offsets.map(baseOffset => Buffer.from(builder.build({ baseOffset })))
    // The tiers of a log overlap.
    async function* read(): AsyncGenerator<Buffer> {
      yield Buffer.concat(batches.slice(0, (splitAt % batches.length) + 2))
      yield Buffer.concat(batches.slice(splitAt % batches.length))
    }
    const fromOffset = offsets[resumeAt % (offsets.length + 1)] ?? 0
    const sentOffsets: number[] = []
    let logEnd = fromOffset
    for await (const { expectedOffset, batches: bytes } of slicesOf(
      { startOffset: 0, endOffset, bytes: 0, read },
      fromOffset
    )) {
      expect(expectedOffset).toBe(logEnd)
      walkBatches(bytes, (position, sizeBytes) => {
        sentOffsets.push(...readRecords(bytes.subarray(position, position + sizeBytes)).map(({ offset }) => offset))
        logEnd = readLastOffset(bytes, position) + 1
      })
      expect(logEnd - expectedOffset).toBeLessThanOrEqual(2 ** 31)
    }
    expect([logEnd, sentOffsets]).toEqual([endOffset, offsets.filter(offset => offset >= fromOffset)])
  })
  await fc.assert(property)
})
