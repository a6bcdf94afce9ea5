import { apis, Errors } from '@streambus/protocol'
import type { Connection } from '@streambus/wire-client'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { BrokerRequestLog, LOGGED_REQUESTS_MAX } from '../../src/agent/faults/request-faults.ts'
import { type LoggedRequest, startBroker, type TestBroker } from '../../src/index.ts'
import { connect, produce, produceRequest, topicIdOf } from './clients.ts'

const HOUR_MS = 3_600_000
const error = 'NOT_LEADER_OR_FOLLOWER'
let broker: TestBroker
let app: Connection
const values = async (topic: string): Promise<unknown[]> => (await broker.records(topic)).map(({ value }) => value)

beforeEach(async () => {
  broker = await startBroker({ memory: true, topics: ['orders', 'audit'] })
  app = await connect(broker.bootstrap)
})
afterEach(async () => {
  app.destroy()
  await broker.stop()
})

describe('faults.error', () => {
  test('rejects exactly `count` pipelined requests, and the others keep their records and order', async () => {
    const fault = await broker.faults.error({ api: 'Produce', error, count: 2 })
    const results = await Promise.all(['a', 'b', 'c', 'd'].map(value => produce(app, 'orders', value)))
    expect(results).toEqual([error, error, 'NONE', 'NONE'])
    expect(fault.hits).toBe(2)
    expect(await values('orders')).toEqual(['c', 'd'])
  })

  test.each([3, 12, 13])('serves the other topics of Produce v%i', async version => {
    const topics = [
      { name: 'orders', topicId: await topicIdOf(app, 'orders') },
      { name: 'audit', topicId: await topicIdOf(app, 'audit') }
    ]
    await broker.faults.error({ api: 'Produce', topic: 'orders', error })
    const { responses } = await app.send(apis.produce, produceRequest(topics), { version })
    const codes = topics.map(
      ({ name, topicId }) =>
        responses.find(each => each.name === name || each.topicId === topicId)?.partitionResponses[0]?.errorCode
    )
    expect(codes).toEqual([Errors[error].code, 0])
    expect([await values('orders'), await values('audit')]).toEqual([[], ['v']])
  })

  test('two faults fail their own topics of one request, and faults on one topic take turns', async () => {
    await broker.faults.error({ api: 'Produce', topic: 'orders', error, count: 1 })
    await broker.faults.error({ api: 'Produce', topic: 'orders', error: 'REQUEST_TIMED_OUT', count: 1 })
    await broker.faults.error({ api: 'Produce', topic: 'audit', error: 'INVALID_RECORD' })
    const { responses } = await app.send(apis.produce, produceRequest([{ name: 'orders' }, { name: 'audit' }]))
    const codes = responses.map(({ name, partitionResponses }) => [name, partitionResponses[0]?.errorCode])
    expect(Object.fromEntries(codes)).toEqual({ orders: Errors[error].code, audit: Errors.INVALID_RECORD.code })
    expect([await produce(app, 'orders'), await produce(app, 'orders')]).toEqual(['REQUEST_TIMED_OUT', 'NONE'])
  })

  test('a Fetch by topic id returns at once, with the records of the other topic', async () => {
    await produce(app, 'audit')
    const ids = [await topicIdOf(app, 'orders'), await topicIdOf(app, 'audit')]
    const topics = ids.map(topicId => ({
      topicId,
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 999 }]
    }))
    await broker.faults.error({ api: 'Fetch', topic: 'orders', error: 'OFFSET_OUT_OF_RANGE' })
    const response = await app.send(apis.fetch, { maxWaitMs: HOUR_MS, minBytes: 999_999, topics }, { version: 17 })
    const [orders, audit] = ids.map(id => response.responses.find(({ topicId }) => topicId === id)?.partitions[0])
    expect([response.errorCode, orders?.errorCode, audit?.errorCode]).toEqual([0, Errors.OFFSET_OUT_OF_RANGE.code, 0])
    expect(audit?.records?.length).toBeGreaterThan(0)
  })

  test('reaches a topic that an incremental Fetch does not list, and closes the session', async () => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 999 }]
    const topics = ['orders', 'audit'].map(topic => ({ topic, partitions }))
    const fetch = (sessionId: number, sessionEpoch: number) => {
      const request = { maxWaitMs: 0, minBytes: 1, sessionId, sessionEpoch, topics: sessionEpoch === 0 ? topics : [] }
      return app.send(apis.fetch, request, { version: 12 })
    }
    const { sessionId } = await fetch(0, 0)
    await produce(app, 'audit')
    await broker.faults.error({ api: 'Fetch', topic: 'orders', error, count: 2 })
    const responses = [
      { topic: 'audit', partitions: [{ errorCode: 0, highWatermark: 1 }] },
      { topic: 'orders', partitions: [{ errorCode: Errors[error].code }] }
    ]
    expect(await fetch(sessionId, 1)).toMatchObject({ sessionId: 0, responses })
    expect(await fetch(0, 0)).toMatchObject({ sessionId: 0, responses })
    expect((await fetch(0, 0)).sessionId).toBeGreaterThan(0)
    expect(await broker.requests({ api: 'Fetch', topic: 'orders' })).toHaveLength(4)
  })

  test.each([0, 12])('Metadata v%i still lists the brokers, and creates no rejected topic', async version => {
    const fault = await broker.faults.error({ api: 'Metadata', error: 'LEADER_NOT_AVAILABLE' })
    const errorCode = Errors.LEADER_NOT_AVAILABLE.code
    const named = await app.send(apis.metadata, { topics: [{ name: 'new' }] }, { version })
    expect(named).toMatchObject({ brokers: [{}], topics: [{ name: 'new', errorCode, partitions: [] }] })
    const { topics } = await app.send(apis.metadata, { topics: version === 0 ? [] : null }, { version })
    expect(topics).toContainEqual(expect.objectContaining({ name: 'orders', errorCode }))
    expect(topics.map(({ name }) => name)).not.toContain('new')
    await app.send(apis.metadata, { topics: [] })
    expect(fault.hits).toBe(2)
  })

  test('is scoped by client, ends on clear, and spares the testkit', async () => {
    const other = await connect(broker.bootstrap, 'other')
    const fault = await broker.faults.error({ api: 'Produce', clientId: 'other', error })
    expect([await produce(app, 'orders'), await produce(other, 'orders')]).toEqual(['NONE', error])
    await fault.clear()
    expect(await produce(other, 'orders')).toBe('NONE')
    other.destroy()
    const all = await broker.faults.disconnect()
    await broker.produce('orders', { value: 'own' })
    expect(all.hits).toBe(0)
  })

  test('closes the connection of a producer with acks=0', async () => {
    await broker.faults.error({ api: 'Produce', error })
    await app.sendOneWay(apis.produce, produceRequest([{ name: 'orders' }], 'v', 0))
    await expect(produce(app, 'orders')).rejects.toMatchObject({ failure: 'closed' })
    expect(await values('orders')).toEqual([])
  })
})

