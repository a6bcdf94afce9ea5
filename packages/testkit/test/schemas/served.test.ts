import { once } from 'node:events'
import net from 'node:net'
import { nodeClock, nodePrng } from '@streambus/base/node'
import { Broker, loadConfig, SILENT_LOG } from '@streambus/broker'
import { createTopicsApi, deleteTopicsApi, ZERO_UUID } from '@streambus/protocol'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { CompressionTypes, Kafka, logLevel } from 'kafkajs'
import { afterEach, expect, test } from 'vitest'
import { MemoryDisk } from '../../src/memory-disk.ts'
import { startBroker, type TestBroker } from '../../src/start-broker.ts'
import { CONTENT_TYPE, recordSchema, register, sendRequest } from './registry-client.ts'

const open: { stop(): Promise<void> }[] = []

afterEach(async () => {
  for (const part of open.splice(0)) await part.stop()
})

async function start(config: Readonly<Record<string, string>> = {}, disk = new MemoryDisk()): Promise<TestBroker> {
  const broker = await startBroker({ disk, config })
  open.push(broker)
  return broker
}

const metric = async ({ adminUrl }: TestBroker, name: string): Promise<number> => {
  const line = (await (await fetch(`${adminUrl}/metrics`)).text()).split('\n').find(text => text.startsWith(`${name} `))
  return Number(line?.split(' ')[1])
}

const responseWith = (status: number, body: object): object => ({ status, type: CONTENT_TYPE, body })

test('an acknowledged schema survives a power loss, and none is acknowledged before its fsync', async () => {
  const disk = new MemoryDisk()
  const first = await start({}, disk)
  const url = first.schemaRegistryUrl
  const schemas = Array.from({ length: 40 }, (_, index) => recordSchema(`R${index % 30}`, 'a'))
  const ids = await Promise.all(
    schemas.map(async (schema, index) => (await register(url, `topic-${index}-value`, schema)).body['id'] as number)
  )
  expect(new Set(ids).size).toBe(30)
  const release = disk.stallSyncs('.journal')
  const late = register(url, 'late', recordSchema('Late')).then(
    ({ status }) => status,
    () => 'no answer'
  )
  await expect.poll(() => metric(first, 'streambus_partition_end_offset{topic="_schemas",partition="0"}')).toBe(41)
  expect((await sendRequest(`${url}/subjects/late/versions`)).body['error_code']).toBe(40_401)
  await first.kill()
  disk.crash()
  release()
  expect(await late).toBe('no answer')

  const second = await start({}, disk)
  for (const [index, id] of ids.entries()) {
    const { body } = await sendRequest(`${second.schemaRegistryUrl}/subjects/topic-${index}-value/versions/latest`)
    expect(body).toMatchObject({ id, version: 1, schema: schemas[index] })
  }
  expect((await sendRequest(`${second.schemaRegistryUrl}/subjects/late/versions`)).status).toBe(404)
  expect(await metric(second, 'streambus_schema_subjects')).toBe(40)
  expect(await metric(second, 'streambus_schemas{type="AVRO"}')).toBe(30)
})

test('a broker with an unused registry has no topic for it', async () => {
  const broker = await start()
  expect(await sendRequest(`${broker.schemaRegistryUrl}/subjects`)).toEqual(responseWith(200, []))
  expect((await register(broker.schemaRegistryUrl, 'x', '{"type":"nothing"}')).body['error_code']).toBe(42_201)
  expect(await metric(broker, 'streambus_schema_subjects')).toBe(0)
  expect(await (await fetch(`${broker.adminUrl}/metrics`)).text()).not.toContain('topic="_schemas"')
})

async function connect({ bootstrap }: TestBroker): Promise<Connection> {
  const [address] = parseBootstrap(bootstrap)
  if (address === undefined) throw new Error('no address')
  const connection = await Connection.open({ address, clientId: 'test' })
  open.push({ stop: () => connection.close() })
  return connection
}

test('a registry resets with its topic, and rejects a topic that would lose schemas', async () => {
  const broker = await start()
  const url = broker.schemaRegistryUrl
  const connection = await connect(broker)
  const makeTopic = async (numPartitions: number, policy: string): Promise<void> => {
    await connection.send(deleteTopicsApi, {
      topics: [{ name: '_schemas', topicId: ZERO_UUID }],
      topicNames: [],
      timeoutMs: 10_000
    })
    const configs = [{ name: 'cleanup.policy', value: policy }]
    const topic = { name: '_schemas', numPartitions, replicationFactor: 1, assignments: [], configs }
    await connection.send(createTopicsApi, { topics: [topic], timeoutMs: 10_000, validateOnly: false })
  }
  expect((await register(url, 'a', recordSchema('A'))).body['id']).toBe(1)
  await makeTopic(1, 'compact')
  expect(await sendRequest(`${url}/subjects`)).toEqual(responseWith(200, []))
  expect((await register(url, 'b', recordSchema('B'))).body['id']).toBe(1)
  await makeTopic(2, 'compact')
  // A registry that read only the first partition would miss the schemas in the second.
  for (const { status, body } of [await sendRequest(`${url}/subjects`), await register(url, 'c', recordSchema('C'))]) {
    expect([status, body]).toEqual([
      500,
      { error_code: 50_001, message: expect.stringContaining('it has 2 partitions; it must have one') }
    ])
  }
  await makeTopic(1, 'delete')
  const deleted = await register(url, 'd', recordSchema('D'))
  expect(deleted.body['message']).toContain('cleanup.policy=compact')
})

