import { findCoordinator } from '@streambus/client'
import { produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { startBroker } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { brokerWith, collectingLogger, errorOf, type Send } from './configured-broker.ts'

const HOUR_MS = 3_600_000
const COMPACTED = { 'log.cleanup.policy': 'compact', 'log.roll.ms': 1_000, 'log.cleaner.backoff.ms': 1_000 }
const twice = (key: string) => ['old', 'new'].map(value => ({ key, value }))

async function produce(send: Send, records: Buffer): Promise<string> {
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  const { responses } = await send(produceApi, { acks: -1, timeoutMs: 10_000, topicData })
  return errorOf(responses[0]?.partitionResponses[0])
}

test('log.dirs.require.data rejects an empty log directory', async () => {
  await expect(startBroker({ memory: true, config: { 'log.dirs.require.data': true } })).rejects.toThrow(
    /no broker data/
  )
})

test('remote.log.storage.system.enable requires an object store', async () => {
  const config = { 'remote.log.storage.system.enable': true }
  await expect(startBroker({ memory: true, config })).rejects.toThrow(/remote.storage.url/)
})

test('log.flush.interval.messages fsyncs a log that does not wait for fsyncs', async () => {
  const { broker, logOf } = await brokerWith({ 'log.flush.policy': 'os', 'log.flush.interval.messages': 3 })
  await broker.produce('t', ['a', 'b'])
  expect(logOf().durableEndOffset).toBe(0)
  await broker.produce('t', 'c')
  await expect.poll(() => logOf().durableEndOffset).toBe(3)
})

test.for([
  [{ 'log.roll.jitter.ms': 2 * HOUR_MS }, {}],
  [{ 'log.roll.jitter.hours': 2 }, {}],
  [{}, { 'segment.jitter.ms': 2 * HOUR_MS }]
])('jitter rolls some partitions early: %o', async ([config, own]) => {
  const partitions = [0, 1, 2, 3, 4, 5, 6, 7]
  const topics = { t: { partitions: partitions.length, config: { 'segment.ms': 2 * HOUR_MS, ...own } } }
  const { broker, logOf } = await brokerWith(config, { topics })
  const write = () =>
    broker.produce(
      't',
      partitions.map(partition => ({ partition, value: 'x' }))
    )
  await write()
  await broker.advanceTime('1h')
  await write()
  expect(new Set(partitions.map(index => logOf('t', index).segmentCount))).toEqual(new Set([1, 2]))
})

test.for<[Record<string, number>, Record<string, number>]>([
  [{ 'log.index.interval.bytes': 0, 'log.index.size.max.bytes': 24 }, {}],
  [{}, { 'index.interval.bytes': 0, 'segment.index.bytes': 24 }]
])('a dense index of limited size rolls the segment: %o', async ([config, own]) => {
  const { broker, logOf } = await brokerWith(config, { topics: { t: { config: own } } })
  for (const value of 'abcdef') await broker.produce('t', value)
  expect(logOf().segmentCount).toBeGreaterThan(1)
})

test('log.message.timestamp.type replaces the timestamp of the producer', async () => {
  const { broker, clock } = await brokerWith({ 'log.message.timestamp.type': 'LogAppendTime' })
  await broker.produce('t', { value: 'x', timestamp: 1 })
  expect(await broker.records('t')).toMatchObject([{ timestamp: clock.wallMs() }])
})

test.for([
  ['log.message.timestamp.before.max.ms', -1],
  ['log.message.timestamp.after.max.ms', 1]
] as const)('%s rejects a timestamp beyond it', async ([name, sign]) => {
  const { broker, clock } = await brokerWith({ [name]: 1_000 })
  const write = (distanceMs: number) =>
    broker.produce('t', { value: 'x', timestamp: clock.wallMs() + sign * distanceMs })
  await write(1_000)
  await expect(write(1_001)).rejects.toThrow(/timestamp/i)
})

test('message.max.unpacked.bytes limits a batch after decompression', async () => {
  const { send } = await brokerWith({ 'message.max.unpacked.bytes': 2 ** 20 })
  const write = (size: number) => {
    const record = { key: null, value: Buffer.alloc(size), timestamp: Date.now() }
    return produce(send, new RecordBatchBuilder().append(record).build({ codec: 'gzip' }))
  }
  expect([await write(2 ** 20 - 100), await write(2 ** 20 + 100)]).toEqual(['NONE', 'MESSAGE_TOO_LARGE'])
})

test.for([
  ['offsets.topic.segment.bytes', 'group', '__consumer_offsets'],
  ['transaction.state.log.segment.bytes', 'transaction', '__transaction_state']
] as const)('%s is the segment size of the internal topic', async ([name, kind, topic]) => {
  const { broker, client } = await brokerWith({ [name]: 2_000_000 })
  await client.retry(() => findCoordinator(client, 'id', kind))
  expect(broker.broker.parts!.partitions.find(topic, 0)?.settings.log.segmentBytes).toBe(2_000_000)
})

test.for([
  [{}, 0],
  [{ 'log.retention.clock.jump.ms': 3 * HOUR_MS }, 1],
  [{ 'log.retention.clock.patience.ms': 0 }, 1]
] as const)('after the clock jumps by two hours, %o deletes %i records', async ([config, deletedCount]) => {
  const retention = { 'log.retention.ms': HOUR_MS, 'log.retention.check.interval.ms': 1_000 }
  const { broker, clock, logOf, pass } = await brokerWith({ ...retention, ...config })
  await broker.produce('t', 'x')
  await pass(2_000)
  clock.jumpWall(2 * HOUR_MS)
  await pass(40_000)
  expect(logOf().logStartOffset).toBe(deletedCount)
})

test('log.dir.stall.warn.ms warns of a slow fsync', async () => {
  const { broker, disk, pass, logs, logOf } = await brokerWith({ 'log.dir.stall.warn.ms': 1_000 })
  await broker.produce('t', 'a')
  const resume = disk.stallSyncs()
  const written = broker.produce('t', 'b')
  await expect.poll(() => logOf().logEndOffset).toBe(2)
  await pass(3_000)
  resume()
  await written
  expect(logs.map(({ event }) => event)).toContain('disk_stalled')
})

describe('compaction', () => {
  test('log.cleaner.max.compaction.lag.ms compacts the active segment', async () => {
    const { broker } = await brokerWith({
      'log.cleanup.policy': 'compact',
      'log.cleaner.max.compaction.lag.ms': HOUR_MS
    })
    await broker.produce('t', twice('k'))
    await broker.advanceTime('3h')
    expect(await broker.records('t')).toHaveLength(1)
  })

  test('log.cleaner.min.compaction.lag.ms keeps young records', async () => {
    const { broker } = await brokerWith({ ...COMPACTED, 'log.cleaner.min.compaction.lag.ms': 2 * HOUR_MS })
    await broker.produce('t', twice('k'))
    await broker.advanceTime('1h')
    expect(await broker.records('t')).toHaveLength(2)
    await broker.advanceTime('2h')
    expect(await broker.records('t')).toHaveLength(1)
  })

  // `advanceTime` would ignore the ratio.
  test.for([
    [0.5, 4],
    [0.01, 3]
  ])('with log.cleaner.min.cleanable.ratio=%f, a mostly clean log keeps %i records', async ([ratio, count]) => {
    const { broker, pass } = await brokerWith({ ...COMPACTED, 'log.cleaner.min.cleanable.ratio': ratio! })
    for (const records of [{ key: 'large', value: 'x'.repeat(1_000) }, twice('k'), { key: 'active', value: '' }]) {
      await broker.produce('t', records)
      await pass(3_000)
    }
    expect(await broker.records('t')).toHaveLength(count!)
  })

  test('log.cleaner.dedupe.buffer.size limits the keys of one round', async () => {
    const { broker, send, logs } = await brokerWith({ ...COMPACTED, 'log.cleaner.dedupe.buffer.size': 2 ** 20 })
    for (const prefix of 'ab') {
      const builder = new RecordBatchBuilder()
      for (let key = 0; key < 25_000; key++)
        builder.append({ key: Buffer.from(prefix + key), value: null, timestamp: Date.now() })
      await produce(send, builder.build())
    }
    await broker.advanceTime('1m')
    expect(logs).toContainEqual(expect.objectContaining({ event: 'log_compacted', isMapFull: true }))
  })

  test('log.cleaner.io.buffer.size is the size of its reads', async () => {
    const readCount = async (size: number) => {
      const { broker, disk } = await brokerWith({ ...COMPACTED, 'log.cleaner.io.buffer.size': size })
      for (let key = 0; key < 50; key++) await broker.produce('t', { key, value: 'x'.repeat(400) })
      const before = disk.counts.read
      await broker.advanceTime('1m')
      return disk.counts.read - before
    }
    expect(await readCount(1_024)).toBeGreaterThan((await readCount(2 ** 20)) + 40)
  })

  // Only the worker thread is throttled, and it cannot use a disk in memory.
  test('log.cleaner.io.max.bytes.per.second slows it down', async () => {
    const { logger, logs } = collectingLogger()
    const config = { ...COMPACTED, 'log.cleaner.io.max.bytes.per.second': 100_000 }
    await using broker = await startBroker({ config, logger, topics: ['t'] })
    await broker.produce('t', { key: 'k', value: 'x'.repeat(30_000) })
    await broker.advanceTime('1m')
    expect(logs.find(({ event }) => event === 'log_compacted')?.['durationMs']).toBeGreaterThan(250)
  })
})
