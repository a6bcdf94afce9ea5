import fs from 'node:fs'
import { pathToFileURL } from 'node:url'
import { commitOffsets, withClient } from '@streambus/client'
import { Kafka, logLevel, type Message } from 'kafkajs'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Controls } from '../src/controls.ts'
import { beginTransaction, SpawnedBroker, startBroker, startCluster, tempDir } from '../src/index.ts'

const COMPACT = { 'cleanup.policy': 'compact' }
const TOPICS = {
  orders: { config: { 'retention.ms': 86_400_000 } },
  kept: { config: { 'retention.ms': -1 } },
  users: { config: { ...COMPACT, 'segment.ms': 3_600_000 } },
  lagging: { config: { ...COMPACT, 'max.compaction.lag.ms': 600_000 } },
  young: { config: { ...COMPACT, 'segment.ms': 60_000, 'min.compaction.lag.ms': 86_400_000 } }
}
const LONG = { timeout: 120_000 }

async function started<T extends { stop(): Promise<unknown> }>(starting: Promise<T>): Promise<T> {
  const target = await starting
  onTestFinished(async () => void (await target.stop()))
  return target
}

async function clientOf({ bootstrap }: { readonly bootstrap: string }) {
  const retry = { initialRetryTime: 20, maxRetryTime: 200, retries: 200 }
  const kafka = new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING, retry })
  const [admin, producer] = [kafka.admin(), kafka.producer({ idempotent: true })]
  await Promise.all([admin.connect(), producer.connect()])
  onTestFinished(async () => void (await Promise.all([admin.disconnect(), producer.disconnect()])))
  return {
    kafka,
    admin,
    send: (topic: string, ...messages: Message[]) => producer.send({ topic, messages }),
    range: async (topic: string) => (await admin.fetchTopicOffsets(topic)).map(({ low, high }) => `${low}..${high}`)[0]
  }
}

type InProcess = Awaited<ReturnType<typeof startBroker>>

/** The records in a broker's replica, by the counts in the batch headers. */
function countIn({ broker }: InProcess, topic: string): number {
  const log = broker.parts?.partitions.find(topic, 0)?.log
  let count = 0
  for (let fromOffset = log?.logStartOffset ?? 0; log !== undefined && fromOffset < log.logEndOffset;) {
    const read = log.read({ fromOffset, untilOffset: log.logEndOffset, bytesMax: 1, minOneBatch: true })
    count += read.buffer?.readInt32BE(57) ?? 0
    fromOffset = read.nextOffset
    read.release()
  }
  return count
}

const TARGETS: [string, () => Promise<Controls & { bootstrap: string; stop(): Promise<unknown> }>][] = [
  ['a broker', () => startBroker({ memory: true, topics: TOPICS })],
  ['a spawned broker', () => SpawnedBroker.start()],
  ['a cluster', () => startCluster(5, { memory: true, topics: TOPICS })]
]

test.each(TARGETS)('%s expires records, transactions and offsets, and keeps its clients', LONG, async (_, start) => {
  const target = await started(start())
  const { kafka, admin, send, range } = await clientOf(target)
  await admin.createTopics({ topics: [{ topic: 'week' }, { topic: 'open' }] })
  const consumer = kafka.consumer({ groupId: 'active', heartbeatInterval: 50, maxWaitTimeInMs: 50 })
  onTestFinished(() => consumer.disconnect())
  const seen: string[] = []
  let joins = 0
  consumer.on(consumer.events.GROUP_JOIN, () => joins++)
  await consumer.subscribe({ topic: 'week', fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) })
  await send('week', { value: 'old' })
  const committed = async (groupId: string) =>
    (await admin.fetchOffsets({ groupId, topics: ['week'] }))[0]?.partitions[0]?.offset
  await expect.poll(() => committed('active'), LONG).toBe('1')
  await withClient({ bootstrap: target.bootstrap, clientId: 'test' }, client =>
    commitOffsets(client, 'idle', [{ topic: 'week', partition: 0, offset: 1 }])
  )
  const transaction = await beginTransaction(target.bootstrap, { transactionalId: 't', topic: 'open', partitions: [0] })
  const leaders = () => Promise.all(['week', 'open'].map(topic => admin.fetchTopicMetadata({ topics: [topic] })))
  const [before, joinsBefore] = [await leaders(), joins]

  await target.advanceTime('9m')
  expect(await range('open')).toBe('0..0')
  await target.advanceTime('1m')
  expect(await range('open')).toBe('0..2')
  await expect(transaction.end(true)).rejects.toThrow(/FENCED|fenced/)
  await target.advanceTime('6d 23h')
  expect([await range('week'), await committed('idle')]).toEqual(['0..1', '1'])
  await target.advanceTime('2h')
  expect([await range('week'), await committed('idle'), await committed('active')]).toEqual(['1..1', '-1', '1'])
  await expect(transaction.end(true)).rejects.toThrow(/INVALID_PRODUCER_ID_MAPPING|unknown/)

  await send('week', { value: 'new' })
  await target.advanceTime('1h')
  expect(await range('week')).toBe('1..2')
  await expect.poll(() => seen, LONG).toEqual(['old', 'new'])
  expect([await leaders(), joins]).toEqual([before, joinsBefore])
})

