// Topic restores into simulated clusters: what clients, groups and backups see of a hidden topic, and rare failovers.
import {
  commitOffsets,
  coordinatorOf,
  fetchCommitted,
  fetchShareOffsets,
  TransactionalProducer
} from '@streambus/client'
import * as protocol from '@streambus/protocol'
import { expect, test } from 'vitest'
import { errorName, type PartitionRef, retrying } from '../../faults/safety/session.ts'
import { Random } from '../kit/random.ts'
import { cutSource, latestCutWith, planTopicRestore, restoreTopics, savedCut, topicCatalog } from './parts.ts'
import { type RandomLog, randomLog, sourceOf, targetOf } from './random-backup.ts'
import { createPartition, nextCut } from './remote/backup-script.ts'
import { withSimCluster } from './scripted.ts'
import { SimCluster } from './sim-cluster.ts'
import { runSimulation } from './simulated.ts'
import { STORE_URL } from './tiered-topic.ts'

const SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'log.retention.check.interval.ms': '200'
}

const STORE_SETTINGS = {
  'remote.storage.url': STORE_URL,
  'remote.backup.interval.ms': '1000',
  'remote.log.manager.task.interval.ms': '200'
}

/** A log with committed records and an open transaction. */
function savedLog(firstOffset = 9): RandomLog {
  for (let seed = 1; ; seed++) {
    const log = randomLog(new Random(seed), { firstOffset })
    if (log.committedOffsets.length > 15 && log.restoredEnd > log.endOffset) return log
  }
}

/** Restores the topic `t` with two partitions. The second waits after its last batch, until `finish` is called. */
async function startRestore(
  cluster: SimCluster,
  log: RandomLog,
  configs: Record<string, string> = {},
  replicationFactor = 3
) {
  const gate = Promise.withResolvers<void>()
  async function* read(): AsyncGenerator<Buffer> {
    yield* log.read(0)
    await gate.promise
  }
  const target = targetOf(cluster)
  const plans = await planTopicRestore(sourceOf('t', [log, { ...log, read }], configs), target, {
    names: ['t'],
    replicationFactor
  })
  const offset = { groupId: 'g', isShareGroup: false, topic: 't', partition: 0, offset: 12, metadata: '' }
  const offsets = [offset, { ...offset, groupId: 'jobs', isShareGroup: true }]
  const result = restoreTopics(
    plans.map(plan => ({ ...plan, offsets })),
    target,
    () => {}
  )
  await cluster.sleep(3_000)
  const topic = { name: 't', id: cluster.image.topicByName('t')?.id ?? '' }
  const finish = async (): Promise<void> => {
    gate.resolve()
    await result
    await cluster.sleep(500)
  }
  return { topic, target, finish }
}

async function expectRestored(
  cluster: SimCluster,
  partition: PartitionRef,
  log: RandomLog,
  id?: number
): Promise<void> {
  const { records, ...view } = await cluster.read(partition, id)
  expect(view).toEqual({ startOffset: log.startOffset, endOffset: log.restoredEnd, problem: null })
  expect(records.map(({ offset }) => offset)).toEqual(log.committedOffsets)
}

