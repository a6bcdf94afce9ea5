// No value changes silently: it is written as it is meant, or there is an error or a warning.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type CodecOptions, type RecordCodec, recordCodec } from '../src/codec/index.ts'

function avro(type: unknown, options: CodecOptions = {}, more = ''): RecordCodec {
  const schema = `{"type":"record","name":"R","fields":[{"name":"a","type":${JSON.stringify(type)}${more}}]}`
  return recordCodec({ schemaType: 'AVRO', schema, references: new Map() }, options)
}

function proto(body: string, options: CodecOptions = {}, head = 'syntax = "proto3";'): RecordCodec {
  const files = ['any', 'timestamp', 'field_mask', 'duration', 'struct', 'wrappers'].map(
    name => `google/protobuf/${name}`
  )
  const imports = [...files, 'google/type/date', 'google/type/color', 'confluent/type/decimal'].map(
    name => `import "${name}.proto";`
  )
  return recordCodec(
    { schemaType: 'PROTOBUF', schema: `${head} ${imports.join('')} ${body}`, references: new Map() },
    options
  )
}

const again = (codec: RecordCodec, json: string): string => codec.decode(codec.encode(json))
const DECIMAL = { type: 'bytes', logicalType: 'decimal', precision: 6, scale: 2 }
const TIMESTAMP = { type: 'long', logicalType: 'timestamp-millis' }

describe('Avro', () => {
  test.each([
    [DECIMAL, '"12.34"', '0404d2'],
    [DECIMAL, '"-1.28"', '0280'],
    [{ ...DECIMAL, type: 'fixed', name: 'F', size: 4 }, '"-0.01"', 'ffffffff'],
    [{ type: 'int', logicalType: 'date' }, '"1969-12-31"', '01'],
    [{ type: 'long', logicalType: 'time-micros' }, '"00:00:00.000002"', '04'],
    [TIMESTAMP, '"1969-12-31T23:59:59.999Z"', '01'],
    [{ type: 'long', logicalType: 'local-timestamp-nanos' }, '"1970-01-01T00:00:00.000000003"', '06'],
    [
      { type: 'fixed', name: 'U', size: 16, logicalType: 'uuid' },
      '"00112233-4455-6677-8899-aabbccddeeff"',
      '00112233445566778899aabbccddeeff'
    ],
    ['double', '"NaN"', '000000000000f87f'],
    ['float', '-0.0', '00000080']
  ])('%j %s', (type, value, hex) => {
    const codec = avro(type, { hasLogicalTypes: true })
    expect(codec.encode(`{"a":${value}}`).toString('hex')).toBe(hex)
    expect(codec.decode(Buffer.from(hex, 'hex'))).toBe(`{"a":${value}}`)
  })

  test.each([
    [DECIMAL, '12.345', 'more than 2 decimal places'],
    [DECIMAL, '"12,34"', 'invalid decimal'],
    [DECIMAL, '10000', 'does not fit'],
    [TIMESTAMP, '"2026-01-31T10:00:00"', 'with its zone'],
    [TIMESTAMP, '"2026-02-30T10:00:00Z"', 'invalid timestamp'],
    [TIMESTAMP, '"2026-01-31T10:00:00.0001Z"', 'more than 3 decimal places'],
    ['long', '1.00000000000000000001', 'invalid "long"'],
    ['float', '1e39', 'invalid "float"'],
    ['bytes', '"€"', 'invalid bytes'],
    ['string', '"\\ud800"', 'surrogate'],
    ['int', '1,"a":2', '"a" twice']
  ])('%j rejects %s', (type, value, problem) => {
    expect(() => avro(type).encode(`{"a":${value}}`)).toThrow(problem)
  })

  test('a decimal round-trips through consume and produce', async () => {
    const codec = avro({ ...DECIMAL, precision: 18 })
    await fc.assert(
      fc.property(fc.oneof(fc.integer(), fc.integer({ min: 0x3030, max: 0x3939 })), cents => {
        const bytes = codec.encode(`{"a":${cents}e-2}`)
        expect(codec.encode(codec.decode(bytes))).toEqual(bytes)
      })
    )
  })

  test('a decimal that is not in the expected form is a warning in both directions', () => {
    const warnings: string[] = []
    const codec = avro(DECIMAL, { warn: text => void warnings.push(text) })
    for (const a of ['12.34\t', '1\u00a0234,50', '¥500', '\u0004Ò']) codec.encode(JSON.stringify({ a }))
    expect(warnings.splice(0)).toEqual(Array(3).fill(expect.stringContaining('is written as raw bytes')))
    expect(again(codec, '{"a":0.49}')).toBe('{"a":"0.49"}')
    expect(warnings).toEqual([expect.stringContaining('printed as its value')])
  })

  test('defaults are exact, and any branch of a union may have them', () => {
    expect(again(avro('long', {}, ',"default":9007199254740993'), '{}')).toBe('{"a":9007199254740993}')
    expect(again(avro(['string', 'null'], {}, ',"default":null'), '{}')).toBe('{"a":null}')
    expect(again(avro(['null', TIMESTAMP]), '{"a":"1970-01-01T01:00:01+01:00"}')).toBe('{"a":{"long":1000}}')
  })

  test('rounding is a warning', () => {
    const warnings: string[] = []
    const codec = avro('float', { warn: text => void warnings.push(text) })
    for (const value of ['0.1', '0.10000000149011612', '16777217']) codec.encode(`{"a":${value}}`)
    expect(warnings).toEqual([expect.stringMatching(/^a: 16777217 is rounded to 16777216/)])
  })

  test('an array of nulls keeps its length', () => {
    expect(again(avro({ type: 'array', items: 'null' }), '{"a":[null,null]}')).toBe('{"a":[null,null]}')
  })
})

