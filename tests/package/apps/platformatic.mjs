// The application of the fault examples in docs/TESTING.md, with @platformatic/kafka.
import { Consumer, Producer, stringSerializers } from '@platformatic/kafka'

const options = bootstrap => ({ clientId: 'app', bootstrapBrokers: bootstrap.split(','), retries: 50, retryDelay: 100 })

export async function startProducer(bootstrap, transactionalId) {
  const producer = new Producer({
    ...options(bootstrap),
    serializers: stringSerializers,
    idempotent: true,
    ...(transactionalId && { transactionalId })
  })
  return {
    send: (topic, value) => producer.send({ messages: [{ topic, value }] }),
    async transact(topic, value, beforeCommit) {
      const transaction = await producer.beginTransaction()
      await transaction.send({ messages: [{ topic, value }] })
      await beforeCommit()
      await transaction.commit()
    },
    close: () => producer.close()
  }
}

export async function startConsumer(bootstrap, groupId, topic) {
  const consumer = new Consumer({ ...options(bootstrap), groupId, heartbeatInterval: 100, maxWaitTime: 100 })
  const running = { assignments: 0, close: () => consumer.close(true) }
  consumer.on('consumer:group:join', () => running.assignments++)
  const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
  stream.resume()
  return running
}