describe.each([{ memory: true }, {}])('compaction, %o', options => {
  test('follows segment.ms, the compaction lags and delete.retention.ms', LONG, async () => {
    const broker = await started(startBroker({ ...options, topics: TOPICS }))
    const { send } = await clientOf(broker)
    const topics = ['users', 'lagging', 'young']
    const changes = [
      { key: 'a', value: '1' },
      { key: 'a', value: null },
      { key: 'b', value: '1' }
    ]
    for (const topic of topics) await send(topic, ...changes)
    const after = async (duration: string) => {
      await broker.advanceTime(duration)
      return topics.map(topic => countIn(broker, topic))
    }
    expect(await after('9m')).toEqual([3, 3, 3])
    expect(await after('2m')).toEqual([3, 2, 3])
    expect(await after('1h')).toEqual([2, 2, 3])
    expect(await after('22h')).toEqual([2, 2, 3])
    expect(await after('2h')).toEqual([1, 1, 2])
    await send('users', ...changes)
    expect(await after('1s')).toEqual([4, 1, 2])
    // One call covers the roll, the compaction and the tombstone's retention.
    expect(await after('2d')).toEqual([1, 1, 1])
  })
})

test('a record ages from its append, whatever its timestamp', async () => {
  const broker = await started(startBroker({ memory: true, topics: TOPICS }))
  const { send, range } = await clientOf(broker)
  const earlierMs = Date.now() - 60_000
  await send('orders', { value: 'ahead', timestamp: String(Date.now() + 600_000) })
  await broker.advanceTime('7d')
  await send('orders', { value: 'behind', timestamp: String(earlierMs) })
  await broker.advanceTime('1h')
  expect(await range('orders')).toBe('1..2')
})

test('reset() forgets skipped time, also on followers and after a restart', LONG, async () => {
  const cluster = await started(startCluster(3, { memory: true, topics: TOPICS }))
  const timestamp = Date.now() - 60_000
  await cluster.advanceTime('7d')
  await cluster.reset()
  await cluster.produce('orders', { value: 'a', timestamp })
  const leader = await cluster.leaderOf('orders')
  await leader.stop()
  await leader.start()
  await cluster.advanceTime('1m')
  expect(await cluster.records('orders')).toHaveLength(1)
  await cluster.advanceTime('1d')
  expect(await cluster.records('orders')).toEqual([])
})

test('producer ids expire, and concurrent calls add up', async () => {
  const broker = await started(startBroker({ memory: true, topics: TOPICS }))
  const { send } = await clientOf(broker)
  const producers = () => broker.broker.parts?.partitions.find('kept', 0)?.log.producerCount
  await send('kept', { value: 'a' })
  await broker.advanceTime('23h')
  expect(producers()).toBe(1)
  await Promise.all([broker.advanceTime('30 minutes'), broker.advanceTime(1_800_000)])
  expect(producers()).toBe(0)
  expect(await send('kept', { value: 'b' })).toMatchObject([{ baseOffset: '1' }])
})

