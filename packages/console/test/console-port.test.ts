// Tests the console's HTTP routes on a real broker, without a browser.

import type { OffsetReset } from '@streambus/admin/changes'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { GroupPage } from '../src/groups.ts'
import type { Home } from '../src/home.ts'
import type { RecordJson, ScanResult } from '../src/records/record-json.ts'
import type { TopicList } from '../src/topics.ts'

const HTML = { Accept: 'text/html,application/xhtml+xml;q=0.9,*/*;q=0.8' }

let broker: TestBroker

beforeAll(async () => {
  broker = await startBroker({
    memory: true,
    topics: { orders: { partitions: 2 }, moved: {}, schemas: {}, ['__proto__']: { partitions: 1 } }
  })
})

afterAll(() => broker.stop())

const get = (path: string, headers: Record<string, string> = {}): Promise<Response> =>
  fetch(`${broker.adminUrl}${path}`, { headers })

test('the route / serves the page to browsers and JSON to other clients', async () => {
  const page = await get('/', HTML)
  expect(page.headers.get('content-type')).toBe('text/html; charset=utf-8')
  expect(await page.text()).toContain('<title>StreamBus</title>')
  for (const headers of [{}, { Accept: '*/*' }, { Accept: 'application/json' }]) {
    expect(await (await get('/', headers)).json()).toMatchObject({ service: 'streambus' })
  }
})

test('the Content-Security-Policy allows only the console files', async () => {
  const policy = (await get('/', HTML)).headers.get('content-security-policy') ?? ''
  expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self'")
  expect(policy).not.toMatch(/unsafe|\*|https?:/)
})

test('the initial download is small, and every import resolves', async () => {
  const found = new Set(['/console/main.js', '/console/style.css', '/console/pages.css', '/console/icon.svg'])
  let bytes = 0
  for (const path of found) {
    const response = await get(path, { 'Accept-Encoding': 'gzip' })
    expect(response.status, path).toBe(200)
    const text = await response.text()
    bytes += Number(response.headers.get('content-length'))
    for (const [, target = ''] of text.matchAll(/(?:\bfrom|\bimport)\s*['"]([./][^'"]+)['"]/g)) {
      found.add(new URL(target, `http://localhost${path}`).pathname)
    }
  }
  expect(found.size).toBeGreaterThan(10)
  expect(bytes).toBeLessThan(150 * 1024)
})

test.each([
  '../package.json',
  '..%2fpackage.json',
  'lib/typescript/package.json',
  'lib/../../package.json',
  'tsconfig.json',
  '.env',
  '',
  'api/nothing',
  'api/constructor'
])('%s is not served', async path => {
  const { port } = new URL(broker.adminUrl)
  const { request } = await import('node:http')
  const status = await new Promise(resolve => {
    request({ host: '127.0.0.1', port, path: `/console/${path}` }, response =>
      resolve(response.resume().statusCode)
    ).end()
  })
  expect(status).toBe(404)
})

describe('records and changes', () => {
  const records = '/console/api/records?topic=orders'
  const write = (body: unknown, headers: Record<string, string> = {}): Promise<Response> =>
    fetch(`${broker.adminUrl}/console/api/records`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', ...headers },
      body: JSON.stringify(body)
    })

  test('are allowed from localhost if no token is configured', async () => {
    expect((await get(records)).status).toBe(200)
    const foreign = [{ 'X-Forwarded-For': '10.0.0.7' }, { Via: '1.1 proxy' }, { 'Sec-Fetch-Site': 'cross-site' }]
    for (const headers of foreign) expect((await get(records, headers as Record<string, string>)).status).toBe(403)
    expect((await write({ topic: 'orders', value: 'x' }, { 'X-Forwarded-For': '10.0.0.7' })).status).toBe(403)
  })

  test('a foreign host name that resolves to localhost is not trusted', async () => {
    const { port } = new URL(broker.adminUrl)
    const { request } = await import('node:http')
    const status = await new Promise(resolve => {
      const options = { host: '127.0.0.1', port, path: records, headers: { Host: `evil.example:${port}` } }
      request(options, response => resolve(response.resume().statusCode)).end()
    })
    expect(status).toBe(403)
  })

  test('need a token once there is one', async () => {
    const token = 'a-token-of-sixteen-letters'
    const closed = await startBroker({ memory: true, topics: ['orders'], config: { 'admin.tokens': token } })
    const statusWith = async (headers: Record<string, string>): Promise<number> =>
      (await fetch(`${closed.adminUrl}${records}`, { headers })).status
    expect(await statusWith({})).toBe(401)
    expect(await statusWith({ Authorization: 'Bearer wrong-token-of-sixteen' })).toBe(401)
    expect(await statusWith({ Authorization: `Bearer ${token}` })).toBe(200)
    for (const path of ['access', 'verdict?who=a&do=read&on=topic&name=b']) {
      expect((await fetch(`${closed.adminUrl}/console/api/${path}`)).status, path).toBe(401)
    }
    await closed.stop()
  })

  test('a produced record can be read', async () => {
    const headers = [{ name: 'source', value: 'test' }]
    const written = await write({ topic: 'orders', partition: 1, key: 'k', value: 'grüße', headers })
    expect(await written.json()).toEqual({ partition: 1, offset: 0 })
    const lines = (await (await get(records)).text()).trim().split('\n')
    expect(lines.map(line => JSON.parse(line) as object)).toMatchObject([
      { records: [{ partition: 1, offset: 0, key: { text: 'k' }, value: { text: 'grüße' } }], isAll: true }
    ])
  })

  test.each([
    ['AVRO', '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}', [84]],
    // The Protobuf message index, followed by field 1.
    ['PROTOBUF', 'syntax = "proto3"; message Order { int64 id = 1; }', [0, 8, 42]]
  ])('data that was written with a schema is shown as JSON: %s', async (schemaType, schema, payload) => {
    const registered = await fetch(`${broker.adminUrl}/subjects/${schemaType}-value/versions`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/vnd.schemaregistry.v1+json' },
      body: JSON.stringify({ schemaType, schema })
    })
    const { id } = (await registered.json()) as { id: number }
    const producer = new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING }).producer()
    await producer.connect()
    await producer.send({ topic: 'schemas', messages: [{ value: Buffer.from([0, 0, 0, 0, id, ...payload]) }] })
    await producer.disconnect()
    const text = await (await get('/console/api/records?topic=schemas&limit=1')).text()
    const { value } = (JSON.parse(text) as ScanResult<RecordJson>).records[0] ?? {}
    expect(value).toMatchObject({ kind: 'json', schema: id })
    expect(JSON.parse(value?.text ?? '')).toEqual({ id: schemaType === 'AVRO' ? 42 : '42' })
  })

  test.each([
    [{ topic: 'nowhere', value: 'x' }, 404],
    [{ topic: 'orders', partition: 9, value: 'x' }, 409],
    [{ topic: '__consumer_offsets', value: 'x' }, 404],
    [{ topic: 'orders', value: 7 }, 400],
    [null, 400]
  ])('%j is rejected with a message', async (body, status) => {
    const response = await write(body)
    expect(response.status).toBe(status)
    expect(((await response.json()) as { message: string }).message).toMatch(/^[A-Z].*\.$/)
  })
})

