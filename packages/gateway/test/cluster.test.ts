import { withClient } from '@streambus/client'
import { createTopicsApi } from '@streambus/protocol'
import { startCluster, type TestCluster } from '@streambus/testkit'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { GATEWAY, get, post, stream, v2, valuesOf } from './http.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = await startCluster(5, { memory: true, config: GATEWAY })
})
afterEach(async () => {
  await cluster.faults.clear()
  await cluster.start()
})
afterAll(() => cluster?.stop())

const brokerOf = (nodeId: number) => cluster.brokers[nodeId - 1]!
const urlOf = (nodeId: number, topic: string) => `${brokerOf(nodeId).httpUrl}/topics/${topic}`
const create = (name: string, replicas: number[][], settings: Record<string, string> = {}) =>
  withClient({ bootstrap: cluster.bootstrap, clientId: 'test' }, async client => {
    const assignments = replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }))
    const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value }))
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }]
    const response = await (await client.node(1)).send(createTopicsApi, { topics, timeoutMs: 30_000 })
    expect(response.topics).toMatchObject([{ errorCode: 0 }])
  })
const inSync = (topic: string, count: number) =>
  expect
    .poll(async () => (await get(`${brokerOf(5).adminUrl}/api/v1/topics/${topic}`)).body.partitions[0].isr)
    .toHaveLength(count)

test('brokers without the data deduplicate and stream across a failover', async () => {
  await create('a', [[1, 2, 3]])
  const key = { 'Idempotency-Key': 'k' }
  const events = await stream(urlOf(4, 'a'))
  await expect.poll(async () => (await post(urlOf(4, 'a'), 'one', key)).status).toBe(200)
  await events.until(1)
  const position = events.lastId()
  await brokerOf(1).kill()
  const retried = expect.poll(async () => (await post(urlOf(5, 'a'), 'one', key)).body.records)
  await retried.toEqual([{ partition: 0, offset: 0, status: 'duplicate' }])
  await post(urlOf(5, 'a'), 'two')
  expect(valuesOf(await get(`${urlOf(5, 'a')}?from=${position}`))).toEqual(['two'])
  await events.until(2)
  events.close()
  expect(events.values()).toEqual(['one', 'two'])
})

test('a URL that one broker has signed works at once on the others', async () => {
  await create('b', [[1]])
  const urls = await Promise.all([2, 3].map(id => post(`${urlOf(id, 'b')}/signed-urls`)))
  for (const { body } of urls) expect((await get(brokerOf(4).httpUrl + body.url)).status).toBe(200)
})

test('an offline partition fails its records, and readers continue with the others', async () => {
  await create('c', [[1], [2]])
  await post(`${urlOf(5, 'c')}/partitions/0`, 'before')
  const start = (await get(`${urlOf(5, 'c')}?from=latest`)).body.next
  await post(`${urlOf(5, 'c')}/partitions/0`, 'offline')
  await brokerOf(1).stop()
  const records = [0, 1].map(partition => ({ partition, value: `to ${partition}` }))
  const { status, body } = await post(urlOf(5, 'c'), JSON.stringify({ records }), v2('text'))
  expect([status, body.message]).toEqual([503, expect.stringContaining('1 of the 2 records are stored')])
  expect(body.offsets).toMatchObject([{ error_code: 50003 }, { offset: 0, error_code: null }])
  for (let count = 0; count < 5; count++) expect((await post(urlOf(5, 'c'), 'keyless')).status).toBe(200)
  expect((await get(`${urlOf(5, 'c')}?from=${start}`)).body).toMatchObject({
    up_to_date: false,
    unavailable_partitions: [0]
  })
  expect((await get(`${urlOf(5, 'c')}?from=latest`)).status).toBe(503)
  const partial = (await get(urlOf(5, 'c'))).body
  expect([partial.records.length, partial.unavailable_partitions]).toEqual([6, [0]])
  const waiting = await stream(`${urlOf(5, 'c')}/partitions/0`)
  await waiting.ended
  expect([waiting.response.statusCode, waiting.events[0]?.event]).toEqual([200, 'unavailable'])
  const events = await stream(`${urlOf(5, 'c')}?from=${start}`)
  await events.until(6)
  await brokerOf(1).start()
  await events.until(7)
  await expect.poll(() => events.events.at(-1)?.data).toEqual({ up_to_date: true, unavailable_partitions: [] })
  events.close()
  expect(events.values().at(-1)).toBe('offline')
  expect(valuesOf(await get(`${urlOf(5, 'c')}?from=${partial.next}`))).toEqual(['before', 'offline'])
})

test('a write that is appended but not committed is uncertain, not rejected', async () => {
  await create('d', [[1, 2]])
  await expect.poll(async () => (await post(urlOf(1, 'd'), 'first')).status).toBe(200)
  await cluster.faults.partition([1])
  const { status, body } = await post(urlOf(1, 'd'), 'second')
  expect([status, body.error, body.records[0].status]).toEqual([503, 'uncertain', 'uncertain'])
  await expect.poll(async () => (await get(brokerOf(1).httpUrl)).status).toBe(503)
})

test('a position in records that an unclean election has lost is gone, although its offset exists again', async () => {
  await create('e', [[1, 2]], { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true' })
  await post(urlOf(5, 'e'), 'kept')
  const kept = (await get(urlOf(5, 'e'))).body.next
  await brokerOf(2).stop()
  await inSync('e', 1)
  await post(urlOf(5, 'e'), 'lost')
  const lost = (await get(urlOf(5, 'e'))).body.next
  await brokerOf(1).kill()
  await brokerOf(2).start()
  const key = { 'Idempotency-Key': 'k' }
  await expect.poll(async () => (await post(urlOf(5, 'e'), 'new', key)).status).toBe(200)
  await post(urlOf(5, 'e'), 'newer')
  expect(await get(`${urlOf(5, 'e')}?from=${lost}`)).toMatchObject({
    status: 410,
    body: { message: expect.stringContaining('truncated') }
  })
  expect(valuesOf(await get(`${urlOf(5, 'e')}?from=${kept}`))).toEqual(['new', 'newer'])
})
