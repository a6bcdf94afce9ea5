// Elections after restarts in which one replica has lost data.

import { RecordBatchBuilder } from '@streambus/protocol/records'
import { describe, expect, test } from 'vitest'
import type { Damage } from '../../faults/safety/damage.ts'
import { produce } from '../../faults/safety/producers.ts'
import type { PartitionRef } from '../../faults/safety/session.ts'
import { shortenLog, startServing } from './partition-script.ts'
import { type NetworkPeers } from './parts.ts'
import { applySurveyHolds, holdSurveys } from './safety/slow-survey.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const VALUES = Array.from({ length: 6 }, (_, at) => `${at}`.repeat(400))

/** Creates a partition and writes VALUES: one batch per value, two batches per segment. */
async function populate(cluster: SimCluster, name: string, replicas: readonly number[], configs = {}) {
  const topic = await cluster.admin.createTopic({
    name,
    assignment: [replicas],
    configs: { 'segment.bytes': '1024', ...configs }
  })
  const partition = { topic, index: 0 }
  for (const [at, value] of VALUES.entries()) await cluster.produce(partition, [{ key: `${at}`, value }])
  return partition
}

async function valuesOf(cluster: SimCluster, partition: PartitionRef, id?: number) {
  return (await cluster.read(partition, id)).records.map(({ value }) => value)
}

const segment = (topic: string, offset: number) => `/data/${topic}-0/${String(offset).padStart(20, '0')}.log`

const DAMAGES: Record<string, (topic: string) => Damage> = {
  directory: topic => ({ kind: 'delete', path: `/data/${topic}-0` }),
  id: topic => ({ kind: 'flip', path: `/data/${topic}-0/partition.metadata`, position: 25, bit: 0 }),
  first: topic => ({ kind: 'delete', path: segment(topic, 0) }),
  middle: topic => ({ kind: 'empty', path: segment(topic, 2) }),
  last: topic => ({ kind: 'delete', path: segment(topic, 4) }),
  tail: topic => ({ kind: 'truncate', path: segment(topic, 4), sizeBytes: 500 }),
  byte: topic => ({ kind: 'flip', path: segment(topic, 4), position: 100, bit: 0 })
}

describe.each(['graceful', 'kill'] as const)('after a %s stop of all brokers', how => {
  test.each([1, 2, 3])('every replica has every record, whatever broker %d has lost', damaged =>
    withSimCluster({ brokers: 3 }, async cluster => {
      const partitions: [PartitionRef, Damage][] = []
      for (const [kind, damage] of Object.entries(DAMAGES)) {
        const [three, two] = [`${kind}.3`, `${kind}.2`]
        partitions.push([await populate(cluster, three, [1, 2, 3], { 'cleanup.policy': 'compact' }), damage(three)])
        partitions.push([await populate(cluster, two, [damaged, 1 + (damaged % 3)]), damage(two)])
      }
      await cluster.stop(how, 1, 2, 3)
      for (const [, damage] of partitions) cluster.damage(damaged, damage)
      // Delete the journal too, because its replay would restore the lost records.
      for (const { path } of cluster.files(damaged).filter(file => file.class === 'journal')) {
        cluster.damage(damaged, { kind: 'delete', path })
      }
      cluster.start(1, 2, 3)
      // Gives the background scrubber time to find a corrupt byte.
      await cluster.sleep(30_000)
      await cluster.healed()
      for (const [partition] of partitions) {
        for (const id of cluster.partition(partition)!.replicas) {
          expect(await valuesOf(cluster, partition, id), `${partition.topic.name} on ${id}`).toEqual(VALUES)
        }
      }
    })
  )

  test.each([1, 2, 3])('writing resumes while broker %d stays down', down =>
    withSimCluster({ brokers: 3 }, async cluster => {
      const orders = await populate(cluster, 'orders', [1, 2, 3])
      await cluster.stop(how, 1, 2, 3)
      cluster.start(...cluster.ids.filter(id => id !== down))
      expect(await cluster.produce(orders, ['more'])).toBe(VALUES.length)
    })
  )
})

test('planted: a clean restart verifies a log that a crash may have shortened', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await populate(cluster, 'orders', [3, 4, 5])
    await cluster.stop('kill', 3)
    await cluster.produce(orders, ['late'])
    await cluster.stop('kill', 4, 5)
    cluster.start(3, 4)
    await cluster.sleep(10_000)
    await cluster.stop('graceful', 4)
    cluster.start(4)
    await cluster.sleep(10_000)
    expect(cluster.partition(orders)).toMatchObject({ leader: -1, eligible: [4, 5], unverified: [4] })
    // An unclean election picks the longer log, not the preferred replica.
    expect(await cluster.admin.elect(orders, 'unclean')).toBe('NONE')
    await cluster.sleep(1_000)
    expect(await valuesOf(cluster, orders)).toEqual([...VALUES, 'late'])
  }))

test('enabling unclean election takes effect on a partition that is offline already', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await populate(cluster, 'orders', [2, 3])
    await cluster.stop('graceful', 3)
    await cluster.produce(orders, ['lost'])
    cluster.start(3)
    await cluster.stop('kill', 2)
    await cluster.sleep(10_000)
    expect(cluster.partition(orders)?.leader).toBe(-1)
    await cluster.admin.setConfig(orders.topic, 'unclean.leader.election.enable', 'true')
    await cluster.sleep(500)
    expect(cluster.partition(orders)?.leader).toBe(3)
  }))