test.each([1, -1])('dropResponse closes the connection after the write is committed, with acks=%i', async acks => {
  await broker.faults.dropResponse({ api: 'Produce', count: 1 })
  await expect(produce(app, 'orders', 'kept', acks)).rejects.toThrow('closed')
  expect(await values('orders')).toEqual(['kept'])
})

test('disconnect closes the connection before the write', async () => {
  await broker.faults.disconnect({ topic: 'orders' })
  expect(await produce(app, 'audit')).toBe('NONE')
  await expect(produce(app, 'orders')).rejects.toThrow('closed')
  expect(await values('orders')).toEqual([])
})

describe('faults.delay', () => {
  test('holds a response and those behind it until it is cleared', async () => {
    const fault = await broker.faults.delay({ api: 'Produce', ms: HOUR_MS, count: 1 })
    const done: string[] = []
    const sent = ['a', 'b'].map(value => produce(app, 'orders', value).then(() => done.push(value)))
    await broker.waitForRecords('orders', 1)
    expect(done).toEqual([])
    await fault.clear()
    await Promise.all(sent)
    expect([done, await values('orders')]).toEqual([
      ['a', 'b'],
      ['a', 'b']
    ])
  })

  test('ends by itself, and at shutdown', async () => {
    await broker.faults.delay({ api: 'Produce', ms: 5, count: 1 })
    await broker.faults.delay({ api: 'Produce', ms: HOUR_MS })
    expect(await produce(app, 'orders')).toBe('NONE')
    const sent = produce(app, 'orders')
    await broker.waitForRecords('orders', 2)
    await broker.stop()
    expect(await sent).toBe('NONE')
  })
})

