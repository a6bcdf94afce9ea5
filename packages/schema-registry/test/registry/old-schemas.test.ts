import { expect, test } from 'vitest'
import { encodeRecord } from '../../src/log/records.ts'
import { protobufFormat } from '../../src/schema/protobuf/format.ts'
import { record, TestClient } from '../client.ts'

const BAD_DEFAULT = JSON.stringify(record('R', ['a', 'string', null]))
const BAD_NAME = JSON.stringify(record('R', ['a-b', 'string']))

test.each([BAD_DEFAULT, BAD_NAME])('a stored schema is not validated again: %s', async schema => {
  const client = new TestClient()
  const value = { id: 7, schema, references: [], metadata: null, ruleSet: null, isDeleted: false }
  await client.log.append([
    encodeRecord({ kind: 'schema', subject: 'old', version: 1, value: { ...value, schemaType: 'AVRO' } })
  ])
  for (const text of [schema, ` ${schema}`]) {
    expect((await client.send('POST', '/subjects/old', { schema: text })).body['id']).toBe(7)
    expect((await client.register('old', text)).body['id']).toBe(7)
    expect((await client.send('POST', '/compatibility/subjects/old/versions', { schema: text })).status).toBe(200)
  }
  await client.send('PUT', '/mode/moved', { mode: 'IMPORT' })
  expect((await client.register('moved', schema, { id: 7, version: 1 })).status).toBe(200)
  expect((await client.register('new', schema)).body['error_code']).toBe(42201)
})

const ENTRY = 'message LEntry { option map_entry = true; string key = 1; string value = 2; }'

test.each([
  ['without the labels of proto2', 'message M { int32 a = 1; }'],
  ['with a map entry spelled out', `syntax = "proto3"; message M { repeated .M.LEntry l = 1; ${ENTRY} }`]
])('a descriptor finds its text that was stored %s', async (_how, schema) => {
  const client = new TestClient()
  const value = { id: 7, schema, references: [], metadata: null, ruleSet: null, isDeleted: false }
  await client.log.append([
    encodeRecord({ kind: 'schema', subject: 'old', version: 1, value: { ...value, schemaType: 'PROTOBUF' } })
  ])
  const body = {
    schemaType: 'PROTOBUF',
    schema: protobufFormat.parse(schema, new Map(), false).formatted('serialized')
  }
  expect((await client.send('POST', '/subjects/old', body)).body['id']).toBe(7)
  expect((await client.send('POST', '/subjects/old/versions', body)).body['id']).toBe(7)
})

test('validateNewSchemas=false accepts any schema that parses', async () => {
  const client = new TestClient()
  expect((await client.send('PUT', '/config', { validateNewSchemas: false })).body).toEqual({
    validateNewSchemas: false
  })
  expect((await client.register('a', BAD_DEFAULT)).status).toBe(200)
  expect((await client.register('b', '{"type":"nope"}')).status).toBe(422)
  await client.send('PUT', '/config/c', { validateNewSchemas: true })
  expect((await client.register('c', BAD_DEFAULT)).status).toBe(422)
  expect((await client.send('PUT', '/config', { validateFields: true })).status).toBe(422)
})
