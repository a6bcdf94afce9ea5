import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { startBroker, startCluster, type TestCluster } from '../src/index.ts'

describe.each([{ memory: true }, {}])('a cluster of three brokers, %o', options => {
  let cluster: TestCluster
  let kafka: Kafka
  beforeAll(async () => {
    cluster = await startCluster(3, { ...options, topics: ['orders'] })
    const retry = { initialRetryTime: 50, maxRetryTime: 500, retries: 100 }
    kafka = new Kafka({ brokers: cluster.bootstrap.split(','), logLevel: logLevel.NOTHING, retry })
  }, 300_000)
  afterAll(() => cluster?.stop(), 60_000)

  test('a producer continues while each leader in turn goes down and restarts', { timeout: 300_000 }, async () => {
    const producer = kafka.producer()
    await producer.connect()
    const send = async (value: string) => {
      const [sent] = await producer.send({ topic: 'orders', messages: [{ value }] })
      return Number(sent?.baseOffset)
    }
    expect(await send('a')).toBe(0)
    const first = await cluster.leaderOf('orders')
    await first.kill()
    expect(first.isRunning).toBe(false)
    expect(await send('b')).toBe(1)
    const second = await cluster.leaderOf('orders')
    expect(second).not.toBe(first)
    await first.start()
    await second.stop()
    expect(await send('c')).toBe(2)
    expect(await cluster.leaderOf('orders')).not.toBe(second)
    await second.start()
    await producer.disconnect()
  })

  test.skipIf(process.platform === 'win32')(
    'a paused leader fails over, and the broker resumes afterwards',
    { timeout: 300_000 },
    async () => {
      const leader = await cluster.leaderOf('orders')
      if ('memory' in options) {
        await expect(leader.pause()).rejects.toThrow('start the cluster without `memory`')
        return
      }
      await leader.pause()
      expect(leader.isRunning).toBe(false)
      expect(await cluster.leaderOf('orders')).not.toBe(leader)
      await leader.start()
      expect(leader.isRunning).toBe(true)
    }
  )
})

test('rejects an invalid broker count', async () => {
  await expect(startCluster(0)).rejects.toThrow('a test cluster has 1 to 9 brokers, not 0')
})

test.skipIf(process.platform === 'win32')(
  'a resumed broker that was fenced leads its sole replicas again when start() resolves',
  async () => {
    const config = { 'broker.session.timeout.ms': 3_000, 'default.replication.factor': 1 }
    const cluster = await startCluster(3, { config, topics: ['t'] })
    onTestFinished(() => cluster.stop())
    await cluster.produce('t', ['a'])
    const leader = await cluster.leaderOf('t')
    const other = cluster.brokers.find(broker => broker !== leader)!
    await leader.pause()
    await expect.poll(() => other.agent!.leaderOf('t', 0)).toBe(-1)
    await leader.start()
    expect(await cluster.records('t')).toMatchObject([{ value: 'a' }])
  }
)

test.skipIf(process.platform === 'win32')(
  'start() reports that a paused broker has exited, and then restarts it',
  async () => {
    const cluster = await startCluster(1)
    onTestFinished(() => cluster.stop())
    const broker = cluster.brokers[0]!
    await broker.pause()
    process.kill(broker.pid!, 'SIGKILL')
    await expect(broker.start()).rejects.toThrow('the broker has exited with SIGKILL: call start() again')
    await broker.start()
    expect(broker.isRunning).toBe(true)
  }
)

describe('a port that is in use', { timeout: 300_000 }, () => {
  /** Returns an `own` option that gives broker 2 a port in use during the first `failures` attempts. */
  async function portConflict(failures: number) {
    const owner = await startBroker({ memory: true })
    onTestFinished(() => owner.stop())
    const config = { listeners: `PLAINTEXT://${owner.bootstrap}` }
    let attempts = 0
    return (nodeId: number) => (nodeId === 2 && attempts++ < failures ? { config } : {})
  }

  test.each([true, false])('makes startCluster retry, with memory: %s', async memory => {
    const cluster = await startCluster(2, { memory, own: await portConflict(1) })
    onTestFinished(() => cluster.stop())
    expect(cluster.brokers.map(({ isRunning }) => isRunning)).toEqual([true, true])
  })

  test('fails the start after three attempts', async () => {
    await expect(startCluster(2, { memory: true, own: await portConflict(3) })).rejects.toThrow('EADDRINUSE')
  })
})