test('clients, active groups and cuts see nothing of a topic until it is complete', () =>
  withSimCluster({ brokers: 5, settings: { ...SETTINGS, ...STORE_SETTINGS } }, async cluster => {
    const log = savedLog(2 ** 35)
    const { topic, finish } = await startRestore(cluster, log)
    const session = cluster.session()
    const { client } = session
    const leaderId = cluster.partition({ topic, index: 1 })?.leader ?? -1
    const leader = await client.node(leaderId)
    const results = [
      (await client.metadata(['t'], { createMissing: true })).topics[0],
      (
        await leader.send(
          protocol.produceApi,
          { acks: -1, timeoutMs: 9, topicData: [{ name: 't', partitionData: [{ index: 1, records: null }] }] },
          { version: 9 }
        )
      ).responses[0]?.partitionResponses[0],
      (
        await leader.send(protocol.listOffsetsApi, {
          replicaId: -1,
          topics: [{ name: 't', partitions: [{ partitionIndex: 1, timestamp: -1 }] }]
        })
      ).topics[0]?.partitions[0],
      (
        await leader.send(protocol.deleteTopicsApi, {
          topics: [{ name: 't', topicId: protocol.ZERO_UUID }],
          topicNames: [],
          timeoutMs: 9
        })
      ).responses[0],
      (
        await leader.send(protocol.createPartitionsApi, {
          topics: [{ name: 't', count: 3, assignments: null }],
          timeoutMs: 9,
          validateOnly: false
        })
      ).results[0],
      (
        await leader.send(protocol.alterConfigsApi, {
          resources: [{ resourceType: 2, resourceName: 't', configs: [] }],
          validateOnly: false
        })
      ).responses[0]
    ]
    expect(results.map(each => errorName(each?.errorCode))).toEqual(results.map(() => 'UNKNOWN_TOPIC_OR_PARTITION'))
    expect(cluster.machine(leaderId).running?.coordinators.transactions.hanging()).toEqual([])
    await nextCut(cluster)
    const cut = await savedCut({ store: cluster.store.open(STORE_URL), clock: session.clock })
    expect([cut.logs.some(each => each.topic === 't'), Buffer.from(cut.metadata).includes(topic.id)]).toEqual([
      false,
      false
    ])

    const member = {
      groupId: 'g',
      memberId: 'm',
      rebalanceTimeoutMs: 9_000,
      subscribedTopicNames: ['t'],
      topicPartitions: []
    }
    const heartbeat = (memberEpoch: number) =>
      retrying(session, async () => {
        const response = await (await coordinatorOf(client, 'g')).send(protocol.consumerGroupHeartbeatApi, {
          ...member,
          memberEpoch
        })
        if (response.errorCode !== 0) throw new Error('the coordinator is not ready')
        return response
      })
    const joined = await heartbeat(0)
    expect(joined.assignment?.topicPartitions).toEqual([])
    await finish()
    await cluster.sleep(2_000)
    expect((await heartbeat(joined.memberEpoch)).assignment?.topicPartitions).toMatchObject([{ topicId: topic.id }])
    expect((await fetchCommitted(client, ['g']))[0]?.offsets).toMatchObject([{ topic: 't', offset: 12 }])
    const append = {
      topicId: topic.id,
      partitionIndex: 1,
      expectedOffset: 0,
      committedProducerIds: [],
      batches: Buffer.alloc(0)
    }
    expect(errorName((await leader.send(protocol.appendBatchesApi, append)).errorCode)).toBe('TOPIC_ALREADY_EXISTS')

    await cluster.stop('power', ...cluster.ids)
    cluster.start(...cluster.ids)
    await cluster.healed()
    await cluster.admin.reassign({ topic, index: 1 }, cluster.ids)
    await cluster.healed()
    for (const id of cluster.ids) await expectRestored(cluster, { topic, index: 1 }, log, id)
  }))

test('a transaction in the deleted topic ends during the restore, and its producer continues afterwards', () =>
  withSimCluster({ brokers: 3, settings: SETTINGS }, async cluster => {
    const { client, clock } = cluster.session()
    const deleted = await cluster.admin.createTopic({ name: 't', assignment: [[1], [2]] })
    const producer = await TransactionalProducer.open(client, 'live', 600_000)
    const record = { key: null, value: Buffer.from('live'), timestamp: clock.wallMs() }
    for (const index of [0, 1]) await producer.send('t', index, [record])
    await cluster.admin.deleteTopic(deleted)
    const log = savedLog()
    const { topic, finish } = await startRestore(cluster, log)
    await producer.commit()
    await createPartition(cluster, 'other', [1])
    await producer.send('other', 0, [record])
    await finish()
    await expectRestored(cluster, { topic, index: 1 }, log)
    await producer.send('t', 1, [record])
    await producer.commit()
    await cluster.healed()
    expect((await cluster.read({ topic, index: 1 })).records.at(-1)).toMatchObject({
      offset: log.restoredEnd,
      value: 'live'
    })
  }))

test('the offsets of an active share group and a consumer group outlast a restart beside the deleted topic', () =>
  withSimCluster({ brokers: 5, settings: SETTINGS }, async cluster => {
    const session = cluster.session()
    const { client } = session
    const deleted = await createPartition(cluster, 't', [1])
    await retrying(session, () => commitOffsets(client, 'g', [{ topic: 't', partition: 0, offset: 99 }]))
    const member = { groupId: 'jobs', memberId: 'm', memberEpoch: 0, subscribedTopicNames: ['t'] }
    const join = async () => (await coordinatorOf(client, 'jobs')).send(protocol.shareGroupHeartbeatApi, member)
    expect((await join()).errorCode).toBe(0)
    await cluster.admin.deleteTopic(deleted.topic)
    const { topic, finish } = await startRestore(cluster, savedLog())
    expect((await join()).assignment?.topicPartitions).toEqual([])
    await finish()
    await cluster.sleep(2_000)
    expect((await join()).assignment?.topicPartitions).toMatchObject([{ topicId: topic.id }])
    await cluster.stop('power', ...cluster.ids)
    cluster.start(...cluster.ids)
    await cluster.healed()
    expect(cluster.image.retained.named('t')).toHaveLength(1)
    expect(await retrying(session, () => fetchCommitted(client, ['g']))).toMatchObject([
      { offsets: [{ topic: 't', offset: 12 }] }
    ])
    expect(await fetchShareOffsets(client, ['jobs'])).toContainEqual(
      expect.objectContaining({ partition: 0, startOffset: 12 })
    )
  }))

