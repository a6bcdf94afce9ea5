// The requests that Kafka's tools send to followers.
import { describeProducersApi, fetchApi, listOffsetsApi } from '@streambus/protocol'
import { countRecords } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { errorName, type PartitionRef, type Session } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const NOT_HERE = 'NOT_LEADER_OR_FOLLOWER'

/** Broker 1 leads, 2 and 3 follow, and 4 has no replica. */
function withOrders(script: (cluster: SimCluster, orders: PartitionRef) => Promise<void>): Promise<void> {
  return withSimCluster({ brokers: 4 }, async cluster => {
    const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[1, 2, 3]] }), index: 0 }
    await cluster.produce(orders, ['a', 'b'])
    await cluster.sleep(1_000)
    await script(cluster, orders)
  })
}

/** Returns the number of fetched records, or the error name. */
async function fetchCount(
  { client }: Session,
  { topic }: PartitionRef,
  from: { id: number; replicaId: number; version: number }
) {
  const { id, replicaId, version } = from
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }]
  const sender = version >= 15 ? { replicaState: { replicaId, replicaEpoch: -1 } } : { replicaId }
  const name = version >= 13 ? { topicId: topic.id } : { topic: topic.name }
  const request = { ...sender, maxWaitMs: 0, minBytes: 0, topics: [{ ...name, partitions }] }
  const connection = await client.node(id)
  const part = (await connection.send(fetchApi, request, { version })).responses[0]?.partitions[0]
  return part?.errorCode === 0 ? countRecords(part.records ?? Buffer.alloc(0)) : errorName(part?.errorCode)
}

async function latest({ client }: Session, id: number, replicaId: number) {
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
  const connection = await client.node(id)
  const part = (await connection.send(listOffsetsApi, { replicaId, topics })).topics[0]?.partitions[0]
  return part?.errorCode === 0 ? part.offset : errorName(part?.errorCode)
}

test('every replica describes its producers', () =>
  withOrders(async cluster => {
    const { client } = cluster.session()
    const results = cluster.ids.map(async id => {
      const connection = await client.node(id)
      const response = await connection.send(describeProducersApi, {
        topics: [{ name: 'orders', partitionIndexes: [0] }]
      })
      const part = response.topics[0]?.partitions[0]
      return part?.errorCode === 0 ? part.activeProducers.map(each => each.lastSequence) : errorName(part?.errorCode)
    })
    expect(await Promise.all(results)).toEqual([[1], [1], [1], NOT_HERE])
  }))

test('followers serve Fetch and ListOffsets to replica id -2, but not to a consumer without a rack', () =>
  withOrders(async (cluster, orders) => {
    const session = cluster.session()
    for (const [replicaId, expected] of [
      [-2, [2, 2, 2, NOT_HERE]],
      [-1, [2, NOT_HERE, NOT_HERE, NOT_HERE]]
    ] as const) {
      for (const version of [4, 12, 17]) {
        const results = cluster.ids.map(id => fetchCount(session, orders, { id, replicaId, version }))
        expect(await Promise.all(results)).toEqual(expected)
      }
      expect(await Promise.all(cluster.ids.map(id => latest(session, id, replicaId)))).toEqual(expected)
    }
  }))

test('replica id -2 fetches up to the high watermark, and its latest offset is the log end', () =>
  withOrders(async (cluster, orders) => {
    const session = cluster.session()
    await session.client.node(1)
    cluster.pause(3)
    const produced = cluster.produce(orders, ['c'])
    await cluster.sleep(300)
    for (const id of [1, 2]) expect(await fetchCount(session, orders, { id, replicaId: -2, version: 17 })).toBe(2)
    for (const id of [1, 2]) expect(await latest(session, id, -2)).toBe(3)
    // The leader has responded without waiting for the commit.
    expect(await fetchCount(session, orders, { id: 1, replicaId: -2, version: 17 })).toBe(2)
    await produced
  }))