test('skipped time survives a restart on the same dataDir', LONG, async () => {
  const directory = tempDir('time')
  onTestFinished(() => directory.remove())
  const first = await started(startBroker({ dataDir: directory.path, topics: TOPICS }))
  await (await clientOf(first)).send('orders', { value: 'a' })
  await first.advanceTime('20h')
  await first.kill()
  await expect(first.advanceTime('1h')).rejects.toThrow('needs a running broker')
  const second = await started(startBroker({ dataDir: directory.path }))
  const { range } = await clientOf(second)
  expect(await range('orders')).toBe('0..1')
  await second.advanceTime('PT5H')
  expect(await range('orders')).toBe('1..1')
})

test.each([
  { memory: true, end: 'kill' },
  { memory: false, end: 'pause' }
] as const)('a broker catches up when it returns after $end', LONG, async ({ memory, end }) => {
  // Retention deletes only what is fsynced, and a paused broker may have records that are not.
  const config = { 'broker.session.timeout.ms': 3000, 'log.flush.policy': 'os' }
  const cluster = await started(startCluster(3, { memory, config, topics: TOPICS }))
  const { admin, send } = await clientOf(cluster)
  const leader = await cluster.leaderOf('orders')
  const replicaAssignment = [{ partition: 0, replicas: [leader.nodeId] }]
  await admin.createTopics({ topics: [{ topic: 'single', replicaAssignment }] })
  for (const topic of ['orders', 'single']) await send(topic, { value: 'a' })
  await leader[end]()
  await cluster.advanceTime('8d')
  await leader.start()
  // Polled until the broker leads again, which is long before the next periodic retention check.
  await expect
    .poll(() => Promise.all([cluster.records('orders'), cluster.records('single')]), { timeout: 30_000 })
    .toEqual([[], []])
  if (!memory) expect(fs.globSync('*/testkit-time-skips.json', { cwd: cluster.dataDir })).toHaveLength(3)
})

test('SASL sessions and certificates stay valid', LONG, async () => {
  const config = { 'connections.max.reauth.ms': 3_600_000 }
  const broker = await started(startBroker({ memory: true, secure: true, config, topics: TOPICS }))
  const connect = async () => {
    const producer = new Kafka({
      ...broker.clients.kafkajs,
      logLevel: logLevel.NOTHING,
      retry: { retries: 0 }
    }).producer()
    await producer.connect()
    onTestFinished(() => producer.disconnect())
    return () => producer.send({ topic: 'kept', messages: [{ value: 'a' }] })
  }
  const send = await connect()
  await send()
  await broker.advanceTime('10000d')
  await send()
  expect(await (await connect())()).toMatchObject([{ baseOffset: '2' }])
})

test('rejects what is not a positive duration', async () => {
  const { advanceTime } = await started(startBroker({ memory: true }))
  for (const bad of ['', '7', '-1d', '0s', '1 month', 'P1M', '7x', 0, -1, 1.5, Number.NaN, Infinity, undefined, {}]) {
    await expect(advanceTime(bad as string)).rejects.toThrow(/^advanceTime got .*; expected a positive duration/)
  }
})

test('a time skip moves the records of a tiered topic to the store, and then expires them', LONG, async () => {
  const config = { 'remote.storage.enable': 'true', 'local.retention.ms': 3_600_000, 'retention.ms': 86_400_000 }
  const store = tempDir('store')
  onTestFinished(() => store.remove())
  const settings = { 'remote.storage.url': pathToFileURL(store.path).href, 'remote.backup.interval.ms': 0 }
  const target = await started(startBroker({ config: settings, topics: { tiered: { config } } }))
  const { send, range } = await clientOf(target)
  await send('tiered', { value: 'old' })
  await expect.poll(() => target.broker.parts?.remote?.stores.own(), LONG).toBeDefined()
  await target.advanceTime('7h')
  expect([await range('tiered'), countIn(target, 'tiered')]).toEqual(['0..1', 0])
  await send('tiered', { value: 'never uploaded before the skip' })
  await target.advanceTime('25h')
  expect(await range('tiered')).toBe('2..2')
})
