// The option matrix: each starter with all options at once, with and without `memory` and `secure`.
import fs from 'node:fs'
import path from 'node:path'
import { Admin } from '@platformatic/kafka'
import { Kafka, logLevel } from 'kafkajs'
import { pino } from 'pino'
import { Registry } from 'prom-client'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  freePort,
  type SetupOptions,
  SpawnedBroker,
  startBroker,
  startCluster,
  type TestSetup,
  tempDir
} from '../../src/index.ts'

type Starter = (options: SetupOptions) => Promise<TestSetup & { start(): Promise<void> }>

const STARTERS: readonly (readonly [name: string, start: Starter, brokers: number])[] = [
  ['startBroker', startBroker, 1],
  ['SpawnedBroker.start', options => SpawnedBroker.start(options), 1],
  ['startCluster', options => startCluster(2, options), 2]
]
const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }

function directory(): string {
  const { path: tempPath, remove } = tempDir('options')
  onTestFinished(remove)
  return tempPath
}

async function layoutOf({ clients }: TestSetup): Promise<Record<string, string>> {
  const admin = new Kafka({ ...clients.kafkajs, logLevel: logLevel.NOTHING }).admin()
  await admin.connect()
  const { topics } = await admin.fetchTopicMetadata({ topics: ['orders', 'applied'] })
  await admin.disconnect()
  return Object.fromEntries(
    topics.map(({ name, partitions }) => [name, `${partitions.length} x ${partitions[0]?.replicas.length}`])
  )
}

describe.each(STARTERS)('%s', (name, start, brokers) => {
  test.each([
    { memory: true, secure: false },
    { memory: true, secure: true },
    { memory: false, secure: true }
  ])('takes all options together, %o', async ({ memory, secure }) => {
    const home = directory()
    const apply = path.join(home, 'resources.yaml')
    fs.writeFileSync(apply, 'topics: { applied: { partitions: 2, replicationFactor: 3 } }')
    const lines: object[] = []
    const registry = new Registry()
    // Another socket could take an ephemeral port before the restart. A cluster avoids such ports by itself.
    const ports = brokers === 1 && {
      listeners: `PLAINTEXT://127.0.0.1:${await freePort()}`,
      'admin.listener': `127.0.0.1:${await freePort()}`
    }
    const setup = await start({
      memory,
      secure,
      apply,
      registry,
      ...(!memory && { dataDir: path.join(home, 'data') }),
      topics: { orders: { replicationFactor: 1, schema: { avro: { type: 'string' } } } },
      config: {
        ...ports,
        'num.partitions': 3,
        'audit.log.path': path.join(home, 'audit.log'),
        ...(secure && AUTHORIZER)
      },
      logger: pino({ base: { service: 'shop' } }, { write: line => void lines.push(JSON.parse(line)) }),
      onFatal() {}
    })
    onTestFinished(() => setup.stop())
    const layout = { orders: '3 x 1', applied: `2 x ${brokers}` }
    expect(await layoutOf(setup)).toEqual(layout)
    const admin = new Admin({ ...setup.clients.platformatic, clientId: 'test' })
    expect(await admin.listTopics()).toContain('orders')
    await admin.close()
    expect(setup.clients.librdkafka['security.protocol']).toBe(secure ? 'sasl_ssl' : undefined)
    expect(setup.schemaRegistryUrl).toMatch(secure ? /^https:/ : /^http:/)
    await expect(setup.produce('orders', { value: 7 }), 'the schema is registered').rejects.toThrow()
    await expect
      .poll(() => lines)
      .toContainEqual(expect.objectContaining({ service: 'shop', level: 30, logger: expect.any(String) }))
    const uptime = await registry.getSingleMetric('streambus_broker_uptime_seconds')?.get()
    expect(uptime?.values.map(({ labels }) => labels)).toEqual(
      brokers === 1 ? [{}] : [{ instance: '1' }, { instance: '2' }]
    )
    expect(fs.existsSync(path.join(home, brokers === 1 ? 'audit.log' : 'audit-2.log'))).toBe(true)

    await setup.kill()
    if (memory && name === 'SpawnedBroker.start') await expect(setup.start()).rejects.toThrow('without `memory`')
    else expect(await setup.start().then(() => layoutOf(setup))).toEqual(layout)

    await setup[Symbol.asyncDispose]()
    expect(registry.getMetricsAsArray()).toEqual([])
    expect(fs.existsSync(setup.credentials?.caFile ?? '')).toBe(!memory)
  })

  test.each<[object, string]>([
    [{ topic: ['orders'] }, `${name} has no option topic (did you mean topics?)`],
    [{ memory: 'yes' }, 'must be of type boolean, not string'],
    [{ topics: { orders: { partition: 3 } } }, 'topic orders has no option partition (did you mean partitions?)'],
    [{ topics: { orders: { schema: { xml: '' } } } }, 'exactly one of avro, json, protobuf'],
    [{ logger: console }, 'it has no method fatal'],
    [{ secure: true, config: { 'scram.users.file': 'users' } }, 'secure generates that file']
  ])('rejects %j', async (options, message) => {
    await expect(start(options)).rejects.toThrow(message)
  })
})

test.each(STARTERS.slice(1))('%s rejects memory with dataDir', async (_, start) => {
  await expect(start({ memory: true, dataDir: 'data' })).rejects.toThrow('memory and dataDir are mutually exclusive')
})

test.each([
  [{ 'broker.id': 7 }, 'cannot share broker.id'],
  [{ listeners: 'PLAINTEXT://127.0.0.1:9092' }, 'cannot share the port in listeners'],
  [{ 'admin.listener': 8080 }, 'cannot share the port in admin.listener'],
  [{ 'log.dirs': 'data' }, 'cannot share log.dirs']
])('startCluster rejects the setting %j', async (config, message) => {
  await expect(startCluster(3, { config })).rejects.toThrow(message)
})

test('topics are created on listeners and under ACLs that admit no anonymous client', async () => {
  const config = { listeners: 'SASL_PLAINTEXT://127.0.0.1:0', ...AUTHORIZER }
  const cluster = await startCluster(3, { memory: true, topics: ['orders'], config })
  onTestFinished(() => cluster.stop())
  expect(new Set(cluster.bootstrap.split(',')).size).toBe(3)
  expect(await cluster.records('orders')).toEqual([])
})

test('secure rejects a client without credentials, and keeps the credentials of a dataDir', async () => {
  const dataDir = directory()
  const first = await startBroker({ secure: true, dataDir, topics: ['orders', 'applied'] })
  await first.stop()
  const second = await startBroker({ secure: true, dataDir })
  onTestFinished(() => second.stop())
  expect(second.credentials).toEqual(first.credentials)
  expect(await layoutOf(second)).toEqual({ orders: '1 x 1', applied: '1 x 1' })
  const { sasl: _, ...anonymous } = second.clients.kafkajs
  const admin = new Kafka({ ...anonymous, logLevel: logLevel.NOTHING, retry: { retries: 0 } }).admin()
  await expect(admin.connect().then(() => admin.listTopics())).rejects.toThrow()
  await admin.disconnect()
})
