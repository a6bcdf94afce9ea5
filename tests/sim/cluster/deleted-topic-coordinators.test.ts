// How the group and transaction coordinators treat deleted topics, on whole simulated brokers.
import { coordinatorOf } from '@streambus/client'
import {
  beginTopicRestoreApi,
  OFFSETS_TOPIC,
  offsetFetchApi,
  TRANSACTIONS_TOPIC,
  txnOffsetCommitApi
} from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { beginOffsetCommit, commitOffset, offsetsOf, purge, undelete } from '../../faults/safety/deleted-topics.ts'
import { PartitionLedger } from '../../faults/safety/ledger.ts'
import { initProducerId, TransactionalProducer } from '../../faults/safety/producers.ts'
import { errorName, type TopicRef } from '../../faults/safety/session.ts'
import { forceSnapshot } from './force-snapshot.ts'
import type { Machine } from './machine.ts'
import { nextCut } from './remote/backup-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'
import { STORE_URL } from './tiered-topic.ts'

const LIMIT = { timeout: 120_000 }
const settings = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' }
const backupSettings = { ...settings, 'remote.storage.url': STORE_URL, 'remote.backup.interval.ms': '1000' }

function create(cluster: SimCluster, name: string, replicas = cluster.ids): Promise<TopicRef> {
  const staleIds = Array.from(cluster.image.retained.all(), ({ topic }) => topic.id)
  return cluster.admin.createTopic({ name, assignment: [replicas] }, staleIds)
}

function coordinatorsOf(cluster: SimCluster): NonNullable<Machine['running']>['coordinators'] {
  const { running } = cluster.machine(1)
  if (running === null) throw new Error('broker 1 is not running')
  return running.coordinators
}

async function restartAll(cluster: SimCluster): Promise<void> {
  await cluster.stop('kill', ...cluster.ids)
  cluster.start(...cluster.ids)
  await cluster.healed({ mayHang: true })
}

async function openTransaction(cluster: SimCluster, topic: TopicRef): Promise<TransactionalProducer> {
  const producer = new TransactionalProducer(cluster.session(), 'p', 1)
  await producer.write(new PartitionLedger({ topic, index: 0 }, false), 1)
  return producer
}

test('the deletion of another topic does not repeat the markers of a transaction', LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const [topic, other] = [await create(cluster, 't'), await create(cluster, 'other')]
    const producer = await openTransaction(cluster, topic)
    // The marker for this topic stays pending while its only replica is down.
    await producer.write(new PartitionLedger({ topic: await create(cluster, 'offline', [3]), index: 0 }, false), 1)
    await cluster.stop('kill', 3)
    await cluster.sleep(5_000)
    await producer.end('commit')
    await cluster.admin.deleteTopic(other)
    cluster.start(3)
    await cluster.healed()
    await cluster.sleep(1_000)
    expect((await cluster.read({ topic, index: 0 })).endOffset).toBe(2)
  })
)

test('a transaction completes while its deleted topic is being restored from a backup', LIMIT, () =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    const topic = await create(cluster, 't')
    const producer = await openTransaction(cluster, topic)
    await cluster.admin.deleteTopic(topic)
    const request = { name: 't', restoreId: 'r', partitionCount: 1, replicationFactor: 1, configs: [] }
    const connection = await cluster.session().client.any()
    expect((await connection.send(beginTopicRestoreApi, { ...request, validateOnly: false })).errorCode).toBe(0)
    await producer.end('commit')
    await cluster.sleep(1_000)
    expect([...coordinatorsOf(cluster).transactions.all()]).toMatchObject([{ state: 'CompleteCommit' }])
  })
)

