import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { commitOffsets, coordinatorOf, withClient } from '@streambus/client'
import {
  consumerGroupHeartbeatApi,
  Errors,
  incrementalAlterConfigsApi,
  listTransactionsApi,
  shareGroupHeartbeatApi
} from '@streambus/protocol'
import kafkajs, { Kafka, logLevel, Partitioners } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { SpawnedBroker, startBroker, startCluster, type TestBroker, tempDir } from '../../src/index.ts'

const config = { 'offsets.topic.num.partitions': 3, 'transaction.state.log.num.partitions': 3 }
const createPartitioner = Partitioners.DefaultPartitioner

function kafkaOf({ bootstrap }: { readonly bootstrap: string }): Kafka {
  return new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING, retry: { initialRetryTime: 10 } })
}

async function connected<Client extends { connect(): Promise<void>; disconnect(): Promise<void> }>(
  client: Client
): Promise<Client> {
  await client.connect()
  onTestFinished(() => client.disconnect())
  return client
}

async function started(options: Parameters<typeof startBroker>[0]): Promise<TestBroker> {
  const broker = await startBroker({ memory: true, config, ...options })
  onTestFinished(() => broker.stop())
  return broker
}

async function register(url: string, subject: string, type: string): Promise<number> {
  const response = await fetch(`${url}/subjects/${subject}/versions`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ schema: JSON.stringify(type) })
  })
  return ((await response.json()) as { readonly id: number }).id
}

const subjectsOf = async (url: string): Promise<unknown> => (await fetch(`${url}/subjects?deleted=true`)).json()

