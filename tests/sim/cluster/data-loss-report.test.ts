// The estimate of a change's data loss, with per-broker defaults, offline partitions and tiered topics.
import { ConfigResourceType, dataLossReport } from '@streambus/admin'
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'
import { TieredPartition, withTiering } from './tiered-topic.ts'

test("a broker's default affects only its replicas, and an offline partition is not counted as empty", () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 'orders', assignment: [[3, 4], [5]] })
    await cluster.produce({ topic, index: 0 }, ['a', 'b'])
    await cluster.produce({ topic, index: 1 }, ['c'])
    await cluster.sleep(1_000)
    const { client } = cluster.session()
    const changes = [{ name: 'log.retention.ms', value: '1' }]
    const lowerOn = async (name: string) =>
      (await dataLossReport(client, { updates: [{ type: ConfigResourceType.broker, name, changes }] }))[0]
    expect(await lowerOn('1')).toBeUndefined()
    expect(await lowerOn('4')).toContain('loses about 2 of its 3 records')
    expect(await lowerOn('')).toContain('loses all of its 3 records')
    await cluster.stop('kill', 5)
    await cluster.sleep(5_000)
    const partial = /loses about 2 of its records .* and an unknown number in 1 more partition/
    expect(await lowerOn('')).toMatch(partial)
    expect((await dataLossReport(client, { deletedTopics: ['orders'] }))[0]).toMatch(partial)
  }))

test('records in the object store are counted', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5])
    await orders.write('abcde')
    await orders.until(() => orders.localStarts(4), '4')
    const { client } = cluster.session()
    const set = async (name: string, value: string | null) =>
      (
        await dataLossReport(client, {
          updates: [{ type: ConfigResourceType.topic, name: 'orders', changes: [{ name, value }] }]
        })
      )[0]
    expect(await set('remote.storage.enable', null)).toBe('topic orders: loses about 4 of its 5 records (1.88 kB)')
    expect(await set('retention.bytes', '1000')).toBe('topic orders: loses about 2 of its 5 records (940 B)')
    expect(await set('local.retention.ms', '1')).toBeUndefined()
  }))