test('a single-replica coordinator that has missed the undeletion does not report a missing offset', LIMIT, () =>
  withSimCluster({ brokers: 3, settings: { ...settings, 'offsets.topic.replication.factor': '1' } }, async cluster => {
    const session = cluster.session()
    await offsetsOf(session, 'creates the offsets topic')
    const coordinatorId = cluster.image.topicByName(OFFSETS_TOPIC)?.partitions[0]?.leader ?? -1
    const otherId = (coordinatorId % 3) + 1
    const topic = await create(cluster, 't', [otherId])
    await cluster.produce({ topic, index: 0 }, ['old'])
    await commitOffset(session, 'g', 't', 1)
    await cluster.admin.deleteTopic(topic)
    await cluster.sleep(500)
    const connection = await coordinatorOf(session.client, 'g')
    const fetchOffset = async (): Promise<number | string> => {
      const request = { groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }], requireStable: false }
      const { errorCode, topics } = await connection.send(offsetFetchApi, request, { version: 7 })
      return topics[0]?.partitions[0]?.committedOffset ?? errorName(errorCode)
    }
    expect(await fetchOffset()).toBe(-1)
    cluster.isolate(coordinatorId)
    await cluster.sleep(15_000)
    expect(await undelete(cluster.session(), topic, { allowIncomplete: true })).toBe('NONE')
    expect(await fetchOffset()).toBe('COORDINATOR_LOAD_IN_PROGRESS')
    cluster.reconnect()
    await cluster.healed()
    expect(await offsetsOf(session, 'g')).toEqual(['t=1'])
  })
)

test('a re-created topic inherits no offset from an erased one, although the coordinator was down', LIMIT, () => {
  const erasing = { ...settings, 'delete.topic.retention.ms': '0', 'offsets.topic.replication.factor': '1' }
  return withSimCluster({ brokers: 3, settings: erasing }, async cluster => {
    const session = cluster.session()
    const topic = await create(cluster, 't')
    await commitOffset(session, 'g', 't', 5)
    const { leader = -1 } = cluster.image.topicByName(OFFSETS_TOPIC)?.partitions[0] ?? {}
    await cluster.stop('kill', leader)
    await cluster.admin.deleteTopic(topic)
    await cluster.admin.createTopic({ name: 't', assignment: [cluster.ids] }, [topic.id])
    cluster.start(leader)
    await cluster.healed()
    expect(await offsetsOf(session, 'g')).toEqual([])
    await commitOffset(session, 'g', 't', 1)
    await cluster.until(() => (cluster.image.retained.offsetOwners.size === 0 ? null : 'the owner stays'), 200_000)
    await restartAll(cluster)
    expect(await offsetsOf(session, 'g')).toEqual(['t=1'])
  })
})

test('OffsetFetch by topic id does not report a missing offset if the topic is deleted during the request', LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const session = cluster.session()
    const topic = await create(cluster, 't')
    await commitOffset(session, 'g', 't', 1)
    const connection = await coordinatorOf(session.client, 'g')
    const { leader = -1 } = cluster.image.topicByName(OFFSETS_TOPIC)?.partitions[0] ?? {}
    // The response waits for an earlier commit, and so for this follower.
    const follower = cluster.ids.find(id => id !== leader && id !== cluster.controllerId) as number
    const writer = cluster.session()
    await coordinatorOf(writer.client, 'g')
    const resume = cluster.machine(follower).disk.stallSyncs('/')
    void commitOffset(writer, 'g', 't', 2)
    await cluster.sleep(50)
    const groups = [{ groupId: 'g', topics: [{ topicId: topic.id, partitionIndexes: [0] }] }]
    const response = connection.send(offsetFetchApi, { groups, requireStable: false }, { version: 10 })
    await cluster.sleep(50)
    void cluster.machine(cluster.controllerId ?? -1).running?.controller.deleteTopic(topic.id)
    await cluster.sleep(200)
    resume()
    expect(errorName((await response).groups[0]?.topics[0]?.partitions[0]?.errorCode)).toBe('UNKNOWN_TOPIC_ID')
  })
)

