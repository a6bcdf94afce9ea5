// A member of a consumer group: bills each order, and adds a job that sends its receipt.
import { addAbortSignal } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer, stringDeserializers } from '@platformatic/kafka'
import { Queue } from 'streambus/queue'
import { BILLING_GROUP, clientOptions, ORDERS_TOPIC, queueOptions, RECEIPTS_QUEUE } from './settings.js'

export async function billOrders(signal) {
  const receipts = new Queue(RECEIPTS_QUEUE, queueOptions('billing'))
  const consumer = new Consumer({
    ...clientOptions('billing'),
    groupId: BILLING_GROUP,
    groupProtocol: 'consumer', // a rebalance pauses only the partitions that move
    deserializers: stringDeserializers,
    maxWaitTime: 500,
    retries: 8 // this client may keep fetching from a former leader; a new stream finds the current one
  })
  try {
    while (!signal.aborted) await readOrders(consumer, receipts, signal).catch(retryAfterClientError)
  } finally {
    await consumer.close(true) // leaves the group, so that the other members can take over
    await receipts.close()
  }
}

async function readOrders(consumer, receipts, signal) {
  const records = await consumer.consume({
    topics: [ORDERS_TOPIC],
    mode: 'committed', // resume at the group's committed offsets
    fallbackMode: 'earliest', // a new group starts with the oldest record
    autocommit: false
  })
  // A shutdown ends this loop with an AbortError, after the current record.
  for await (const { value, partition, offset, commit } of addAbortSignal(signal, records)) {
    const order = JSON.parse(value)
    console.log(`billing: charged ${order.customer} $${order.price} (partition ${partition}, offset ${offset})`)
    await receipts.add(order)
    // Commit after the work: a crash then repeats an order, but never skips one.
    await commit()
  }
}

/** A failover can end the stream with an error of the Kafka client. The consumer then stays in its group. */
async function retryAfterClientError(error) {
  if (!error.code?.startsWith('PLT_KFK_')) throw error
  console.error(`billing: retrying: ${error.message}`)
  await sleep(1000)
}
