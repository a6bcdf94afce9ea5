// The topic setting that pauses retention and compaction, on five brokers.
import { expect, test } from 'vitest'
import { valuesOf } from './partition-script.ts'
import { TieredPartition, withTiering } from './tiered-topic.ts'

const PAUSE = 'streambus.cleanup.paused.until'
const LOCAL = { 'remote.storage.enable': 'false' }
const POLICIES = [
  { 'retention.ms': '1000' },
  { 'retention.bytes': '1' },
  { ...LOCAL, 'retention.ms': '1000' },
  { ...LOCAL, 'retention.bytes': '1' },
  { ...LOCAL, 'cleanup.policy': 'compact' }
]

test('no replica removes a record until the pause ends, also after an extension and a full restart', () =>
  withTiering(
    async cluster => {
      const partitions: TieredPartition[] = []
      for (const [index, policy] of POLICIES.entries()) {
        const partition = await TieredPartition.create(cluster, [2, 3, 4], { ...policy, [PAUSE]: '10s' }, `t${index}`)
        for (const letter of 'abcde') await cluster.produce(partition, [{ key: 'k', value: letter.repeat(400) }])
        partitions.push(partition)
      }
      const counts = () => Promise.all(partitions.map(async each => (await valuesOf(cluster, each)).length))
      const pauses = () =>
        partitions.flatMap(({ topic }) => cluster.image.topicById(topic.id)?.configs.get(PAUSE) ?? [])
      await cluster.sleep(3_000)
      for (const partition of partitions) await partition.set(PAUSE, '40s')
      await cluster.stop('power', ...cluster.ids)
      cluster.start(...cluster.ids)
      await cluster.healed()
      await cluster.stop('kill', 2)
      await cluster.sleep(15_000)
      expect(await counts()).toEqual([5, 5, 5, 5, 5])
      expect(partitions[0]?.replica()?.log.logStartOffset).toBeGreaterThan(0)
      await cluster.until(() => (pauses().length === 0 ? null : 'a topic is paused'), 40_000)
      await cluster.sleep(5_000)
      expect(Math.max(...(await counts()))).toBeLessThan(5)
    },
    { 'log.cleaner.backoff.ms': '500' }
  ))

test('a duration counts only once the topic has a leader, and AlterConfigs does not end the pause', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [2], LOCAL)
    const pause = () => cluster.image.topicById(orders.topic.id)?.configs.get(PAUSE)
    await cluster.stop('kill', 2)
    await orders.until(() => orders.leader, -1)
    await orders.set(PAUSE, '5s')
    expect(await cluster.admin.replaceConfigs(orders.topic, {})).toBe('NONE')
    await cluster.sleep(10_000)
    expect(pause()).toBe('5s')
    cluster.start(2)
    await orders.until(() => pause()?.endsWith('Z'), true)
    await orders.until(pause, undefined)
  }))
