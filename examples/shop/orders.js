// A producer: writes one order per second to the topic.
import { setTimeout as sleep } from 'node:timers/promises'
import { ProduceAcks, Producer, stringSerializers } from '@platformatic/kafka'
import { clientOptions, ORDERS_TOPIC } from './settings.js'

const CUSTOMERS = ['ada', 'ben', 'cleo', 'dev', 'eva', 'finn']
const PRODUCTS = [
  { item: 'book', price: 12 },
  { item: 'lamp', price: 30 },
  { item: 'mug', price: 8 },
  { item: 'plant', price: 15 },
  { item: 'scarf', price: 22 }
]

export async function produceOrders(signal) {
  const producer = new Producer({
    ...clientOptions('orders'),
    serializers: stringSerializers,
    acks: ProduceAcks.ALL, // wait until every in-sync replica has the record
    idempotent: true // a retry does not store the record twice
  })
  try {
    for (let count = 0; !signal.aborted; count++) {
      const customer = CUSTOMERS[count % CUSTOMERS.length]
      const order = { customer, ...PRODUCTS[count % PRODUCTS.length] }
      // The key selects the partition, so the orders of one customer stay in sequence.
      const record = { topic: ORDERS_TOPIC, key: customer, value: JSON.stringify(order) }
      const { offsets } = await producer.send({ messages: [record] })
      const [{ partition, offset }] = offsets
      console.log(`orders: ${customer} ordered a ${order.item} (partition ${partition}, offset ${offset})`)
      await sleep(1000)
    }
  } finally {
    await producer.close()
  }
}
