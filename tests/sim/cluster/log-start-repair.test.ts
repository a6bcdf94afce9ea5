// Followers that are corrupt or empty after DeleteRecords or retention has moved a log start.
import { produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import type { Configs } from '../../safety/admin.ts'
import type { PartitionRef } from '../../safety/session.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const replicaOn = (cluster: SimCluster, id: number) => cluster.machine(id).running?.partitions.find('orders', 0)

async function createOrders(cluster: SimCluster, replicas: number[], configs: Configs = {}): Promise<PartitionRef> {
  await cluster.admin.createTopic({ name: 'other', assignment: [[1], [2, 3], [5, 4, 3, 2, 1]] })
  return { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [replicas], configs }), index: 0 }
}

async function write(cluster: SimCluster, orders: PartitionRef, letters: string): Promise<void> {
  for (const letter of letters) await cluster.produce(orders, [letter.repeat(400)])
}

/** Connects to broker 3, and resolves with a function that writes one record with `acks=1`. */
async function unreplicatedWriter(cluster: SimCluster) {
  const { client, clock } = cluster.session()
  const connection = await client.node(3)
  return () => {
    const value = Buffer.from('u'.repeat(400))
    const records = new RecordBatchBuilder().append({ key: null, value, timestamp: clock.wallMs() }).build()
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
    return connection.send(produceApi, { transactionalId: null, acks: 1, timeoutMs: 1_000, topicData }, { version: 9 })
  }
}

/** Reports corruption as the scrubber does, but at a known time. */
function reportCorruption(cluster: SimCluster, id: number, endOffset: number): void {
  replicaOn(cluster, id)?.damaged(new Error('CRC mismatch'), endOffset)
}

test.each([1, 2, 3])('a follower whose log starts at the high watermark is reset outside the ISR (seed %i)', seed =>
  withSimCluster({ brokers: 5, seed, delayMsMax: 20 }, async cluster => {
    const orders = await createOrders(cluster, [3, 4, 5])
    await write(cluster, orders, 'abcd')
    await cluster.healed()
    await cluster.admin.deleteRecords(orders, -1)
    await cluster.sleep(500 + seed * 37)
    const writeUnreplicated = await unreplicatedWriter(cluster)
    cluster.pause(5)
    await writeUnreplicated()
    await cluster.sleep(100)
    reportCorruption(cluster, 4, 5)
    const endOffset = (): number | undefined => replicaOn(cluster, 4)?.log.logEndOffset
    for (let ms = 0; ms < 60_000 && endOffset() !== 0; ms++) await cluster.sleep(1)
    expect(endOffset()).toBe(0)
    for (; endOffset() === 0; await cluster.sleep(1)) expect(cluster.partition(orders)?.isr).not.toContain(4)
    cluster.start(5)
    await cluster.healed()
  })
)

test("a corrupt follower with an uncommitted tail is repaired from a leader's empty log, which needs it to commit", () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await createOrders(cluster, [3, 4, 5])
    await write(cluster, orders, 'ab')
    await cluster.healed()
    const writeUnreplicated = await unreplicatedWriter(cluster)
    cluster.isolate(3)
    for (let count = 0; count < 4; count++) await writeUnreplicated()
    await write(cluster, orders, 'c')
    await cluster.sleep(3_000)
    await cluster.admin.deleteRecords(orders, -1)
    // Broker 3 finds the corruption before its first fetch, which would truncate the tail.
    const leader = cluster.partition(orders)?.leader as number
    cluster.reconnect()
    cluster.network.cuts.add(`n3>n${leader}`).add(`n${leader}>n3`)
    await cluster.until(() => (replicaOn(cluster, 3)?.standing === 'counted' ? null : 'broker 3 does not follow'))
    reportCorruption(cluster, 3, 6)
    await cluster.stop('graceful', leader === 4 ? 5 : 4)
    cluster.reconnect()
    expect(await cluster.produce(orders, ['d'])).toBe(3)
  }))

test('a withdrawn follower rejoins the ISR after retention has deleted its corrupt records', () =>
  withSimCluster({ brokers: 5, settings: { 'log.retention.check.interval.ms': '100' } }, async cluster => {
    const orders = await createOrders(cluster, [3, 4, 5], { 'segment.bytes': '1024' })
    await write(cluster, orders, 'abcdef')
    await cluster.healed()
    await cluster.sleep(100)
    cluster.network.cuts.add('n3>n4').add('n4>n3')
    reportCorruption(cluster, 4, 1)
    await cluster.until(() => (replicaOn(cluster, 4)?.standing === 'withdrawing' ? null : 'no withdrawal'))
    await cluster.admin.setConfig(orders.topic, 'retention.bytes', '1')
    await cluster.until(() => (replicaOn(cluster, 4)?.isDamaged ? 'the corrupt records were not deleted' : null))
    await cluster.sleep(1_000)
    expect(replicaOn(cluster, 4)?.standing).toBe('withdrawing')
    cluster.reconnect()
    await write(cluster, orders, 'g')
    await cluster.healed()
    expect(replicaOn(cluster, 4)?.log.logEndOffset).toBe(7)
  }))

test('planted: an empty follower skips the offsets that an unclean leader has reused', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await createOrders(cluster, [3, 4], { 'min.insync.replicas': '1' })
    await cluster.healed()
    await cluster.stop('graceful', 4)
    await write(cluster, orders, 'abcd')
    await cluster.admin.deleteRecords(orders, -1)
    await cluster.stop('graceful', 3)
    cluster.start(4)
    await cluster.sleep(10_000)
    expect(await cluster.admin.elect(orders, 'unclean')).toBe('NONE')
    await write(cluster, orders, 'klmnop')
    cluster.start(3)
    await cluster.healed()
    await cluster.stop('graceful', 4)
    await cluster.sleep(3_000)
    expect((await cluster.read(orders, 3)).records.map(({ value }) => value?.[0]).join('')).toBe('klmnop')
  }))
