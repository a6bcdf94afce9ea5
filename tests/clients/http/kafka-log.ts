// Reads topics with KafkaJS, as evidence that does not pass through the gateway.
import type { TestSetup } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { until } from '../../../tools/wait.ts'
import type { StoredRecord } from './gateway-client.ts'

export const GROUP = 'log-reader'

/** Resolves with all records by topic. The topics must have no gaps in their offsets. */
export async function readLogs(setup: TestSetup, topics: readonly string[]): Promise<Map<string, StoredRecord[]>> {
  const kafka = new Kafka({ ...setup.clients.kafkajs, logLevel: logLevel.NOTHING, connectionTimeout: 10_000 })
  const admin = kafka.admin()
  const consumer = kafka.consumer({ groupId: GROUP, maxWaitTimeInMs: 100 })
  const logs = new Map(topics.map(topic => [topic, [] as StoredRecord[]]))
  try {
    await Promise.all([admin.connect(), consumer.connect()])
    let remaining = 0
    for (const topic of topics) for (const { high } of await admin.fetchTopicOffsets(topic)) remaining += Number(high)
    await consumer.subscribe({ topics: [...topics], fromBeginning: true })
    await consumer.run({
      async eachMessage({ topic, partition, message }) {
        const [key = null, value = null] = [message.key?.toString(), message.value?.toString()]
        logs.get(topic)?.push({ partition, offset: Number(message.offset), key, value })
        remaining--
      }
    })
    await until(() => remaining <= 0, 'KafkaJS has read the topics')
    return logs
  } finally {
    await Promise.all([admin.disconnect(), consumer.disconnect()])
  }
}
