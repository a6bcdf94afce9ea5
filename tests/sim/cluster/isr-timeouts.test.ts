import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'

const ORDERS = { name: 'orders', assignment: [[1, 2, 3]] }

test('a follower that hangs leaves the ISR after replica.lag.time.max.ms, long before it is fenced', () => {
  const settings = { 'broker.session.timeout.ms': '60000', 'replica.lag.time.max.ms': '3000' }
  return withSimCluster({ brokers: 3, settings }, async cluster => {
    const orders = { topic: await cluster.admin.createTopic(ORDERS), index: 0 }
    await cluster.produce(orders, ['a'])
    cluster.pause(3)
    await cluster.sleep(2_000)
    expect(cluster.partition(orders)?.isr).toEqual([1, 2, 3])
    await cluster.sleep(3_000)
    expect(cluster.partition(orders)?.isr).toEqual([1, 2])
    await cluster.produce(orders, ['b'])
  })
})

test('idle followers stay in the ISR with the shortest timeouts', () => {
  const settings = { 'broker.session.timeout.ms': '200', 'replica.lag.time.max.ms': '1000' }
  return withSimCluster({ brokers: 3, settings }, async cluster => {
    const orders = { topic: await cluster.admin.createTopic(ORDERS), index: 0 }
    await cluster.produce(orders, ['a'])
    const before = cluster.partition(orders)
    await cluster.sleep(10_000)
    expect(cluster.partition(orders)).toEqual(before)
  })
})

// A follower that has not reported the leader's log start cannot join the ISR.
test('the followers of an idle partition learn of a log start that no request has moved', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = { topic: await cluster.admin.createTopic(ORDERS), index: 0 }
    await cluster.produce(orders, ['a', 'b'])
    await cluster.sleep(1_000)
    const replicaOn = (id: number) => cluster.machine(id).running?.partitions.find('orders', 0)
    replicaOn(1)?.moveLogStart(2)
    await cluster.sleep(1_000)
    expect([2, 3].map(id => replicaOn(id)?.log.logStartOffset)).toEqual([2, 2])
  }))
