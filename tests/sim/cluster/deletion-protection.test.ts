// Deletion protection in a cluster: stale leaders, restarts, tiered topics and earlier metadata versions.
import { createRequire } from 'node:module'
import { deleteTopic } from '@streambus/client'
import { DELETION_PROTECTION, deleteRecordsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { errorName } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'
import type * as simulation from './sim-cluster.ts'
import { TieredPartition, withTiering } from './tiered-topic.ts'

const { SimCluster } = createRequire(import.meta.url)('./sim-cluster.ts') as typeof simulation
const PROTECTED = { [DELETION_PROTECTION]: 'TRUE' }

/** Connects to a broker. The returned function requests that it empty partition 0 of each topic. */
async function recordDeleter(cluster: simulation.SimCluster, id: number) {
  const connection = await cluster.session().client.node(id)
  return async (...names: string[]): Promise<string[]> => {
    const topics = names.map(name => ({ name, partitions: [{ partitionIndex: 0, offset: -1 }] }))
    const response = await connection.send(deleteRecordsApi, { topics, timeoutMs: 1_000 })
    return response.topics.map(({ partitions }) => errorName(partitions[0]?.errorCode ?? -1))
  }
}

test('protection survives AlterConfigs and a power loss, until it is removed explicitly', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const { admin } = cluster
    const topic = await admin.createTopic({ name: 'orders', assignment: [[4, 5]], configs: PROTECTED })
    expect(await admin.replaceConfigs(topic, { 'retention.ms': '-1' })).toBe('NONE')
    await cluster.stop('power', ...cluster.ids)
    cluster.start(...cluster.ids)
    await cluster.healed()
    expect(await admin.deleteTopic(topic)).toBe('POLICY_VIOLATION')
    for (const _ of cluster.ids)
      await expect(deleteTopic(cluster.session().client, 'orders')).rejects.toThrow('is protected from deletion')
    await admin.replaceConfigs(topic, { [DELETION_PROTECTION]: 'false' })
    expect(await admin.deleteTopic(topic)).toBe('NONE')
  }))

test('a leader that has not received the protection deletes no records', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const leader = cluster.controllerId === 5 ? 4 : 5
    const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[leader]] }), index: 0 }
    await cluster.produce(orders, ['a'])
    const deleteRecords = await recordDeleter(cluster, leader)
    cluster.isolate(leader)
    expect(await cluster.admin.setConfig(orders.topic, DELETION_PROTECTION, 'true')).toBe('NONE')
    expect(await deleteRecords('orders')).toEqual(['REQUEST_TIMED_OUT'])
    cluster.reconnect()
    await cluster.healed()
    expect(await deleteRecords('orders')).toEqual(['POLICY_VIOLATION'])
    expect((await cluster.read(orders)).records).toHaveLength(1)
  }))

test('a tiered topic keeps its remote records, and another topic of the request is emptied', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5], PROTECTED)
    await TieredPartition.create(cluster, [4], {}, 'app-repartition')
    await orders.write('abc')
    await orders.until(() => orders.localStarts(4), '2')
    const deleteRecords = await recordDeleter(cluster, 4)
    expect(await deleteRecords('orders', 'app-repartition')).toEqual(['POLICY_VIOLATION', 'NONE'])
    expect(await orders.readLetters()).toBe('abc')
    await orders.set(DELETION_PROTECTION, null)
    expect(await deleteRecords('orders')).toEqual(['NONE'])
    expect(orders.ranges).toBe('')
  }))

test('below metadata.version 29, protection is rejected and the setting is never stored', () => {
  const cluster = new SimCluster({ brokers: 3 })
  for (const machine of cluster.machines.values()) machine.maxVersion = 3
  return cluster.run(async ({ admin }) => {
    const orders = { name: 'orders', assignment: [[1]] }
    await expect(admin.createTopic({ ...orders, configs: PROTECTED })).rejects.toThrow('requires metadata.version 29')
    const topic = await admin.createTopic({ ...orders, configs: { [DELETION_PROTECTION]: 'false' } })
    expect(await admin.setConfig(topic, DELETION_PROTECTION, 'true')).toBe('INVALID_CONFIG')
    expect(await admin.setConfig(topic, DELETION_PROTECTION, 'false')).toBe('NONE')
    expect(cluster.image.topicById(topic.id)?.configs.has(DELETION_PROTECTION)).toBe(false)
  })
})

test('below metadata.version 29, DeleteRecords needs no metadata quorum', () => {
  const cluster = new SimCluster({ brokers: 3 })
  for (const machine of cluster.machines.values()) machine.maxVersion = 3
  return cluster.run(async ({ admin }) => {
    await cluster.produce({ topic: await admin.createTopic({ name: 'orders', assignment: [[1]] }), index: 0 }, ['a'])
    const deleteRecords = await recordDeleter(cluster, 1)
    await cluster.stop('kill', 2, 3)
    expect(await deleteRecords('orders')).toEqual(['NONE'])
  })
})
