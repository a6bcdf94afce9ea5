// Tests how keys, values and headers are decoded for display.
import * as fc from 'fast-check'
import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import { expect, test } from 'vitest'
import { decodeField } from '../../src/records/decode.ts'
import type { Field } from '../../src/records/record-json.ts'

const unpackr = new Unpackr({ useRecords: false })
const packr = new Packr({ useRecords: false })

const READERS = {
  unpack: (bytes: Uint8Array): unknown => unpackr.unpack(bytes),
  withSchema: (id: number, bytes: Uint8Array) => (id === 8 ? JSON.stringify([...bytes]) : null)
}

function decode(bytes: Uint8Array | string, bytesMax = 1000): Partial<Field> | null {
  return decodeField(Buffer.from(bytes), bytesMax, READERS)
}

function int64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeBigInt64BE(value)
  return bytes
}

function double(value: number): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeDoubleBE(value)
  return bytes
}

const AVRO = Buffer.from([0, 0, 0, 0, 7, 2, 1, 2, 3, 4])

test.each([
  ['text', 'grüße\n<b>', 'text', 'grüße\n<b>'],
  ['nothing', '', 'text', ''],
  ['JSON', ' {"a":1}', 'json', ' {"a":1}'],
  ['an int', Buffer.from([0, 0, 1, 0]), 'number', '256'],
  ['a long', int64(42n), 'number', '42'],
  ['a double', double(2.5), 'number', '2.5'],
  ['a long beyond 2^53', int64(9_007_199_254_740_993n), 'number', '9007199254740993'],
  ['an id with a time in it', int64(1_789_012_345_678_901_234n), 'number', '1789012345678901234'],
  ['the smallest long', int64(-(2n ** 63n)), 'number', '-9223372036854775808'],
  ['MessagePack', packr.pack({ id: 7, tags: ['a', null] }), 'msgpack', '{"id":7,"tags":["a",null]}'],
  [
    'JSON with the id of a schema',
    Buffer.concat([Buffer.from([0, 0, 0, 0, 7]), Buffer.from('{"a":1}')]),
    'json',
    '{"a":1}'
  ],
  ['anything else', AVRO, 'binary', '00 00 00 00 07 02 01 02 03 04']
])('%s', (_, bytes, kind, text) => {
  expect(decode(bytes)).toMatchObject({ kind, text, isCut: false })
})

test('reports the schema id in the bytes', () => {
  expect(decode(AVRO)?.schema).toBe(7)
})

test('data with a schema that is known, also when it looks like a number', () => {
  const bytes = Buffer.from([0, 0, 0, 0, 8, 1, 2, 3])
  expect(decode(bytes)).toMatchObject({ kind: 'json', text: '[1,2,3]', schema: 8 })
})

test('null is null', () => {
  expect(decodeField(null, 10, READERS)).toBeNull()
})

test('decodes any bytes, and truncates long text at a character boundary', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), bytes => {
      expect(decode(bytes)).toMatchObject({ bytes: bytes.length })
    })
  )
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom('a', 'ü', '€', '😀'), maxLength: 40 }), text => {
      const field = decode(text, 10)
      expect(field?.kind).toBe('text')
      expect(text.startsWith(field?.text ?? 'x')).toBe(true)
      expect(field?.isCut).toBe(Buffer.byteLength(text) > 10)
    })
  )
})
