// Records that are checked part by part get the same verdict as those that are checked in one go.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { checkParts } from '../../src/records/check-parts.ts'
import { RecordCheck } from '../../src/records/check-records.ts'
import { checkLargeBatch, InvalidRecordError, RECORDS_START } from '../../src/records/index.ts'
import { RecordCursor } from '../../src/records/record-cursor.ts'
import { anyRecords, batchOf, CODECS, NOW_MS, RULES, record, validate } from './batches.ts'

const LARGE = { ...RULES, decompressedBytesMax: 64 * 1024 * 1024 }
const never = () => null

const checkOf = (recordCount: number) =>
  new RecordCheck({ recordCount, baseTimestamp: 5, isKeyRequired: true, timestampMin: 0, timestampMax: NOW_MS })

async function* cut(bytes: Buffer, sizes: readonly number[]): AsyncGenerator<Buffer, void> {
  let at = 0
  for (let i = 0; at < bytes.length; i++) {
    const size = sizes[i % sizes.length] as number
    yield bytes.subarray(at, at + size)
    at += size
  }
}

/** The validation result: the errors and the largest timestamp, or that the records are malformed. */
async function verdict(check: RecordCheck, run: () => unknown): Promise<unknown> {
  try {
    await run()
  } catch (error) {
    return (error as Error).name
  }
  return [check.errors, check.errorCount, check.hasTimestampError, check.maxTimestamp]
}

test('streaming validation gives the same result for any chunk boundaries and any corruption', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 90 }), { minLength: 1, maxLength: 6 })
  const flips = fc.array(fc.record({ at: fc.nat(), value: fc.nat(255) }), { maxLength: 2 })
  const seen = new Set<string>()
  await fc.assert(
    fc.property(anyRecords, sizes, flips, async (records, parts, corruption) => {
      const bytes = batchOf(records).subarray(RECORDS_START)
      for (const { at, value } of corruption) bytes[at % bytes.length] = value
      const [whole, inParts] = [checkOf(records.length), checkOf(records.length)]
      const one = await verdict(whole, () => whole.run(new RecordCursor(bytes, 0, bytes.length)))
      const other = await verdict(inParts, () => checkParts(inParts, cut(bytes, parts), never))
      expect(other).toEqual(one)
      seen.add(typeof one)
    }),
    { numRuns: 1000 }
  )
  expect([...seen].sort()).toEqual(['object', 'string'])
})

test.each(CODECS)('a batch of %s that is large when decompressed', async codec => {
  const lines = Array.from({ length: 30 }, (_, i) => record({ value: Buffer.alloc(300_000, i), timestamp: NOW_MS + i }))
  const batch = batchOf(lines, { codec })
  const rules = { ...LARGE, maxMessageBytes: batch.length }
  const checkedMaxTimestamp = await checkLargeBatch(batch, rules, never)
  expect(checkedMaxTimestamp).toBe(NOW_MS + 29)
  // Nothing is decompressed again: the limit would not allow it.
  expect(validate(batch, { ...rules, checkedMaxTimestamp, decompressedBytesMax: 1 }).recordCount).toBe(30)
  const rejection = checkLargeBatch(batch, { ...rules, isCompacted: true, decompressedBytesMax: 5_000_000 }, never)
  if (codec === 'none') return expect(await rejection).toBe(NOW_MS + 29)
  await expect(rejection).rejects.toThrow(InvalidRecordError)
  await expect(rejection).rejects.toMatchObject({ error: { name: 'MESSAGE_TOO_LARGE' } })
})