describe('Protobuf', () => {
  test.each([
    ['google.protobuf.Timestamp', '"1970-01-01T01:00:05.5+01:00"', '{"seconds":"5","nanos":500000000}'],
    ['google.protobuf.Duration', '"-2s"', '{"seconds":"-2"}'],
    ['google.protobuf.Int64Value', '9007199254740993', '{"value":"9007199254740993"}'],
    ['google.protobuf.Struct', '{"b":null}', '{"fields":{"b":{"nullValue":"NULL_VALUE"}}}'],
    ['google.protobuf.Struct', '{"b":[-0.0]}', '{"fields":{"b":{"listValue":{"values":[{"numberValue":-0.0}]}}}}'],
    [
      'google.protobuf.ListValue',
      '[true,"",{}]',
      '{"values":[{"boolValue":true},{"stringValue":""},{"structValue":{}}]}'
    ],
    ['google.protobuf.Any', '{"typeUrl":"t/Other","value":"CAU="}', null],
    ['google.protobuf.Any', '{"@type":"t/M","a":{}}', '{"typeUrl":"t/M","value":"CgA="}'],
    ['google.type.Date', '"2026-01-31"', '{"year":2026,"month":1,"day":31}'],
    ['google.type.Color', '{"red":0.5,"alpha":{"value":1}}', null],
    ['confluent.type.Decimal', '"12.34"', '{"value":"BNI=","precision":4,"scale":2}'],
    ['map<string, int32>', '{"__proto__":1}', null],
    ['map<int64, bool>', '{"-9007199254740993":true}', null],
    ['double', '"NaN"', null],
    ['double', '-0.0', null],
    ['string', '"\ufeffa"', null]
  ])('%s %s', (type, value, printed) => {
    const codec = proto(`message M { ${type} a = 1; }`)
    const expected = `{"a":${printed ?? value}}`
    expect(again(codec, `{"a":${value}}`)).toBe(expected)
    expect(again(codec, expected)).toBe(expected)
  })

  test('with logical types, an Any of a known type shows its fields', () => {
    const json = '{"a":{"@type":"t/M","a":{"typeUrl":"t/Other","value":"CAU="}}}'
    expect(again(proto('message M { google.protobuf.Any a = 1; }', { hasLogicalTypes: true }), json)).toBe(json)
  })

  test.each([
    ['Duration', '"1s30ms"', 'invalid Duration'],
    ['Duration', '"1.0000000001s"', 'at most 9 decimal places'],
    ['FieldMask', '"a\\ud800"', 'surrogate'],
    ['Struct', '{"b":["\\ud800"]}', 'surrogate'],
    ['Struct', '{"\\ud800":1}', 'surrogate'],
    ['Struct', '[]', 'invalid "Struct"']
  ])('%s rejects %s', (type, value, problem) => {
    expect(() => proto(`message M { google.protobuf.${type} a = 1; }`).encode(`{"a":${value}}`)).toThrow(problem)
  })

  test('a value that the message cannot represent is rejected', () => {
    const codec = proto(
      'message M { oneof o { string a = 1; string b = 2; } google.protobuf.Any c = 3; int32 d_e = 4; }'
    )
    expect(() => codec.encode('{"a":"1","b":"2"}')).toThrow('one oneof')
    expect(() => codec.encode('{"d_e":1,"dE":2}')).toThrow('one field')
    expect(() => codec.encode('{"c":{"@type":"types/other.T","n":5}}')).toThrow('does not define "types/other.T"')
  })

  test('proto2: required fields, groups, extensions and names that differ in case only', () => {
    const body = `message M { required int32 a_b = 1; optional int32 aB = 2;
      optional group MyGroup = 3 { optional int32 x = 1; }
      extensions 10 to 20; } extend M { optional int32 more = 10; }`
    const json = '{"a_b":0,"aB":2,"myGroup":{"x":3},".more":4}'
    expect(again(proto(body, {}, ''), json)).toBe(json)
    expect(() => proto(body, {}, '').encode('{}')).toThrow('M needs the field a_b')
  })

  test.each([
    ['google.protobuf.Int32Value', '0a0408051001', 'field 2 of google.protobuf.Int32Value'],
    ['repeated google.protobuf.Int32Value', '0a0408051001', 'field 2 of google.protobuf.Int32Value'],
    ['google.protobuf.Struct', '0a021001', 'field 2 of google.protobuf.Struct'],
    ['google.protobuf.Struct', '0a0b0a090a0162120420013801', 'field 7 of google.protobuf.Value'],
    ['google.protobuf.Struct', '0a070a050a01621200', 'Value without a kind'],
    ['google.protobuf.Struct', '0a050a030a0162', 'Value without a kind'],
    ['map<string, int32>', '0a070a016210051801', 'field 3 of an entry of the map a'],
    ['map<string, google.protobuf.BoolValue>', '0a070a016212021001', 'field 2 of google.protobuf.BoolValue'],
    ['google.protobuf.Any', '0a0b0a03742f4d120412021001', 'field 2 of google.protobuf.BoolValue'],
    ['google.protobuf.Struct', '0a090a070a016212020800', null],
    ['google.protobuf.Value', '0a00', null]
  ])('%s from %s warns of %s', (type, hex, warning) => {
    const warnings: string[] = []
    const options = { hasLogicalTypes: true, warn: (text: string) => void warnings.push(text) }
    proto(`message M { ${type} a = 1; google.protobuf.BoolValue b = 2; }`, options).decode(
      Buffer.from(`00${hex}`, 'hex')
    )
    expect(warnings).toEqual(warning === null ? [] : [expect.stringContaining(warning)])
  })

  test('editions', () => {
    const codec = proto(
      'message M { int32 a = 1; M m = 2 [features.message_encoding = DELIMITED]; }',
      {},
      'edition = "2023";'
    )
    expect(codec.encode('{"m":{"a":0}}').toString('hex')).toBe('0013080014')
    expect(again(codec, '{"m":{"a":0}}')).toBe('{"m":{"a":0}}')
  })

  test('any message can be written; unknown fields and an ambiguous index are warnings', () => {
    const warnings: string[] = []
    const body = 'package p; message M { map<string, string> l = 1; message A {} message B { int32 b = 1; } }'
    const codec = proto(body, { message: 'p.M.B', warn: text => void warnings.push(text) })
    expect(codec.encode('{"b":5}').toString('hex')).toBe('0400020805')
    expect(codec.decode(Buffer.from('04000208051001', 'hex'))).toBe('{"b":5}')
    expect(warnings).toEqual([expect.stringContaining('read as p.M.B'), expect.stringContaining('field 2 of p.M.B')])
  })
})
