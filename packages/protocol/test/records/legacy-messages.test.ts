import { readdirSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { legacyMessage, legacyMessages } from '../../../../tests/sim/kit/legacy-messages.ts'
import {
  asRecordBatches,
  BASE_TIMESTAMP_AT,
  type BatchRecord,
  compress,
  computeCrc,
  InvalidRecordError,
  RecordBatchBuilder,
  readCrc,
  readLastOffset,
  readMaxTimestamp,
  readRecords,
  toRecordBatches,
  walkBatches
} from '../../src/records/index.ts'

/** Also checks the header of each batch. */
function read(response: Buffer, fetchOffset = 0): BatchRecord[] {
  const batches = asRecordBatches(response, fetchOffset)
  const all: BatchRecord[] = []
  walkBatches(batches, (at, sizeBytes) => {
    const batch = batches.subarray(at, at + sizeBytes)
    const records = readRecords(batch)
    expect([readCrc(batch, 0), readLastOffset(batch, 0), readMaxTimestamp(batch, 0)]).toEqual([
      computeCrc(batch, 0, sizeBytes),
      records.at(-1)?.offset,
      Math.max(...records.map(({ timestamp }) => timestamp))
    ])
    all.push(...records)
  })
  return all
}

const recordAt = (offset: number, timestamp = 1_000 - offset): BatchRecord => ({
  offset,
  timestamp,
  key: offset === 103 ? null : Buffer.from(`key-${offset}`),
  value: offset === 104 ? null : Buffer.from(`value ${offset} `.repeat(5)),
  headers: []
})

// Kafka 2.8.2's MemoryRecords wrote the offsets 100 to 107, and its compaction filter removed 100, 102 and 107.
const folder = resolve(import.meta.dirname, 'golden-legacy')
test.each(readdirSync(folder))("Kafka's %s", file => {
  const response = Buffer.from(readFileSync(resolve(folder, file), 'latin1').replaceAll(/\s/g, ''), 'hex')
  const timestamp = file.startsWith('v0') ? -1 : file.includes('append-time') ? 5_000 : undefined
  expect(read(response)).toEqual([101, 103, 104, 105, 106].map(offset => recordAt(offset, timestamp)))
})

const bytes = fc.option(fc.uint8Array({ maxLength: 20 }).map(each => Buffer.from(each)))
const entry = fc.record({
  magic: fc.nat(2),
  codec: fc.constantFrom('none', 'gzip', 'snappy', 'lz4'),
  appendTimeMs: fc.option(fc.nat(), { freq: 2 }),
  records: fc.array(
    fc.record({
      gap: fc.constantFrom(0, 0, 0, 3, 2 ** 31),
      timestamp: fc.integer({ min: -1 }),
      key: bytes,
      value: bytes
    }),
    { minLength: 1, maxLength: 4 }
  )
})

/** A log that mixes all formats, and the records that a consumer must see in it. */
const logs = fc.array(entry, { minLength: 1, maxLength: 5 }).map(entries => {
  let offset = -1
  const expected: BatchRecord[] = []
  const parts = entries.map(({ magic, codec, appendTimeMs, ...rest }) => {
    const records = rest.records.map(({ gap, ...each }) => ({ ...each, offset: (offset += gap + 1), headers: [] }))
    if (magic === 2) {
      expected.push(...records)
      return Buffer.concat(
        records.map(each => new RecordBatchBuilder().append(each).build({ baseOffset: each.offset }))
      )
    }
    expected.push(...records.map(each => ({ ...each, timestamp: magic === 0 ? -1 : (appendTimeMs ?? each.timestamp) })))
    return legacyMessages(magic, codec, records, magic === 0 ? null : appendTimeMs)
  })
  return { log: Buffer.concat(parts), parts, expected }
})

test('a log of mixed formats yields its records, and the same batches from whichever message a fetch begins', async () => {
  await fc.assert(
    fc.property(logs, ({ log, parts, expected }) => {
      expect(read(log)).toEqual(expected)
      expect(Buffer.concat(parts.map(part => asRecordBatches(part, 0)))).toEqual(asRecordBatches(log, 0))
    })
  )
})

test('a response that is cut anywhere yields a prefix of the records', async () => {
  await fc.assert(
    fc.property(logs, fc.nat(), ({ log, expected }, length) => {
      const records = read(log.subarray(0, length % log.length))
      expect(records).toEqual(expected.slice(0, Math.min(records.length, expected.length - 1)))
    })
  )
})

test('a wrapper loses its records below the fetch offset', () => {
  const records = [5, 6, 9].map(offset => recordAt(offset))
  expect(read(legacyMessages(1, 'gzip', records), 6)).toEqual(records.slice(1))
})

test('a changed byte under the CRC ends the response before its message, or is an error in the first one', async () => {
  const first = legacyMessage(1, recordAt(0))
  await fc.assert(
    fc.property(entry, fc.nat(), fc.integer({ min: 1, max: 255 }), ({ magic, codec }, position, bits) => {
      const second = legacyMessages(magic % 2, codec, [recordAt(1)])
      const at = 17 + (position % (second.length - 17))
      second.writeUInt8(second.readUInt8(at) ^ bits, at)
      expect(read(Buffer.concat([first, second, legacyMessage(1, recordAt(2))]))).toEqual([recordAt(0)])
      expect(() => read(second)).toThrow('at offset 1 cannot be read: CRC mismatch')
    })
  )
})

test('a wrapper with a valid CRC and any content yields valid batches or an InvalidRecordError', async () => {
  const edits = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 })
  await fc.assert(
    fc.property(entry, edits, fc.boolean(), ({ magic, codec }, changes, isInside) => {
      const inner = legacyMessages(magic % 2, 'none', [recordAt(1), recordAt(2)])
      const change = (target: Buffer): Buffer => {
        for (const [position, byte] of changes) target[position % target.length] = byte
        return target
      }
      const value = isInside ? compress(codec, change(inner)) : change(compress(codec, inner))
      const attributes = ['none', 'gzip', 'snappy', 'lz4'].indexOf(codec)
      let offsets: number[] = []
      try {
        offsets = read(legacyMessage(magic % 2, { ...recordAt(2), value }, attributes)).map(({ offset }) => offset)
      } catch (error) {
        if (error instanceof InvalidRecordError) return
        throw error
      }
      expect(offsets.at(-1)).toBe(2)
      expect(offsets).toEqual([...new Set(offsets)].toSorted((a, b) => a - b))
    }),
    { numRuns: 1_000 }
  )
})

