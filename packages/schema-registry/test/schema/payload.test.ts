import avsc, { type Schema, type Type } from 'avsc'
import * as fc from 'fast-check'
import protobuf from 'protobufjs'
import { describe, expect, test } from 'vitest'
import { avroFormat } from '../../src/schema/avro/format.ts'
import { jsonFormat } from '../../src/schema/json/format.ts'
import type { SchemaFormat } from '../../src/schema/parsed-schema.ts'
import { PayloadProblem } from '../../src/schema/payload-reader.ts'
import { protobufFormat } from '../../src/schema/protobuf/format.ts'
import { avroPair } from './avro/pairs.ts'

/** Null if the payload is valid. */
function problemOf(format: SchemaFormat, schema: unknown, bytes: Uint8Array, references = {}): string | null {
  const text = typeof schema === 'string' ? schema : JSON.stringify(schema)
  try {
    format.parse(text, new Map(Object.entries(references)), true).checkPayload(bytes)
    return null
  } catch (error) {
    if (error instanceof PayloadProblem) return error.message
    throw error
  }
}

describe('Avro', () => {
  test('avsc payloads are valid, and avsc decodes every corrupted payload that is still valid', async () => {
    const corruption = fc.record({ cut: fc.nat(3), at: fc.nat(), to: fc.nat(255), isChanged: fc.boolean() })
    let rejectedCount = 0
    await fc.assert(
      fc.property(avroPair, corruption, ({ reader }, { cut, at, to, isChanged }) => {
        const type = avsc.Type.forSchema(JSON.parse(reader) as Schema, { wrapUnions: true })
        const whole = sampleOf(type)
        if (whole === null) return
        expect(problemOf(avroFormat, reader, whole)).toBeNull()
        const corrupted = Buffer.from(whole.subarray(0, Math.max(whole.length - cut, 0)))
        if (isChanged && corrupted.length > 0) corrupted[at % corrupted.length] = to
        if (problemOf(avroFormat, reader, corrupted) === null)
          expect(avscDecodeError(type, corrupted), corrupted.toString('hex')).toBeNull()
        else rejectedCount++
      }),
      { numRuns: 1000 }
    )
    expect(rejectedCount).toBeGreaterThan(100)
  })

  test('avsc payloads can be shown as JSON, with every digit', () => {
    const schema: Schema = {
      type: 'record',
      name: 'Order',
      fields: [
        { name: 'id', type: 'long' },
        { name: 'paid', type: 'boolean' },
        { name: 'total', type: 'double' },
        { name: 'share', type: 'float' },
        { name: 'state', type: { type: 'enum', name: 'State', symbols: ['OPEN', 'DONE'] } },
        { name: 'note', type: ['null', 'string'] },
        { name: 'lines', type: { type: 'array', items: { type: 'map', values: 'int' } } },
        { name: 'hash', type: { type: 'fixed', name: 'Hash', size: 2 } }
      ]
    }
    const order = { id: 42, paid: true, total: 9.99, share: 0.1, state: 'DONE', lines: [{ 'a"b': -1 }, {}] }
    const bytes = avsc.Type.forSchema(schema).toBuffer({ ...order, note: 'grüße', hash: Buffer.from([1, 255]) })
    const parsed = avroFormat.parse(JSON.stringify(schema), new Map(), true)
    expect(JSON.parse(parsed.jsonOf?.(bytes) ?? '')).toEqual({ ...order, note: 'grüße', hash: '01ff' })
    const long = avroFormat.parse('"long"', new Map(), true)
    expect(long.jsonOf?.(Buffer.from('feffffffffffffffff01', 'hex'))).toBe('9223372036854775807')
    expect(() => parsed.jsonOf?.(bytes.subarray(1))).toThrow(PayloadProblem)
  })

  test('a huge array of zero-byte items is validated quickly', () => {
    const many = Buffer.from([0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f, 0])
    expect(problemOf(avroFormat, { type: 'array', items: 'null' }, many)).toBeNull()
  })
})

/** Null for a recursive type for which avsc cannot generate a finite value. */
function sampleOf(type: Type): Buffer | null {
  try {
    return type.toBuffer(type.random())
  } catch (error) {
    if (error instanceof RangeError) return null
    throw error
  }
}

