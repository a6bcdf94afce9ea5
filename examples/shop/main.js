// Runs the shop, or one part of it, until Ctrl-C: npm run example [orders | billing | receipts]
import { setTimeout as sleep } from 'node:timers/promises'
import { billOrders } from './billing.js'
import { produceOrders } from './orders.js'
import { sendReceipts } from './receipts.js'
import { bootstrap } from './settings.js'
import { createTopic } from './topic.js'

const PARTS = { orders: produceOrders, billing: billOrders, receipts: sendReceipts }

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PARTS)
if (!names.every(name => Object.hasOwn(PARTS, name))) {
  console.error(`Usage: npm run example [${Object.keys(PARTS).join(' | ')}]`)
  process.exit(2)
}

try {
  await createTopic()
} catch (error) {
  if (!error.findBy?.('code', 'PLT_KFK_NETWORK')) throw error
  console.error(`No broker is running at ${bootstrap[0]}. Run "npm start" in another terminal, then try again.`)
  process.exit(1)
}

const shutdown = new AbortController()
// Not `once`: npm forwards Ctrl-C, so the signal can arrive twice.
process.on('SIGINT', () => shutdown.abort())
process.on('SIGTERM', () => shutdown.abort())
await Promise.all(names.map(name => keepRunning(name, shutdown.signal)))
console.log('The shop has stopped.')

/** Restarts a part after an error, as a service manager would. */
async function keepRunning(name, signal) {
  while (!signal.aborted) {
    try {
      await PARTS[name](signal)
    } catch (error) {
      if (error.name === 'AbortError') return
      console.error(`${name}: failed, restarting: ${error.message}`)
      await sleep(2000)
    }
  }
}
