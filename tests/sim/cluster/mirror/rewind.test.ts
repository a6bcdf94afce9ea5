// Every replica applies a rewind before it leads, follows or takes part in an election.
import { describeTopicPartitionsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { undelete } from '../../../faults/safety/deleted-topics.ts'
import type { PartitionRef } from '../../../faults/safety/session.ts'
import { createPartition, replicaOn, startServing, valuesOf } from '../partition-script.ts'
import { changeMetadata, rewindRecords } from '../parts.ts'
import { withSimCluster } from '../scripted.ts'
import type { SimCluster } from '../sim-cluster.ts'

async function rewind(cluster: SimCluster, { topic }: PartitionRef, offset: number): Promise<void> {
  await cluster.sleep(3_000)
  const { running } = cluster.machine(cluster.controllerId ?? -1)
  const image = cluster.image.topicById(topic.id)
  if (!running || !image) throw new Error('there is no controller')
  expect((await changeMetadata(running, () => rewindRecords(image, [offset]))).errorCode).toBe(0)
  await cluster.sleep(100)
}

/** Each batch has a segment of its own. */
async function createOrders(cluster: SimCluster, replicas: readonly number[]): Promise<PartitionRef> {
  const orders = await createPartition(cluster, 'orders', replicas, { 'segment.bytes': '1024' })
  for (const value of 'abcd') await cluster.produce(orders, [{ key: 'k'.repeat(600), value }])
  return orders
}

/** The base offsets of the saved segments. */
function savedOn(cluster: SimCluster, id: number): number[] {
  return cluster.files(id).flatMap(({ path }) => /-stray\/(\d+)\.log$/.exec(path)?.slice(1).map(Number) ?? [])
}

test('a replica that misses two rewinds applies the lower one, and a restart repeats neither', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createOrders(cluster, [1, 2, 3])
    await cluster.stop('graceful', 3)
    await rewind(cluster, orders, 1)
    for (const value of 'efg') await cluster.produce(orders, [value])
    await rewind(cluster, orders, 3)
    await cluster.produce(orders, ['h'])
    await cluster.stop('power', 1, 2)
    cluster.start(1, 2, 3)
    await cluster.healed()
    for (const id of cluster.ids) expect(await valuesOf(cluster, orders, id)).toEqual(['a', 'e', 'f', 'h'])
    expect(savedOn(cluster, 3)).toEqual([1, 2, 3])
  }))

test('a partition that is rewound without a leader elects a rewound log', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await createOrders(cluster, [4, 5])
    await cluster.until(() => (cluster.voterIds.length === 5 ? null : 'the quorum is growing'))
    await cluster.stop('power', 4, 5)
    await rewind(cluster, orders, 2)
    cluster.start(4, 5)
    await cluster.healed()
    expect(await cluster.produce(orders, ['e'])).toBe(2)
    expect(cluster.partition(orders)?.uncleanEpoch).toBeUndefined()
  }))

test('a replica that cannot save its void records keeps them, and gives up the leadership', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createOrders(cluster, [1, 2, 3])
    const freeSpace = cluster.machine(1).disk.failAlways('write', { code: 'ENOSPC', path: '-stray' })
    await rewind(cluster, orders, 2)
    expect(replicaOn(cluster, orders, 1)).toBeUndefined()
    expect(await cluster.produce(orders, ['e'])).toBe(2)
    const request = { topics: [{ name: 'orders' }], responsePartitionLimit: 1, cursor: null }
    const { topics } = await cluster.send(describeTopicPartitionsApi, request, 1)
    const leaderId = cluster.partition(orders)?.leader
    expect([2, 3]).toContain(leaderId)
    expect(topics[0]?.partitions).toMatchObject([{ leaderId, offlineReplicas: [1] }])
    freeSpace()
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 1)).toEqual(['a', 'b', 'e'])
    expect(savedOn(cluster, 1)).toEqual([2, 3])
  }))

test('a log that was emptied before the rewind restarts at its offset, and one that was emptied after it does not', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createOrders(cluster, [1, 2, 3])
    await cluster.admin.deleteRecords(orders, 4)
    await cluster.stop('graceful', 3)
    await rewind(cluster, orders, 2)
    expect(await cluster.produce(orders, ['e', 'f', 'g'])).toBe(2)
    await startServing(cluster, 3)
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 3)).toEqual(['e', 'f', 'g'])
    await cluster.admin.deleteRecords(orders, 5)
    await cluster.stop('power', 1, 2, 3)
    cluster.start(1, 2, 3)
    await cluster.healed()
    expect(await cluster.produce(orders, ['h'])).toBe(5)
  }))

test('a replica that misses a rewind applies it after an undeletion, and its saved records outlive a reassignment', () =>
  withSimCluster({ brokers: 4, settings: { 'delete.topic.retention.ms': '3600000' } }, async cluster => {
    const orders = await createOrders(cluster, [1, 2, 3])
    await cluster.stop('graceful', 3)
    await rewind(cluster, orders, 2)
    await cluster.admin.deleteTopic(orders.topic)
    await startServing(cluster, 3)
    expect(await undelete(cluster.session(), orders.topic)).toBe('NONE')
    await cluster.healed()
    expect(await cluster.produce(orders, ['e'])).toBe(2)
    await cluster.admin.reassign(orders, [4])
    await cluster.until(() => (cluster.partition(orders)?.replicas.length === 1 ? null : 'the reassignment is running'))
    await cluster.stop('power', ...cluster.ids)
    cluster.start(...cluster.ids)
    await cluster.healed()
    expect(await valuesOf(cluster, orders)).toEqual(['a', 'b', 'e'])
    expect(cluster.ids.map(id => savedOn(cluster, id).join())).toEqual(['2,3', '2,3', '2,3', ''])
  }))
