// Writes the same records, transactions and group offsets to a cluster, for the tools to report on.
import { beginTransaction } from '@streambus/testkit'
import kafkajs from 'kafkajs'
import type { Cluster } from './clusters.ts'

/** The same for both clusters, and within the retention. */
export const FIRST_TIMESTAMP = Date.now() - 3_600_000

/** Returns a function that stops the member of the group `live`. */
export async function runWorkload({ bootstrap }: Cluster): Promise<() => Promise<void>> {
  const kafka = new kafkajs.Kafka({ brokers: [bootstrap], clientId: 'workload', logLevel: kafkajs.logLevel.NOTHING })
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner })
  await producer.connect()
  for (const topic of ['rf1', 'rf2', 'rf3']) {
    const messages = Array.from({ length: 20 }, (_, i) => {
      return { partition: i % 2, value: `value ${i}`, timestamp: String(FIRST_TIMESTAMP + i * 1000) }
    })
    await producer.send({ topic, messages })
  }
  for (let i = 0; i < 12; i++) await producer.send({ topic: 'large', messages: [{ value: Buffer.alloc(900_000) }] })
  await producer.disconnect()
  await writeCompacted(kafka)
  for (const isCommit of [true, false, null]) {
    const options = { transactionalId: `txn-${isCommit ?? 'open'}`, topic: 'txn', partitions: [0] }
    const transaction = await beginTransaction(bootstrap, options)
    if (isCommit !== null) await transaction.end(isCommit)
  }
  const consumer = kafka.consumer({ groupId: 'live' })
  await consumer.subscribe({ topic: 'rf2' })
  await consumer.run({ eachMessage: async () => {} })
  return () => consumer.disconnect()
}

/** Several segments of committed and aborted transactions, with repeated keys and tombstones. */
async function writeCompacted(kafka: kafkajs.Kafka): Promise<void> {
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner
  const producer = kafka.producer({ transactionalId: 'txn-compacted', createPartitioner, retry: { retries: 20 } })
  await producer.connect()
  for (let round = 0; round < 12; round++) {
    const messages = Array.from({ length: 10 }, (_, i) => {
      return { key: `key ${(round * 7 + i) % 25}`, value: i === 9 ? null : Buffer.alloc(40_000, round) }
    })
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'compacted', messages })
    await (round % 3 === 1 ? transaction.abort() : transaction.commit())
  }
  await producer.disconnect()
}
