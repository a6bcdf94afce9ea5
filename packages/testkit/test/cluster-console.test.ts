import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startCluster, type TestCluster } from '../src/index.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = await startCluster(3, { memory: true, topics: { orders: { partitions: 3 } } })
})
afterAll(() => cluster.stop())

interface Page {
  readonly offline: number
  readonly logs: readonly { readonly isElsewhere: boolean; readonly log: object | null }[]
}

test('the console of each broker shows the records and offsets of all partitions', async () => {
  const kafka = new Kafka({ brokers: cluster.bootstrap.split(','), logLevel: logLevel.NOTHING })
  const admin = kafka.admin()
  await admin.createTopics({ topics: [{ topic: 'single', numPartitions: 1, replicationFactor: 1 }] })
  await admin.disconnect()
  const producer = kafka.producer()
  await producer.connect()
  const messages = [0, 1, 2].map(partition => ({ partition, value: `in ${partition}` }))
  await producer.send({ topic: 'orders', messages })
  await producer.disconnect()

  const pages: Page[] = []
  for (const { adminUrl } of cluster.brokers) {
    const found = async (): Promise<readonly string[]> => {
      const text = await (await fetch(`${adminUrl}/console/api/records?topic=orders`)).text()
      return [...new Set(text.match(/in \d/g))].toSorted()
    }
    expect(await found()).toEqual(messages.map(({ value }) => value))
    pages.push((await (await fetch(`${adminUrl}/console/api/topic?name=single`)).json()) as Page)
  }
  expect(pages.map(({ offline }) => offline)).toEqual([0, 0, 0])
  const logs = pages.flatMap(page => page.logs)
  expect(logs.filter(({ isElsewhere }) => isElsewhere)).toHaveLength(2)
  expect(logs.every(({ log }) => log !== null)).toBe(true)
})
