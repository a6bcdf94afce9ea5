import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { expect, test } from 'vitest'
import { recordCodec } from '../../../src/codec/index.ts'
import { checkProto } from '../../../src/schema/protobuf/check.ts'
import { protobufFormat } from '../../../src/schema/protobuf/format.ts'
import { GOOGLE_TYPES } from '../../../src/schema/protobuf/google-types.ts'
import type { ProtoFile } from '../../../src/schema/protobuf/model.ts'
import { ProtoTypes } from '../../../src/schema/protobuf/types.ts'
import { wellKnownFile } from '../../../src/schema/protobuf/well-known.ts'
import { TestClient } from '../../client.ts'

const [INT64, STRING, MESSAGE] = [3, 9, 11]
const PROTOBUF = { schemaType: 'PROTOBUF' }

function descriptor(file: MessageInitShape<typeof FileDescriptorProtoSchema>): string {
  const message = Object.assign(create(FileDescriptorProtoSchema, file), { name: 'a.proto' })
  return Buffer.from(toBinary(FileDescriptorProtoSchema, message)).toString('base64')
}

const parse = (text: string): ReturnType<typeof protobufFormat.parse> => protobufFormat.parse(text, new Map(), true)
const field = (name: string, number: number, type: number) => ({ name, number, type, label: 1 })

test('proto2 keeps optional, and a file needs no message', () => {
  expect(parse(descriptor({ messageType: [{ name: 'M', field: [field('a', 1, STRING)] }] })).canonical).toContain(
    'optional string a'
  )
  expect(parse(descriptor({ dependency: ['google/type/color.proto'], publicDependency: [0] })).canonical).toContain(
    'import public'
  )
})

test.each(['', '?normalize=true'])('a nested message after a map keeps its index: %s', async query => {
  const nestedType = [
    { name: 'LEntry', field: [field('key', 1, STRING), field('value', 2, STRING)], options: { mapEntry: true } },
    { name: 'Paid', field: [field('cents', 1, INT64)] },
    { name: 'Refunded', field: [field('refunded', 1, INT64)] }
  ]
  const map = { ...field('l', 1, MESSAGE), label: 3, typeName: '.M.LEntry' }
  const sent = descriptor({ syntax: 'proto3', messageType: [{ name: 'M', field: [map], nestedType }] })
  const client = new TestClient()
  await client.send('POST', `/subjects/s/versions${query}`, { ...PROTOBUF, schema: sent })
  const schema = (await client.get('/schemas/ids/1')).body['schema'] as string
  const codec = recordCodec({ schemaType: 'PROTOBUF', schema, references: new Map() })
  expect(codec.decode(Buffer.from('0400020805', 'hex'))).toBe('{"cents":"5"}')
  expect(parse(parse(schema).formatted('serialized')).canonical).toBe(schema)
  const text = 'syntax = "proto3"; message M { map<string, string> l = 1; message Paid {} message Refunded {} }'
  expect((await client.register('s', text, PROTOBUF)).status).toBe(200)
})

test.each([
  'syntax = "proto3"; message M { reserved 5; reserved 2; reserved "b", "a"; string c = 1 [json_name = "c"]; }',
  'syntax = "proto3"; package p; message M {} service S { rpc Get(M) returns (stream M) {} }',
  'syntax = "proto3"; enum E { A = 0; reserved 3 to max; }',
  'syntax = "proto2"; message M { optional int32 a = 1 [default = 0x10]; repeated group G = 2 {} extensions 8, 10 to max; }',
  `syntax = "proto3"; import "confluent/meta.proto"; message M { string a = 1
    [(confluent.field_meta).tags = "PII", (confluent.field_meta).doc = "x",
    (confluent.field_meta).params = { key: "k" value: "v" }]; }`,
  `syntax = "proto3"; package p; import "google/protobuf/descriptor.proto"; enum K { A = 0; B = 1; }
    extend google.protobuf.FieldOptions { repeated K kind = 5000; }
    message M { string a = 1 [(kind) = B, (kind) = A]; }`
])('with normalize, the descriptor finds the text: %s', async text => {
  const client = new TestClient()
  await client.send('POST', '/subjects/s/versions?normalize=true', { ...PROTOBUF, schema: text })
  const find = async (schema: string): Promise<number> =>
    (await client.send('POST', '/subjects/s?normalize=true', { ...PROTOBUF, schema })).status
  expect(await find(parse(text).formatted('serialized'))).toBe(200)
  const other = text.replace(
    /PII|0x10|\(kind\) = B,|stream|reserved 5;|3 to/,
    found => ({ PII: 'x', '0x10': '1', '3 to': '4 to' })[found] ?? ''
  )
  expect(await find(parse(other).formatted('serialized'))).toBe(404)
})

test.each(Object.keys(GOOGLE_TYPES))('google/type/%s.proto is built in', name => {
  expect(() =>
    checkProto(new ProtoTypes(wellKnownFile(`google/type/${name}.proto`) as ProtoFile, new Map()))
  ).not.toThrow()
})