test('a re-created topic does not inherit a commit that was validated before the deletion', LIMIT, () =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    const session = cluster.session()
    const topic = await create(cluster, 't')
    await offsetsOf(session, 'creates the offsets topic')
    await cluster.admin.deleteTopic(topic)
    await create(cluster, 't')
    await cluster.sleep(100)
    const caller = { memberId: '', instanceId: null, epoch: -1, apiVersion: 9 }
    const commits = [{ topic: 't', topicId: topic.id, partition: 0, offset: 2, leaderEpoch: -1, metadata: null }]
    const { coordinator } = coordinatorsOf(cluster).groups
    const errors = await coordinator.commitOffsets('g', caller, { commits, retentionMs: -1 })
    expect(await offsetsOf(session, 'g')).toEqual([])
    expect(errors).toEqual(['UNKNOWN_TOPIC_OR_PARTITION'])
  })
)

test.for(['before', 'after'])('a re-created topic inherits no offset after a purge %s a commit', LIMIT, order =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    const session = cluster.session()
    const topic = await create(cluster, 't')
    await commitOffset(session, 'g', 't', 1)
    const producer = await initProducerId(session, 'p')
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 2, committedMetadata: '' }] }]
    const request = { transactionalId: 'p', groupId: 'g', ...producer, topics }
    const response = await (await session.client.any()).send(txnOffsetCommitApi, request, { version: 5 })
    expect(response.topics[0]?.partitions[0]?.errorCode).toBe(0)
    await cluster.admin.deleteTopic(topic)
    if (order === 'before') await purge(session, topic)
    await coordinatorsOf(cluster).transactions.coordinator.endWithEpoch('p', producer, true)
    if (order === 'after') await purge(session, topic)
    await create(cluster, 't')
    await cluster.sleep(2_000)
    expect(await offsetsOf(session, 'g')).toEqual([])
  })
)

test.for([1, 2] as const)('a fenced leader does not merge two transactions of version %i', LIMIT, version =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const session = cluster.session()
    await initProducerId(session, 'creates the transaction log')
    const controllerId = cluster.controllerId ?? -1
    const [leaderId = -1, coordinatorId = -1] = cluster.ids.filter(id => id !== controllerId)
    const transactionLog = { topic: cluster.image.topicByName(TRANSACTIONS_TOPIC) as TopicRef, index: 0 }
    await cluster.admin.reassign(transactionLog, [coordinatorId])
    await cluster.healed()
    const topic = await create(cluster, 't', [leaderId])
    const ledger = new PartitionLedger({ topic, index: 0 }, false)
    const producer = new TransactionalProducer(session, 'p', version)
    await producer.write(ledger, 2)
    // The leader still reaches the coordinator.
    cluster.network.cut(`n${controllerId}`, `n${leaderId}`)
    cluster.network.cut(`n${leaderId}`, `n${controllerId}`)
    await cluster.sleep(5_000)
    await cluster.admin.deleteTopic(topic)
    await create(cluster, 't', [coordinatorId])
    await producer.end('commit')
    for (let attempt = 0; attempt < 2; attempt++) {
      await producer.writeToBroker(ledger, leaderId)
      await producer.end('abort')
    }
    expect(cluster.machine(leaderId).running?.metadata.image.topicById(topic.id)).toBeDefined()
    cluster.reconnect()
    await cluster.healed()
    expect(await undelete(session, topic, { newName: 'u' })).toBe('NONE')
    await cluster.healed()
    expect((await cluster.read({ topic: { ...topic, name: 'u' }, index: 0 })).records).toHaveLength(2)
  })
)

test('a producer continues in a re-created topic if all replicas have applied the deletion', LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const old = await create(cluster, 't')
    const producer = await openTransaction(cluster, old)
    await cluster.admin.deleteTopic(old)
    const ledger = new PartitionLedger({ topic: await create(cluster, 't'), index: 0 }, false)
    await producer.end('commit')
    await producer.write(ledger, 1)
    await producer.end('commit')
    expect(ledger.committed()).toHaveLength(1)
  })
)

test('an undeletion does not abort a transaction of the re-created topic, also after a restart', LIMIT, () =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    const old = await create(cluster, 't')
    await cluster.admin.deleteTopic(old)
    await openTransaction(cluster, await create(cluster, 't'))
    await restartAll(cluster)
    expect(await undelete(cluster.session(), old, { newName: 'u' })).toBe('NONE')
    const partitions = new Map([['t', new Set([0])]])
    expect([...coordinatorsOf(cluster).transactions.all()]).toMatchObject([{ state: 'Ongoing', partitions }])
  })
)

