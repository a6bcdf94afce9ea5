import fs from 'node:fs'
import { describeConfigsApi, metadataApi } from '@streambus/protocol'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { Counter, collectDefaultMetrics, Registry } from 'prom-client'
import { describe, expect, test } from 'vitest'
import type { Topics } from '../src/create-topics.ts'
import { ManualClock } from '../src/manual-clock.ts'
import { MemoryDisk } from '../src/memory-disk.ts'
import { startBroker, type TestBroker } from '../src/start-broker.ts'
import { tempDir } from '../src/temp-dir.ts'

async function connect(broker: TestBroker): Promise<Connection> {
  const [address] = parseBootstrap(broker.bootstrap)
  if (address === undefined) throw new Error('no bootstrap address')
  return Connection.open({ address, clientId: 'test' })
}

async function createTopic(broker: TestBroker, name: string): Promise<void> {
  const connection = await connect(broker)
  const { topics } = await connection.send(metadataApi, { topics: [{ name }], allowAutoTopicCreation: true })
  expect(topics.map(topic => topic.name)).toEqual([name])
  await connection.close()
}

async function topicsOf(broker: TestBroker): Promise<(string | null)[]> {
  const connection = await connect(broker)
  const { topics } = await connection.send(metadataApi, { topics: null })
  await connection.close()
  return topics.map(({ name }) => name)
}

