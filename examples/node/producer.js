// Sends COUNT greetings, ten per second, and prints where the broker has stored each one.
import { setTimeout as sleep } from 'node:timers/promises'
import { compatibilityPartitioner, ProduceAcks, Producer, stringSerializers } from '@platformatic/kafka'
import { checkConnection, connection, describe, stopping, topic } from './settings.js'

const KEYS = ['ada', 'alan', 'barbara', 'edsger', 'grace']
const count = Number(process.env.COUNT ?? 10)

await checkConnection()
const producer = new Producer({
  ...connection,
  clientId: 'node-producer',
  serializers: stringSerializers,
  // A record counts as sent only when every in-sync replica has it.
  acks: ProduceAcks.ALL,
  // The broker recognizes a retry, and does not store the record twice.
  idempotent: true,
  // Hashes keys as the Java client does, so that a key has the same partition in every language.
  partitioner: compatibilityPartitioner
})

try {
  for (let number = 1; number <= count && !stopping.aborted; number++) {
    const key = KEYS[number % KEYS.length]
    const value = `hello ${number} from node`
    // Resolves with the broker's acknowledgement, so nothing is left to flush at shutdown.
    // For more throughput, pass many messages to one call.
    const { offsets } = await producer.send({ messages: [{ topic, key, value }] })
    console.log(`sent partition=${offsets[0].partition} offset=${offsets[0].offset} key=${key} value=${value}`)
    await sleep(100)
  }
} catch (error) {
  console.error(`delivery failed: ${describe(error)}`)
  process.exitCode = 1
} finally {
  await producer.close()
}
