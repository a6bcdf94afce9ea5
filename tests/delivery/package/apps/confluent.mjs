// The application of the fault examples in docs/TESTING.md, with @confluentinc/kafka-javascript.
import confluent from '@confluentinc/kafka-javascript'

const { Kafka, logLevel, ErrorCodes } = confluent.KafkaJS
const kafka = bootstrap => new Kafka({ kafkaJS: { brokers: bootstrap.split(','), logLevel: logLevel.NOTHING } })

export async function startProducer(bootstrap, transactionalId) {
  const retry = { retries: 10, initialRetryTime: 50 }
  const producer = kafka(bootstrap).producer({
    kafkaJS: { idempotent: true, retry, ...(transactionalId && { transactionalId }) }
  })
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

/** Uses the KIP-848 protocol, which the other two applications do not. */
export async function startConsumer(bootstrap, groupId, topic) {
  const running = { assignments: 0, close: () => consumer.disconnect() }
  const consumer = kafka(bootstrap).consumer({
    'group.id': groupId,
    'group.protocol': 'consumer',
    'auto.offset.reset': 'earliest',
    'auto.commit.interval.ms': 100,
    rebalance_cb({ code }, partitions) {
      if (code === ErrorCodes.ERR__ASSIGN_PARTITIONS && partitions.length > 0) running.assignments++
    }
  })
  await consumer.connect()
  await consumer.subscribe({ topic })
  await consumer.run({ eachMessage: async () => {} })
  return running
}
