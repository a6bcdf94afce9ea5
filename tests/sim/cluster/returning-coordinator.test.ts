// A broker that becomes a group's coordinator again still has the group's earlier events, but not what explains them.
import { coordinatorOf, fetchCommitted } from '@streambus/client'
import { fetchApi, joinGroupApi, offsetFetchApi, syncGroupApi } from '@streambus/protocol'
import { encodeAssignment, encodeSubscription } from '@streambus/protocol/consumer-protocol'
import { expect, test } from 'vitest'
import { Watcher } from './incidents/watcher.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const OPTIONS = { brokers: 5, settings: { 'metrics.enabled': 'true', 'offsets.topic.num.partitions': '1' } }
const groupId = 'billing'

/** Starts a classic group with one member, which behaves as KafkaJS does. */
async function startGroup(cluster: SimCluster) {
  const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[1]] }), index: 0 }
  const { client } = cluster.session()
  const protocols = [{ name: 'range', metadata: encodeSubscription({ topics: ['orders'] }) }]
  const assignment = encodeAssignment({ partitions: [{ topic: 'orders', partitions: [0] }] })
  let memberId = ''
  async function join(): Promise<void> {
    // Waits until the coordinator has loaded.
    await fetchCommitted(client, [groupId])
    const coordinator = await coordinatorOf(client, groupId)
    const request = { groupId, memberId, sessionTimeoutMs: 300_000, protocolType: 'consumer', protocols }
    const { generationId, ...joined } = await coordinator.send(joinGroupApi, request, { version: 3 })
    memberId = joined.memberId
    const sync = { groupId, memberId, generationId, assignments: [{ memberId, assignment }] }
    expect(await coordinator.send(syncGroupApi, sync, { version: 3 })).toMatchObject({ errorCode: 0 })
    const topics = [{ name: 'orders', partitionIndexes: [0] }]
    await coordinator.send(offsetFetchApi, { groupId, topics, groups: [] }, { version: 7 })
  }
  await join()
  return { orders, client, join }
}

async function moveCoordinatorAndBack(cluster: SimCluster): Promise<void> {
  const name = '__consumer_offsets'
  const offsets = { topic: { name, id: cluster.image.topicByName(name)?.id ?? '' }, index: 0 }
  const original = cluster.partition(offsets)?.leader ?? -1
  for (const id of [(original % 5) + 1, original]) {
    await cluster.admin.reassign(offsets, [id])
    await cluster.until(() => (cluster.partition(offsets)?.leader === id ? null : 'the coordinator has not moved'))
    await cluster.sleep(12_000)
  }
}

test('rejoins after leader changes are no rebalance loop, but further ones are', () =>
  withSimCluster(OPTIONS, async cluster => {
    const { orders, join } = await startGroup(cluster)
    const watcher = new Watcher(cluster)
    async function rejoin(): Promise<void> {
      await join()
      await watcher.run(5)
    }
    for (const id of [2, 3, 4, 5, 1, 2]) {
      await cluster.admin.reassign(orders, [id])
      await cluster.sleep(2_000)
      await rejoin()
    }
    await moveCoordinatorAndBack(cluster)
    await rejoin()
    await watcher.run(15)
    expect([...watcher.seen]).toEqual([])
    for (let count = 0; count < 7; count++) await rejoin()
    expect([...watcher.seen]).toEqual([`rebalance-loop group ${groupId}`])
  }))

test('a consumer that requested its offsets and never commits does not become healthy', () =>
  withSimCluster(OPTIONS, async cluster => {
    const { orders, client } = await startGroup(cluster)
    const health = new Set<boolean | undefined>()
    async function consume(seconds: number): Promise<void> {
      for (let second = 0; second < seconds; second++) {
        const fetchOffset = (await cluster.produce(orders, ['a'])) + 1
        const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }] }]
        await (await client.node(1)).send(fetchApi, { maxWaitMs: 0, minBytes: 1, topics }, { version: 12 })
        health.add((await cluster.machine(2).running?.clusterView.group(groupId))?.value?.lag.isHealthy)
        await cluster.sleep(1_000)
      }
    }
    await consume(5)
    health.clear()
    await consume(10)
    await moveCoordinatorAndBack(cluster)
    await consume(15)
    expect([...health]).toEqual([false])
  }))
