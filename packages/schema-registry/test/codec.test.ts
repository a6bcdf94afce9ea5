// Round-trips records through JSON with typical schemas.
import { expect, test } from 'vitest'
import { recordCodec, type WrittenSchema } from '../src/codec/index.ts'

const none = new Map<string, string>()

function roundTrip(written: WrittenSchema, json: string): string {
  const codec = recordCodec(written)
  return codec.decode(codec.encode(json))
}

const avro = (...fields: readonly object[]): WrittenSchema => ({
  schemaType: 'AVRO',
  schema: JSON.stringify({ type: 'record', name: 'Order', fields }),
  references: none
})

test('missing fields of Avro get their defaults, also bytes, at every depth', () => {
  const price = { name: 'price', type: 'bytes', default: '\u0001' }
  const line = { type: 'record', name: 'Line', fields: [price, { name: 'n', type: ['long', 'null'], default: 7 }] }
  const lines = avro({ name: 'lines', type: { type: 'array', items: line } }, { name: 'one', type: ['null', 'Line'] })
  const full = '{"price":"\\u0001","n":{"long":7}}'
  expect(roundTrip(lines, '{"lines":[{}],"one":{"Line":{}}}')).toBe(`{"lines":[${full}],"one":{"Line":${full}}}`)
  expect(() => roundTrip(lines, '{"lines":[]}')).toThrow()
})

test('Avro: an error names the path of the invalid value', () => {
  const line = { type: 'record', name: 'Line', fields: [{ name: 'price', type: 'int' }] }
  const tags = { name: 'tags', type: ['null', { type: 'map', values: 'long' }], default: null }
  const order = avro({ name: 'lines', type: { type: 'array', items: line } }, tags)
  expect(() => roundTrip(order, '{"lines":[{"price":1},{"price":"x"}]}')).toThrow(
    /^lines\.1\.price: invalid "int": "x"$/
  )
  expect(() => roundTrip(order, '{"lines":[{}]}')).toThrow(/^lines\.0: Line needs the field price$/)
  expect(() => roundTrip(order, '{"lines":[],"tags":{"map":{"a":1.5}}}')).toThrow(/^tags\.a: invalid "long": 1\.5$/)
  expect(() => roundTrip(order, '{"lines":[],"tags":{"a":1}}')).toThrow(/^tags: invalid /)
  expect(() => roundTrip(order, '{}')).toThrow(/^Order needs the field lines$/)
})

test('64-bit numbers of Avro keep all their digits', () => {
  const at = { name: 'at', type: { type: 'long', logicalType: 'timestamp-micros' } }
  const numbers = avro({ name: 'id', type: 'long' }, { name: 'some', type: ['null', 'long'] }, at)
  const json = '{"id":-9223372036854775808,"some":{"long":9007199254740993},"at":9223372036854775807}'
  expect(roundTrip(numbers, json)).toBe(json)
  expect(roundTrip(numbers, '{"id":5.0,"some":null,"at":1e3}')).toBe('{"id":5,"some":null,"at":1000}')
  for (const wrong of ['"1"', '1.5', 'null', '9223372036854775808'])
    expect(() => roundTrip(numbers, `{"id":${wrong},"some":null,"at":0}`)).toThrow('long')
})

test('Protobuf resolves imports of well-known types', () => {
  const schema = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "money.proto";
    message Pay { google.protobuf.Timestamp at = 1; Money price = 2; }`
  const money =
    'syntax = "proto3"; import "google/protobuf/wrappers.proto"; message Money { google.protobuf.Int32Value cents = 1; }'
  const json = '{"at":{"seconds":"5"},"price":{"cents":{"value":3}}}'
  expect(roundTrip({ schemaType: 'PROTOBUF', schema, references: new Map([['money.proto', money]]) }, json)).toBe(json)
})

test('JSON that does not fit its schema is not written', () => {
  const schema = '{"type":"object","properties":{"id":{"$ref":"id.json"}}}'
  const references = new Map([['id.json', '{"type":"integer"}']])
  const codec = recordCodec({ schemaType: 'JSON', schema, references })
  expect(codec.encode('{"id": 1}').toString()).toBe('{"id":1}')
  expect(codec.encode('{"id":9007199254740993}').toString()).toBe('{"id":9007199254740993}')
  expect(codec.decode(Buffer.from('{"id": 9007199254740993}'))).toBe('{"id":9007199254740993}')
  expect(() => codec.encode('{"id": "one"}')).toThrow('id: ')
  expect(codec.decode(Buffer.from('{"id": "one"}'))).toBe('{"id":"one"}')
})

test('a value that the record cannot represent is rejected, not changed or dropped', () => {
  const inner = { type: 'record', name: 'In', fields: [{ name: 'x', type: 'int', default: 1 }] }
  const records = avro({ name: 'in', type: ['null', inner], default: null })
  expect(() => roundTrip(records, '{"inn":null}')).toThrow('Order has no field inn')
  expect(() => roundTrip(records, '{"in":{"In":{"y":1}}}')).toThrow('In has no field y')
  const schema = `syntax = "proto3"; enum K { A = 0; B = 1; }
    message M { int32 id = 1; In in = 2; K k = 3; repeated In l = 4; map<string, In> m = 5; bool b = 6; string s = 7;
      int64 big_one = 8; double d = 9; uint32 u = 10; bytes y = 11; fixed64 f = 12; map<int32, int32> n = 13;
      map<bool, int32> o = 14; }
    message In { int32 x = 1; }`
  const message: WrittenSchema = { schemaType: 'PROTOBUF', schema, references: none }
  const wrong = ['"id":"abc"', '"id":5000000000', '"id":1.5', '"in":{"y":1}', '"in":[]', '"k":"C"', '"l":[{"y":1}]']
  wrong.push(
    '"l":{}',
    '"m":{"a":{"y":1}}',
    '"m":[]',
    '"o":{"yes":1}',
    '"b":"no"',
    '"s":5',
    '"d":"x"',
    '"d":""',
    '"u":-1',
    '"y":"?"',
    '"n":{"a":1}'
  )
  for (const field of wrong) expect(() => roundTrip(message, `{${field}}`), field).toThrow(/^(invalid|In has no field)/)
  const right = '{"id":-1,"in":{"x":1},"k":"B","l":[{"x":2}],"m":{"a":{"x":3}},"b":true,"s":"5"'
  const rest = '"d":1.5,"u":4294967295,"y":"AQI=","f":"18446744073709551615","n":{"7":8}}'
  expect(roundTrip(message, `${right},"big_one":9007199254740993,${rest}`)).toBe(
    `${right},"bigOne":"9007199254740993",${rest}`
  )
})