/** JavaScript's numbers do not hold every long: avsc rejects some that other languages read. */
function avscDecodeError(type: Type, bytes: Buffer): string | null {
  try {
    type.fromBuffer(bytes)
    return null
  } catch (error) {
    const { message } = error as Error
    return message.includes('precision loss') ? null : message
  }
}

describe('Protobuf', () => {
  const text = `syntax = "proto2";
    message Outer {
      message Inner { required int32 id = 1; map<string, sint64> counts = 2; }
      optional string name = 1;
      repeated int32 packed = 2 [packed = true];
      repeated Inner inner = 3;
      optional double size = 4;
      optional Colour colour = 5;
      optional group Part = 6 { optional fixed32 number = 1; }
    }
    enum Colour { RED = 0; GREEN = 1; }`
  const { root } = protobuf.parse(text)
  const encode = (name: string, value: object): Uint8Array => root.lookupType(name).encode(value).finish()

  test('protobufjs payloads are valid', async () => {
    const int32 = fc.integer()
    const inner = fc.record({ id: int32, counts: fc.dictionary(fc.string({ unit: 'grapheme' }), int32) })
    const outer = fc.record(
      {
        name: fc.string({ unit: 'grapheme' }),
        packed: fc.array(int32),
        inner: fc.array(inner),
        size: fc.double(),
        colour: fc.constantFrom(0, 1),
        part: fc.record({ number: fc.nat() })
      },
      { requiredKeys: [] }
    )
    await fc.assert(
      fc.property(outer, value => {
        expect(problemOf(protobufFormat, text, Buffer.from([0, ...encode('Outer', value)]))).toBeNull()
      })
    )
  })

  test.each([
    [[2, 2], 'the schema has no message 1'],
    // Outer.Inner, by two indexes.
    [[4, 0, 0, 8, 1], null],
    [[4, 0, 0], 'id is required and missing'],
    [[0, 8, 1], 'name: invalid wire type 0 for string'],
    [[0, 10, 3, 65], 'name: unexpected end of data: 3 bytes expected, 1 left'],
    [[0, 10, 1, 255], 'name: invalid UTF-8'],
    [[0, 26, 2, 8], 'inner: unexpected end of data: 2 bytes expected, 1 left'],
    [[0, 26, 0], 'inner: id is required and missing'],
    // Field 99 is not known.
    [[0, 0x98, 6, 1], null],
    [[0, 51, 13, 1, 0, 0, 0], 'part: unexpected end of data in a group'],
    [[0, 52], 'end tag of group 6 without a start tag']
  ])('%j: %s', (bytes, problem) => {
    expect(problemOf(protobufFormat, text, Buffer.from(bytes))).toBe(problem)
  })
})

describe('JSON Schema', () => {
  const order = {
    $id: 'http://example.com/order.json',
    type: 'object',
    properties: { id: { type: 'integer' }, to: { $ref: 'address.json' }, code: { pattern: '^(a+)+$' } },
    required: ['id'],
    additionalProperties: false
  }
  const references = { 'address.json': JSON.stringify({ type: 'object', properties: { city: { type: 'string' } } }) }

  test.each([
    ['{"id": 1, "to": {"city": "Ulm"}}', null],
    ['{"id": "1"}', 'id: must be integer'],
    ['{"id": 1, "to": {"city": 2}}', 'to.city: must be string'],
    ['{}', "lacks the required property 'id'"],
    ['{"id": 1, "x": 2}', "has the additional property 'x', which is not allowed"],
    ['{"id": 1', expect.stringMatching(/^not JSON: /)],
    // Matching takes linear time; a backtracking engine would hang.
    [`{"id": 1, "code": "${'a'.repeat(50)}b"}`, 'code: must match the pattern "^(a+)+$"']
  ])('%s', (json, problem) => {
    expect(problemOf(jsonFormat(), order, Buffer.from(json), references)).toEqual(problem)
  })

  test.each([
    'http://json-schema.org/draft-04/schema#',
    'http://json-schema.org/draft-06/schema#',
    'http://json-schema.org/draft-07/schema#',
    'https://json-schema.org/draft/2019-09/schema',
    'https://json-schema.org/draft/2020-12/schema'
  ])('draft %s', $schema => {
    const schema = { $schema, type: 'object', properties: { a: { type: 'string' } } }
    expect(problemOf(jsonFormat(), schema, Buffer.from('{"a": "b"}'))).toBeNull()
    expect(problemOf(jsonFormat(), schema, Buffer.from('{"a": 1}'))).toBe('a: must be string')
  })
})
