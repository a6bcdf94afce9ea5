import { commitOffsets, coordinatorOf, withClient } from '@streambus/client'
import { alterShareGroupOffsetsApi } from '@streambus/protocol'
import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { startBroker, startCluster } from '../../src/index.ts'

const config = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 }

function kafkaOf({ bootstrap }: { readonly bootstrap: string }): Kafka {
  const brokers = bootstrap.split(',')
  return new Kafka({ clientId: 'app', brokers, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 10 } })
}

describe('waitForLag and committedOffsets', () => {
  it('count the unfinished jobs of a share group', async () => {
    const broker = await startBroker({ memory: true, config, topics: ['jobs'] })
    onTestFinished(() => broker.stop())
    await broker.produce('jobs', ['a', 'b', 'c'])
    const startAt = (startOffset: number): Promise<void> =>
      withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, async client => {
        const coordinator = await coordinatorOf(client, 'workers')
        const topics = [{ topicName: 'jobs', partitions: [{ partitionIndex: 0, startOffset }] }]
        const alter = () => coordinator.send(alterShareGroupOffsetsApi, { groupId: 'workers', topics })
        await expect.poll(alter).toMatchObject({ errorCode: 0 })
      })
    await startAt(1)
    await broker.waitForLag('workers', 2)
    const now = { timeoutMs: 0 }
    await expect(broker.waitForLag('workers', now)).rejects.toThrow('its lag is 2\n  jobs-0: 2 unfinished jobs')
    await expect(broker.waitForLag('workers', { ...now, topics: ['other'] })).rejects.toThrow('does not consume other')
    await startAt(3)
    await broker.waitForLag('workers')
  })

  it('count partitions without a commit, and ignore transaction markers', async () => {
    const broker = await startBroker({ memory: true, config, topics: { orders: { partitions: 2 } } })
    onTestFinished(() => broker.stop())
    const now = { timeoutMs: 0 }
    await expect(broker.waitForLag('billing', now)).rejects.toThrow('the group does not exist')
    expect(await broker.committedOffsets('billing')).toEqual({})

    await broker.produce('orders', ['a', 'b', 'c'])
    const consumer = kafkaOf(broker).consumer({ groupId: 'billing', maxWaitTimeInMs: 20 })
    onTestFinished(() => consumer.disconnect())
    await consumer.subscribe({ topic: 'orders', fromBeginning: true })
    await consumer.run({ autoCommit: false, eachMessage: async () => {} })
    await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '2' }])
    await expect(broker.waitForLag('billing', now)).rejects.toThrow(
      [
        'expected group billing to reach a lag of 0 within 0 ms: its lag is 1',
        '  orders-1: lag 1 (no committed offset, end offset 1)',
        '  state Stable, members: app (orders-0, orders-1)'
      ].join('\n')
    )
    await broker.waitForLag('billing', 1)
    await expect(broker.waitForLag('billing', { ...now, topics: ['ordres'] })).rejects.toThrow('ordres does not exist')

    const producer = kafkaOf(broker).producer({ transactionalId: 'tx' })
    onTestFinished(() => producer.disconnect())
    await producer.connect()
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', messages: [{ partition: 1, value: 'd' }] })
    await expect(broker.waitForLag('billing', now)).rejects.toThrow('end offset 2, a transaction is open')
    await transaction.commit()
    const waiting = broker.waitForLag('billing')
    await consumer.commitOffsets([{ topic: 'orders', partition: 1, offset: '2' }])
    await waiting
    expect(await broker.committedOffsets('billing')).toEqual({ orders: { 0: 2, 1: 2 } })

    // KafkaJS offsets are strings, so `offset + 1` commits '11' after offset 1.
    await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '11' }])
    await expect(broker.waitForLag('billing', now)).rejects.toThrow(
      'its lag is unknown\n  orders-0: lag unknown, committed offset 11 is beyond end offset 2'
    )
  })

  it('work through any broker, and never take an offline partition for empty', async () => {
    const cluster = await startCluster(3, { memory: true, config, topics: { orders: { partitions: 3 } } })
    onTestFinished(() => cluster.stop())
    const admin = kafkaOf(cluster).admin()
    await admin.createTopics({ topics: [{ topic: 'single', replicaAssignment: [{ partition: 0, replicas: [3] }] }] })
    await cluster.produce('single', 'a')
    await withClient({ bootstrap: cluster.bootstrap, clientId: 'test' }, client =>
      commitOffsets(client, 'billing', [{ topic: 'single', partition: 0, offset: 1 }])
    )
    await admin.disconnect()
    await cluster.waitForLag('billing')

    await cluster.brokers[2]?.kill()
    await cluster.produce('orders', ['a', 'b', 'c'])
    expect((await cluster.records('orders')).map(({ value }) => value)).toEqual(['a', 'b', 'c'])
    expect(await cluster.committedOffsets('billing')).toEqual({ single: { 0: 1 } })
    await expect(cluster.waitForLag('billing', { timeoutMs: 500 })).rejects.toThrow('single-0: lag unknown')
    await expect(cluster.records('single')).rejects.toThrow('partition 0 of single cannot be read')
  }, 60_000)
})