describe('an offset reset', () => {
  const post = async (path: string, body: object): Promise<unknown> => {
    const response = await fetch(`${broker.adminUrl}/console/api/${path}`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ id: 'billing', ...body })
    })
    return response.json()
  }
  const plan = (target: unknown): Promise<unknown> => post('plan-moves', { target })
  const move = (from: number, to: number): Promise<unknown> =>
    post('move-offsets', { moves: [{ topic: 'moved', partition: 0, from, to }] })
  const committed = async (): Promise<unknown> => {
    const group = (await (await get('/console/api/group?id=billing')).json()) as GroupPage
    return group.offsets.map(each => each.committed)
  }
  const kafka = (): Kafka => new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING })

  beforeAll(async () => {
    const producer = kafka().producer()
    await producer.connect()
    const messages = [1, 2, 3, 4].map(time => ({ partition: 0, value: 'x', timestamp: String(time * 1000) }))
    await producer.send({ topic: 'moved', messages })
    await producer.disconnect()
    const admin = kafka().admin()
    await admin.connect()
    await admin.setOffsets({ groupId: 'billing', topic: 'moved', partitions: [{ partition: 0, offset: '1' }] })
    await admin.disconnect()
  })

  test('is previewed without any change', async () => {
    const to = async (target: object): Promise<unknown> => ((await plan(target)) as OffsetReset[]).map(each => each.to)
    expect(await to({ kind: 'oldest' })).toEqual([0])
    expect(await to({ kind: 'newest' })).toEqual([4])
    expect(await to({ kind: 'skip' })).toEqual([2])
    expect(await to({ kind: 'offset', value: 99 })).toEqual([4])
    expect(await to({ kind: 'time', value: 2500 })).toEqual([2])
    expect(await committed()).toEqual([1])
  })

  test('is applied on request, unless the group has members', async () => {
    expect(await move(1, 2)).toMatchObject([{ from: 1, to: 2, problem: null }])
    expect(await committed()).toEqual([2])
    const consumer = kafka().consumer({ groupId: 'billing' })
    await consumer.connect()
    await consumer.subscribe({ topic: 'moved' })
    const joined = new Promise(resolve => consumer.on('consumer.group_join', resolve))
    await consumer.run({ autoCommit: false, eachMessage: () => Promise.resolve() })
    await joined
    expect(await move(2, 0)).toMatchObject([{ problem: expect.stringContaining('stop the consumers') }])
    await consumer.disconnect()
    expect(await committed()).toEqual([2])
  })

  test('applies only the preview, so a second click does not skip a second record', async () => {
    expect(await move(1, 2)).toMatchObject([{ problem: 'The committed offset is now 2: preview the reset again.' }])
    expect(await committed()).toEqual([2])
  })

  test('rejects an invalid request', async () => {
    expect(await post('plan-moves', { id: 'nobody', target: { kind: 'skip' } })).toEqual({
      message: 'There is no such group.'
    })
    const unclear = { message: 'The request body is not a valid offset reset.' }
    for (const target of [null, { kind: 'far' }, { kind: 'offset', value: -1 }, { kind: 'time' }]) {
      expect(await plan(target)).toEqual(unclear)
    }
    for (const moves of [null, [null], [{ topic: 'moved', partition: 0, from: 2 }]]) {
      expect(await post('move-offsets', { moves })).toEqual(unclear)
    }
    expect(await post('move-offsets', { moves: 7 })).toEqual({ message: expect.stringContaining('must be an array') })
  })
})

describe('the data', () => {
  test('home identifies the broker', async () => {
    const home = (await (await get('/console/api/home')).json()) as Home
    expect(home).toMatchObject({ broker: { status: 'running' }, hasMetrics: true })
  })

  test('topics by any order, with odd names', async () => {
    expect((await get('/console/api/topics?sort=nonsense')).status).toBe(400)
    for (const sort of ['name', 'size', 'rate', 'records', '']) {
      const { topics } = (await (await get(`/console/api/topics?sort=${sort}`)).json()) as TopicList
      expect(topics.map(({ name }) => name).toSorted()).toEqual(
        expect.arrayContaining(['__proto__', 'orders', 'moved'])
      )
    }
    expect((await get('/console/api/topic?name=nowhere')).status).toBe(404)
  })
})
