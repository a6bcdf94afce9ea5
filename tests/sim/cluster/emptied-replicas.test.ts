// Replicas whose log is empty or about to be reset: after corruption, DeleteRecords, retention or a reassignment.
import { listOffsetsApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import type { Configs } from '../../faults/safety/admin.ts'
import type { PartitionRef } from '../../faults/safety/session.ts'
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

async function lettersOn(cluster: SimCluster, orders: PartitionRef, id?: number): Promise<string> {
  return (await cluster.read(orders, id)).records.map(({ value }) => value?.[0]).join('')
}

/** Stops the leader `from`, and elects the stale replica `to` in an unclean election. */
async function electUnclean(cluster: SimCluster, orders: PartitionRef, from: number, to: number): Promise<void> {
  await cluster.stop('graceful', from)
  cluster.start(to)
  await cluster.sleep(10_000)
  expect(await cluster.admin.elect(orders, 'unclean')).toBe('NONE')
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
  replicaOn(cluster, id)?.markCorrupt(new Error('CRC mismatch'), endOffset)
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
    await cluster.until(() => (replicaOn(cluster, 3)?.repairState === 'fetching' ? null : 'broker 3 does not follow'))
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
    await cluster.until(() => (replicaOn(cluster, 4)?.repairState === 'withdrawing' ? null : 'no withdrawal'))
    await cluster.admin.setConfig(orders.topic, 'retention.bytes', '1')
    await cluster.until(() => (replicaOn(cluster, 4)?.needsRepair ? 'the corrupt records were not deleted' : null))
    await cluster.sleep(1_000)
    expect(replicaOn(cluster, 4)?.repairState).toBe('withdrawing')
    cluster.reconnect()
    await write(cluster, orders, 'g')
    await cluster.healed()
    expect(replicaOn(cluster, 4)?.log.logEndOffset).toBe(7)
  }))

/** Broker 3 is stopped with an empty log at offset 10. Broker 4 leads, and has five other records from offset 1. */
async function reuseDeletedOffsets(cluster: SimCluster, replicas: number[]): Promise<PartitionRef> {
  const orders = await createOrders(cluster, replicas, { 'min.insync.replicas': '1', 'segment.bytes': '1024' })
  await write(cluster, orders, 'k')
  await cluster.healed()
  for (const id of replicas.slice(1)) await cluster.stop('graceful', id)
  await write(cluster, orders, 'bcdefghij')
  await cluster.admin.deleteRecords(orders, -1)
  await electUnclean(cluster, orders, 3, 4)
  await write(cluster, orders, 'lmnop')
  return orders
}

test('planted: an empty follower skips the offsets that an unclean leader has reused', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await reuseDeletedOffsets(cluster, [3, 4])
    await write(cluster, orders, 'qrstuv')
    cluster.start(3)
    await cluster.healed()
    await cluster.stop('graceful', 4)
    await cluster.sleep(3_000)
    expect(await lettersOn(cluster, orders, 3)).toBe('klmnopqrstuv')
  }))

/** Writes `letters` to broker 4, then lets broker 3 rejoin the ISR. `copy` is broker 3's disk before the rejoin. */
async function rejoinAfterDiskCopy(cluster: SimCluster, letters: string, minIsr: string) {
  const orders = await reuseDeletedOffsets(cluster, [3, 4])
  await write(cluster, orders, letters)
  const copy = cluster.machine(3).copyDisk()
  cluster.start(3)
  await cluster.admin.setConfig(orders.topic, 'min.insync.replicas', minIsr)
  await cluster.healed()
  return { orders, copy }
}

// With 'qrst', the high watermark equals the end offset of broker 3's empty log.
test.each([
  { minIsr: '1', letters: 'qrstuv', isLeaderStale: false },
  { minIsr: '2', letters: 'qrstuv', isLeaderStale: false },
  { minIsr: '2', letters: 'qrst', isLeaderStale: false },
  { minIsr: '1', letters: 'qrst', isLeaderStale: true },
  { minIsr: '2', letters: 'qrst', isLeaderStale: true }
])('a follower that is rolled back to an empty log copies reused offsets: %j', ({ minIsr, letters, isLeaderStale }) =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const { orders, copy } = await rejoinAfterDiskCopy(cluster, letters, minIsr)
    if (isLeaderStale) cluster.network.cuts.add(`n${cluster.controllerId}>n4`)
    cluster.machine(3).restoreDisk(copy)
    cluster.start(3)
    await cluster.sleep(1_000)
    cluster.reconnect()
    await cluster.healed()
    expect(await lettersOn(cluster, orders, 3)).toBe(`klmnop${letters}`)
  })
)

test.each([
  ['graceful', 'qr'],
  ['kill', 'qr'],
  ['kill', 'qrst']
] as const)('a replica that is rolled back to an empty log loses the election after a %s stop and %s', (how, letters) =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const { orders, copy } = await rejoinAfterDiskCopy(cluster, letters, '2')
    cluster.machine(3).restoreDisk(copy)
    await cluster.sleep(10_000)
    await cluster.stop(how, 4)
    await cluster.sleep(10_000)
    cluster.start(3)
    await cluster.sleep(3_000)
    cluster.start(4)
    await cluster.healed()
    for (const id of [3, 4]) expect(await lettersOn(cluster, orders, id)).toBe(`klmnop${letters}`)
  })
)

