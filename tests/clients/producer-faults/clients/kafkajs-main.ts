// Hosts KafkaJS producers, and runs the operations of ../producer.ts on them.
import readline from 'node:readline'
import { Kafka, logLevel, type Producer, type Transaction } from 'kafkajs'
import type { Operation } from '../producer.ts'

interface Hosted {
  readonly producer: Producer
  transaction: Transaction | null
  /** Each operation waits for the previous one, because KafkaJS reorders concurrent sends when it retries them. */
  last: Promise<unknown>
}

const hosted = new Map<string, Hosted>()
console.log(JSON.stringify({ version: 'KafkaJS' }))
for await (const line of readline.createInterface({ input: process.stdin })) {
  const request = JSON.parse(line) as Operation & { readonly id: number; readonly producer: string }
  if (request.operation === 'open') hosted.set(request.producer, open(request.bootstrap, request.transactionalId))
  const state = hosted.get(request.producer) as Hosted
  state.last = state.last
    .then(() => run(state, request))
    .then(() => null, String)
    .then(answer => console.log(JSON.stringify({ id: request.id, answer })))
}
process.exit(0)

function open(bootstrap: string, transactionalId: string): Hosted {
  const retry = { retries: 3, initialRetryTime: 100, maxRetryTime: 300 }
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING, retry })
  const transactional = transactionalId === '' ? {} : { transactionalId, transactionTimeout: 30_000 }
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, ...transactional })
  return { producer, transaction: null, last: Promise.resolve() }
}

async function run(state: Hosted, request: Operation): Promise<unknown> {
  const { producer, transaction } = state
  switch (request.operation) {
    case 'open':
      return producer.connect()
    case 'begin':
      state.transaction = await producer.transaction()
      return null
    case 'send': {
      const { topic, partition, key, value } = request
      return (transaction ?? producer).send({ topic, messages: [{ partition, key, value }] })
    }
    case 'offset': {
      const topics = [{ topic: request.topic, partitions: [{ partition: 0, offset: String(request.offset) }] }]
      return transaction?.sendOffsets({ consumerGroupId: request.group, topics })
    }
    case 'commit':
      return transaction?.commit()
    case 'abort':
      return transaction?.abort()
    case 'close':
      return producer.disconnect()
  }
}