test('a partition with one replica keeps its records when a character of its topic id is corrupt', () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const orders = await populate(cluster, 'orders', [1])
    await cluster.stop('graceful', 1)
    const path = '/data/orders-0/partition.metadata'
    const { disk } = cluster.machine(1)
    const file = disk.open(path)
    file.write([Buffer.from(orders.topic.id[0] === 'a' ? 'b' : 'a')], 'version: 0\ntopic_id: '.length)
    file.close()
    cluster.start(1)
    await cluster.healed()
    expect(await valuesOf(cluster, orders)).toEqual(VALUES)
  }))

test('a follower outside the ISR fills the hole of a compacted leader that was the only ISR member', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await populate(cluster, 'orders', [3, 2], { 'cleanup.policy': 'compact' })
    // The first attempt stays on broker 3 as an uncommitted tail.
    cluster.isolate(3)
    await cluster.produce(orders, [{ key: 'late', value: 'late' }])
    await cluster.stop('kill', 3)
    cluster.reconnect()
    await cluster.stop('graceful', 2)
    cluster.damage(2, { kind: 'empty', path: segment('orders', 2) })
    cluster.start(2, 3)
    await cluster.sleep(10_000)
    await cluster.healed()
    for (const id of [2, 3]) expect(await valuesOf(cluster, orders, id)).toEqual([...VALUES, 'late'])
  }))

test('a broker without its metadata log and the copy of meta.properties is not taken for Apache Kafka', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await populate(cluster, 'orders', [1, 2, 3])
    await cluster.stop('graceful', 3)
    for (const name of ['__cluster_metadata', 'meta.properties.copy']) {
      cluster.damage(3, { kind: 'delete', path: `/data/${name}` })
    }
    cluster.start(3)
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 3)).toEqual(VALUES)
  }))

test.each([
  ['', false],
  [', even if it crashes before it learns of its election', true]
])('a longer log that wins the comparison does not bring back deleted records%s', (_, isCrashing) =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await populate(cluster, 'orders', [4, 5], { 'min.insync.replicas': '1' })
    // Broker 4 keeps an uncommitted record, and misses the deletion.
    cluster.isolate(4)
    const records = new RecordBatchBuilder().append({ value: Buffer.from('late'), timestamp: 0 }).build()
    produce(cluster.session(), orders, { records, transactionalId: null }).catch(() => {})
    await cluster.sleep(100)
    await cluster.stop('kill', 4)
    cluster.reconnect()
    await cluster.sleep(5_000)
    expect(await cluster.admin.deleteRecords(orders, 4)).toBe(true)
    await cluster.stop('kill', 5)
    cluster.start(4, 5)
    if (isCrashing) {
      // Broker 4 stops after it has described its log, and before the election is committed.
      await cluster.until(() => (cluster.machine(4).running === null ? 'not started' : null))
      const replication = cluster.machine(4).running!.peers.replication!
      const describeLog = replication.describeLog.bind(replication)
      replication.describeLog = (topicId, index) => {
        void cluster.sleep(0).then(() => cluster.pause(4))
        return describeLog(topicId, index)
      }
      await cluster.until(() => (cluster.partition(orders)?.leader === 4 ? null : 'not elected'))
      await cluster.stop('kill', 4)
      cluster.start(4)
    }
    await cluster.until(() => (cluster.partition(orders)?.isr.length === 2 ? null : 'not in sync'))
    expect(cluster.partition(orders)?.leader).toBe(4)
    expect(await valuesOf(cluster, orders)).toEqual([...VALUES.slice(4), 'late'])
  })
)

test('of two replicas that fail together, the one fenced first recovers if the other lost its disk', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await populate(cluster, 'orders', [4, 5])
    // The controller notices the failure of broker 5 only when that broker's session expires.
    cluster.pause(5)
    await cluster.stop('kill', 4)
    await cluster.until(() => (cluster.partition(orders)?.leader === 5 ? null : 'broker 4 is not fenced'))
    cluster.machine(5).wipe()
    cluster.start(4, 5)
    await cluster.healed()
    expect(await valuesOf(cluster, orders)).toEqual(VALUES)
  }))

test('a replica that loses its tail in a restart is not elected for the log that it reported before', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const [first, second] = cluster.ids.filter(id => id !== cluster.controllerId) as [number, number]
    const orders = await populate(cluster, 'orders', [first, second], {
      'segment.bytes': '1000000',
      'min.insync.replicas': '2'
    })
    const peers = cluster.machine(cluster.controllerId ?? -1).running?.peers as NetworkPeers
    applySurveyHolds({ cluster, peers })
    const { held, release } = holdSurveys(cluster, orders)
    await cluster.stop('kill', first, second)
    cluster.start(first, second)
    await held
    await cluster.stop('kill', first)
    shortenLog(cluster, orders, first, 0)
    for (const { path } of cluster.files(first).filter(file => file.class === 'journal'))
      cluster.damage(first, { kind: 'delete', path })
    await startServing(cluster, first)
    release()
    expect(await cluster.produce(orders, ['more'])).toBe(VALUES.length)
    expect(await valuesOf(cluster, orders)).toEqual([...VALUES, 'more'])
  }))
