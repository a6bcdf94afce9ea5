// Runs KafkaJS and @platformatic/kafka against a SASL_SSL listener.
import { readFileSync } from 'node:fs'
import { Consumer, MessagesStreamModes, Producer, stringDeserializers, stringSerializers } from '@platformatic/kafka'
import { Kafka, logLevel, type SASLOptions } from 'kafkajs'
import type { Login, SecureRoundTrip } from './entrance.ts'

export const withKafkaJs: SecureRoundTrip = async ({ bootstrap, ca, login, topic, value }) => {
  const ssl = { ca: readFileSync(ca, 'utf8') }
  const kafka = new Kafka({ brokers: [bootstrap], ssl, sasl: forKafkaJs(login), logLevel: logLevel.NOTHING })
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic, messages: [{ value }] })
  await producer.disconnect()
  const consumer = kafka.consumer({ groupId: `${topic}-kafkajs` })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  const found = await new Promise<string>(resolve => {
    void consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) })
  })
  await consumer.disconnect()
  return [found]
}

function forKafkaJs(login: Login): SASLOptions {
  if (login.mechanism === 'OAUTHBEARER') {
    return { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: login.token }) }
  }
  const { username, password } = login
  const mechanisms = { PLAIN: 'plain', 'SCRAM-SHA-256': 'scram-sha-256', 'SCRAM-SHA-512': 'scram-sha-512' } as const
  return { mechanism: mechanisms[login.mechanism], username, password }
}

export const withPlatformatic: SecureRoundTrip = async ({ bootstrap, ca, login, topic, value }) => {
  const options = {
    clientId: 'compat',
    bootstrapBrokers: [bootstrap],
    autocreateTopics: true,
    tls: { ca: readFileSync(ca, 'utf8') },
    sasl: login
  }
  const producer = new Producer({ ...options, serializers: stringSerializers })
  await producer.send({ messages: [{ topic, value }] })
  await producer.close()
  const consumer = new Consumer({ ...options, groupId: `${topic}-platformatic`, deserializers: stringDeserializers })
  const stream = await consumer.consume({ topics: [topic], mode: MessagesStreamModes.EARLIEST })
  const found: string[] = []
  for await (const message of stream) {
    found.push(message.value)
    break
  }
  await consumer.close(true)
  return found
}
