// A broker whose fsyncs hang cannot apply metadata changes, so its clients must use other brokers.

import { deleteTopicsApi, ZERO_UUID } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { errorName } from '../../faults/safety/session.ts'
import { controllerFirst, createPartition, untilIsr, valuesOf } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'
import { failOverDuringChange } from './slow-change.ts'

const hasLoggedStall = (cluster: SimCluster) => cluster.trace.lines().some(line => line.includes('cannot apply'))

test.each([true, false])('a client leaves its bootstrap broker while its fsyncs hang (controller: %s)', isController =>
  withSimCluster({ brokers: 3 }, async cluster => {
    if (!isController) {
      await cluster.stop('graceful', 1)
      cluster.start(1)
      await cluster.healed()
    }
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    await cluster.produce(orders, ['a'])
    await cluster.healed()
    expect(cluster.controllerId === 1).toBe(isController)
    const resumeSyncs = cluster.machine(1).disk.stallSyncs()
    const sinceMs = cluster.nowMs
    await cluster.produce(orders, ['b'])
    expect(cluster.nowMs - sinceMs).toBeLessThan(15_000)
    expect(hasLoggedStall(cluster)).toBe(true)
    resumeSyncs()
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 1)).toEqual(['a', 'b'])
  })
)

test.each([
  { brokers: 1, stallMs: 10_000 },
  { brokers: 3, stallMs: 1_500 }
])('one of $brokers brokers keeps its clients if its fsyncs take $stallMs ms', ({ brokers, stallMs }) =>
  withSimCluster({ brokers }, async cluster => {
    const { topic } = await createPartition(cluster, 'orders', [1])
    for (let days = 1; days <= 4; days++) {
      const resumeSyncs = cluster.machine(brokers).disk.stallSyncs()
      const changed = cluster.admin.setConfig(topic, 'retention.ms', String(days * 86_400_000))
      await cluster.sleep(stallMs)
      resumeSyncs()
      await changed
      await cluster.sleep(50)
      expect(hasLoggedStall(cluster)).toBe(false)
    }
  })
)

test('a broker that is elected while its fsyncs hang is fenced, and returns when they complete', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    await cluster.admin.reassign(orders, [3, 2, 1])
    await cluster.healed()
    const resumeSyncs = cluster.machine(3).disk.stallSyncs()
    await cluster.admin.elect(orders)
    expect(cluster.partition(orders)?.leader).toBe(3)
    await untilIsr(cluster, orders, [1, 2], 5_000)
    await cluster.produce(orders, ['a'])
    resumeSyncs()
    await cluster.healed()
  }))

test('a controller shuts down although its last command cannot be committed', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const { topic } = await createPartition(cluster, 'orders', [1])
    for (const id of [2, 3]) cluster.machine(id).disk.stallSyncs()
    void cluster.admin.setConfig(topic, 'retention.ms', '86400000')
    await cluster.sleep(100)
    const sinceMs = cluster.nowMs
    await cluster.stop('graceful', 1)
    expect(cluster.nowMs - sinceMs).toBeLessThan(20_000)
  }))

test.each([{ replicas: [3] }, { replicas: [3, 1, 2] }])(
  'a partition on brokers $replicas stays readable while the disk of broker 3 is too full for metadata',
  ({ replicas }) =>
    withSimCluster({ brokers: 3 }, async cluster => {
      const orders = await createPartition(cluster, 'orders', replicas)
      await cluster.produce(orders, ['a'])
      const freeSpace = cluster.machine(3).fillDisk('/')
      await cluster.admin.setConfig(orders.topic, 'retention.ms', '86400000')
      await cluster.sleep(10_000)
      expect(cluster.image.brokers.get(3)?.isFenced).toBe(replicas.length > 1)
      expect(await valuesOf(cluster, orders)).toEqual(['a'])
      freeSpace()
      await cluster.healed()
    })
)

test('a leader is fenced if its fsyncs hang before it has acknowledged a new controller', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    await cluster.healed()
    cluster.pause(1)
    const resumeSyncs = cluster.machine(1).disk.stallSyncs()
    await cluster.sleep(1_100)
    expect([2, 3]).toContain(cluster.controllerId)
    cluster.start(1)
    void cluster.admin.setConfig(orders.topic, 'retention.ms', '86400000')
    await cluster.until(() => (cluster.image.brokers.get(1)?.isFenced ? null : 'broker 1 is not fenced'), 5_000)
    resumeSyncs()
    await cluster.healed()
  }))

test('a broker that has missed the creation of a topic does not deny that it exists', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const connection = await cluster.session().client.node(3)
    const resumeSyncs = cluster.machine(3).disk.stallSyncs()
    await cluster.admin.createTopic({ name: 'orders', assignment: [[1]] })
    const request = { topics: [{ name: 'orders', topicId: ZERO_UUID }], topicNames: [], timeoutMs: 5_000 }
    const remove = async () => errorName((await connection.send(deleteTopicsApi, request)).responses[0]?.errorCode)
    expect(await remove()).toBe('NOT_CONTROLLER')
    void cluster.sleep(100).then(resumeSyncs)
    expect([await remove(), await remove()]).toEqual(['NONE', 'UNKNOWN_TOPIC_OR_PARTITION'])
  }))

test('a broker that has missed the re-creation of a topic deletes the new one by its name', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const { topic } = await createPartition(cluster, 'orders', [1])
    await cluster.healed()
    const connection = await cluster.session().client.node(3)
    const resumeSyncs = cluster.machine(3).disk.stallSyncs()
    await cluster.admin.deleteTopic(topic)
    await cluster.admin.createTopic({ name: 'orders', assignment: [[1]] })
    void cluster.sleep(100).then(resumeSyncs)
    await connection.send(deleteTopicsApi, {
      topics: [{ name: 'orders', topicId: ZERO_UUID }],
      topicNames: [],
      timeoutMs: 5_000
    })
    expect(cluster.image.topicByName('orders')).toBeUndefined()
  }))

test('a controller whose fsyncs hang, and that reaches only one of two other voters, transfers its leadership', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    cluster.network.cut('n1', 'n3')
    cluster.machine(1).disk.stallSyncs()
    void cluster.admin.createTopic({ name: 'orders', assignment: [[2]] })
    await cluster.sleep(4_000)
    expect(cluster.controllerId).toBe(2)
  }))

test('a controller keeps its leadership while the fsyncs of all voters are equally slow', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const termOf = () => cluster.machine(1).running?.quorum.status.term
    const term = termOf()
    const resumes = cluster.ids.map(id => cluster.machine(id).disk.stallSyncs())
    const created = cluster.admin.createTopic({ name: 'orders', assignment: [[2]] })
    await cluster.sleep(2_600)
    for (const resume of resumes) resume()
    await created
    await cluster.sleep(1_000)
    expect(termOf()).toBe(term)
  }))

test('a change of settings that is still being applied does not undo a later failover', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const [controller, leader, successor] = controllerFirst(cluster)
    const assignment = Array.from({ length: 8 }, () => [leader, successor, controller])
    const topic = await cluster.admin.createTopic({ name: 'wide', assignment })
    await cluster.healed()
    await failOverDuringChange(cluster, topic, leader)
    for (const index of assignment.keys()) expect(await cluster.produce({ topic, index }, ['a'])).toBe(0)
  }))
