import { apis, Errors } from '@streambus/protocol'
import type { Connection } from '@streambus/wire-client'
import { Kafka, type KafkaConfig, logLevel } from 'kafkajs'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import {
  beginTransaction,
  type ClusterBroker,
  SpawnedBroker,
  startBroker,
  startCluster,
  type TestCluster
} from '../../src/index.ts'
import { connect, kafkaJs, produce } from './clients.ts'

const SLOW = { timeout: 120_000 }
const POLL = { timeout: 60_000, interval: 10 }
const FAST_GROUPS = { 'group.consumer.min.heartbeat.interval.ms': 10, 'group.consumer.heartbeat.interval.ms': 10 }

async function connected({ bootstrap }: { readonly bootstrap: string }): Promise<Connection> {
  const connection = await connect(bootstrap)
  onTestFinished(() => connection.destroy())
  return connection
}

describe.each([
  { count: 5, memory: true },
  { count: 3, memory: false }
])('a cluster, %o', SLOW, ({ count, memory }) => {
  let cluster: TestCluster
  beforeAll(async () => {
    const config = { 'offsets.topic.num.partitions': 2, 'transaction.state.log.num.partitions': 2 }
    cluster = await startCluster(count, { memory, config, topics: ['orders'] })
  }, 300_000)
  afterEach(() => cluster.faults.clear(), SLOW.timeout)
  afterAll(() => cluster?.stop(), 60_000)

  test('count is exact over all brokers, and replication is neither affected nor logged', async () => {
    const connections = await Promise.all(cluster.brokers.map(connected))
    const fetches = await cluster.faults.disconnect({ api: 'Fetch' })
    const fault = await cluster.faults.error({ api: 'ListGroups', error: 'POLICY_VIOLATION', count: 7 })
    const sent = connections.flatMap(each => Array.from({ length: 5 }, () => each.send(apis.listGroups, {})))
    const failed = (await Promise.all(sent)).filter(({ errorCode }) => errorCode === Errors.POLICY_VIOLATION.code)
    expect([failed.length, fault.hits]).toEqual([7, 7])
    expect(await produce(await connected(await cluster.leaderOf('orders')), 'orders')).toBe('NONE')
    expect([fetches.hits, await cluster.requests({ api: 'Fetch' })]).toEqual([0, []])
    expect(await cluster.requests({ api: 'ListGroups' })).toHaveLength(5 * count)
  })

  test('moveLeader resolves when the new leader serves and the old one does not', async () => {
    const before = await cluster.leaderOf('orders')
    const nodeId = await cluster.faults.moveLeader('orders')
    const after = await cluster.leaderOf('orders')
    expect(after.nodeId).toBe(nodeId)
    expect(await produce(await connected(before), 'orders')).toBe('NOT_LEADER_OR_FOLLOWER')
    expect(await produce(await connected(after), 'orders')).toBe('NONE')
    await expect(cluster.faults.moveLeader('orders', 9)).rejects.toThrow('the partition does not exist')
  })

  test('moveLeader names the reason for a partition with one replica', async () => {
    const topics = [{ name: 'single', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
    await (await connected(cluster)).send(apis.createTopics, { topics, timeoutMs: 30_000 })
    await expect(cluster.faults.moveLeader('single')).rejects.toThrow('the partition has only one replica')
  })

  test('a transaction survives moveCoordinator, and fenceProducer aborts it', async () => {
    const transactionalId = 'payments'
    const transaction = await beginTransaction(cluster.bootstrap, { transactionalId, topic: 'orders', partitions: [0] })
    const nodeId = await cluster.faults.moveCoordinator({ transactionalId })
    const coordinator = await connected(cluster.brokers[nodeId - 1] as ClusterBroker)
    const described = async () =>
      (await coordinator.send(apis.describeTransactions, { transactionalIds: [transactionalId] })).transactionStates[0]
    expect(await described()).toMatchObject({ errorCode: 0, transactionState: 'Ongoing' })
    await cluster.faults.fenceProducer(transactionalId)
    expect((await described())?.producerEpoch).toBeGreaterThan(transaction.producerEpoch)
    await expect(transaction.end(true)).rejects.toThrow(/fenced|epoch/i)
  })

  test('a classic group rebalances, also after moveCoordinator', async () => {
    const consumer = kafkaJs(cluster.bootstrap).consumer({
      groupId: 'billing',
      heartbeatInterval: 10,
      maxWaitTimeInMs: 10
    })
    let joins = 0
    consumer.on(consumer.events.GROUP_JOIN, () => void joins++)
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: async () => {} })
    onTestFinished(() => consumer.disconnect())
    await cluster.faults.rebalance('billing')
    await expect.poll(() => joins, POLL).toBe(2)
    const nodeId = await cluster.faults.moveCoordinator({ group: 'billing' })
    const found = await (await connected(cluster)).send(apis.findCoordinator, { coordinatorKeys: ['billing'] })
    expect(found.coordinators[0]?.nodeId).toBe(nodeId)
    await cluster.faults.rebalance('billing')
    await expect.poll(() => joins, POLL).toBeGreaterThan(2)
  })

  test('a partitioned leader is replaced and commits nothing, and rejoins on clear', async () => {
    const before = await cluster.leaderOf('orders')
    const cut = await cluster.faults.partition([before.nodeId])
    const other = await connected(cluster.brokers.find(broker => broker !== before) as ClusterBroker)
    const metadata = (...names: string[]) => other.send(apis.metadata, { topics: names.map(name => ({ name })) })
    expect((await metadata()).brokers).toHaveLength(count - 1)
    expect((await metadata('orders')).topics[0]?.partitions[0]?.leaderId).not.toBe(before.nodeId)
    const produces = async (): Promise<number> => (await cluster.requests({ api: 'Produce' })).length
    const earlier = await produces()
    // The isolated broker repeatedly closes its client connections, so an attempt may fail before it arrives.
    const { stale } = await eventually(
      async () => {
        const attempt = { stale: produce(await connected(before), 'orders', 'stale').catch(String) }
        await expect.poll(produces).toBeGreaterThan(earlier)
        return attempt
      },
      POLL.timeout,
      POLL.interval
    )
    await cut.clear()
    expect(await stale).not.toBe('NONE')
    expect((await metadata()).brokers).toHaveLength(count)
    await expect(cluster.faults.partition(cluster.brokers.map(({ nodeId }) => nodeId))).rejects.toThrow(
      'no broker is left'
    )
  })

  test('leadership leaves a broker whose disk is full', async () => {
    const before = await cluster.leaderOf('orders')
    await cluster.faults.fillDisk([before.nodeId])
    await expect.poll(async () => (await cluster.leaderOf('orders')).nodeId, POLL).not.toBe(before.nodeId)
  })

  test('a restarted broker has the faults that were armed while it was down, and its log is reported missing', async () => {
    const broker = cluster.brokers.at(-1) as ClusterBroker
    await connected(broker)
    await broker.kill()
    await cluster.faults.error({ api: 'ListGroups', error: 'POLICY_VIOLATION' })
    await broker.start()
    expect((await (await connected(broker)).send(apis.listGroups, {})).errorCode).toBe(Errors.POLICY_VIOLATION.code)
    expect((await cluster.requests()).missingBrokers).toEqual([broker.nodeId])
  })
})

