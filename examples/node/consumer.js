// Prints greetings as a member of a consumer group, until Ctrl-C or SIGTERM.
import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer, FetchIsolationLevels, stringDeserializers } from '@platformatic/kafka'
import { checkConnection, connection, describe, stopping, topic } from './settings.js'

const groupId = process.env.GROUP_ID ?? 'greetings-node'

/** Your work goes here. After a crash it may get a record again, so make it safe to repeat. */
async function handle({ partition, offset, key, value }) {
  console.log(`received partition=${partition} offset=${offset} key=${key} value=${value}`)
}

await checkConnection()
const consumer = new Consumer({
  ...connection,
  clientId: 'node-consumer',
  groupId,
  deserializers: stringDeserializers,
  // Automatic commits include records that are fetched but not yet processed, which a crash would lose.
  autocommit: false,
  // Skips the records of aborted transactions.
  isolationLevel: FetchIsolationLevels.READ_COMMITTED,
  // Shutdown waits for the current fetch request, so keep it short.
  maxWaitTime: 500
})

async function consume() {
  // Resumes at the group's committed offsets. A new group starts at the oldest record.
  const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
  if (stopping.aborted) return
  // Ends the loop below if it is waiting for a record.
  const close = () => void stream.close()
  stopping.addEventListener('abort', close)
  stream.once('close', () => stopping.removeEventListener('abort', close))
  for await (const message of stream) {
    await handle(message)
    await message.commit()
    if (stopping.aborted) break
  }
}

console.error(`reading ${topic} in group ${groupId}; press Ctrl-C to stop`)
try {
  while (!stopping.aborted) {
    await consume().catch(async error => {
      // A failover or a rebalance can end the stream with one of the client's errors. Any other error is fatal.
      if (!String(error.code).startsWith('PLT_KFK_')) throw error
      console.error(`retrying after an error: ${describe(error)}`)
      await sleep(1000)
    })
  }
} finally {
  // Leaves the group, so that other members take over the partitions without waiting for a timeout.
  await consumer.close(true)
}
