// The continuous backup of five brokers, with topics that it leaves out.
import { expect, test } from 'vitest'
import { withTiering } from '../tiered-topic.ts'
import { createPartition, keysOf, nextCut } from './backup-script.ts'

const SETTING = 'streambus.backup.enable'

test('an excluded partition uploads nothing, stops no cut while offline, and is complete once it is included', () =>
  withTiering(
    async cluster => {
      const controller = cluster.controllerId!
      const configs = { [SETTING]: 'false', 'cleanup.policy': 'compact' }
      const cache = await createPartition(cluster, 'cache', [controller], configs)
      await cluster.produce(cache, [
        { key: 'a', value: '1' },
        { key: 'b', value: '2' }
      ])
      await nextCut(cluster)
      await cluster.stop('kill', controller)
      expect((await nextCut(cluster)).partition(cache)).toMatchObject({ startOffset: 2, endOffset: 2 })
      expect(keysOf(cluster, 'packs/')).toEqual([])
      cluster.start(controller)
      await cluster.healed()
      expect(await cluster.admin.setConfig(cache.topic, SETTING, null)).toBe('NONE')
      expect((await nextCut(cluster)).values(cache)).toEqual(['1', '2'])
    },
    { 'remote.backup.interval.ms': '2000' }
  ))