test('a member of a KIP-848 group revokes its partitions and gets them back in a later epoch', SLOW, async () => {
  const broker = await startBroker({ memory: true, topics: ['orders'], config: FAST_GROUPS })
  onTestFinished(() => broker.stop())
  const connection = await connected(broker)
  await connection.send(apis.findCoordinator, { coordinatorKeys: ['billing'] })
  const member = {
    memberEpoch: 0,
    topicPartitions: [] as readonly { topicId: string; partitions: readonly number[] }[]
  }
  const assignments: number[] = []
  const heartbeat = async (): Promise<number[]> => {
    const request = { groupId: 'billing', memberId: 'm', rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['orders'] }
    const { errorCode, memberEpoch, assignment } = await connection.send(apis.consumerGroupHeartbeat, {
      ...request,
      ...member
    })
    if (errorCode === 0) Object.assign(member, { memberEpoch }, assignment)
    if (assignments.at(-1) !== member.topicPartitions.length) assignments.push(member.topicPartitions.length)
    return assignments
  }
  await expect.poll(async () => (await heartbeat()).at(-1), POLL).toBe(1)
  assignments.splice(0, assignments.length, 1)
  const epoch = member.memberEpoch
  const begun = broker.faults.rebalance('billing')
  await expect.poll(heartbeat, POLL).toEqual([1, 0, 1])
  await begun
  expect(member.memberEpoch).toBeGreaterThan(epoch)
})

