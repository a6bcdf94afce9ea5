// The producers, readers and admin requests together, against a broker in memory.
import { startBroker, type TestBroker } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import {
  createClient,
  createTopic,
  deleteTopic,
  fetchCommitted,
  Producer,
  readPartition,
  TransactionalProducer
} from '../src/index.ts'

let broker: TestBroker
let cluster: ClusterClient

beforeAll(async () => {
  broker = await startBroker({ memory: true })
  cluster = createClient({ bootstrap: broker.bootstrap, clientId: 'test' })
})
afterAll(async () => {
  await cluster.destroy()
  await broker.stop()
})

async function values(read: Parameters<typeof readPartition>[1]): Promise<string[]> {
  return (await readPartition(cluster, read)).map(({ value }) => String(value))
}

function record(value: string) {
  return { key: null, value: Buffer.from(value), headers: [], timestamp: Date.now() }
}

it('reads what a producer wrote, from an offset inside a batch and over several fetches', async () => {
  await createTopic(cluster, { name: 'plain', partitions: 2 })
  const producer = await Producer.open(cluster, { topic: 'plain', batchBytes: 200 })
  const sent = Array.from({ length: 50 }, (_, index) => `${index}`)
  const extras = { headers: [], timestamp: null, partition: 1 }
  for (const value of sent) producer.append(null, Buffer.from(value), extras)
  expect(() => producer.append(null, null, { ...extras, partition: 2 })).toThrow('partition 2 does not exist')
  await producer.flush()
  expect(await values({ topic: 'plain', partition: 1, offset: 3, bytesMax: 1 })).toEqual(sent.slice(3))
  expect(await values({ topic: 'plain', partition: 0, offset: 0 })).toEqual([])
})

it('hides aborted and open transactions from a read_committed reader', async () => {
  await createTopic(cluster, { name: 'txn' })
  const producer = await TransactionalProducer.open(cluster, 'writer')
  const partition = { topic: 'txn', partition: 0, offset: 0 }
  for (const [offset, value] of ['first', 'aborted', 'second'].entries()) {
    await producer.send('txn', 0, [record(value)])
    await producer.sendOffsets('readers', [{ ...partition, offset }])
    await (value === 'aborted' ? producer.abort() : producer.commit())
  }
  await producer.send('txn', 0, [record('open')])
  expect(await values(partition)).toEqual(['first', 'aborted', 'second', 'open'])
  expect(await values({ ...partition, isCommitted: true })).toEqual(['first', 'second'])
  expect(await fetchCommitted(cluster, ['readers'])).toEqual([
    { groupId: 'readers', offsets: [{ ...partition, offset: 2 }] }
  ])
  await TransactionalProducer.open(cluster, 'writer')
  await expect(producer.commit()).rejects.toThrow('PRODUCER_FENCED')
})

it('rejects creating a topic twice and deleting it twice', async () => {
  await createTopic(cluster, { name: 'once' })
  await expect(createTopic(cluster, { name: 'once' })).rejects.toThrow('TOPIC_ALREADY_EXISTS')
  await deleteTopic(cluster, 'once')
  await expect(deleteTopic(cluster, 'once')).rejects.toThrow('UNKNOWN_TOPIC_OR_PARTITION')
})

it('resolves concurrent flush() calls of a producer', async () => {
  await createTopic(cluster, { name: 'flushed' })
  const producer = await Producer.open(cluster, { topic: 'flushed' })
  producer.append(null, Buffer.from('only'))
  await Promise.all([producer.flush(), producer.flush()])
  expect(await values({ topic: 'flushed', partition: 0, offset: 0 })).toEqual(['only'])
})
