import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { produce } from '../../faults/safety/producers.ts'
import { createPartition, replicaOn, untilIsr } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

/** A partition without the controller, which `first` leads and which fails over to `second`. */
async function withSuccession(cluster: SimCluster) {
  // For 12 s, an election prefers the broker that started earlier.
  await cluster.sleep(15_000)
  const [first = 0, second = 0, third = 0] = cluster.ids.filter(id => id !== cluster.controllerId)
  const orders = await createPartition(cluster, 'orders', [first, second, third], { 'min.insync.replicas': '1' })
  return { orders, first, second, third }
}

test('a leader without partition 0 also rejects DeleteRecords for a compacted topic', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const accepts = async (name: string, policy: string) => {
      const configs = { 'cleanup.policy': policy }
      const topic = await cluster.admin.createTopic({ name, assignment: [[1], [2]], configs })
      await cluster.healed()
      return cluster.admin.deleteRecords({ topic, index: 1 }, -1)
    }
    expect(await accepts('events', 'compact,delete')).toBe(true)
    expect(await accepts('state', 'compact')).toBe(false)
  }))

test.each([
  ['knows', false],
  ['does not know', true]
])("a follower that %s it has left the ISR forgets a tail that ends at its leader's log start", (_, isStale) =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const { orders, first, second, third } = await withSuccession(cluster)
    await cluster.produce(orders, ['committed'])
    await cluster.healed()
    cluster.network.cut(`n${first}`, `n${second}`)
    cluster.network.cut(`n${third}`, `n${second}`)
    const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
    const records = new RecordBatchBuilder().append({ value: Buffer.from('lost'), timestamp: 0 }).build(producer)
    produce(cluster.session(), orders, { records, transactionalId: null }).catch(() => {})
    await cluster.sleep(100)
    expect(replicaOn(cluster, orders, third)?.log.logEndOffset).toBe(2)
    await cluster.stop('kill', first)
    await cluster.until(() => (cluster.partition(orders)?.leader === second ? null : 'no failover'))
    await cluster.sleep(200)
    if (isStale) cluster.isolate(third)
    await untilIsr(cluster, orders, [second])
    expect(await cluster.produce(orders, ['deleted'])).toBe(1)
    expect(await cluster.admin.deleteRecords(orders, 2)).toBe(true)
    expect(replicaOn(cluster, orders, third)?.isInIsr).toBe(isStale)
    cluster.reconnect()
    cluster.start(first)
    await cluster.healed()
    expect([...replicaOn(cluster, orders, third)!.log.activeProducers()]).toEqual([])
  })
)

test("a follower outside the ISR keeps the producer state of a committed log that ends at its leader's log start", () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const { orders, first, second, third } = await withSuccession(cluster)
    const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
    const records = new RecordBatchBuilder().append({ value: Buffer.from('once'), timestamp: 0 }).build(producer)
    await produce(cluster.session(), orders, { records, transactionalId: null })
    await cluster.sleep(1_000)
    cluster.network.cut(`n${third}`, `n${second}`)
    await cluster.stop('kill', first)
    await untilIsr(cluster, orders, [second])
    expect(await cluster.admin.deleteRecords(orders, 1)).toBe(true)
    cluster.reconnect()
    await untilIsr(cluster, orders, [second, third])
    expect(replicaOn(cluster, orders, third)?.log.transactionOf(7).nextSequence).toBe(1)
  }))

test('an ISR member keeps the producer state of committed records that its new leader has deleted', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const { orders, first, second, third } = await withSuccession(cluster)
    await cluster.produce(orders, ['first'])
    await cluster.healed()
    const batch = () => ({
      records: new RecordBatchBuilder()
        .append({ value: Buffer.from('once'), timestamp: 0 })
        .build({ producerId: 7, producerEpoch: 0, baseSequence: 0 }),
      transactionalId: null
    })
    cluster.pause(second)
    const sent = produce(cluster.session(), orders, batch())
    await cluster.sleep(100)
    cluster.network.cut(`n${first}`, `n${third}`)
    cluster.start(second)
    expect(await sent).toMatchObject({ error: 'NONE', baseOffset: 1 })
    cluster.admin.deleteRecords(orders, 2).catch(() => {})
    await cluster.sleep(700)
    expect(replicaOn(cluster, orders, second)?.log.logStartOffset).toBe(2)
    expect(replicaOn(cluster, orders, third)?.highWatermark).toBe(1)
    await cluster.stop('kill', first)
    cluster.reconnect()
    await untilIsr(cluster, orders, [second, third])
    await cluster.sleep(1000)
    await cluster.stop('kill', second)
    await untilIsr(cluster, orders, [third])
    await cluster.sleep(500)
    expect(await produce(cluster.session(), orders, batch())).toMatchObject({ error: 'NONE', baseOffset: 1 })
  }))
