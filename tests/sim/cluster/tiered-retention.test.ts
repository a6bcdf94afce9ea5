// Retention, DeleteRecords, disabling and unclean elections across both tiers.
import { deleteRecordsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { BATCH_BYTES, TieredPartition, withTiering } from './tiered-topic.ts'

test('a new leader counts bytes that are in both tiers once (KAFKA-20732)', () =>
  withTiering(async cluster => {
    const limits = { 'retention.bytes': String(7 * BATCH_BYTES), 'local.retention.bytes': '-2' }
    const orders = await TieredPartition.create(cluster, [1, 2, 3], limits)
    await orders.write('abcdefg')
    await orders.uploaded('0-2 2-4 4-6')
    await cluster.stop('kill', 1)
    await cluster.sleep(15_000)
    expect([orders.ranges, orders.localStarts(2, 3)]).toEqual(['0-2 2-4 4-6', '0 0'])
    await orders.write('hi')
    await orders.uploaded('2-4 4-6 6-8')
    await orders.until(() => orders.localStarts(2, 3), '2 2')
  }))

test('an idle active segment leaves the disks by the local retention, and the store by the total one', () =>
  withTiering(async cluster => {
    const limits = {
      'retention.ms': '15000',
      'local.retention.ms': '4000',
      'local.retention.bytes': '-2',
      'segment.ms': '4000'
    }
    const orders = await TieredPartition.create(cluster, [4, 5], limits)
    await orders.write('abc')
    await cluster.sleep(3_000)
    expect([orders.ranges, orders.localStarts(4, 5)]).toEqual(['0-2', '0 0'])
    await cluster.sleep(8_000)
    expect([orders.ranges, orders.localStarts(4, 5), orders.replica()?.clientLogStart]).toEqual(['0-2 2-3', '3 3', 0])
    await orders.uploaded('')
    await orders.until(() => orders.replica(5)?.clientLogStart, 3)
  }))

test('a committed upload does not roll the next segment, although its records have expired', () =>
  withTiering(
    async cluster => {
      const orders = await TieredPartition.create(cluster, [1], { 'retention.ms': '1' })
      cluster.store.latencyMs = () => 1_000
      await orders.write('abc')
      await cluster.sleep(10_000)
      expect([orders.remote?.endOffset, orders.replica()?.log.activeSegment.baseOffset]).toEqual([2, 2])
    },
    { 'log.retention.check.interval.ms': '300000' }
  ))

test('DeleteRecords commits the remote start during a store outage, before any object goes (KAFKA-15352)', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [3, 4, 5])
    await orders.write('abcdefg')
    await orders.until(() => orders.localStarts(3, 4, 5), '6 6 6')
    cluster.store.faultOf = () => 'unavailable'
    const topics = [{ name: 'orders', partitions: [3, 1].map(offset => ({ partitionIndex: 0, offset })) }]
    const leader = await cluster.session().client.node(3)
    const response = await leader.send(deleteRecordsApi, { topics, timeoutMs: 5_000 })
    expect(response.topics[0]?.partitions[0]).toMatchObject({ errorCode: 0, lowWatermark: 3 })
    expect([orders.ranges, orders.remote?.startOffset]).toEqual(['2-4 4-6', 3])

    await orders.write('hijkl')
    expect(await cluster.admin.deleteRecords(orders, 9)).toBe(true)
    expect([orders.ranges, orders.localStarts(3, 4, 5)]).toEqual(['', '9 9 9'])
    cluster.store.faultOf = () => null
    await orders.uploaded('9-10')
  }))

test('an upload in flight does not bring deleted records back', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2])
    cluster.store.latencyMs = ({ path }) => (path.includes('/segments/') ? 3_000 : 0)
    await orders.write('abc')
    await orders.until(() => cluster.store.requests.some(({ path }) => path.includes('/segments/')), true)
    await cluster.admin.deleteRecords(orders, 1)
    await orders.uploaded('1-2')
    expect(orders.replica()?.clientLogStart).toBe(1)
  }))

test('with uploads disabled, local records expire only after the remote ones', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2])
    await orders.write('abcde')
    await orders.until(() => orders.localStarts(1, 2), '4 4')
    await orders.set('local.retention.bytes', '-2')
    await orders.set('remote.log.copy.disable', 'true')
    await orders.write('fghi')
    await orders.set('retention.bytes', String(7 * BATCH_BYTES))
    await cluster.sleep(3_000)
    expect([orders.ranges, orders.localStarts(1, 2)]).toEqual(['2-4', '4 4'])
    await orders.set('retention.bytes', String(3 * BATCH_BYTES))
    await orders.until(() => orders.replica()?.clientLogStart, 6)
    expect(orders.ranges).toBe('')
  }))

test('disabling drops the remote segments only with consent, keeps the local ones, and can be reverted', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2], { 'local.retention.bytes': String(3 * BATCH_BYTES) })
    await orders.write('abcdefg')
    await orders.uploaded('0-2 2-4 4-6')
    await orders.until(() => orders.localStarts(1, 2), '4 4')
    for (const value of ['false', null])
      expect(await cluster.admin.setConfig(orders.topic, 'remote.storage.enable', value)).toBe('INVALID_CONFIG')
    await orders.set('remote.log.delete.on.disable', 'true')
    await orders.set('remote.storage.enable', 'false')
    await orders.uploaded('')
    expect(await orders.readLetters()).toBe('efg')
    await orders.set('remote.storage.enable', 'true')
    await orders.uploaded('4-6')
  }))

test('a tiered topic cannot become compacted, also not by the default of the brokers', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1])
    expect(await cluster.admin.setConfig(orders.topic, 'cleanup.policy', 'compact,delete')).toBe('INVALID_CONFIG')
    expect(await cluster.admin.setConfig(null, 'log.cleanup.policy', 'compact')).toBe('INVALID_CONFIG')
    await orders.set('cleanup.policy', 'delete')
    expect(await cluster.admin.setConfig(null, 'log.cleanup.policy', 'compact')).toBe('NONE')
    expect(await cluster.admin.setConfig(orders.topic, 'cleanup.policy', null)).toBe('INVALID_CONFIG')
  }))

test('an unclean leader that lacks uploaded records continues after them', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5], { 'min.insync.replicas': '1' })
    await orders.write('a')
    await cluster.stop('graceful', 5)
    await orders.write('bcde')
    await orders.uploaded('0-2 2-4')
    await cluster.stop('graceful', 4)
    cluster.start(5)
    await cluster.sleep(5_000)
    expect(await cluster.admin.elect(orders, 'unclean')).toBe('NONE')
    await orders.write('xyz')
    await orders.uploaded('0-2 2-4 4-6')
    cluster.start(4)
    await cluster.healed()
    expect(await orders.readLetters()).toBe('abcdxyz')
    await orders.until(() => orders.localStarts(4, 5), '6 6')
  }))