test.each([
  ['no inner message', 1, Buffer.alloc(0)],
  ['inner offsets that fall', 1, legacyMessages(1, 'none', [recordAt(1), recordAt(0)])],
  ['relative offsets in v0', 0, legacyMessages(0, 'none', [recordAt(0), recordAt(1)])],
  ['an inner offset above its own', 1, legacyMessage(1, recordAt(10))],
  ['an inner message of another format', 1, legacyMessage(0, recordAt(0))],
  ['an inner wrapper', 1, legacyMessages(1, 'gzip', [recordAt(0)])]
])('a wrapper with %s is rejected', (_name, magic, inner) => {
  const wrapper = legacyMessage(magic, { ...recordAt(9), value: compress('gzip', inner) }, 1)
  expect(() => read(wrapper)).toThrow(InvalidRecordError)
})

test('timestamps beyond 2^53 stay exact', () => {
  const timestamps = [5n, 1_700_000_000_000_000_001n]
  const records = timestamps.map((timestamp, offset) => ({ ...recordAt(offset), timestamp }))
  const batches = [...toRecordBatches(legacyMessages(1, 'gzip', records), 0)]
  expect(batches.map(batch => batch.readBigInt64BE(BASE_TIMESTAMP_AT))).toEqual(timestamps)
})
