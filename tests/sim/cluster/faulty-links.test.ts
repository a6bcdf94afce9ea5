// Connections between brokers that are slow, or blocked in one direction or between some brokers only.
import { expect, test } from 'vitest'
import { nameOf } from './machine.ts'
import { controllerFirst, createPartition, replicaOn, untilIsr, valuesOf } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

/** Well below `replica.lag.time.max.ms`, so that a test cannot pass merely because that timeout expires. */
const FAILOVER_MS = 10_000

function cut(cluster: SimCluster, id: number, others: readonly number[]): void {
  for (const other of others) {
    cluster.tcp.block(nameOf(id), nameOf(other))
    cluster.tcp.block(nameOf(other), nameOf(id))
  }
}

test('a follower receives a batch whose transfer takes longer than the fetch timeout', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3], { 'segment.bytes': '1000000' })
    cluster.tcp.slowLinks.set(nameOf(3), 20_000)
    await cluster.produce(orders, ['x'.repeat(100_000)])
    await cluster.healed()
    expect(replicaOn(cluster, orders, 3)?.log.logEndOffset).toBe(1)
  }))

test.each(['inbound', 'outbound'])('a leader whose %s connections are blocked is fenced, and a write commits', way =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const [controller, leader, follower] = controllerFirst(cluster)
    const orders = await createPartition(cluster, 'orders', [leader, follower, controller])
    await cluster.produce(orders, ['a'])
    for (const other of [controller, follower].map(nameOf)) {
      if (way === 'inbound') cluster.tcp.block(other, nameOf(leader))
      else cluster.tcp.block(nameOf(leader), other)
    }
    await cluster.until(() => (cluster.image.brokers.get(leader)?.isFenced ? null : 'it is not fenced'), FAILOVER_MS)
    expect(await cluster.produce(orders, ['b'])).toBe(1)
    cluster.reconnect()
    await cluster.healed()
    expect(await valuesOf(cluster, orders, leader)).toEqual(['a', 'b'])
  })
)

test('a leader that reaches the controller but not its followers yields, and a write commits', () =>
  withSimCluster({ brokers: 4 }, async cluster => {
    const [leader = -1, ...followers] = cluster.ids.filter(id => id !== cluster.controllerId)
    const orders = await createPartition(cluster, 'orders', [leader, ...followers])
    await cluster.produce(orders, ['a'])
    cut(cluster, leader, followers)
    await untilIsr(cluster, orders, [leader], FAILOVER_MS)
    await untilIsr(cluster, orders, followers, FAILOVER_MS)
    expect(await cluster.produce(orders, ['b'])).toBe(1)
    expect(cluster.image.brokers.get(leader)?.isFenced).toBe(false)
    expect(cluster.partition(orders)?.uncleanEpoch).toBeUndefined()
  }))

test('a leader does not yield a healthy partition, or one whose followers are down', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const healthy = await createPartition(cluster, 'healthy', [1, 2])
    const short = await createPartition(cluster, 'short', [1, 2, 3], { 'min.insync.replicas': '3' })
    const epochs = () => [healthy, short].map(partition => cluster.partition(partition)?.leaderEpoch)
    const before = epochs()
    await cluster.stop('kill', 3)
    await cluster.sleep(FAILOVER_MS)
    expect(cluster.partition(short)?.isr).toEqual([1, 2])
    expect(epochs()).toEqual(before)
  }))

test('a leader that yields is not elected again if its two followers have restarted after a crash', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const [leader = -1, ...followers] = cluster.ids.filter(id => id !== cluster.controllerId).slice(0, 3)
    const orders = await createPartition(cluster, 'orders', [leader, ...followers])
    await cluster.produce(orders, ['a'])
    cut(cluster, leader, followers)
    await cluster.stop('power', ...followers)
    await untilIsr(cluster, orders, [leader])
    expect(cluster.partition(orders)?.eligible).toEqual(followers)
    cluster.start(...followers)
    await untilIsr(cluster, orders, followers)
    expect(await cluster.produce(orders, ['b'])).toBe(1)
    expect(cluster.partition(orders)?.uncleanEpoch).toBeUndefined()
  }))

test("a follower receives a response whose transfer takes longer than a client's request timeout", () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3], { 'segment.bytes': '1000000' })
    cluster.tcp.slowLinks.set(nameOf(3), 20_000)
    await cluster.produce(orders, ['x'.repeat(700_000)])
    await cluster.until(() => (replicaOn(cluster, orders, 3)?.log.logEndOffset ? null : 'nothing is copied'), 100_000)
  }))