test('a leader whose deleted records had a corrupt epoch can replicate new ones', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await createOrders(cluster, [4, 5], { 'min.insync.replicas': '1' })
    await write(cluster, orders, 'ab')
    await cluster.stop('graceful', 5)
    await cluster.sleep(1_000)
    replicaOn(cluster, 4)?.log.assignEpoch(1 << 25)
    await cluster.admin.deleteRecords(orders, -1)
    await cluster.stop('kill', 4)
    cluster.start(4, 5)
    await cluster.healed()
    await write(cluster, orders, 'cd')
    await cluster.healed()
    expect(await lettersOn(cluster, orders, 5)).toBe('cd')
  }))

test('an empty follower copies reused offsets after a second unclean election too', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await reuseDeletedOffsets(cluster, [3, 4, 5])
    await write(cluster, orders, 'qrstuv')
    cluster.start(5)
    await cluster.until(() => (cluster.partition(orders)?.isr.includes(5) ? null : 'broker 5 is not in the ISR'))
    await cluster.stop('graceful', 5)
    await cluster.sleep(3_000)
    await electUnclean(cluster, orders, 4, 5)
    cluster.start(3, 4)
    await cluster.healed()
    await cluster.admin.elect(orders)
    await cluster.sleep(3_000)
    expect(await lettersOn(cluster, orders, 3)).toBe('klmnopqrstuv')
  }))

test('an empty replica from before an unclean election is not elected instead of a corrupt eligible one', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await reuseDeletedOffsets(cluster, [3, 4])
    await cluster.stop('graceful', 4)
    cluster.damage(4, { kind: 'delete', path: `/data/orders-0/${'2'.padStart(20, '0')}.log` })
    cluster.start(3)
    await cluster.sleep(10_000)
    cluster.start(4)
    await cluster.healed()
    expect(await lettersOn(cluster, orders)).toBe('klop')
  }))

test('a follower that resyncs at a higher offset accepts the earlier epochs of an unclean leader', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await createOrders(cluster, [4, 5], {
      'min.insync.replicas': '1',
      'cleanup.policy': 'compact,delete'
    })
    await cluster.produce(orders, [{ key: 'a', value: 'a' }])
    await cluster.healed()
    await cluster.stop('graceful', 5)
    for (const key of 'bcd') await cluster.produce(orders, [{ key, value: key }])
    await cluster.admin.deleteRecords(orders, 3)
    await electUnclean(cluster, orders, 4, 5)
    await cluster.produce(orders, [{ key: 'k', value: 'k' }])
    await electUnclean(cluster, orders, 5, 4)
    cluster.start(5)
    await cluster.healed()
    expect(await lettersOn(cluster, orders, 5)).toBe('d')
  }))

test('planted: a replica that is removed and added again joins the ISR with its old offset', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await createOrders(cluster, [4, 5])
    await write(cluster, orders, 'abcd')
    await cluster.healed()
    // The isolated leader later applies both reassignments at once, and gets no fetch from the new, empty replica.
    cluster.isolate(4)
    for (const replicas of [[4], [4, 5]]) {
      await cluster.admin.reassign(orders, replicas)
      await cluster.sleep(100)
    }
    expect(replicaOn(cluster, 5)?.log.logEndOffset).toBe(0)
    cluster.reconnect()
    cluster.network.cuts.add('n4>n5').add('n5>n4')
    for (let ms = 0; ms < 4_000; ms += 5) {
      expect(cluster.partition(orders)?.isr).toEqual([4])
      await cluster.sleep(5)
    }
    cluster.reconnect()
    await cluster.healed()
    expect(await lettersOn(cluster, orders, 5)).toBe('abcd')
  }))

test('a follower whose abandoned connection is accepted after its new one keeps replicating', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[4]] }), index: 0 }
    await write(cluster, orders, 'ab')
    await cluster.healed()
    cluster.network.cuts.add('n5>n4')
    for (const replicas of [[4, 5], null]) {
      await cluster.admin.reassign(orders, replicas)
      await cluster.sleep(30)
    }
    cluster.reconnect()
    await cluster.admin.reassign(orders, [4, 5])
    await cluster.sleep(2_000)
    await write(cluster, orders, 'cd')
    await cluster.healed()
    expect(await lettersOn(cluster, orders, 5)).toBe('abcd')
  }))

/** Broker 3 leads alone, below the minimum ISR, with one uncommitted record after two committed ones. */
async function withUncommittedTail(cluster: SimCluster): Promise<PartitionRef> {
  const orders = await createOrders(cluster, [3, 4], { 'min.insync.replicas': '2' })
  await write(cluster, orders, 'ab')
  await cluster.stop('graceful', 4)
  await (await unreplicatedWriter(cluster))()
  return orders
}

test('removing a replica below the minimum ISR keeps the end offset available', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await withUncommittedTail(cluster)
    cluster.network.cuts.add('n5>n3')
    for (const replicas of [[3, 4, 5], null]) await cluster.admin.reassign(orders, replicas)
    await cluster.sleep(1_000)
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
    const leader = await cluster.session().client.node(3)
    const response = await leader.send(listOffsetsApi, { replicaId: -1, isolationLevel: 0, topics })
    expect(response.topics[0]?.partitions[0]).toMatchObject({ errorCode: 0, offset: 2 })
  }))

test('a leader that becomes the only replica commits its tail', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await withUncommittedTail(cluster)
    await cluster.sleep(1_000)
    await cluster.admin.reassign(orders, [3])
    await cluster.sleep(1_000)
    expect(await lettersOn(cluster, orders)).toBe('abu')
  }))
