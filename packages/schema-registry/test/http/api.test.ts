import { describe, expect, test } from 'vitest'
import { SchemaLogError } from '../../src/log/schema-log.ts'
import { record, TestClient } from '../client.ts'
import { MemorySchemaLog } from '../memory-log.ts'

const ORDER = record('Order', ['id', 'long'])
const WITH_NOTE = record('Order', ['id', 'long'], ['note', 'string', ''])
const WITHOUT_DEFAULT = record('Order', ['id', 'long'], ['note', 'string'])

describe('registration', () => {
  test('a schema gets an id, which is the same in every subject', async () => {
    const client = new TestClient()
    const first = await client.register('orders-value', ORDER)
    expect(first).toMatchObject({ status: 200, body: { id: 1, version: 1, schemaType: 'AVRO' } })
    expect(await client.register('orders-value', ORDER)).toMatchObject({ body: { id: 1, version: 1 } })
    expect(await client.register('copies-value', ORDER)).toMatchObject({ body: { id: 1, version: 1 } })
    expect(await client.register('orders-value', WITH_NOTE)).toMatchObject({ body: { id: 2, version: 2 } })
    expect((await client.get('/schemas/ids/1/subjects')).body).toEqual(['copies-value', 'orders-value'])
    expect((await client.get('/subjects')).body).toEqual(['copies-value', 'orders-value'])
    expect((await client.get('/subjects/orders-value/versions')).body).toEqual([1, 2])
  })

  test('an incompatible schema is rejected, and the response names the field and the rule', async () => {
    const client = new TestClient()
    await client.register('orders-value', ORDER)
    const rejection = await client.register('orders-value', WITHOUT_DEFAULT)
    expect(rejection).toMatchObject({ status: 409, body: { error_code: 409 } })
    expect(rejection.body['message']).toContain('READER_FIELD_MISSING_DEFAULT_VALUE')
    expect(rejection.body['message']).toContain("field 'note' of Order (new schema) needs a default")
    expect((await client.get('/subjects/orders-value/versions')).body).toEqual([1])
    expect(client.seen).toEqual(['registered', 'BACKWARD true', 'BACKWARD false'])
  })

  test('a schema with different formatting is recognized', async () => {
    const client = new TestClient()
    await client.register('orders-value', ORDER)
    const same = '{ "fields": [ { "type": {"type": "long"}, "name": "id" } ], "name": "Order", "type": "record" }'
    expect(await client.register('orders-value', same)).toMatchObject({ body: { id: 1, version: 1 } })
    const found = await client.send('POST', '/subjects/orders-value', { schema: same })
    expect(found).toMatchObject({ status: 200, body: { subject: 'orders-value', version: 1, id: 1 } })
    const other = await client.send('POST', '/subjects/orders-value', { schema: JSON.stringify(WITH_NOTE) })
    expect(other).toMatchObject({ status: 404, body: { error_code: 40403 } })
    expect(await client.send('POST', '/subjects/none', { schema: same })).toMatchObject({ body: { error_code: 40401 } })
  })

  test('a referenced schema cannot be deleted while it has referrers', async () => {
    const client = new TestClient()
    await client.register('customer', { ...record('Customer', ['name', 'string']), namespace: 'com.example' })
    const references = [{ name: 'com.example.Customer', subject: 'customer', version: 1 }]
    const order = record('Order', ['buyer', 'com.example.Customer'])
    expect(await client.register('orders-value', order)).toMatchObject({ status: 422, body: { error_code: 42201 } })
    expect(await client.register('orders-value', order, { references })).toMatchObject({ body: { id: 2 } })
    expect((await client.get('/subjects/customer/versions/1/referencedby')).body).toEqual([2])
    expect(await client.send('DELETE', '/subjects/customer')).toMatchObject({
      status: 422,
      body: { error_code: 42206 }
    })
    await client.send('DELETE', '/subjects/orders-value')
    expect((await client.send('DELETE', '/subjects/customer')).body).toEqual([1])
    const forEver = await client.send('DELETE', '/subjects/customer?permanent=true')
    expect(forEver).toMatchObject({ status: 422, body: { error_code: 42206 } })
  })

  test('JSON Schema and Protobuf; a subject does not change its schema type', async () => {
    const client = new TestClient()
    const json = '{"type":"object","properties":{"id":{"type":"integer"}},"additionalProperties":false}'
    expect(await client.register('j', json, { schemaType: 'JSON' })).toMatchObject({
      body: { id: 1, schemaType: 'JSON' }
    })
    const proto = 'syntax = "proto3"; message Order { int64 id = 1; }'
    expect(await client.register('p', proto, { schemaType: 'PROTOBUF' })).toMatchObject({ body: { id: 2 } })
    const changed = await client.register('p', 'syntax = "proto3"; message Order { string id = 1; }', {
      schemaType: 'PROTOBUF'
    })
    expect(changed.body['message']).toContain('FIELD_SCALAR_KIND_CHANGED')
    expect((await client.register('p', ORDER)).body['message']).toContain('changed from PROTOBUF to AVRO')
    expect((await client.get('/schemas/types')).body).toEqual(['JSON', 'PROTOBUF', 'AVRO'])
  })

  test('a Protobuf schema that is sent as a descriptor is returned as one on every registration', async () => {
    const client = new TestClient()
    const text = 'syntax = "proto3";\n\nmessage Order {\n  int64 id = 1;\n}\n'
    const asText = await client.register('p', text, { schemaType: 'PROTOBUF' })
    expect(asText.body['schema']).toBe(text)
    const { schema } = (await client.get('/subjects/p/versions/1?format=serialized')).body
    expect(schema).toMatch(/^[A-Za-z0-9+/]+=*$/)
    const body = { schemaType: 'PROTOBUF', schema }
    for (const subject of ['p', 'q', 'q'])
      expect((await client.send('POST', `/subjects/${subject}/versions`, body)).body).toMatchObject({ id: 1, schema })
    const lookup = await client.send('POST', '/subjects/p/versions?format=serialized', { ...body, schema: text })
    expect(lookup.body).toMatchObject({ id: 1, schema })
    expect((await client.get('/subjects/q/versions/1')).body['schema']).toBe(text)
  })

  test('an invalid schema or request body is rejected with the reason', async () => {
    const client = new TestClient()
    const fault = await client.register('x', {
      type: 'record',
      name: 'R',
      fields: [{ name: 'a', type: 'int', default: 'x' }]
    })
    expect(fault).toMatchObject({ status: 422, body: { error_code: 42201 } })
    expect(fault.body['message']).toContain('the default of field R.a')
    expect(await client.register('x', '"string"', { schemaType: 'XML' })).toMatchObject({ body: { error_code: 42201 } })
    expect(await client.register('x', '')).toMatchObject({
      body: { error_code: 42201, message: 'the request has no schema' }
    })
    expect(await client.send('POST', '/subjects/x/versions', 5)).toMatchObject({ status: 400 })
    expect(await client.register('__GLOBAL', '"string"')).toMatchObject({ body: { error_code: 42208 } })
    expect(client.log.records).toEqual([])
  })

  test('concurrent registrations get distinct ids', async () => {
    const client = new TestClient()
    const names = Array.from({ length: 20 }, (_item, index) => `s${index}`)
    const responses = await Promise.all(names.map(name => client.register(name, record(`R${name}`, ['id', 'long']))))
    expect(responses.map(({ body }) => body['id']).toSorted((left, right) => Number(left) - Number(right))).toEqual(
      names.map((_name, index) => index + 1)
    )
  })
})

