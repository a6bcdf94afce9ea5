import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { RecordCheck, type RecordRules } from '../../src/records/check-records.ts'
import { MalformedRecords, RecordCursor } from '../../src/records/record-cursor.ts'
import { anyRecords, batchOf } from './batches.ts'

const RECORDS_START = 61

interface Verdict {
  readonly malformed: string | null
  readonly maxTimestamp: number
  readonly errors: readonly { readonly index: number; readonly message: string }[]
}

/** The reference implementation: parses every record in full, without a fast path. */
function referenceCheck(
  bytes: Buffer,
  rules: RecordRules
): Omit<Verdict, 'errors'> & { readonly faults: readonly number[] } {
  const cursor = new RecordCursor(bytes, 0, bytes.length)
  const faults: number[] = []
  let maxTimestamp = -1
  try {
    for (let index = 0; index < rules.recordCount; index++) {
      cursor.index = index
      const length = cursor.varint()
      const end = cursor.at + length
      if (length < 0 || end > cursor.end) cursor.fail(`length ${length} is beyond the end of the batch`)
      cursor.byte()
      const timestamp = rules.baseTimestamp + cursor.varlong()
      if (cursor.varint() !== index) cursor.fail('its offset delta is not its position in the batch')
      const keyBytes = cursor.varint()
      cursor.skip(keyBytes, end)
      cursor.skip(cursor.varint(), end)
      cursor.skipHeaders(cursor.varint(), end)
      if (cursor.at !== end) cursor.fail('its fields do not match its declared length')
      if (keyBytes < 0 && rules.isKeyRequired) faults.push(index)
      if ((timestamp < rules.timestampMin || timestamp > rules.timestampMax) && timestamp !== -1) faults.push(index)
      maxTimestamp = Math.max(maxTimestamp, timestamp)
    }
    cursor.index = -1
    if (cursor.at !== cursor.end)
      cursor.fail(`${cursor.end - cursor.at} bytes follow the last of ${rules.recordCount} records`)
  } catch (error) {
    if (!(error instanceof MalformedRecords)) throw error
    return { malformed: error.message, maxTimestamp: 0, faults: [] }
  }
  return { malformed: null, maxTimestamp, faults }
}

function quickly(bytes: Buffer, rules: RecordRules): Verdict {
  const check = new RecordCheck(rules)
  try {
    check.run(new RecordCursor(bytes, 0, bytes.length))
  } catch (error) {
    if (!(error instanceof MalformedRecords)) throw error
    return { malformed: error.message, maxTimestamp: 0, errors: [] }
  }
  return { malformed: null, maxTimestamp: check.maxTimestamp, errors: check.errors }
}

function expectSame(bytes: Buffer, rules: RecordRules): void {
  const { faults, ...verdict } = referenceCheck(bytes, rules)
  const { errors, ...found } = quickly(bytes, rules)
  expect(found).toEqual(verdict)
  expect(errors.map(({ index }) => index)).toEqual(faults.slice(0, 100))
}

const edits = fc.array(fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 0x7f, 0x80, 0x81, 0xff))), {
  maxLength: 3
})

test('validation matches the reference implementation on any bytes', async () => {
  const around = fc.integer({ min: -50, max: 50 })
  await fc.assert(
    fc.property(anyRecords, edits, fc.boolean(), around, (records, changes, isKeyRequired, shift) => {
      const batch = batchOf(records, {})
      const baseTimestamp = Number(batch.readBigInt64BE(27))
      const bytes = Buffer.from(batch.subarray(RECORDS_START))
      for (const [at, value] of changes) bytes[at % bytes.length] = value
      const middle = baseTimestamp + shift
      const rules = { recordCount: records.length, baseTimestamp, isKeyRequired }
      expectSame(bytes, { ...rules, timestampMin: middle - 20, timestampMax: middle + 20 })
      expectSame(bytes, { ...rules, timestampMin: -Infinity, timestampMax: Infinity })
    }),
    { numRuns: 2000 }
  )
})

test('a batch may have more records than two bytes can count, and a wrong offset among them is noticed', () => {
  const bytes = Buffer.concat(
    Array.from({ length: 9000 }, (_, index) => {
      const offset = index << 1
      const delta = offset < 0x80 ? [offset] : offset < 0x4000 ? [(offset & 0x7f) | 0x80, offset >> 7] : three(offset)
      const body = [0, 0, ...delta, 1, 4, 1, 2, 0]
      return Buffer.from([body.length * 2, ...body])
    })
  )
  const rules = { recordCount: 9000, baseTimestamp: 5, isKeyRequired: false, timestampMin: 0, timestampMax: 9 }
  expect(quickly(bytes, rules)).toEqual({ malformed: null, maxTimestamp: 5, errors: [] })
  bytes[bytes.length - 6] = (bytes.at(-6) as number) ^ 1
  expectSame(bytes, rules)
  expect(quickly(bytes, rules).malformed).toContain('record 8999')
})

function three(value: number): number[] {
  return [(value & 0x7f) | 0x80, ((value >> 7) & 0x7f) | 0x80, value >> 14]
}
