// Copies a topic exactly once, doubling each number, until killed. Arguments: bootstrap, from, to, id.
import { setTimeout as sleep } from 'node:timers/promises'
import { type EachBatchPayload, Kafka, type KafkaMessage, logLevel, type Producer } from 'kafkajs'

const ABORT_EACH = 7
const TRANSACTION_RECORDS = 500
const FROM_BEGINNING = '-2'

const [bootstrap = '', from = '', to = '', transactionalId = ''] = process.argv.slice(2)
const kafka = new Kafka({
  brokers: bootstrap.split(','),
  logLevel: logLevel.NOTHING,
  retry: { retries: 20, initialRetryTime: 100, maxRetryTime: 1_000 }
})
const admin = kafka.admin()
await admin.connect()
let producer = await openProducer()
let transactions = 0
for (;;) await consume()

/**
 * KafkaJS reads a group's offsets without waiting for a commit in progress, so the previous producer's transaction must
 * end first. `transaction()` waits for that, and `connect()` does not.
 */
async function openProducer(): Promise<Producer> {
  for (; ; await sleep(100)) {
    const opened = kafka.producer({
      transactionalId,
      idempotent: true,
      maxInFlightRequests: 1,
      transactionTimeout: 60_000
    })
    try {
      await opened.connect()
      await (await opened.transaction()).abort()
      return opened
    } catch (error) {
      console.error(`no producer yet: ${String(error)}`)
      await opened.disconnect().catch(() => undefined)
    }
  }
}

/** Until the consumer gives up. */
async function consume(): Promise<void> {
  const consumer = kafka.consumer({ groupId: to, sessionTimeout: 10_000 })
  const crashed = new Promise<void>(resolve => {
    consumer.on('consumer.crash', ({ payload }) => {
      console.error(`crash: ${payload.error.message}`)
      if (!payload.restart) resolve()
    })
  })
  await consumer.connect()
  await consumer.subscribe({ topic: from, fromBeginning: true })
  const eachBatch = async ({ batch, resolveOffset, heartbeat, isRunning }: EachBatchPayload): Promise<void> => {
    const { partition, messages } = batch
    for (let at = 0; at < messages.length && isRunning(); at += TRANSACTION_RECORDS) {
      const some = messages.slice(at, at + TRANSACTION_RECORDS)
      if (!(await copy(partition, some)))
        return consumer.seek({ topic: from, partition, offset: await offsetOf(partition) })
      resolveOffset((some.at(-1) as KafkaMessage).offset)
      await heartbeat()
    }
  }
  await consumer.run({ autoCommit: false, eachBatchAutoResolve: false, eachBatch })
  await crashed
  await consumer.disconnect()
}

/** Returns false to resume from the group's offset. After an error, only a new producer settles the last commit. */
async function copy(partition: number, messages: readonly KafkaMessage[]): Promise<boolean> {
  try {
    const transaction = await producer.transaction()
    const doubled = messages.map(({ key, value }) => ({ key, value: String(2 * Number(value)), partition }))
    await transaction.send({ topic: to, messages: doubled })
    const offset = String(Number(messages.at(-1)?.offset) + 1)
    await transaction.sendOffsets({
      consumerGroupId: to,
      topics: [{ topic: from, partitions: [{ partition, offset }] }]
    })
    if (++transactions % ABORT_EACH !== 0) {
      await transaction.commit()
      return true
    }
    await transaction.abort()
  } catch (error) {
    console.error(`a new producer after ${String(error)}`)
    await producer.disconnect().catch(() => undefined)
    producer = await openProducer()
  }
  return false
}

async function offsetOf(partition: number): Promise<string> {
  const [topic] = await admin.fetchOffsets({ groupId: to, topics: [from] })
  const offset = topic?.partitions.find(each => each.partition === partition)?.offset ?? '-1'
  return offset === '-1' ? FROM_BEGINNING : offset
}