test('a produce quota slows a restore down, and the restore completes although requests time out', () =>
  withSimCluster({ brokers: 1, settings: SETTINGS }, async cluster => {
    const target = targetOf(cluster)
    const { client } = target
    const entity = [{ entityType: 'client-id', entityName: 'restore' }]
    const entries = [{ entity, ops: [{ key: 'producer_byte_rate', value: 100, remove: false }] }]
    await (await client.any()).send(protocol.alterClientQuotasApi, { entries, validateOnly: false })
    const log = savedLog()
    const startMs = client.clock.monotonicMs()
    await restoreTopics(
      await planTopicRestore(sourceOf('t', [log, log, log]), target, { names: ['t'] }),
      target,
      () => {}
    )
    expect(client.clock.monotonicMs() - startMs).toBeGreaterThan(((2 * log.bytes) / 100) * 1_000)
    await expectRestored(cluster, { topic: { name: 't', id: cluster.image.topicByName('t')?.id ?? '' }, index: 2 }, log)
  }))

test('a finished partition that loses its records before the publication is sent again', () =>
  withSimCluster({ brokers: 5, settings: SETTINGS }, async cluster => {
    const log = savedLog()
    const replicas = (): readonly number[] => cluster.image.topicByName('t')?.partitions[0]?.replicas ?? []
    async function* read(): AsyncGenerator<Buffer> {
      for await (const batches of log.read(0)) {
        yield batches
        await cluster.sleep(100)
        if (cluster.image.topicByName('t')?.partitions[0]?.leaderEpoch === 0)
          await cluster.stop('kill', ...replicas().slice(1))
      }
    }
    const { topic, finish } = await startRestore(cluster, { ...log, read }, {}, 2)
    const [leader = -1, follower = -1] = replicas()
    const partition = { topic, index: 0 }
    await cluster.stop('power', leader)
    cluster.start(follower)
    await cluster.sleep(5_000)
    await cluster.admin.elect(partition, 'unclean')
    await cluster.until(() =>
      cluster.partition(partition)?.leader === follower ? null : 'there is no unclean election'
    )
    cluster.start(leader)
    await finish()
    await expectRestored(cluster, partition, log)
  }))

test('a cancellation frees the name, and ends the restore', () =>
  withSimCluster({ brokers: 3, settings: SETTINGS }, async cluster => {
    const log = savedLog()
    const { topic, target, finish } = await startRestore(cluster, log)
    await expect(planTopicRestore(sourceOf('t', [log]), target, { names: ['t'] })).rejects.toThrow(
      'restores --cancel t'
    )
    const leave = await (await target.client.any()).send(protocol.unregisterBrokerApi, { brokerId: 1 })
    expect(leave.errorMessage).toContain('cancel the restore of t')
    await target.cancel('t')
    const created = await createPartition(cluster, 't', [1])
    await expect(finish()).rejects.toThrow('cancelled')
    expect([cluster.image.wasDeleted(topic.id), (await cluster.read(created)).endOffset]).toEqual([true, 0])
  }))

test('a tiered topic leaves the disks while it is hidden, and is restored again from a cut', () =>
  withSimCluster({ brokers: 3, settings: { ...SETTINGS, ...STORE_SETTINGS } }, async cluster => {
    const log = savedLog()
    const { topic, target, finish } = await startRestore(cluster, log, {
      'remote.storage.enable': 'true',
      'local.retention.bytes': '1'
    })
    expect(cluster.machine(1).running?.partitions.find('t', 1)?.log.logStartOffset).toBeGreaterThan(log.startOffset)
    await finish()
    await cluster.produce(await createPartition(cluster, 'large', [1], { 'segment.bytes': '1000000' }), [
      'x'.repeat(200_000)
    ])
    await nextCut(cluster)
    await cluster.admin.deleteTopic(topic)
    await nextCut(cluster)
    const store = cluster.store.open(STORE_URL)
    let downloadedBytes = 0
    const get = store.get.bind(store)
    store.get = (key, range) => get(key, range).then(bytes => ((downloadedBytes += bytes.length), bytes))
    const options = { store, clock: target.client.clock }
    const source = cutSource(await savedCut({ ...options, at: await latestCutWith(['t'], options) }), topicCatalog)
    const configs = new Map([['remote.storage.enable', 'false']])
    await restoreTopics(await planTopicRestore(source, target, { names: ['t'], configs }), target, () => {})
    await cluster.healed()
    for (const index of [0, 1])
      await expectRestored(cluster, { topic: cluster.image.topicByName('t') ?? topic, index }, log)
    expect(downloadedBytes).toBeLessThan(50_000)
  }))

test('a cluster below metadata.version 29 rejects a restore, with the remedy', () => {
  const cluster = new SimCluster({ brokers: 1 })
  cluster.machine(1).maxVersion = 3
  return cluster.run(async () => {
    const plans = planTopicRestore(sourceOf('t', [savedLog()]), targetOf(cluster), { names: ['t'] })
    await expect(plans).rejects.toThrow('feature set metadata.version=29')
  })
})

test('random seeds restore topics through crashes', () => {
  const summary = runSimulation('--scenario', 'safety', '--only', 'topic-restore,undelete,consumers', '--seeds', '6')
  expect(summary).toContain(' 0 with a violation')
  expect(summary).toContain('restored topics')
})
