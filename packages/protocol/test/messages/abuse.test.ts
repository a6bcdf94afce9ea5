import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { apis, DecodeError, decodeRequestHeader, OBJECTS_MAX, WireReader, WireWriter } from '../../src/index.ts'
import { arbitraryStruct } from '../support/arbitrary-message.ts'
import { type AnyTable, shapes } from '../support/tables.ts'

/** Hex that is spaced out by field. */
const fromHex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')

/** A few valid messages of this shape, the same in every run. */
async function samples(table: AnyTable, version: number, count: number): Promise<Buffer[]> {
  return (await fc.sample(arbitraryStruct(table.fields, version), { numRuns: count, seed: 7 })).map(value => {
    const writer = new WireWriter()
    table.encode(writer, value, version)
    return Buffer.concat(writer.chunks())
  })
}

/** Decodes to the last byte; true when that worked. Anything but a DecodeError escapes. */
function accepts(table: AnyTable, version: number, bytes: Buffer): boolean {
  const reader = new WireReader(bytes)
  // This runs hundreds of thousands of times, where stack traces and a passing `expect` cost more than the decoding.
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 0
  try {
    table.decode(reader, version)
    reader.finish()
    return true
  } catch (error) {
    if (error instanceof DecodeError) return false
    throw error
  } finally {
    Error.stackTraceLimit = stackTraceLimit
    assert.ok(reader.objectsLeft >= OBJECTS_MAX - bytes.length, 'more objects were created than there are bytes')
  }
}

// Oversized counts, lengths and varints, in both encodings.
const OVERSIZED_LENGTHS = [
  '7fffffff',
  'fffffffe',
  'ffffffff',
  '80000000',
  '7fff',
  'fffe',
  'ffffffff07',
  'ffffffff0f',
  '8000',
  '808080808000',
  '41'
]
const lies = OVERSIZED_LENGTHS.map(lie => Buffer.from(lie, 'hex'))

describe.each(shapes)('%s v%i', (_name, version, table) => {
  test('is rejected when truncated at any byte, or followed by a trailing byte', async () => {
    for (const bytes of await samples(table, version, 3)) {
      expect(accepts(table, version, bytes)).toBe(true)
      // Long messages are mostly records and text, where all truncations behave alike.
      const step = Math.max(1, Math.floor(bytes.length / 200))
      for (let end = 0; end < bytes.length; end += step)
        assert.equal(accepts(table, version, bytes.subarray(0, end)), false)
      expect(accepts(table, version, Buffer.concat([bytes, Buffer.alloc(1)]))).toBe(false)
    }
  })

  test('survives false lengths and counts at any byte', async () => {
    for (const bytes of await samples(table, version, 2)) {
      const step = Math.max(1, Math.floor(bytes.length / 60))
      for (let at = 0; at < bytes.length; at += step) {
        for (const lie of lies) {
          const corrupted = Buffer.from(bytes)
          lie.copy(corrupted, at)
          accepts(table, version, corrupted)
        }
      }
    }
  })

  test('survives noise', async () => {
    const noise = fc.oneof(
      fc.uint8Array({ maxLength: 200 }),
      fc.array(fc.constantFrom(0, 1, 2, 3, 255), { maxLength: 200 }).map(bytes => Uint8Array.from(bytes))
    )
    await fc.assert(
      fc.property(noise, bytes => {
        accepts(table, version, Buffer.from(bytes))
      }),
      { numRuns: 25 }
    )
  })
})

/** The bytes that `decode` reads before it rejects the frame. */
function bytesUntilRejection(frame: Buffer, decode: (reader: WireReader) => unknown): number {
  const reader = new WireReader(frame)
  expect(() => decode(reader)).toThrow(DecodeError)
  return reader.offset
}

function unsignedVarint(value: number): Buffer {
  const writer = new WireWriter()
  writer.unsignedVarint(value)
  return Buffer.concat(writer.chunks())
}

test('20 million tagged fields in a header are rejected at the count (CVE-2026-111115)', () => {
  const fields = Buffer.alloc(40_000_000)
  const header = Buffer.from('0003000900000001ffff', 'hex')
  const frame = Buffer.concat([header, unsignedVarint(20_000_000), fields])
  expect(bytesUntilRejection(frame, decodeRequestHeader)).toBe(frame.length - fields.length)
})

test('a count that the bytes allow is rejected beyond the object budget (CVE-2026-111108)', () => {
  const count = OBJECTS_MAX + 1
  const frame = Buffer.alloc(4 + count * 2)
  frame.writeInt32BE(count)
  expect(bytesUntilRejection(frame, reader => apis.metadata.request.decode(reader, 1))).toBe(4)
  frame.writeInt32BE(OBJECTS_MAX)
  expect(apis.metadata.request.decode(new WireReader(frame), 1).topics).toHaveLength(OBJECTS_MAX)
})

test('nested arrays share one budget', () => {
  // 1,000 topics of 1,000 partitions each: every count is small, their sum is not.
  const topic = Buffer.concat([Buffer.from('0000', 'hex'), Buffer.from('000003e8', 'hex'), Buffer.alloc(1000 * 16)])
  const frame = Buffer.concat([
    fromHex('ffffffff 00000000 00000000 7fffffff 00 000003e8'),
    ...Array.from({ length: 1000 }, () => topic)
  ])
  expect(() => apis.fetch.request.decode(new WireReader(frame), 4)).toThrow(/object limit/)
})

test('no memory is allocated for the declared length of a string or record set', () => {
  const before = process.memoryUsage().arrayBuffers
  const produce = Buffer.from('ffff 0001 00000000 00000001 0000 00000001 00000000 7fffffff', 'hex')
  for (let round = 0; round < 1000; round++) {
    expect(() => apis.produce.request.decode(new WireReader(produce), 3)).toThrow(DecodeError)
  }
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(16 << 20)
})

test('an offset or timestamp at the end of the 64-bit range is clamped', () => {
  const request = fromHex('ffffffff 00000001 0001 74 00000001 00000000 7fffffffffffffff')
  const decoded = apis.listOffsets.request.decode(new WireReader(request), 1)
  expect(decoded.topics[0]?.partitions[0]?.timestamp).toBe(Number.MAX_SAFE_INTEGER)
})
