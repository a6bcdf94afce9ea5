// Replicas on a broker that cannot open files, as when it has run out of file descriptors.
import { DiskError } from '@streambus/base'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test, vi } from 'vitest'
import { produce } from '../../faults/safety/producers.ts'
import type { PartitionImage } from '../broker-parts.ts'
import { createPartition, logged, replicaOn, startServing, untilIsr, valuesOf } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'

/** Each batch needs a new segment file. */
const ROLLING = { 'segment.bytes': '1024' }
const LARGE = 'x'.repeat(800)
const ALL_FILES = { code: 'EMFILE', path: '/orders-0/' }
/** Also matches the temporary directory of a new partition. */
const ALL_PARTITION_FILES = { code: 'EMFILE', path: '/orders-0' }
const TOPIC_ID_FILE = { code: 'EMFILE', path: '/orders-0/partition.metadata' }
/** Well below `replica.lag.time.max.ms`. */
const FAILOVER_MS = 5_000

test('a leader that cannot append yields, and the write commits', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3], ROLLING)
    await cluster.produce(orders, [LARGE])
    cluster.machine(1).failOpen(ALL_FILES)
    const written = cluster.produce(orders, [LARGE])
    await untilIsr(cluster, orders, [2, 3], FAILOVER_MS)
    expect(await written).toBe(1)
    await logged(cluster, 'reason=it cannot write to its log')
    cluster.machine(1).failOpen(null)
    await cluster.healed()
  }))

test('a leader that cannot complete a segment roll yields, although no further append fails', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3], ROLLING)
    await cluster.produce(orders, [LARGE])
    cluster.machine(1).failOpen({ code: 'EMFILE', path: '/orders-0/00000000000000000000.index' })
    const records = new RecordBatchBuilder().append({ value: Buffer.from(LARGE), timestamp: 0 }).build()
    produce(cluster.session(), orders, { records, transactionalId: null }).catch(() => {})
    await untilIsr(cluster, orders, [2, 3], FAILOVER_MS)
    cluster.machine(1).failOpen(null)
    await cluster.healed()
  }))

test('a leader that cannot create its log yields, and rejoins the ISR once it can', () =>
  withSimCluster({ brokers: 4 }, async cluster => {
    const id = cluster.ids.find(each => each !== cluster.controllerId) as number
    const others = cluster.ids.filter(each => each !== id).slice(0, 2)
    cluster.machine(id).failOpen(ALL_PARTITION_FILES)
    const orders = await createPartition(cluster, 'orders', [id, ...others])
    await untilIsr(cluster, orders, others, FAILOVER_MS)
    expect(await cluster.produce(orders, ['a'])).toBe(0)
    cluster.machine(id).failOpen(null)
    await cluster.healed()
    expect(await valuesOf(cluster, orders, id)).toEqual(['a'])
  }))

test('a partition whose log no replica can create needs no unclean election once they can', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const spies = cluster.ids.map(id =>
      vi.spyOn(cluster.machine(id).disk, 'makeDirectory').mockImplementation(path => {
        throw new DiskError({ code: 'EACCES', operation: 'mkdir', path, message: `${path} cannot be created` })
      })
    )
    await cluster.admin.createTopic({ name: 'orders', assignment: [[1, 2, 3]] }).catch(() => {})
    const partition = (): PartitionImage | undefined => cluster.image.topicByName('orders')?.partitions[0]
    await cluster.until(() => (partition()?.leader === -1 ? null : 'an offline replica leads'))
    await cluster.sleep(30_000)
    expect(partition()?.leaderEpoch).toBe(3)
    for (const spy of spies) spy.mockRestore()
    await cluster.healed()
    expect(partition()?.uncleanEpoch).toBeUndefined()
  }))

test('a follower that cannot append leaves the ISR after the session timeout, although it keeps fetching', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3], ROLLING)
    await cluster.produce(orders, [LARGE])
    cluster.machine(3).failOpen(ALL_FILES)
    const written = cluster.produce(orders, [LARGE])
    await untilIsr(cluster, orders, [1, 2], FAILOVER_MS)
    expect(await written).toBe(1)
    expect(cluster.image.brokers.get(3)?.isFenced).toBe(false)
    cluster.machine(3).failOpen(null)
    await cluster.healed()
  }))