describe('versions and ids', () => {
  test('each kind of missing resource has its own error code', async () => {
    const client = new TestClient()
    await client.register('s', ORDER)
    const codes = async (method: string, target: string): Promise<unknown> =>
      (await client.send(method, target)).body['error_code']
    expect(await codes('GET', '/subjects/none/versions')).toBe(40401)
    expect(await codes('GET', '/subjects/none/versions/1')).toBe(40401)
    expect(await codes('GET', '/subjects/s/versions/7')).toBe(40402)
    expect(await codes('GET', '/subjects/s/versions/0')).toBe(42202)
    expect(await codes('GET', '/subjects/s/versions/one')).toBe(42202)
    expect(await codes('GET', '/schemas/ids/7')).toBe(40403)
    expect(await codes('DELETE', '/subjects/none')).toBe(40401)
    expect(await codes('GET', '/nothing')).toBe(404)
    expect(await codes('PUT', '/subjects')).toBe(405)
  })

  test('a version is available as an entity and as schema text', async () => {
    const client = new TestClient()
    await client.register('a/b c', ORDER)
    const text = JSON.stringify(ORDER)
    const version = await client.get(`/subjects/${encodeURIComponent('a/b c')}/versions/latest`)
    expect(version.body).toMatchObject({ subject: 'a/b c', version: 1, id: 1, schema: text, deleted: false })
    expect((await client.get('/schemas/ids/1')).body).toMatchObject({ schema: text, schemaType: 'AVRO' })
    expect((await client.get('/schemas/ids/1/schema')).body).toEqual(ORDER)
    const guid = version.body['guid'] as string
    expect((await client.get(`/schemas/guids/${guid}`)).body).toMatchObject({ schema: text })
    expect((await client.get(`/schemas/guids/${guid}/ids`)).body).toEqual([{ context: '.', id: 1 }])
  })
})

