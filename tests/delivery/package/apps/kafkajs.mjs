// The application of the fault examples in docs/TESTING.md, with KafkaJS.
import { Kafka, logLevel } from 'kafkajs'

const kafka = bootstrap => new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING })

export async function startProducer(bootstrap, transactionalId) {
  const retry = { retries: 10, initialRetryTime: 50 }
  const producer = kafka(bootstrap).producer({ idempotent: true, transactionalId, retry })
  await producer.connect()
  return {
    send: (topic, value) => producer.send({ topic, messages: [{ value }] }),
    async transact(topic, value, beforeCommit) {
      const transaction = await producer.transaction()
      await transaction.send({ topic, messages: [{ value }] })
      await beforeCommit()
      await transaction.commit()
    },
    close: () => producer.disconnect()
  }
}

export async function startConsumer(bootstrap, groupId, topic) {
  const consumer = kafka(bootstrap).consumer({ groupId, heartbeatInterval: 100, maxWaitTimeInMs: 100 })
  const running = { assignments: 0, close: () => consumer.disconnect() }
  consumer.on(consumer.events.GROUP_JOIN, () => running.assignments++)
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage: async () => {} })
  return running
}