test('throttle reports its time, and mutes the connection', async () => {
  await broker.faults.throttle({ api: 'Produce', ms: HOUR_MS })
  expect((await app.send(apis.produce, produceRequest([{ name: 'orders' }]))).throttleTimeMs).toBe(HOUR_MS)
  await expect(app.send(apis.metadata, { topics: [] }, { timeoutMs: 50 })).rejects.toThrow()
  expect(await broker.requests({ api: 'Metadata' })).toEqual([])
})

test.each<[string, unknown[], string]>([
  ['error', [{ api: 'produce', error }], "unknown api 'produce'; did you mean 'Produce'?"],
  ['error', [{ api: 'Produce', error: 'NONE' }], "unknown error 'NONE'; use one of"],
  ['error', [{ error }], 'needs an api'],
  ['error', [{ api: 'Heartbeat', topic: 'orders', error }], 'Heartbeat requests cannot be selected by topic'],
  ['delay', [{ ms: 1, times: 2 }], "has no option 'times'"],
  ['delay', [{}], 'ms must be an integer'],
  ['disconnect', [{ count: 0 }], 'count must be an integer'],
  ['disconnect', ['Produce'], 'takes an object'],
  ['moveCoordinator', [{}], 'takes a group or a transactionalId'],
  ['moveCoordinator', [{ group: 'billing' }], 'there is only one broker'],
  ['moveLeader', ['orders'], 'there is only one broker'],
  ['fillDisk', [[77]], 'there is no broker 77'],
  ['partition', [1], 'must be a non-empty list'],
  ['rebalance', ['billing'], 'it has no members'],
  ['fenceProducer', ['payments'], 'no producer has used this transactional id']
])('faults.%s rejects %j', async (name, args, message) => {
  const call = Reflect.get(broker.faults, name) as (...args: unknown[]) => Promise<unknown>
  await expect(call(...args)).rejects.toThrow(message)
})

describe('the request log', () => {
  test('is cleared by reset, as are the faults', async () => {
    await broker.faults.error({ api: 'Produce', error })
    await broker.faults.fillDisk()
    await produce(app, 'orders')
    await broker.reset()
    const log = await broker.requests()
    expect([log, log.missingBrokers]).toEqual([[], []])
    expect(await produce(app, 'orders')).toBe('NONE')
  })

  test("has the clients' requests with their faults, and none of the testkit's", async () => {
    await broker.faults.error({ api: 'Produce', error, count: 1 })
    await produce(app, 'orders')
    await produce(app, 'audit')
    await broker.produce('orders', { value: 'own' })
    await app.send(apis.heartbeat, { groupId: 'billing', generationId: 1, memberId: 'm' })
    const log = await broker.requests()
    expect(log).toMatchObject([
      { api: 'ApiVersions', clientId: 'app' },
      { api: 'Produce', topics: ['orders'], faults: ['error'] },
      { api: 'Produce', topics: ['audit'], faults: [] },
      { api: 'Heartbeat', group: 'billing' }
    ])
    expect([log.dropped, log.missingBrokers]).toEqual([0, []])
    expect(await broker.requests({ api: 'Produce', topic: 'audit' })).toEqual([log[2]])
    await expect(broker.requests({ group: 'billing' } as never)).rejects.toThrow("has no option 'group'")
  })

  test.each([
    [0, LOGGED_REQUESTS_MAX],
    [100_000, 2]
  ])('keeps the latest requests that name %i topics, and counts the dropped ones', (topicCount, kept) => {
    const log = new BrokerRequestLog()
    const topics = Array.from({ length: topicCount }, () => 'orders')
    const total = 2 * LOGGED_REQUESTS_MAX + 5
    for (let timestamp = 0; timestamp < total; timestamp++) log.add({ timestamp, topics } as unknown as LoggedRequest)
    const { entries, dropped } = log.read({})
    expect(dropped).toBe(total - kept)
    expect(entries.map(({ timestamp }) => timestamp)).toEqual(Array.from({ length: kept }, (_, at) => dropped + at))
  })
})