describe('deletion', () => {
  test('a soft delete precedes a hard delete; a soft-deleted schema still has its id', async () => {
    const client = new TestClient()
    await client.register('s', ORDER)
    await client.register('s', WITH_NOTE)
    expect(await client.send('DELETE', '/subjects/s/versions/1?permanent=true')).toMatchObject({
      body: { error_code: 40407 }
    })
    expect((await client.send('DELETE', '/subjects/s/versions/1')).body).toBe(1)
    expect(await client.send('DELETE', '/subjects/s/versions/1')).toMatchObject({ body: { error_code: 40406 } })
    expect(await client.get('/subjects/s/versions/1')).toMatchObject({ status: 404 })
    expect((await client.get('/subjects/s/versions/1?deleted=true')).body).toMatchObject({ id: 1, deleted: true })
    expect(await client.get('/schemas/ids/1')).toMatchObject({ status: 200 })
    expect((await client.send('DELETE', '/subjects/s')).body).toEqual([2])
    expect(await client.send('DELETE', '/subjects/s')).toMatchObject({ body: { error_code: 40404 } })
    expect((await client.get('/subjects')).body).toEqual([])
    expect((await client.get('/subjects?deleted=true')).body).toEqual(['s'])
    expect((await client.send('DELETE', '/subjects/s?permanent=true')).body).toEqual([1, 2])
    expect(await client.get('/schemas/ids/1')).toMatchObject({ status: 404 })
  })

  test('a schema that is registered again has its old id and a new version', async () => {
    const client = new TestClient()
    await client.register('s', ORDER)
    await client.send('DELETE', '/subjects/s')
    expect((await client.register('s', ORDER)).body).toMatchObject({ id: 1, version: 2 })
    expect((await client.get('/subjects/s/versions?deleted=true')).body).toEqual([2])
  })
})

describe('settings', () => {
  test('the most specific compatibility level applies; transitive levels check all versions', async () => {
    const client = new TestClient()
    expect((await client.get('/config')).body).toEqual({ compatibilityLevel: 'BACKWARD' })
    expect(await client.get('/config/s')).toMatchObject({ status: 404, body: { error_code: 40408 } })
    expect((await client.send('PUT', '/config', { compatibility: 'none' })).body).toEqual({ compatibility: 'NONE' })
    await client.register('s', record('Order', ['id', 'string']))
    await client.register('s', record('Order', ['id', 'long']))
    expect(await client.send('PUT', '/config/s', { compatibility: 'BACKWARD_TRANSITIVE' })).toMatchObject({
      status: 200
    })
    expect((await client.get('/config/s')).body).toEqual({ compatibilityLevel: 'BACKWARD_TRANSITIVE' })
    const next = { schema: JSON.stringify(WITH_NOTE) }
    const all = await client.send('POST', '/compatibility/subjects/s/versions?verbose=true', next)
    expect(all.body).toMatchObject({ is_compatible: false })
    expect(all.body['messages']).toContain('{oldSchemaVersion: 1}')
    const one = await client.send('POST', '/compatibility/subjects/s/versions/latest', next)
    expect(one.body).toEqual({ is_compatible: true })
    expect(await client.send('PUT', '/config', { compatibility: 'SOME' })).toMatchObject({
      status: 422,
      body: { error_code: 42203 }
    })
    expect((await client.send('DELETE', '/config/s')).body).toEqual({ compatibilityLevel: 'BACKWARD_TRANSITIVE' })
    expect((await client.get('/config/s?defaultToGlobal=true')).body).toEqual({ compatibilityLevel: 'NONE' })
  })

  test("a subject's own mode lifts the registry's READONLY, but not its READONLY_OVERRIDE", async () => {
    const client = new TestClient()
    const register = () => client.register('s', ORDER)
    await client.send('PUT', '/mode/s', { mode: 'READWRITE' })
    await client.send('PUT', '/mode', { mode: 'READONLY_OVERRIDE' })
    expect(await register()).toMatchObject({ status: 422 })
    expect(await client.register(':.team:s', ORDER)).toMatchObject({ status: 422 })
    await client.send('PUT', '/mode', { mode: 'READONLY' })
    expect(await register()).toMatchObject({ status: 200 })
  })

  test('READONLY mode rejects writes; IMPORT mode keeps the given ids and versions', async () => {
    const client = new TestClient()
    await client.send('PUT', '/mode/s', { mode: 'READONLY' })
    expect(await client.register('s', ORDER)).toMatchObject({ status: 422, body: { error_code: 42205 } })
    expect(await client.register('t', ORDER, { id: 40, version: 7 })).toMatchObject({ body: { error_code: 42205 } })
    await client.send('PUT', '/mode/t', { mode: 'IMPORT' })
    expect((await client.register('t', ORDER, { id: 40, version: 7 })).body).toMatchObject({ id: 40, version: 7 })
    expect((await client.get('/mode/t')).body).toEqual({ mode: 'IMPORT' })
    expect((await client.send('DELETE', '/mode/t')).body).toEqual({ mode: 'IMPORT' })
    expect((await client.register('t', WITH_NOTE)).body).toMatchObject({ id: 41, version: 8 })
    expect(await client.send('PUT', '/mode', { mode: 'IMPORT' })).toMatchObject({ body: { error_code: 42205 } })
  })

  test('contexts have ids of their own; a path can name one', async () => {
    const client = new TestClient()
    await client.register('s', ORDER)
    expect((await client.register(':.staging:s', WITH_NOTE)).body).toMatchObject({ id: 1 })
    expect((await client.get('/contexts')).body).toEqual(['.', '.staging'])
    expect((await client.get('/subjects')).body).toEqual([':.staging:s', 's'])
    expect((await client.get('/contexts/staging/subjects')).body).toEqual([':.staging:s'])
    expect((await client.get('/contexts/.staging/schemas/ids/1')).body).toMatchObject({
      schema: JSON.stringify(WITH_NOTE)
    })
    expect((await client.get('/contexts/.staging/subjects/s/versions/1')).body).toMatchObject({
      subject: ':.staging:s'
    })
    await client.send('PUT', '/contexts/.staging/config', { compatibility: 'FULL' })
    expect((await client.get('/config/:.staging:')).body).toEqual({ compatibilityLevel: 'FULL' })
  })

  test('metadata and rules are kept, inherited and found', async () => {
    const client = new TestClient()
    const metadata = { properties: { owner: 'ann' }, tags: { '**.id': ['PII'] } }
    await client.register('s', ORDER, { metadata })
    expect((await client.register('s', WITH_NOTE)).body).toMatchObject({ version: 2, metadata })
    expect((await client.get('/subjects/s/metadata?key=owner&value=ann')).body).toMatchObject({ version: 2 })
    expect(await client.get('/subjects/s/metadata?key=owner&value=bob')).toMatchObject({ status: 404 })
    const ruleSet = { domainRules: [{ name: 'r', type: 'CEL', mode: 'UPGRADE' }] }
    expect(await client.register('t', ORDER, { ruleSet })).toMatchObject({ body: { error_code: 42210 } })
  })
})

