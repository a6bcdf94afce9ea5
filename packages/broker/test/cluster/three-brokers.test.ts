import { freePort, SpawnedBroker } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'

const TOPIC = 'replicated'
const brokers: SpawnedBroker[] = []
let kafka: Kafka

beforeAll(async () => {
  const seed = `127.0.0.1:${await freePort()}`
  for (const id of [1, 2, 3]) {
    const listener = id === 1 ? seed : `127.0.0.1:${await freePort()}`
    const join = id === 1 ? {} : { 'cluster.join': seed }
    brokers.push(
      await SpawnedBroker.start({ config: { 'node.id': String(id), 'cluster.listener': listener, ...join } })
    )
  }
  kafka = new Kafka({
    brokers: brokers.map(({ bootstrap }) => bootstrap),
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 50, retries: 30 }
  })
}, 300_000)

afterAll(async () => {
  await Promise.all(brokers.map(broker => broker.stop()))
})

test('acknowledged records survive the failure of the leader, which then returns as a follower', async () => {
  const admin = kafka.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1, replicationFactor: 3 }] })
  const readMetadata = async () => {
    const { topics } = await admin.fetchTopicMetadata({ topics: [TOPIC] })
    return topics[0]?.partitions[0]
  }
  const producer = kafka.producer()
  await producer.connect()
  const write = async (from: number) => {
    for (let i = from; i < from + 100; i++) await producer.send({ topic: TOPIC, messages: [{ value: String(i) }] })
  }
  await write(0)
  const before = await readMetadata()
  const leader = brokers[(before?.leader ?? 0) - 1] as SpawnedBroker
  await leader.kill()
  await write(100)
  expect((await readMetadata())?.leader).not.toBe(before?.leader)
  await leader.start()
  await expect.poll(async () => (await readMetadata())?.isr).toHaveLength(3)
  await producer.disconnect()
  await admin.disconnect()
  const values: string[] = []
  const consumer = kafka.consumer({ groupId: 'g' })
  await consumer.connect()
  await consumer.subscribe({ topics: [TOPIC], fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) })
  await expect.poll(() => new Set(values).size).toBe(200)
  await consumer.disconnect()
})

test('a topic that is created while one of three brokers is down gets its third replica when it returns', async () => {
  const admin = kafka.admin()
  await admin.connect()
  const [, , third] = brokers as [SpawnedBroker, SpawnedBroker, SpawnedBroker]
  await third.terminate()
  const topic = 'meanwhile'
  const readMetadata = async () => (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0]?.partitions ?? []
  await admin.createTopics({ topics: [{ topic, numPartitions: 2, replicationFactor: -1 }] })
  await admin.createPartitions({ topicPartitions: [{ topic, count: 4 }] })
  expect((await readMetadata()).map(({ replicas, isr }) => [replicas.length, isr.length])).toEqual(
    Array(4).fill([3, 2])
  )
  await third.start()
  const isWhole = async () => expect((await readMetadata()).map(({ isr }) => isr.length)).toEqual([3, 3, 3, 3])
  await eventually(isWhole, 120_000, 100)
  await admin.disconnect()
})
