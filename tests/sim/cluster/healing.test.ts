// Clusters that have to heal without an operator, in situations that the safety simulation reaches only by chance.
import { expect, test } from 'vitest'
import type { Configs } from '../../faults/safety/admin.ts'
import type { PartitionRef } from '../../faults/safety/session.ts'
import type { NetworkPeers } from './parts.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const FIRST_SEGMENT = '/data/orders-0/00000000000000000000'

async function orders(cluster: SimCluster, replicas: readonly number[], configs: Configs = {}): Promise<PartitionRef> {
  return { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [replicas], configs }), index: 0 }
}

async function valuesOf(cluster: SimCluster, partition: PartitionRef, id?: number): Promise<(string | null)[]> {
  return (await cluster.read(partition, id)).records.map(({ value }) => value)
}

test('a follower that becomes the only replica commits its tail without a further write', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const partition = await orders(cluster, [2, 3])
    await cluster.produce(partition, ['a'])
    // Pauses the leader before the follower learns the high watermark.
    cluster.pause(2)
    await cluster.admin.reassign(partition, [3])
    cluster.start(2)
    await cluster.healed()
    expect(await valuesOf(cluster, partition)).toEqual(['a'])
  }))

test('a corrupt segment that retention reads first does not crash the broker', () =>
  withSimCluster({ brokers: 1, settings: { 'log.retention.check.interval.ms': '100' } }, async cluster => {
    const partition = await orders(cluster, [1], { 'segment.bytes': '1024' })
    for (const value of 'abcd') await cluster.produce(partition, [value.repeat(400)])
    await cluster.stop('graceful', 1)
    cluster.damage(1, { kind: 'delete', path: `${FIRST_SEGMENT}.txnindex` })
    cluster.damage(1, { kind: 'truncate', path: `${FIRST_SEGMENT}.log`, sizeBytes: 600 })
    cluster.start(1)
    await cluster.sleep(1_000)
    expect(await cluster.produce(partition, ['e'])).toBe(4)
  }))

test('the copy of meta.properties survives a power loss after the first start', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    await cluster.stop('kill', 2)
    cluster.machine(2).disk.crash()
    cluster.damage(2, { kind: 'empty', path: '/data/meta.properties' })
    cluster.start(2)
    await cluster.healed()
  }))

test('a voter that has lost both its vote and its metadata log rejoins with its partitions', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const partition = await orders(cluster, [2])
    await cluster.produce(partition, ['a'])
    await cluster.stop('kill', 2)
    cluster.damage(2, { kind: 'delete', path: '/data/__cluster_metadata/log' })
    cluster.damage(2, { kind: 'flip', path: '/data/__cluster_metadata/vote', position: 50, bit: 1 })
    cluster.start(2)
    await cluster.healed()
    expect(await valuesOf(cluster, partition)).toEqual(['a'])
  }))

test('`cluster leave` of a broker that is down also moves replicas that it was assigned meanwhile', () =>
  withSimCluster({ brokers: 4 }, async cluster => {
    await orders(cluster, [4, 1])
    await cluster.stop('graceful', 4)
    const left = cluster.leave(4)
    await cluster.until(() =>
      cluster.image.topicByName('orders')?.partitions[0]?.replicas[0] === 4 ? 'no plan' : null
    )
    // A leaving broker gets a new replica only if too few other brokers exist.
    const assignment = { numPartitions: 1, replicationFactor: 4 }
    const late = { topic: await cluster.admin.createTopic({ name: 'late', assignment }), index: 0 }
    expect(cluster.partition(late)?.replicas).toContain(4)
    expect(await left).toBe(true)
    expect(cluster.partition(late)?.replicas).not.toContain(4)
  }))

test('a broker that is unregistered during its startup exits', () =>
  withSimCluster({ brokers: 4, diskMsMax: 20 }, async cluster => {
    await cluster.stop('kill', 4)
    const { epoch } = cluster.image.brokers.get(4)!
    cluster.machine(4).isLeaving = true
    cluster.start(4)
    while (cluster.image.brokers.get(4)?.epoch === epoch) await cluster.sleep(1)
    expect(await cluster.admin.unregister(4)).toBe('NONE')
    await cluster.forget(4)
    await cluster.healed()
  }))

test.each([0, 125, 250])('`cluster leave` unregisters a broker that registers again (timer phase %i ms)', delayMs =>
  withSimCluster({ brokers: 3 }, async cluster => {
    await cluster.sleep(delayMs)
    await cluster.stop('graceful', 3)
    const command = cluster.newProcess()
    const left = cluster.leave(3, command)
    while (cluster.image.brokers.has(3)) await cluster.sleep(1)
    // Without the pause, the command could finish before the broker registers.
    command.pause()
    cluster.start(3)
    await cluster.until(() => (cluster.image.brokers.has(3) ? null : 'broker 3 does not register'))
    command.resume()
    expect(await left).toBe(true)
    expect([...cluster.image.brokers.keys()].toSorted((a, b) => a - b)).toEqual([1, 2])
  })
)

test('a pause during the restart after a power loss does not count as time in which another process ran', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    await cluster.stop('power', 3)
    cluster.start(3)
    // Broker 2 is still connected to broker 3's previous process, and rejects the new process as a duplicate.
    const rejectedMs = () =>
      (cluster.machine(3).running?.peers as NetworkPeers | undefined)?.network.duplicateDetectedMs() ?? null
    await cluster.until(() => (rejectedMs() === null ? 'broker 3 is not rejected' : null), 500)
    cluster.network.cut('n2', 'n3')
    await cluster.sleep(300)
    cluster.pause(3)
    cluster.reconnect()
    await cluster.sleep(6_000)
    cluster.loop.afterEach(() => expect(rejectedMs() ?? 0).toBeLessThan(3_000))
    cluster.start(3)
    await cluster.healed()
  }))
