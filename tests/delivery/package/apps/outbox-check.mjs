// Checks the outbox of docs/QUEUE-RECIPES.md: each committed order gets one job, although the relay fails once.
import assert from 'node:assert/strict'
import { Queue } from 'streambus/queue'
import { startBroker } from 'streambus/testkit'
import { placeOrder, relay } from './outbox.mjs'

const broker = await startBroker({ memory: true })
const queue = new Queue('orders', { ...broker.clients.queue, partitions: 1 })
placeOrder(1, 'Emma')
assert.throws(() => placeOrder(2, null), /NOT NULL/)
const crashing = { add: (...args) => queue.add(...args).then(() => Promise.reject(new Error('crashed'))) }
await assert.rejects(relay(crashing), /crashed/)
placeOrder(3, 'Ulysses')
await relay(queue)
await relay({ add: () => assert.fail('the outbox is not empty') })
const orderIds = (await broker.records('orders')).map(({ value }) => value.orderId)
assert.deepEqual(orderIds, [1, 3])
await queue.close()
await broker.stop()