test('a paused broker learns of a fault when it resumes', SLOW, async context => {
  context.skip(process.platform === 'win32', 'Windows cannot pause a process')
  const broker = await SpawnedBroker.start()
  onTestFinished(() => broker.stop())
  const app = await connected(broker)
  await expect.poll(() => broker.requests(), POLL).toHaveLength(1)
  broker.pause()
  await broker.faults.error({ api: 'ListGroups', error: 'POLICY_VIOLATION' })
  expect((await broker.requests()).missingBrokers).toHaveLength(1)
  broker.resume()
  const errorCode = async (): Promise<number> => (await app.send(apis.listGroups, {})).errorCode
  await expect.poll(errorCode, POLL).toBe(Errors.POLICY_VIOLATION.code)
})

test('faults work with TLS, SASL and ACLs', SLOW, async () => {
  const cluster = await startCluster(3, { memory: true, secure: true, topics: ['orders'] })
  onTestFinished(() => cluster.stop())
  const config = { ...(cluster.clients.kafkajs as KafkaConfig), logLevel: logLevel.NOTHING }
  const producer = new Kafka(config).producer({ retry: { initialRetryTime: 20, retries: 10 } })
  await producer.connect()
  const cut = await cluster.faults.partition([await cluster.faults.moveLeader('orders')])
  await cut.clear()
  await cluster.faults.dropResponse({ api: 'Produce', count: 1 })
  await producer.send({ topic: 'orders', messages: [{ value: 'v' }] })
  await producer.disconnect()
  // The producer is not idempotent, so its retry is a duplicate.
  expect(await cluster.records('orders')).toHaveLength(2)
})

describe.each([{ memory: true }, {}])('a full disk, %o', SLOW, options => {
  test('rejects producers, is seen by the disk monitors, keeps serving reads, and recovers', async () => {
    const broker = await startBroker({ ...options, topics: ['orders'] })
    onTestFinished(() => broker.stop())
    const app = await connected(broker)
    await produce(app, 'orders', 'before')
    const full = await broker.faults.fillDisk()
    expect(await produce(app, 'orders')).toBe('KAFKA_STORAGE_ERROR')
    const refused = await broker.registry.getSingleMetricAsString('streambus_log_dir_writes_refused')
    expect(refused).toMatch(/reason="space"\} 1/)
    expect(await broker.records('orders')).toHaveLength(1)
    await full.clear()
    expect(await produce(app, 'orders')).toBe('NONE')
  })

  test('fails the writes themselves if no limit rejects producers first', async () => {
    const broker = await startBroker({ ...options, topics: ['orders'], config: { 'log.dir.free.refuse.bytes': 0 } })
    onTestFinished(() => broker.stop())
    const app = await connected(broker)
    await broker.faults.fillDisk()
    expect(await produce(app, 'orders')).toBe('KAFKA_STORAGE_ERROR')
    await broker.faults.clear()
    expect(await produce(app, 'orders')).toBe('NONE')
    expect(await broker.records('orders')).toHaveLength(1)
  })
})

test('stop cancels the start of an in-memory broker that is cut off from the quorum', async () => {
  const cluster = await startCluster(3, { memory: true })
  const broker = cluster.brokers[2] as ClusterBroker
  await broker.kill()
  await cluster.faults.partition([broker.nodeId])
  const outcome = broker.start().catch((error: Error) => error.message)
  const health = (): Promise<unknown> =>
    fetch(broker.adminUrl).then(
      response => response.text(),
      () => null
    )
  await expect.poll(health, POLL).not.toBeNull()
  await cluster.stop()
  expect(await outcome).toBe('the broker was stopped during startup')
})
