// The replicas of an unmounted disk stay offline, instead of filling the broker's other disks.
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'

test.for(['mounted', 'declared lost', 'removed from log.dirs'] as const)(
  'the replicas of an unmounted disk are offline until it is %s',
  { timeout: 120_000 },
  remedy => {
    const settings: Record<string, string> = { 'log.dirs': '/data,/second' }
    return withSimCluster({ brokers: 3, settings }, async cluster => {
      const topic = await cluster.admin.createTopic({ name: 't', assignment: [cluster.ids, cluster.ids] })
      for (const index of [0, 1]) await cluster.produce({ topic, index }, ['a'])
      await cluster.stop('graceful', 3)
      const machine = cluster.machine(3)
      const at = { topic, index: machine.disk.exists('/second/t-0') ? 0 : 1 }
      const directoryId = cluster.partition(at)?.directories?.[2] ?? ''
      machine.disk.rename('/second', '/unmounted')
      cluster.start(3)
      await cluster.sleep(3_000)
      await cluster.produce(at, ['b'])
      expect(machine.isServing).toBe(true)
      expect(machine.disk.exists(`/data/t-${at.index}`)).toBe(false)
      expect(cluster.partition(at)?.isr).not.toContain(3)
      expect(cluster.trace.lines().join('\n')).toContain(`log.dirs.lost=${directoryId}`)
      const added = { topic: await cluster.admin.createTopic({ name: 'new', assignment: [[3, 1]] }), index: 0 }
      await cluster.produce(added, ['c'])
      expect(machine.disk.exists('/data/new-0')).toBe(true)

      await cluster.stop('graceful', 3)
      if (remedy === 'mounted') machine.disk.rename('/unmounted', '/second')
      else if (remedy === 'declared lost') settings['log.dirs.lost'] = directoryId
      else settings['log.dirs'] = '/data'
      cluster.start(3)
      await cluster.healed()
      expect((await cluster.read(at, 3)).records.map(({ value }) => value)).toEqual(['a', 'b'])
    })
  }
)