test.for([
  { action: 'purge', expected: [] },
  { action: 'undeletion', expected: ['u=1'] }
])('a re-created topic inherits no offset from a coordinator that missed the $action', LIMIT, ({ action, expected }) =>
  withSimCluster({ brokers: 3, settings: { ...settings, 'offsets.topic.replication.factor': '1' } }, async cluster => {
    const session = cluster.session()
    const topic = await create(cluster, 't')
    await commitOffset(session, 'g', 't', 1)
    const coordinatorId = cluster.image.topicByName(OFFSETS_TOPIC)?.partitions[0]?.leader ?? -1
    await cluster.stop('graceful', coordinatorId)
    await cluster.admin.deleteTopic(topic)
    const choice = { newName: 'u', allowIncomplete: true }
    expect(await (action === 'purge' ? purge(session, topic) : undelete(session, topic, choice))).toBe('NONE')
    await create(cluster, 't')
    await cluster.sleep(5_000)
    await forceSnapshot(cluster)
    cluster.start(coordinatorId)
    await cluster.healed()
    expect(await offsetsOf(session, 'g')).toEqual(expected)
    // A cut in progress may have read the offsets before they were moved.
    await cluster.sleep(10_000)
    expect(cluster.image.retained.offsetOwners.size).toBe(1)
    await cluster.until(() => (cluster.image.retained.offsetOwners.size > 0 ? 'the offset owner remains' : null))
    await restartAll(cluster)
    expect(await offsetsOf(session, 'g')).toEqual(expected)
  })
)

test('a cut has the offsets of each topic while open transactions delay their moves', LIMIT, () =>
  withSimCluster({ brokers: 1, settings: backupSettings }, async cluster => {
    const session = cluster.session()
    const old = await create(cluster, 't')
    await commitOffset(session, 'g', 't', 1)
    const endTransaction = await beginOffsetCommit(session, 'g', 't', 2)
    await cluster.admin.deleteTopic(old)
    const young = await create(cluster, 't')
    const inherited = await (await nextCut(cluster)).groupOffsets(young, 'g')
    await endTransaction(true)
    await commitOffset(session, 'g', 't', 3)
    await beginOffsetCommit(session, 'g', 't', 4)
    expect(await undelete(session, old, { replacedId: young.id })).toBe('NONE')
    const undeleted = await (await nextCut(cluster)).groupOffsets(old, 'g')
    expect({ inherited, undeleted }).toEqual({ inherited: [], undeleted: [2] })
  })
)

test('a cut right after an undeletion has a transaction that was committed meanwhile', LIMIT, () =>
  withSimCluster({ brokers: 3, settings: backupSettings }, async cluster => {
    const topic = await create(cluster, 't', [1])
    const producer = await openTransaction(cluster, topic)
    await cluster.admin.deleteTopic(topic)
    await producer.end('commit')
    const leaderOf = () => cluster.machine(1).running?.partitions.leaderById(topic.id, 0)
    const reportedEnds = new Set<number>()
    cluster.loop.afterEach(() => {
      const leader = leaderOf()
      if (typeof leader === 'object' && leader.isHighWatermarkCurrent) reportedEnds.add(leader.replica.highWatermark)
    })
    expect(await undelete(cluster.session(), topic)).toBe('NONE')
    expect((await nextCut(cluster)).values({ topic, index: 0 })).toHaveLength(1)
    // A cut may be taken at any moment at which the leader reports its end offset.
    expect([...reportedEnds]).toEqual([2])
  })
)