describe('a broker in the test process', () => {
  test('serves clients and the admin port, and removes its directory', async () => {
    const broker = await startBroker()
    await createTopic(broker, 'a')
    expect(await topicsOf(broker)).toEqual(['a'])
    expect((await fetch(`${broker.adminUrl}/health/live`)).status).toBe(200)
    expect(fs.existsSync(broker.dataDir)).toBe(true)
    await broker.stop()
    await broker.stop()
    expect(fs.existsSync(broker.dataDir)).toBe(false)
  })

  test('two concurrent brokers are independent', async () => {
    const [first, second] = await Promise.all([startBroker({ memory: true }), startBroker({ memory: true })])
    await createTopic(first, 'only-here')
    expect(await topicsOf(second)).toEqual([])
    await Promise.all([first.stop(), second.stop()])
  })

  test('a given dataDir survives a stop and a kill', async () => {
    const directory = tempDir('kept')
    for (const end of ['stop', 'kill', 'stop'] as const) {
      const broker = await startBroker({ dataDir: directory.path })
      await createTopic(broker, 'kept')
      await broker[end]()
    }
    const again = await startBroker({ dataDir: directory.path })
    expect(await topicsOf(again)).toEqual(['kept'])
    await again.stop()
    directory.remove()
  })

  test('a memory disk outlives a broker', async () => {
    const disk = new MemoryDisk()
    const first = await startBroker({ disk })
    await createTopic(first, 'remembered')
    await first.stop()
    const second = await startBroker({ disk })
    expect(await topicsOf(second)).toEqual(['remembered'])
    await second.stop()
  })

  test('has the topics that the test needs', async () => {
    const plain = await startBroker({ memory: true, topics: ['orders', 'payments'] })
    expect(new Set(await topicsOf(plain))).toEqual(new Set(['orders', 'payments']))
    await plain.stop()
    const config = { 'cleanup.policy': 'compact' }
    const broker = await startBroker({ memory: true, topics: { orders: { partitions: 3, config }, payments: {} } })
    const connection = await connect(broker)
    const { topics } = await connection.send(metadataApi, { topics: null })
    expect(Object.fromEntries(topics.map(({ name, partitions }) => [name, partitions.length]))).toEqual({
      orders: 3,
      payments: 1
    })
    const requested = { resourceType: 2, resourceName: 'orders', configurationKeys: ['cleanup.policy'] }
    const { results } = await connection.send(describeConfigsApi, { resources: [requested] })
    expect(results[0]?.configs[0]?.value).toBe('compact')
    await connection.close()
    await broker.stop()
  })

  test('its registry has every metric, as the admin port prints them', async () => {
    const broker = await startBroker({ memory: true, topics: ['orders'] })
    const [ours, theirs] = await Promise.all([broker.broker.metrics.render(), broker.registry.metrics()])
    const lines = (text: string): string[] => text.replaceAll(/ Nan$/gm, ' NaN').split('\n').filter(Boolean)
    // Compare only the names, because values change between the two renders.
    const names = (text: string): string[] => lines(text).map(line => line.replace(/ \S+$/, ''))
    expect(names(theirs)).toEqual(names(ours))
    expect(theirs).toMatch(/^streambus_partitions_total 1$/m)
    const gauge = await broker.registry.getSingleMetric('streambus_partitions_total')?.get()
    expect(gauge?.values).toEqual([{ labels: {}, value: 1 }])
    await broker.stop()
    expect(await broker.registry.metrics(), 'after the end, too').toContain('streambus_')
  })

  test('its metrics join those of a service until it stops', async () => {
    const registry = new Registry()
    collectDefaultMetrics({ register: registry })
    new Counter({ name: 'orders_total', help: 'of the service', registers: [registry] }).inc(5)
    const before = registry.getMetricsAsArray().map(({ name }) => name)
    const broker = await startBroker({ memory: true, registry })
    expect(broker.registry).toBe(registry)
    const text = await registry.metrics()
    expect(text).toMatch(/^orders_total 5$/m)
    expect(text).toMatch(/^streambus_broker_uptime_seconds \S+$/m)
    await expect(startBroker({ memory: true, registry }), 'a second one').rejects.toThrow('already been registered')
    expect(await registry.metrics()).toMatch(/^streambus_/m)
    await broker.stop()
    expect(registry.getMetricsAsArray().map(({ name }) => name)).toEqual(before)
  })

  test('a wrong setting is rejected by its name', async () => {
    const starting = startBroker({ config: { 'num.partitions': 'many' } })
    await expect(starting).rejects.toThrow('num.partitions is "many" (startBroker)')
  })

  test('settings may be numbers and true or false', async () => {
    const topics = { orders: { config: { 'retention.ms': 1000 } } }
    const config = { 'num.partitions': 4, 'auto.create.topics.enable': false }
    const broker = await startBroker({ memory: true, config, topics })
    const connection = await connect(broker)
    const { topics: found } = await connection.send(metadataApi, { topics: null })
    expect(found.map(({ partitions }) => partitions.length)).toEqual([4])
    const requested = { resourceType: 2, resourceName: 'orders', configurationKeys: ['retention.ms'] }
    const { results } = await connection.send(describeConfigsApi, { resources: [requested] })
    expect(results[0]?.configs[0]?.value).toBe('1000')
    await connection.close()
    await broker.stop()
  })

  test.each([['orders'], [{ orders: 3 }], [[{ name: 'orders' }]]])('topics %j are rejected', async topics => {
    const starting = startBroker({ memory: true, topics: topics as unknown as Topics })
    await expect(starting).rejects.toThrow("topics must be a list, ['orders']")
  })
})

test('if one log fails to close, stop rejects, closes the other logs and unlocks the log directory', async () => {
  const disk = new MemoryDisk()
  // No timer fires: the checkpoint that follows startup could save the indexes, and leave shutdown nothing to write.
  const broker = await startBroker({ disk, clock: new ManualClock(), topics: ['a', 'b'] })
  const hasIndex = (): boolean => disk.exists('/data/b-0/00000000000000000000.index')
  expect(hasIndex()).toBe(false)
  const { openFiles } = disk
  const repair = disk.failAlways('write', { code: 'EIO', path: 'a-0' })
  await expect(broker.stop()).rejects.toThrow('EIO')
  expect([openFiles > 0, disk.openFiles]).toEqual([true, 0])
  expect([hasIndex(), disk.exists('/data/.kafka_cleanshutdown')]).toEqual([true, false])
  repair()
  const again = await startBroker({ disk })
  expect(await topicsOf(again)).toEqual(['a', 'b'])
  await again.stop()
})