describe('the topic', () => {
  test("records are those of Confluent's registry", async () => {
    const client = new TestClient()
    await client.send('PUT', '/config', { compatibility: 'FULL' })
    await client.register('s', '"string"')
    await client.send('DELETE', '/subjects/s')
    await client.send('DELETE', '/subjects/s?permanent=true')
    expect(client.log.lines).toEqual([
      '{"keytype":"CONFIG","magic":0} {"compatibilityLevel":"FULL"}',
      '{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} {"subject":"s","version":1,"id":1,"schemaType":"AVRO","schema":"\\"string\\"","deleted":false}',
      '{"keytype":"DELETE_SUBJECT","subject":"s","magic":0} {"subject":"s","version":1}',
      '{"keytype":"NOOP","subject":"__streambus_max_id:.","magic":0} {"id":1}',
      '{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} null'
    ])
  })

  test('a registry applies the records of another registry, also while it runs', async () => {
    const log = new MemorySchemaLog()
    const text = (value: object): Buffer => Buffer.from(JSON.stringify(value))
    // Confluent's registry before 5.5 wrote records without a schema type.
    await log.append([
      { key: text({ keytype: 'NOOP', magic: 0 }), value: null },
      { key: text({ keytype: 'CONFIG', subject: null, magic: 0 }), value: text({ compatibilityLevel: 'NONE' }) },
      {
        key: text({ keytype: 'SCHEMA', subject: 's', version: 3, magic: 1 }),
        value: text({ subject: 's', version: 3, id: 21, schema: '"string"', deleted: false })
      },
      { key: Buffer.from('damaged'), value: null }
    ])
    const client = new TestClient(log)
    expect((await client.get('/schemas/ids/21')).body).toMatchObject({ schema: '"string"', schemaType: 'AVRO' })
    expect(client.damaged).toEqual([3])
    expect((await client.register('s', '"long"')).body).toMatchObject({ id: 22, version: 4 })
    const other = new TestClient(log)
    await other.register('s', '"int"')
    expect((await client.get('/subjects/s/versions')).body).toEqual([3, 4, 5])
  })

  test('a failed append returns an error and changes no state', async () => {
    const client = new TestClient()
    client.log.failure = new SchemaLogError('the disk is full')
    expect(await client.register('s', ORDER)).toMatchObject({ status: 500, body: { error_code: 50001 } })
    expect((await client.get('/subjects')).body).toEqual([])
    client.log.failure = new SchemaLogError('too large', true)
    expect(await client.register('s', ORDER)).toMatchObject({ status: 422, body: { error_code: 42209 } })
    expect((await client.register('s', ORDER)).body).toMatchObject({ id: 1 })
  })
})
