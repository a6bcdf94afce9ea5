import { expect, test } from 'vitest'
import { DecodeError } from '../../src/primitives/codec-error.ts'
import { ZERO_UUID } from '../../src/primitives/uuid.ts'
import { WireReader } from '../../src/primitives/wire-reader.ts'

const read = (hex: string): WireReader => new WireReader(Buffer.from(hex.replaceAll(' ', ''), 'hex'))

test('integers are big-endian two’s complement', () => {
  const reader = read('80 8000 8000 80000000 80000000 ffffffffffffffff 02 00')
  expect([reader.int8(), reader.int16(), reader.uint16(), reader.int32(), reader.uint32(), reader.int64()]).toEqual([
    -128,
    -32_768,
    32_768,
    -(2 ** 31),
    2 ** 31,
    -1
  ])
  expect([reader.boolean(), reader.boolean()]).toEqual([true, false])
  reader.finish()
})

test('strings are UTF-8 in both encodings', () => {
  expect(read('0004 f09f9a80').string()).toBe('🚀')
  expect(read('05 f09f9a80').compactString()).toBe('🚀')
  expect(read('0000').string()).toBe('')
  expect(read('01').compactString()).toBe('')
  expect(read('ffff').nullableString()).toBeNull()
  expect(read('00').compactNullableString()).toBeNull()
})

test('bytes are copied, records are a view', () => {
  const frame = Buffer.from('00000002aabb', 'hex')
  const copy = new WireReader(frame).bytes()
  const view = new WireReader(frame).records()
  frame[4] = 0
  expect(copy.toString('hex')).toBe('aabb')
  expect(view.toString('hex')).toBe('00bb')
})

test('uuids are base64url text', () => {
  expect(read('00'.repeat(16)).uuid()).toBe(ZERO_UUID)
  expect(read('fb'.repeat(16)).uuid()).toBe('-_v7-_v7-_v7-_v7-_v7-w')
})

test.each([
  ['null string', (): unknown => read('ffff').string()],
  ['null compact string', (): unknown => read('00').compactString()],
  ['string longer than the frame', (): unknown => read('0005 61').string()],
  ['broken UTF-8 too long to be repeated', (): unknown => read(`7fff ${'ff'.repeat(32_767)}`).string()],
  ['compact string above 32767 bytes', (): unknown => read(`81800261${'61'.repeat(32_768)}`).compactString()],
  ['null bytes', (): unknown => read('ffffffff').bytes()],
  ['records length 2^31 − 1', (): unknown => read('7fffffff').nullableRecords()],
  ['null records', (): unknown => read('00').compactRecords()],
  ['array count beyond the frame', (): unknown => read('00000003 0000').arrayCount(1)],
  ['array count × element size beyond the frame', (): unknown => read('00000002 00000000000000').arrayCount(4)],
  ['more tagged fields than bytes', (): unknown => read('41 0000').taggedFieldCount()],
  ['a varint of more than 32 bits', (): unknown => read('8080808010').varint()],
  ['tag size beyond the frame', (): unknown => read('01 00 05 00').skipTaggedFields()],
  ['trailing byte', (): unknown => read('00').finish()],
  ['skip beyond the end', (): unknown => read('00').skip(2)]
])('%s is rejected', (_name, run) => {
  expect(run).toThrow(DecodeError)
})

test.each([
  ['string length −2 is null', (): unknown => read('fffe').nullableString(), null],
  ['bytes length −2 is null', (): unknown => read('fffffffe').nullableBytes(), null],
  ['array count −2 is null', (): unknown => read('fffffffe').arrayCount(1), -1],
  ['broken UTF-8 is replaced', (): unknown => read('0002 c328').string(), '\ufffd('],
  ['NaN is a number', (): unknown => read('7ff8000000000000').float64(), Number.NaN],
  ['any mark that is not negative is a structure', (): unknown => read('00').structPresent(), true],
  ['a padded varint is its value', (): unknown => read('8100').unsignedVarint(), 1],
  ['a padded varlong is its value', (): unknown => read('828000').varlong(), 1]
])('as Kafka reads it: %s', (_name, run, value) => {
  expect(run()).toEqual(value)
})

test.each([
  ['repeated', '02 0100 0100'],
  ['descending', '02 0200 0100'],
  ['more than Kafka defines', `41 ${'0500'.repeat(65)}`]
])('tags may be %s', (_name, hex) => {
  const reader = read(hex)
  reader.skipTaggedFields()
  reader.finish()
})

test('the object budget is charged across arrays', () => {
  const reader = new WireReader(Buffer.alloc(64, 0x06), 0, 64, 8)
  expect(reader.compactArrayCount(1)).toBe(5)
  expect(reader.objectsLeft).toBe(3)
  expect(() => reader.compactArrayCount(1)).toThrow(/object limit/)
})

test('nothing outside start … end is read', () => {
  const frame = Buffer.from('0102030405', 'hex')
  const reader = new WireReader(frame, 1, 3)
  expect(reader.int16()).toBe(0x0203)
  expect(() => reader.int8()).toThrow(DecodeError)
  expect(() => new WireReader(frame, 2, 6)).toThrow(DecodeError)
})