test.for([1, 2] as const)('a partition added after an undeletion accepts transactions of version %i', LIMIT, version =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const topic = await create(cluster, 't')
    for (let left = 2; left > 0; left--) {
      await cluster.admin.deleteTopic(topic)
      await undelete(cluster.session(), topic)
      await cluster.healed()
    }
    await cluster.admin.addPartition(topic, 2, [3, 2, 1])
    const ledger = new PartitionLedger({ topic, index: 1 }, false)
    const producer = new TransactionalProducer(cluster.session(), 'p', version)
    const written = producer.write(ledger, 1).then(() => true)
    expect(await Promise.race([written, cluster.sleep(10_000)])).toBe(true)
    // The new leader must not abort the transaction as one from before the deletion.
    await cluster.stop('graceful', 3)
    await producer.end('commit')
    await cluster.sleep(1_000)
    expect((await cluster.read(ledger)).records).toHaveLength(1)
  })
)

test.for([true, false])('a producer that a deletion has fenced can retry EndTxn (commit: %s)', LIMIT, isCommit =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const topic = await create(cluster, 't', [3])
    const producer = await initProducerId(cluster.session(), 'p')
    await cluster.admin.reassign({ topic: cluster.image.topicByName(TRANSACTIONS_TOPIC) as TopicRef, index: 0 }, [1])
    await cluster.healed()
    const { coordinator } = coordinatorsOf(cluster).transactions
    const request = { partitions: new Map([['t', new Set([0])]]), version: 0 }
    await coordinator.addPartitions('p', producer, request)
    await cluster.admin.deleteTopic(topic)
    await cluster.stop('kill', 3)
    await coordinator.end('p', producer, isCommit)
    await cluster.sleep(15_000)
    const fenced = { errorName: 'PRODUCER_FENCED' }
    await expect(coordinator.addPartitions('p', producer, request)).rejects.toMatchObject(fenced)
    await expect(coordinator.end('p', producer, !isCommit)).rejects.toMatchObject(fenced)
    await coordinator.end('p', producer, isCommit)
    expect(await coordinator.init('p', { timeoutMs: 1_000, current: producer })).toMatchObject({ producerEpoch: 1 })
    await initProducerId(cluster.session(), 'p')
    await expect(coordinator.end('p', producer, isCommit)).rejects.toMatchObject(fenced)
  })
)

test('the outcomes of many interrupted transactions take a linear number of controller commands', LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const ledger = new PartitionLedger({ topic: await create(cluster, 't'), index: 0 }, false)
    const producers = Array.from({ length: 40 }, (_, i) => new TransactionalProducer(cluster.session(), `p${i}`))
    await Promise.all(producers.map(producer => producer.write(ledger, 1)))
    const coordinatorId = ((cluster.controllerId ?? 0) % 3) + 1
    const transactionLog = { topic: cluster.image.topicByName(TRANSACTIONS_TOPIC) as TopicRef, index: 0 }
    await cluster.admin.reassign(transactionLog, [coordinatorId])
    await cluster.healed({ mayHang: true })
    await cluster.admin.deleteTopic(ledger.topic)
    const controller = cluster.machine(coordinatorId).running?.controller ?? expect.fail('the broker is down')
    const { execute } = controller
    let attempts = 0
    vi.spyOn(controller, 'execute').mockImplementation((event, decide, onRejected) => {
      const countedDecide: typeof decide = () => {
        attempts++
        return decide()
      }
      return execute(event, countedDecide, onRejected)
    })
    await Promise.all(producers.map(producer => producer.end('commit')))
    await cluster.sleep(5_000)
    expect(cluster.image.retained.byId(ledger.topic.id)?.outcomes.size).toBe(producers.length)
    expect(attempts).toBeGreaterThanOrEqual(producers.length)
    expect(attempts).toBeLessThan(2 * producers.length)
  })
)

