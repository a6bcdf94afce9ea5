import { afterAll, test as base, describe, expect } from 'vitest'
import { type TestBroker, tempDir } from '../../src/index.ts'
import { brokerFixture, clusterFixture } from '../../src/vitest.ts'

const options = { memory: true, topics: ['orders'] }
const test = base.extend(brokerFixture(options)).extend(clusterFixture(1, options))

describe('brokerFixture', () => {
  const seen = new Set<TestBroker>()

  test.concurrent.for(['a', 'b', 'c'])('gives test %s the shared broker after a reset', async (value, { broker }) => {
    seen.add(broker)
    await broker.produce('orders', value)
    expect(await broker.records('orders')).toMatchObject([{ offset: 0, value }])
    expect(seen.size).toBe(1)
  })

  test.for([1, 2])('replaces a broker that a test has stopped (%i)', async (_, { broker }) => {
    expect(await broker.records('orders')).toEqual([])
    await broker.stop()
  })

  test('rejects an unknown scope', () => {
    expect(() => brokerFixture({ scope: 'suite' as never })).toThrow('scope must be one of file, worker')
  })
})

const directory = tempDir('fixture')
afterAll(() => directory.remove())
const onDisk = base.extend(brokerFixture({ dataDir: directory.path, topics: ['orders'] }))

describe('brokerFixture with dataDir', () => {
  onDisk.for(['kill', 'stop', 'stop'] as const)('resets a broker that was down (%#)', async (end, { broker }) => {
    expect(await broker.produce('orders', 'a')).toEqual([{ partition: 0, offset: 0 }])
    await expect(broker.records('later')).rejects.toThrow('does not exist')
    await broker.produce('later', 'a')
    await broker[end]()
  })
})

describe('clusterFixture', () => {
  test.for(['a', 'b'])('resets the cluster before test %s', async (value, { cluster }) => {
    expect(await cluster.produce('orders', value)).toEqual([{ partition: 0, offset: 0 }])
  })
})
