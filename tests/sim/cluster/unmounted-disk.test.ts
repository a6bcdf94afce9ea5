// The replicas of an unmounted disk stay offline, instead of filling the broker's other disks.
import { expect, test } from 'vitest'
import { createPartition, untilIsr, valuesOf } from './partition-script.ts'
import { markerPath } from './parts.ts'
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

test('an eligible replica that has just moved to an unmounted disk is offline, not lost', { timeout: 60_000 }, () =>
  withSimCluster({ brokers: 5, settings: { 'log.dirs': '/data,/second' } }, async cluster => {
    const [id = 0, other = 0] = cluster.ids.filter(each => each !== cluster.controllerId)
    const orders = await createPartition(cluster, 'orders', [id, other], { 'min.insync.replicas': '1' })
    await cluster.admin.moveReplica(orders, id, '/data')
    await cluster.sleep(1_000)
    await cluster.stop('kill', other)
    await untilIsr(cluster, orders, [id])
    await cluster.produce(orders, ['a'])
    await cluster.stop('kill', id)
    // The broker was killed after the move, before the metadata had the new directory.
    const { disk } = cluster.machine(id)
    disk.rename('/data/orders-0', '/second/orders-0')
    disk.makeDirectory(markerPath('/data/orders-0', orders.topic.id, 'moved'))
    disk.rename('/second', '/unmounted')
    cluster.start(id, other)
    await cluster.sleep(5_000)
    expect(cluster.partition(orders)?.leader).toBe(-1)
    await cluster.stop('graceful', id)
    disk.rename('/unmounted', '/second')
    cluster.start(id)
    await cluster.healed()
    expect(await valuesOf(cluster, orders, other)).toEqual(['a'])
  })
)

test.for(['unmounted', 'unreadable'])('a damaged log does not win while the complete one is on an %s disk', fault =>
  withSimCluster({ brokers: 5, settings: { 'log.dirs': '/data,/second' } }, async cluster => {
    const [id = 0, other = 0] = cluster.ids.filter(each => each !== cluster.controllerId)
    const configs = { 'min.insync.replicas': '2', 'segment.bytes': '1024' }
    const orders = await createPartition(cluster, 'orders', [id, other], configs)
    for (const each of [id, other]) await cluster.admin.moveReplica(orders, each, '/second')
    await cluster.sleep(2_000)
    const values = ['a', 'b', 'c'].map(letter => letter.repeat(800))
    for (const value of values) await cluster.produce(orders, [value])
    for (const each of [id, other]) await cluster.stop('graceful', each)
    cluster.damage(other, { kind: 'delete', path: `/second/orders-0/${'1'.padStart(20, '0')}.log` })
    const machine = cluster.machine(id)
    if (fault === 'unmounted') machine.disk.rename('/second', '/unmounted')
    else machine.failOpen({ code: 'EACCES', path: '/second/' })
    cluster.start(id, other)
    await cluster.sleep(5_000)
    expect([machine.isServing, cluster.partition(orders)?.leader]).toEqual([true, -1])
    await cluster.stop('graceful', id)
    if (fault === 'unmounted') machine.disk.rename('/unmounted', '/second')
    else machine.failOpen(null)
    cluster.start(id)
    await cluster.healed()
    expect(await valuesOf(cluster, orders, other)).toEqual(values)
  })
)
