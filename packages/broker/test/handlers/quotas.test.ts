import {
  alterClientQuotasApi,
  createTopicsApi,
  deleteTopicsApi,
  describeClientQuotasApi,
  fetchApi,
  listGroupsApi,
  produceApi
} from '@streambus/protocol'
import { expect, test } from 'vitest'
import { batchOf, type DataPlane, openDataPlane } from '../data-plane.ts'

const USER = { entityType: 'user', entityName: 'ANONYMOUS' }
const CLIENT = { entityType: 'client-id', entityName: null }

async function alter(
  plane: DataPlane,
  entity: readonly (typeof USER | typeof CLIENT)[],
  values: Record<string, number>
) {
  const ops = Object.entries(values).map(([key, value]) => ({ key, value, remove: value === 0 }))
  const reply = plane.inject(alterClientQuotasApi, 1, { entries: [{ entity: [...entity], ops }], validateOnly: false })
  await plane.settle()
  return reply.body?.entries[0]
}

function quotasOf(plane: DataPlane, components: { entityType: string; matchType: number; match: string | null }[]) {
  const { body } = plane.inject(describeClientQuotasApi, 1, { components, strict: false })
  return body?.entries?.map(({ values }) => values.map(({ key, value }) => `${key}=${value}`).join()) ?? body
}

test('quotas are set, found by filters, kept and removed', async () => {
  const plane = await openDataPlane()
  expect(await alter(plane, [USER], { producer_byte_rate: 5, request_percentage: 1.5 })).toMatchObject({ errorCode: 0 })
  await alter(plane, [USER, CLIENT], { consumer_byte_rate: 7 })
  expect(quotasOf(plane, [])).toEqual(['producer_byte_rate=5,request_percentage=1.5', 'consumer_byte_rate=7'])
  expect(quotasOf(plane, [{ entityType: 'client-id', matchType: 1, match: null }])).toEqual(['consumer_byte_rate=7'])
  expect(quotasOf(plane, [{ entityType: 'user', matchType: 0, match: 'x' }])).toEqual([])
  expect(quotasOf(plane, [{ entityType: 'host', matchType: 2, match: null }])).toMatchObject({ errorCode: 35 })
  plane.disk.kill()
  const again = await openDataPlane({ disk: plane.disk })
  await alter(again, [USER], { producer_byte_rate: 0 })
  expect(quotasOf(again, [])).toEqual(['request_percentage=1.5', 'consumer_byte_rate=7'])
  const rejected = [
    await alter(again, [USER, USER], { producer_byte_rate: 1 }),
    await alter(again, [], { producer_byte_rate: 1 }),
    await alter(again, [USER], { speed: 1 }),
    await alter(again, [USER], { producer_byte_rate: -1 }),
    await alter(again, [{ ...USER, entityType: 'ip' }], { connection_creation_rate: 1 })
  ]
  expect(rejected.map(response => response?.errorCode)).toEqual([42, 42, 42, 42, 42])
})

test('a client that exceeds its quota gets a throttle time, and is muted', async () => {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  await alter(plane, [USER], { producer_byte_rate: 100, consumer_byte_rate: 50 })
  const produce = (bytes: number, acks = -1) => {
    const partitionData = [{ index: 0, records: batchOf(['x'.repeat(bytes)]) }]
    return plane.inject(produceApi, 9, {
      transactionalId: null,
      acks,
      timeoutMs: 1_000,
      topicData: [{ name: 't', partitionData }]
    })
  }
  const small = produce(10)
  await plane.settle()
  expect([small.body?.throttleTimeMs, plane.throttles]).toEqual([0, []])
  const large = produce(1_900)
  await plane.settle()
  const waitMs = large.body?.throttleTimeMs ?? 0
  expect(waitMs).toBeGreaterThan(9_000)
  expect(plane.throttles).toEqual([waitMs])
  expect(produce(10, 0).outcome).toBe('none')
  expect(plane.throttles).toHaveLength(2)
  const partitions = [{ partition: 0, fetchOffset: 1, partitionMaxBytes: 1e6 }]
  const read = plane.inject(fetchApi, 12, {
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1e6,
    topics: [{ topic: 't', partitions }]
  })
  expect(read.body?.responses[0]?.partitions[0]?.records?.length).toBeGreaterThan(1_900)
  expect(read.body?.throttleTimeMs).toBe(plane.throttles.at(-1))
  expect(read.body?.throttleTimeMs).toBeGreaterThan(20_000)
})

test('a response that its handler has encoded also has the throttle time', async () => {
  const plane = await openDataPlane()
  await alter(plane, [USER], { controller_mutation_rate: 1 })
  const topics = ['a', 'b'].map(name => ({
    name,
    numPartitions: 12,
    replicationFactor: 1,
    assignments: [],
    configs: []
  }))
  const created = plane.inject(createTopicsApi, 7, { topics, timeoutMs: 1_000, validateOnly: false })
  await plane.settle()
  expect(created.body?.topics.map(({ errorCode }) => errorCode)).toEqual([0, 89])
  expect(created.body?.throttleTimeMs).toBe(1_000)
  const old = plane.inject(deleteTopicsApi, 4, { topicNames: ['a'], timeoutMs: 1_000 })
  await plane.settle()
  expect(old.body).toMatchObject({ throttleTimeMs: 1_000, responses: [{ errorCode: 0 }] })
  expect(plane.throttles).toEqual([1_000, 1_000])
  const listed = plane.inject(listGroupsApi, 4, { statesFilter: [] })
  await plane.settle()
  expect(listed.body?.throttleTimeMs).toBe(0)
})

test('responses list the client id before the user, as Kafka does', async () => {
  const plane = await openDataPlane()
  expect((await alter(plane, [USER, CLIENT], { consumer_byte_rate: 7 }))?.entity).toEqual([CLIENT, USER])
  expect((await alter(plane, [CLIENT, USER], { consumer_byte_rate: 8 }))?.entity).toEqual([CLIENT, USER])
  const { body } = plane.inject(describeClientQuotasApi, 1, { components: [], strict: false })
  expect(body?.entries?.map(({ entity }) => entity)).toEqual([[CLIENT, USER]])
})
