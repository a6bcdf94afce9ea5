// Writes while replicas join and leave the ISR.
import { expect, test } from 'vitest'
import {
  controllerFirst,
  createPartition,
  holdMetadata,
  replicaOn,
  startServing,
  untilIsr
} from './partition-script.ts'
import { withSimCluster } from './scripted.ts'

test('no write waits for a throttled replica that a reassignment adds', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2])
    for (let count = 0; count < 10; count++) await cluster.produce(orders, ['x'.repeat(10_000)])
    await cluster.admin.setConfig(null, 'follower.replication.throttled.rate', '1000')
    await cluster.admin.reassign(orders, [1, 2, 3])
    await cluster.until(() => (replicaOn(cluster, orders, 3)?.log.logEndOffset ? null : 'nothing is copied'))
    for (let offset = 10; offset < 15; offset++) {
      const written = cluster.produce(orders, ['y'])
      await cluster.sleep(200)
      expect(replicaOn(cluster, orders, 1)?.highWatermark).toBe(offset + 1)
      await written
    }
    expect(cluster.partition(orders)).toMatchObject({ isr: [1, 2], adding: [3] })
  }))

test('the log directory of a replica that is removed and added before its broker notices is recorded again', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    await cluster.produce(orders, ['a'])
    await cluster.healed()
    const { directories } = cluster.partition(orders) ?? {}
    const replica = replicaOn(cluster, orders, 3)
    const applyMetadata = holdMetadata(cluster, 3)
    await cluster.admin.reassign(orders, [1, 2])
    await cluster.admin.reassign(orders, [1, 2, 3])
    expect(cluster.partition(orders)?.directories?.[2]).toBe('')
    await applyMetadata()
    await cluster.healed()
    expect(replicaOn(cluster, orders, 3) === replica, 'the broker has kept its replica open').toBe(true)
    expect(cluster.partition(orders)?.directories).toEqual(directories)
  }))

test("a write commits after the ISR shrinks if the leader's static min.insync.replicas is below the controller's", () => {
  const settings = { 'min.insync.replicas': '2' }
  return withSimCluster({ brokers: 3, settings }, async cluster => {
    const [controller, leader, follower] = controllerFirst(cluster)
    await cluster.stop('graceful', leader)
    settings['min.insync.replicas'] = '1'
    await startServing(cluster, leader)
    const orders = await createPartition(cluster, 'orders', [leader, follower])
    await cluster.produce(orders, ['a'])
    await cluster.stop('kill', follower)
    await untilIsr(cluster, orders, [leader])
    await cluster.until(() => (cluster.partition(orders)?.eligible?.length ? 'the follower stays eligible' : null))
    expect(await cluster.produce(orders, ['b'])).toBe(1)
    expect(cluster.controllerId).toBe(controller)
  })
})

test('a follower whose fsync hangs leaves the ISR after the session timeout, although it fetches other partitions', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const replicas = controllerFirst(cluster)
    const orders = await createPartition(cluster, 'orders', replicas)
    await createPartition(cluster, 'idle', replicas)
    await cluster.produce(orders, ['a'])
    await cluster.healed()
    const resumeSyncs = cluster.machine(replicas[2]).disk.stallSyncs()
    const sinceMs = cluster.nowMs
    await cluster.produce(orders, ['b'])
    expect(cluster.nowMs - sinceMs).toBeLessThan(5_000)
    resumeSyncs()
    await cluster.healed()
  }))

test('a partition fails over although the fsyncs of the active controller hang', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const controller = cluster.controllerId ?? -1
    const [leader = -1, ...followers] = cluster.ids.filter(id => id !== controller).toReversed()
    const orders = await createPartition(cluster, 'orders', [leader, ...followers])
    await cluster.produce(orders, ['a'])
    const resumeSyncs = cluster.machine(controller).disk.stallSyncs()
    // The controller cannot apply this change, and its later commands wait for it.
    void cluster.admin.setConfig(orders.topic, 'retention.ms', '86400000')
    await cluster.sleep(100)
    await cluster.stop('kill', leader)
    await untilIsr(cluster, orders, followers, 10_000)
    resumeSyncs()
    cluster.start(leader)
    await cluster.healed()
    expect(await cluster.produce(orders, ['b'])).toBe(1)
  }))

test("the only follower stays in the ISR while its leader's fsync is just as slow", () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const replicas = controllerFirst(cluster).slice(1)
    const orders = await createPartition(cluster, 'orders', replicas)
    await createPartition(cluster, 'idle', replicas)
    await cluster.produce(orders, ['a'])
    await cluster.healed()
    const before = cluster.partition(orders)?.partitionEpoch
    const stalls = replicas.map(id => cluster.machine(id).disk.stallSyncs())
    const produced = cluster.produce(orders, ['b'])
    await cluster.sleep(2_500)
    for (const resumeSyncs of stalls) resumeSyncs()
    await produced
    await cluster.sleep(1_000)
    expect(cluster.partition(orders)?.partitionEpoch).toBe(before)
  }))