test('a sole replica that is reopened after an open error serves only fsynced records', () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const machine = cluster.machine(1)
    const orders = await createPartition(cluster, 'orders', [1])
    await cluster.produce(orders, ['a'])
    // The second record is only in the page cache when the process is killed.
    const resumeSyncs = machine.disk.stallSyncs()
    const records = new RecordBatchBuilder().append({ value: Buffer.from('b'), timestamp: 0 }).build()
    produce(cluster.session(), orders, { records, transactionalId: null }).catch(() => {})
    await cluster.sleep(100)
    await cluster.stop('kill', 1)
    resumeSyncs()
    // Injects the error after the journal replay, which must still be able to open the segment.
    cluster.start(1)
    await new Promise<void>(resolve => cluster.loop.afterEach(() => void (machine.running !== null && resolve())))
    machine.failOpen(TOPIC_ID_FILE)
    await startServing(cluster, 1)
    expect(replicaOn(cluster, orders, 1)).toBeUndefined()
    machine.disk.stallSyncs()
    machine.failOpen(null)
    await cluster.until(() => (replicaOn(cluster, orders, 1) === undefined ? 'the replica is offline' : null))
    expect(await valuesOf(cluster, orders)).toEqual(['a', 'b'])
    expect(replicaOn(cluster, orders, 1)?.log.durableEndOffset).toBe(2)
  }))

test.each(['a reassignment', 'the deletion of its topic'])(
  'a broker keeps running when %s removes an offline replica whose partition.metadata cannot be opened',
  removal =>
    withSimCluster({ brokers: 3 }, async cluster => {
      const machine = cluster.machine(3)
      const orders = await createPartition(cluster, 'orders', [1, 2, 3])
      await cluster.produce(orders, ['a'])
      await cluster.stop('graceful', 3)
      machine.failOpen(TOPIC_ID_FILE)
      await startServing(cluster, 3)
      expect(replicaOn(cluster, orders, 3)).toBeUndefined()
      const { life } = machine
      const { admin } = cluster
      const removed = removal === 'a reassignment' ? admin.reassign(orders, [1, 2]) : admin.deleteTopic(orders.topic)
      expect(await removed).toBe('NONE')
      await cluster.sleep(1_000)
      expect(life?.isOver).toBe(false)
      await cluster.healed()
    })
)

test('the cleaner reports a compacted segment whose age it cannot read, and the broker keeps running', () =>
  withSimCluster({ brokers: 1, settings: { 'log.cleaner.backoff.ms': '1000' } }, async cluster => {
    const compacted = { 'cleanup.policy': 'compact,delete', 'min.cleanable.dirty.ratio': '0.01' }
    const orders = await createPartition(cluster, 'orders', [1], { ...ROLLING, ...compacted })
    for (const key of ['a', 'b']) await cluster.produce(orders, [{ key, value: LARGE }])
    await logged(cluster, 'log compacted')
    await cluster.stop('graceful', 1)
    await startServing(cluster, 1)
    cluster.machine(1).failOpen({ code: 'EMFILE', path: `/orders-0/${'0'.repeat(20)}.log` })
    await cluster.produce(orders, [{ key: 'c', value: LARGE }])
    await logged(cluster, 'EMFILE')
    await cluster.sleep(2_000)
    expect(await cluster.produce(orders, [{ key: 'd', value: 'small' }])).toBe(3)
  }))

test('a follower whose log reset is interrupted goes offline, and recovers when files can be opened again', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const machine = cluster.machine(3)
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    await cluster.produce(orders, ['a'])
    cluster.isolate(3)
    for (const value of ['b', 'c']) await cluster.produce(orders, [value])
    await cluster.admin.deleteRecords(orders, 2)
    machine.failOpen({ code: 'EMFILE', path: `/orders-0/${'2'.padStart(20, '0')}.log` })
    cluster.reconnect()
    const { life } = machine
    await logged(cluster, 'EMFILE')
    expect(machine.running?.partitions.isOffline('orders', 0)).toBe(true)
    machine.failOpen(null)
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 3)).toEqual(['c'])
    expect(life?.isOver).toBe(false)
  }))

test('a replica that opens late reports its log directory without a further metadata change', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const old = await createPartition(cluster, 'orders', [3])
    await cluster.healed()
    await cluster.stop('graceful', 3)
    cluster.machine(3).failOpen(TOPIC_ID_FILE)
    await startServing(cluster, 3)
    await cluster.admin.deleteTopic(old.topic)
    const orders = await createPartition(cluster, 'orders', [3])
    await cluster.sleep(500)
    expect(cluster.partition(orders)?.directories).toEqual([''])
    cluster.machine(3).failOpen(null)
    await cluster.healed()
  }))