describe('reset', () => {
  it('restores topics, settings, ACLs, users and quotas', async () => {
    const topics = { orders: { partitions: 2, config: { 'retention.ms': 5_000_000 } }, gone: {}, idle: {}, tuned: {} }
    const broker = await started({ topics })
    const { controller } = broker.broker.parts ?? expect.unreachable()
    const state = (): Set<object> => {
      const records = controller.image.records().filter(({ type }) => type !== 'cluster' && type !== 'producer-ids')
      return new Set(records.map(record => ({ ...record, id: null, topicId: null, directories: null })))
    }
    const [before, idleId] = [state(), controller.image.topicByName('idle')?.id]
    const admin = await connected(kafkaOf(broker).admin())
    await broker.produce('orders', ['a', 'b'])
    await broker.produce('other', 'c')
    await admin.deleteTopics({ topics: ['gone'] })
    await admin.createPartitions({ topicPartitions: [{ topic: 'orders', count: 4 }] })
    const configEntries = [{ name: 'retention.ms', value: '1000' }]
    const resources = [{ type: kafkajs.ConfigResourceTypes.TOPIC, name: 'tuned', configEntries }]
    await admin.alterConfigs({ validateOnly: false, resources })
    const key = Buffer.alloc(32).toString('base64')
    const credential = { salt: key, storedKey: key, serverKey: key, iterations: 4_096 }
    const resource = { resourceType: 'TOPIC', resourceName: 'orders', patternType: 'LITERAL' } as const
    const records = [
      { type: 'config', resource: 'broker', name: '', key: 'log.retention.ms', value: '1000' },
      { type: 'config', resource: 'group', name: 'g', key: 'consumer.session.timeout.ms', value: '50000' },
      { type: 'scram-user', user: 'eve', mechanism: 'SCRAM-SHA-256', credential },
      { type: 'quota', entity: { user: 'eve' }, key: 'producer_byte_rate', limit: 1 },
      { type: 'acl', rule: { ...resource, principal: 'User:eve', host: '*', operation: 'READ', permission: 'ALLOW' } }
    ] as const
    await controller.execute('alter_configs', () => ({ records, respond() {} }), expect.unreachable as never)

    await broker.reset()
    expect(state()).toEqual(before)
    expect(controller.image.topicByName('idle')?.id).toBe(idleId)
    expect(await broker.produce('orders', 'd')).toEqual([{ partition: 0, offset: 0 }])
  })

  it('deletes groups with members and open transactions, and connected clients continue', async () => {
    const broker = await started({ topics: ['orders'] })
    const kafka = kafkaOf(broker)
    const producer = await connected(kafka.producer({ idempotent: true, createPartitioner }))
    const consumer = await connected(kafka.consumer({ groupId: 'classic', maxWaitTimeInMs: 20, heartbeatInterval: 20 }))
    await consumer.subscribe({ topic: 'orders', fromBeginning: true })
    const consumed: string[] = []
    await consumer.run({ eachMessage: async ({ message }) => void consumed.push(String(message.value)) })
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }, { value: 'b' }] })
    await broker.waitForLag('classic')
    const begin = async (): Promise<{ commit(): Promise<void> }> => {
      const transactional = await connected(kafka.producer({ transactionalId: 'tx', createPartitioner }))
      const transaction = await transactional.transaction()
      await transaction.send({ topic: 'orders', messages: [{ value: 'tx' }] })
      const topics = [{ topic: 'orders', partitions: [{ partition: 0, offset: '1' }] }]
      await transaction.sendOffsets({ consumerGroupId: 'pending', topics })
      return transaction
    }
    const open = await begin()

    await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, async client => {
      const member = { groupId: 'modern', memberId: 'm', rebalanceTimeoutMs: 1_000, topicPartitions: [] }
      const join = { ...member, memberEpoch: 0, subscribedTopicNames: ['orders'] }
      const { memberEpoch } = await client.sendToAny(consumerGroupHeartbeatApi, join)
      expect(memberEpoch).toBeGreaterThan(0)
      await broker.reset()
      const { errorCode } = await client.sendToAny(consumerGroupHeartbeatApi, { ...member, memberEpoch })
      expect(errorCode).toBe(Errors.GROUP_ID_NOT_FOUND.code)
      const listed = await client.sendToAny(listTransactionsApi, { stateFilters: [], producerIdFilters: [] })
      expect(listed.transactionStates).toEqual([])
    })
    expect([await broker.committedOffsets('classic'), await broker.committedOffsets('pending')]).toEqual([{}, {}])
    expect(await broker.records('orders', { isolation: 'read_uncommitted' })).toEqual([])
    await expect(open.commit()).rejects.toThrow()

    await producer.send({ topic: 'orders', messages: [{ value: 'c' }] })
    await (await begin()).commit()
    await expect.poll(() => [...new Set(consumed)]).toEqual(['a', 'b', 'c', 'tx'])
    expect(await broker.committedOffsets('pending')).toEqual({ orders: { 0: 1 } })
  })

  it('deletes share groups with their members, state and settings', async () => {
    const broker = await started({ topics: ['jobs'] })
    const { controller, coordinators } = broker.broker.parts ?? expect.unreachable()
    await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, async client => {
      const configs = [{ name: 'share.auto.offset.reset', configOperation: 0, value: 'earliest' }]
      const resources = [{ resourceType: 32, resourceName: 'workers', configs }]
      await client.sendToAny(incrementalAlterConfigsApi, { resources, validateOnly: false })
      const coordinator = await coordinatorOf(client, 'workers')
      const join = { groupId: 'workers', memberId: 'm', memberEpoch: 0, subscribedTopicNames: ['jobs'] }
      await expect.poll(async () => (await coordinator.send(shareGroupHeartbeatApi, join)).errorCode).toBe(0)
    })
    const counts = (): unknown[] => [
      [...coordinators.groups.shareGroups()].length,
      coordinators.groups.runtime.shardOf('workers')?.share.store.topicsOf('workers').size,
      controller.image.configsOf('group', 'workers').size
    ]
    expect(counts()).toEqual([1, 1, 1])
    await broker.reset()
    expect(counts()).toEqual([0, 0, 0])
  })

  it('restores schemas with their ids, and never reuses a later id', async () => {
    const broker = await started({ topics: { orders: { schema: { avro: '"string"' } } } })
    const url = broker.schemaRegistryUrl
    for (const id of [2, 3]) {
      expect(await register(url, 'later', 'int')).toBe(id)
      await fetch(`${url}/subjects/orders-value`, { method: 'DELETE' })
      await broker.reset()
      await broker.reset()
      expect(await subjectsOf(url)).toEqual(['orders-value'])
    }
    await broker.produce('orders', 'a')
    expect(await broker.records('orders', { as: 'buffer' })).toMatchObject([{ value: Buffer.of(0, 0, 0, 0, 1, 2, 97) }])
  })

  it('keeps the credentials of `secure`, restarts a killed broker, and rejects after stop', async () => {
    const broker = await started({ secure: true, topics: { orders: { schema: { avro: '"string"' } } } })
    await broker.produce('orders', 'a')
    await broker.kill()
    await broker.reset()
    const admin = await connected(new Kafka({ ...broker.clients.kafkajs, logLevel: logLevel.NOTHING }).admin())
    expect(await admin.fetchTopicOffsets('orders')).toMatchObject([{ high: '0' }])
    await broker.produce('orders', 'b')
    expect(await broker.waitForRecords('orders')).toMatchObject([{ offset: 0, value: 'b' }])
    await broker.stop()
    await expect(broker.reset()).rejects.toThrow('reset() was called after stop()')
  })

  it('restarts a spawned broker, keeps its resource file in effect, and survives a crash', async () => {
    const directory = tempDir('reset')
    onTestFinished(() => directory.remove())
    const apply = path.join(directory.path, 'resources.yaml')
    writeFileSync(apply, 'topics:\n  orders:\n    partitions: 1\n')
    const broker = await SpawnedBroker.start({ apply })
    onTestFinished(() => broker.stop())
    await broker.produce('orders', ['a', 'b'])
    const admin = await connected(kafkaOf(broker).admin())
    await admin.fetchTopicOffsets('orders')
    await admin.deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 0, offset: '2' }] })
    await broker.kill()
    await broker.reset()
    await broker.produce('orders', 'c')
    await broker.kill()
    await broker.start()
    expect(await broker.records('orders')).toMatchObject([{ offset: 0, value: 'c' }])
  }, 60_000)

  it('restores a cluster of five, and restarts the brokers that are down', async () => {
    const cluster = await startCluster(5, { memory: true, config, topics: { orders: { partitions: 5 } } })
    onTestFinished(() => cluster.stop())
    const leaders = (): Promise<number[]> =>
      Promise.all([0, 1, 2, 3, 4].map(async partition => (await cluster.leaderOf('orders', partition)).nodeId))
    const [before, url] = [await leaders(), cluster.brokers[4]?.adminUrl ?? '']
    const admin = await connected(kafkaOf(cluster).admin())
    await admin.createTopics({ topics: [{ topic: 'single', replicationFactor: 1 }] })
    await cluster.produce('orders', ['a', 'b', 'c', 'd', 'e'])
    await withClient({ bootstrap: cluster.bootstrap, clientId: 'test' }, client =>
      commitOffsets(client, 'billing', [{ topic: 'orders', partition: 0, offset: 1 }])
    )
    await register(url, 'later', 'int')
    await cluster.brokers[0]?.kill()

    await cluster.reset()
    expect(cluster.brokers.every(({ isRunning }) => isRunning)).toBe(true)
    expect(await leaders()).toEqual(before)
    await expect(cluster.records('single')).rejects.toThrow('does not exist')
    await expect(cluster.waitForLag('billing', { timeoutMs: 0 })).rejects.toThrow('the group does not exist')
    expect(await subjectsOf(url)).toEqual([])
    for (const value of ['f', 'g']) {
      await cluster.produce('orders', Array<string>(5).fill(value))
      expect(await cluster.records('orders')).toMatchObject(Array(5).fill({ offset: 0, value }))
      await cluster.reset()
    }
  }, 60_000)
})
