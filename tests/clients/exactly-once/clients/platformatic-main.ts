// Copies a topic exactly once, doubling each number, until killed. Arguments: bootstrap, from, to, id.
import { once } from 'node:events'
import { Consumer, type Message, type MessagesStream, Producer } from '@platformatic/kafka'

const ABORT_EACH = 7
const TRANSACTION_RECORDS = 500

type Bytes = Message
type Stream = MessagesStream<Buffer, Buffer, Buffer, Buffer>

const [bootstrap = '', from = '', to = '', transactionalId = ''] = process.argv.slice(2)
const base = {
  clientId: 'copier',
  bootstrapBrokers: bootstrap.split(','),
  retries: 20,
  retryDelay: 200,
  timeout: 30_000
}
let transactions = 0
for (;;) await copyTopic()

/** Copies until an error. The new producer ends any open transaction before the offsets are fetched. */
async function copyTopic(): Promise<void> {
  // Without these values, the client sends producer id 0, and the broker treats it as fenced.
  const none = { producerId: -1n, producerEpoch: -1 }
  const producer = new Producer({ ...base, transactionalId, idempotent: true, ...none })
  const consumer = new Consumer({
    ...base,
    groupId: to,
    sessionTimeout: 10_000,
    rebalanceTimeout: 10_000,
    maxWaitTime: 100
  })
  try {
    await (await producer.beginTransaction()).cancel()
    for (;;) await copySome(producer, consumer)
  } catch (error) {
    console.error(`starts anew after ${String(error)}`)
  } finally {
    await Promise.allSettled([consumer.close(true), producer.close(true)])
  }
}

/** Copies until a transaction aborts. A stream cannot seek back, so a new one must start at the group's offsets. */
async function copySome(producer: Producer, consumer: Consumer): Promise<void> {
  const how = { mode: 'committed', fallbackMode: 'earliest', autocommit: false } as const
  const stream = await consumer.consume({ topics: [from], ...how })
  let isCommitted = true
  while (isCommitted) {
    const messages = await readMessages(stream)
    const transaction = await producer.beginTransaction()
    await transaction.addConsumer(consumer)
    await transaction.send({
      messages: messages.map(({ partition, key, value }) => ({
        topic: to,
        partition,
        key,
        value: Buffer.from(String(2 * Number(value)))
      }))
    })
    const latest = new Map(messages.map(message => [message.partition, message]))
    for (const message of latest.values()) await transaction.addOffset(message)
    isCommitted = ++transactions % ABORT_EACH !== 0
    await (isCommitted ? transaction.commit() : transaction.abort())
  }
  await stream.close()
}

/** Returns buffered messages, and waits if there are none. */
async function readMessages(stream: Stream): Promise<Bytes[]> {
  const messages: Bytes[] = []
  while (messages.length < TRANSACTION_RECORDS) {
    const message = stream.read() as Bytes | null
    if (message !== null) messages.push(message)
    else if (messages.length > 0) break
    else await once(stream, 'readable')
  }
  return messages
}
