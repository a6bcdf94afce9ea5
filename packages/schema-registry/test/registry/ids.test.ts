import { expect, test } from 'vitest'
import { encodeRecord } from '../../src/log/records.ts'
import { record, TestClient } from '../client.ts'
import { MemorySchemaLog } from '../memory-log.ts'

test('two writers on one log never share an id', async () => {
  const log = new MemorySchemaLog()
  const responses = await Promise.all(
    ['A', 'B', 'C'].map(name => new TestClient(log).register(name, record(name, ['a', 'int'])))
  )
  expect(responses.map(({ body }) => body['id'])).toEqual([1, 2, 3])
})

test.each(['orders', ':.team:orders'])('the id of a hard-deleted schema is not reused: %s', async subject => {
  const client = new TestClient()
  await client.register(subject, '"int"')
  await client.send('DELETE', `/subjects/${subject}`)
  await client.send('DELETE', `/subjects/${subject}?permanent=true`)
  client.log.compact(true)
  expect((await new TestClient(client.log).register(subject, '"string"')).body['id']).toBe(2)
})

test('an import cannot push ids past 32 bits', async () => {
  const client = new TestClient()
  await client.send('PUT', '/mode/old', { mode: 'IMPORT' })
  expect((await client.register('old', '"int"', { id: 2 ** 31, version: 1 })).status).toBe(422)
  expect((await client.register('old', '"int"', { id: 2 ** 31 - 1, version: 1 })).status).toBe(200)
  expect((await client.register('new', '"long"')).status).toBe(422)
})

test('stored records that share an id or a version are reported', async () => {
  const client = new TestClient()
  const stored = (subject: string, id: number, schema: string): ReturnType<typeof encodeRecord> => {
    const value = { id, schema, references: [], metadata: null, ruleSet: null, isDeleted: false }
    return encodeRecord({ kind: 'schema', subject, version: 1, value: { ...value, schemaType: 'AVRO' } })
  }
  await client.log.append([stored('a', 1, '"int"'), stored('b', 1, '"long"'), stored('a', 2, '"string"')])
  await client.get('/subjects')
  expect(client.conflicts).toEqual([
    'schema id 1 belongs to version 1 of a; version 1 of b reuses it and is ignored',
    'version 1 of a had schema id 1; id 2 replaces it'
  ])
})

test.each<[string, object]>([
  ['type', { schemaType: 'JSON' }],
  ['references', { references: [{ name: 'x', subject: 'x', version: 1 }] }]
])('stored records with one id and text that differ in %s are reported and kept', async (_what, difference) => {
  const client = new TestClient()
  const value = { id: 1, schema: '{}', references: [], metadata: null, ruleSet: null, isDeleted: false }
  const stored = (subject: string, more: object): ReturnType<typeof encodeRecord> =>
    encodeRecord({ kind: 'schema', subject, version: 1, value: { ...value, schemaType: 'AVRO', ...more } })
  await client.log.append([stored('a', {}), stored('b', {}), stored('c', difference)])
  expect((await client.get('/subjects')).body).toEqual(['a', 'b', 'c'])
  expect(client.conflicts).toEqual([expect.stringMatching(/^schema id 1 belongs to version 1 of a; version 1 of c/)])
})

test('one text has different ids as Avro and as JSON Schema', async () => {
  const client = new TestClient()
  const text = '{"type":"string","note":1}'
  const json = { schemaType: 'JSON' }
  const idOf = async (subject: string, more = {}): Promise<unknown> =>
    (await client.register(subject, text, more)).body['id']
  expect([await idOf('a'), await idOf('b', json), await idOf('a'), await idOf('c', json)]).toEqual([1, 2, 1, 2])
  await client.send('PUT', '/mode/d', { mode: 'IMPORT' })
  expect((await client.register('d', text, { ...json, id: 1, version: 1 })).status).toBe(422)
})