test('an undeletion does not commit aborted records of a former leader outside the ISR and ELR', LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const topic = await create(cluster, 't', [3, 1])
    const ledger = new PartitionLedger({ topic, index: 0 }, false)
    const producer = new TransactionalProducer(cluster.session(), 'p', 1)
    await producer.write(ledger, 1)
    cluster.isolate(3)
    await cluster.sleep(10_000)
    expect([cluster.partition(ledger)?.isr, cluster.partition(ledger)?.eligible ?? []]).toEqual([[1], []])
    await cluster.admin.deleteTopic(topic)
    await producer.end('commit')
    const { id: replacedId } = await create(cluster, 't', [1])
    await producer.writeToBroker(ledger, 3)
    await producer.end('abort')
    cluster.reconnect()
    await cluster.healed()
    expect(await undelete(cluster.session(), topic, { replacedId })).toBe('NONE')
    await cluster.healed()
    expect((await cluster.read(ledger)).records).toHaveLength(1)
  })
)

test("a replica's last stable offset passes an interrupted transaction that its leader did not know", LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const ledger = new PartitionLedger({ topic: await create(cluster, 't', [1]), index: 0 }, false)
    await openTransaction(cluster, ledger.topic)
    expect(await cluster.admin.deleteRecords(ledger, 1)).toBe(true)
    // The new replica copies no record of the transaction.
    await cluster.admin.reassign(ledger, [2, 1])
    await cluster.healed({ mayHang: true })
    await cluster.stop('graceful', 1)
    await cluster.admin.deleteTopic(ledger.topic)
    expect(await undelete(cluster.session(), ledger.topic)).toBe('NONE')
    cluster.start(1)
    await cluster.healed({ mayHang: true })
    await cluster.produce(ledger, ['later'])
    await cluster.sleep(1_000)
    expect(cluster.partition(ledger)?.leader).toBe(2)
    const replica = () => cluster.machine(1).running?.partitions.find('t', 0)
    expect(replica()?.lastStableOffset).toBe(2)
    await cluster.stop('graceful', 1)
    cluster.start(1)
    await cluster.healed({ mayHang: true })
    await cluster.admin.reassign(ledger, [1])
    await cluster.sleep(1_000)
    // As the leader, it has written the marker.
    expect([replica()?.isLeader, replica()?.lastStableOffset]).toEqual([true, 3])
  })
)

test("a new leader does not abort a transaction that it has merged with the producer's interrupted one", LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const ledger = new PartitionLedger({ topic: await create(cluster, 't', [1]), index: 0 }, false)
    const producer = new TransactionalProducer(cluster.session(), 'p', 1)
    await producer.write(ledger, 1)
    await cluster.produce(ledger, ['other'])
    expect(await cluster.admin.deleteRecords(ledger, 1)).toBe(true)
    await cluster.admin.reassign(ledger, [2, 1])
    await cluster.healed({ mayHang: true })
    await cluster.stop('graceful', 1)
    await cluster.admin.deleteTopic(ledger.topic)
    await producer.end('fence')
    expect(await undelete(cluster.session(), ledger.topic)).toBe('NONE')
    cluster.start(1)
    await cluster.healed({ mayHang: true })
    await producer.write(ledger, 1)
    await cluster.admin.reassign(ledger, [1])
    await cluster.sleep(1_000)
    await producer.end('commit')
    await cluster.healed()
    expect((await cluster.read(ledger)).records.map(({ offset }) => offset)).toEqual([1, 2])
  })
)

test.for(['commit', 'abort'] as const)(
  "a producer's next transaction does not reverse its %s in a deleted topic",
  LIMIT,
  outcome =>
    withSimCluster({ brokers: 1, settings }, async cluster => {
      const old = await create(cluster, 't')
      const producer = await openTransaction(cluster, old)
      await cluster.admin.deleteTopic(old)
      await producer.end(outcome)
      const namesake = await create(cluster, 't')
      await producer.write(new PartitionLedger({ topic: namesake, index: 0 }, false), 1)
      await cluster.admin.deleteTopic(namesake)
      await purge(cluster.session(), namesake)
      await producer.end(outcome === 'commit' ? 'abort' : 'commit')
      await cluster.sleep(500)
      expect(await undelete(cluster.session(), old)).toBe('NONE')
      await cluster.healed()
      expect((await cluster.read({ topic: old, index: 0 })).records).toHaveLength(outcome === 'commit' ? 1 : 0)
    })
)
