// KafkaJS and the CLI read a topic whose records are only in a real store.
import { startBroker, tempDir } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished, test } from 'vitest'
import { mustRun } from '../../../tools/drill/run-cli.ts'
import { testStore } from './test-store.ts'

const BATCHES = 40
const topic = 'orders'
const FIRST_MS = Date.now() - 60_000
const TOPIC_CONFIG = { 'remote.storage.enable': 'true', 'local.retention.bytes': '1', 'segment.bytes': '1500000' }

test('a read_committed consumer, a search by time and a cluster backup cover both tiers', async () => {
  const { url } = await testStore()
  const config = {
    'remote.storage.url': url,
    // Disable backups, because each one retains its local segments until the next.
    'remote.backup.interval.ms': 0,
    'remote.log.manager.task.interval.ms': 100,
    'log.retention.check.interval.ms': 1000,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1
  }
  const broker = await startBroker({ config })
  onTestFinished(() => broker.stop())
  const kafka = new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING })
  const [admin, consumer] = [kafka.admin(), kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 100 })]
  const producer = kafka.producer({ transactionalId: 't', maxInFlightRequests: 1, idempotent: true })
  const clients = [admin, consumer, producer]
  await Promise.all(clients.map(client => client.connect()))
  onTestFinished(async () => void (await Promise.all(clients.map(client => client.disconnect()))))
  const configEntries = Object.entries(TOPIC_CONFIG).map(([name, value]) => ({ name, value }))
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, configEntries }] })

  const committed: string[] = []
  for (let first = 0; first < BATCHES; first += 10) {
    const transaction = await producer.transaction()
    for (let n = first; n < first + 10; n++) {
      const message = { key: `${n}`, value: Buffer.alloc(150_000, n), timestamp: `${FIRST_MS + n}` }
      await transaction.send({ topic, messages: [message] })
      if (first !== 10) committed.push(message.key)
    }
    await (first === 10 ? transaction.abort() : transaction.commit())
  }
  const localStart = () => broker.broker.parts?.partitions.find(topic, 0)?.log.logStartOffset
  await expect.poll(localStart).toBeGreaterThan(30)

  expect(await admin.fetchTopicOffsetsByTimestamp(topic, FIRST_MS + 5)).toEqual([{ partition: 0, offset: '5' }])
  const keys: string[] = []
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void keys.push(String(message.key)) })
  await expect.poll(() => keys).toEqual(committed)

  const directory = tempDir('backup')
  onTestFinished(() => directory.remove())
  const [backup, dataDir] = [`${directory.path}/backup`, `${directory.path}/data`]
  await mustRun(broker.bootstrap, ['backup', '--cluster', backup])
  await mustRun('', ['restore', backup, '--log-dirs', dataDir])
  const restored = await startBroker({ dataDir })
  onTestFinished(() => restored.stop())
  const records = await restored.records(topic)
  expect(records.map(({ key }) => String(key))).toEqual(committed)
})
