import { metadataApi } from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { withSimCluster } from './scripted.ts'

test('a follower with a corrupt segment resyncs from its leader', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[1, 2, 3]] }), index: 0 }
    await cluster.produce(orders, ['a', 'b'])
    await cluster.stop('graceful', 3)
    cluster.damage(3, { kind: 'flip', path: '/data/orders-0/00000000000000000000.log', position: 70, bit: 0 })
    await cluster.produce(orders, ['c'])
    cluster.start(3)
    // The scrub finds the corruption in the background.
    await cluster.sleep(3_000)
    await cluster.healed()
    expect((await cluster.read(orders, 3)).records.map(({ value }) => value)).toEqual(['a', 'b', 'c'])
  }))

test('a broker joins, and takes over the replicas of one that leaves', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[1, 2, 3]] }), index: 0 }
    await cluster.produce(orders, [{ key: 'k', value: 'a' }])
    cluster.start(cluster.addMachine())
    await cluster.healed()
    expect(await cluster.leave(1)).toBe(true)
    await cluster.stop('power', ...cluster.ids)
    cluster.start(...cluster.ids)
    await cluster.healed()
    expect((await cluster.read(orders, 4)).records).toMatchObject([{ key: 'k', value: 'a' }])
  }))

test('a connection that has used its time slice continues in simulated time', () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const life = cluster.machine(1).life!
    const connection = await cluster.session().client.node(1)
    const nextTurn = vi.spyOn(life, 'nextTurn')
    life.msPerReading = 5
    await connection.send(metadataApi, { topics: [] })
    expect(nextTurn).toHaveBeenCalled()
  }))

test('a script is the same run, although an earlier cluster started one of its brokers with the same settings', async () => {
  const settings = { 'num.partitions': '17' }
  await withSimCluster({ brokers: 4, settings }, async cluster => cluster.start(cluster.addMachine()))
  const digests: string[] = []
  for (const _ of [1, 2])
    await withSimCluster({ brokers: 5, settings }, async cluster => void digests.push(cluster.trace.digest()))
  expect(digests[0]).toBe(digests[1])
})