test('a topic of a test can have a schema', async () => {
  const avro = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] }
  const config = { 'admin.tokens': 'token-of-this-test-1' }
  const broker = await startBroker({ memory: true, config, topics: { orders: { schema: { avro } }, plain: {} } })
  open.push(broker)
  const { body } = await sendRequest(`${broker.schemaRegistryUrl}/subjects/orders-value/versions/1/schema`)
  expect(body).toEqual(avro)
  expect(await sendRequest(`${broker.schemaRegistryUrl}/subjects`)).toEqual(responseWith(200, ['orders-value']))
  const wrong = startBroker({ memory: true, topics: { orders: { schema: { json: '{' } } } })
  await expect(wrong).rejects.toThrow('the schema of topic orders was not registered: ')
})

test('records that another registry has written are served, compressed or not', async () => {
  const broker = await start()
  await register(broker.schemaRegistryUrl, 'own', recordSchema('Own'))
  const kafka = new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING })
  const producer = kafka.producer()
  await producer.connect()
  const messages = [7, 8].map(id => ({
    key: JSON.stringify({ keytype: 'SCHEMA', subject: 'copied', version: id - 6, magic: 1 }),
    value: JSON.stringify({ subject: 'copied', version: id - 6, id, schema: recordSchema(`C${id}`), deleted: false })
  }))
  await producer.send({ topic: '_schemas', compression: CompressionTypes.GZIP, messages })
  await producer.disconnect()
  const { body } = await sendRequest(`${broker.schemaRegistryUrl}/subjects/copied/versions/latest`)
  expect(body).toMatchObject({ id: 8, version: 2, schema: recordSchema('C8') })
  expect((await register(broker.schemaRegistryUrl, 'next', recordSchema('Next'))).body['id']).toBe(9)
})

test('the admin port requires a token for writes, and rejects cross-site requests', async () => {
  const broker = await start({ 'admin.tokens': 'token-of-this-test-1', 'schema.registry.listener': '127.0.0.1:0' })
  const schema = recordSchema('A')
  expect((await register(broker.adminUrl, 'a', schema)).status).toBe(401)
  const withToken = { Authorization: 'Bearer token-of-this-test-1' }
  expect((await register(broker.adminUrl, 'a', schema, withToken)).status).toBe(200)
  expect(await sendRequest(`${broker.adminUrl}/subjects`)).toEqual(responseWith(200, ['a']))
  // The registry's own port needs no token: it serves Kafka clients, which can write records anyway.
  expect(broker.schemaRegistryUrl).not.toBe(broker.adminUrl)
  expect((await register(broker.schemaRegistryUrl, 'b', schema)).status).toBe(200)
  const paths = ['schemas/types', 'subjects', 'config', 'mode', 'contexts', 'v1/metadata/id', 'schemas/ids/1']
  for (const path of paths) {
    const own = await sendRequest(`${broker.schemaRegistryUrl}/${path}`)
    expect(await sendRequest(`${broker.adminUrl}/${path}`)).toEqual(own)
    expect(own.status, path).toBe(200)
  }
  const plain = await register(broker.schemaRegistryUrl, 'c', schema, { 'Content-Type': 'text/plain' })
  expect([plain.status, plain.body['error_code']]).toEqual([415, 415])
  const large = await register(broker.schemaRegistryUrl, 'c', ' '.repeat(3 * 1024 * 1024))
  expect([large.status, large.type]).toEqual([413, CONTENT_TYPE])
  expect((await sendRequest(`${broker.schemaRegistryUrl}/metrics`)).status).toBe(404)
})

test('a registry port in use is skipped, unless it was set explicitly', async () => {
  const other = net.createServer().listen(0, '127.0.0.1')
  await once(other, 'listening')
  open.push({ stop: async () => void other.close() })
  const taken = `127.0.0.1:${(other.address() as net.AddressInfo).port}`
  await expect(startBroker({ memory: true, config: { 'schema.registry.listener': taken } })).rejects.toThrow(
    'EADDRINUSE'
  )
  const flags = { listeners: ':0', 'admin.listener': '127.0.0.1:0', 'log.dirs': '/data' }
  const defaults = { path: 'defaults.yaml', text: `schema.registry.listener: ${taken}` }
  const broker = new Broker({
    config: await loadConfig({ defaults, flags }),
    disk: new MemoryDisk(),
    clock: nodeClock,
    prng: nodePrng,
    log: SILENT_LOG,
    logControl: {
      rootLevel: 'fatal',
      loggerLevels: new Map(),
      loggerNames: new Set(),
      setLevel() {},
      setLoggerLevel: () => true
    },
    version: '0.0.0-test',
    onFatal() {}
  })
  open.push(broker)
  const { schemaRegistry, admin } = await broker.start()
  expect(schemaRegistry).toBeNull()
  expect((await sendRequest(`http://127.0.0.1:${admin?.port}/subjects`)).status).toBe(200)
})
