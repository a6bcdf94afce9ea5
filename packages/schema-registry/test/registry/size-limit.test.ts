import { expect, test } from 'vitest'
import { TestClient } from '../client.ts'

const references = ['a', 'b', 'c'].map(name => ({ name, subject: name, version: 1 }))
const more = { schemaType: 'JSON', references }

async function withLargeReferences(): Promise<TestClient> {
  const client = new TestClient()
  for (const { subject } of references) {
    await client.register(subject, { title: subject.repeat(1_500_000) }, { schemaType: 'JSON' })
  }
  return client
}

test('a schema past the size limit is rejected before it is parsed', async () => {
  const client = await withLargeReferences()
  // The parser would report 42201.
  const body = { schema: '{not JSON', ...more }
  expect((await client.send('POST', '/subjects/s/versions', body)).body['error_code']).toBe(42209)
  expect((await client.send('POST', '/compatibility/subjects/a/versions', body)).body['error_code']).toBe(42209)
  expect((await client.send('POST', '/subjects/a', body)).body['error_code']).toBe(40403)
})

test('an imported schema past the size limit is still found in another spelling', async () => {
  const client = await withLargeReferences()
  await client.send('PUT', '/mode/s', { mode: 'IMPORT' })
  await client.register('s', '{}', { ...more, id: 9, version: 1 })
  await client.send('PUT', '/mode/s', { mode: 'READWRITE' })
  expect((await client.register('s', '{ }', more)).body['id']).toBe(9)
  expect((await client.send('POST', '/subjects/s', { schema: '{ }', ...more })).body['id']).toBe(9)
})
