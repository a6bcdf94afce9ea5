// The names and connection settings that all parts of the shop share.
export const ORDERS_TOPIC = 'shop-orders'
export const BILLING_GROUP = 'shop-billing'
export const RECEIPTS_QUEUE = 'shop-receipts'

/** The brokers of `npm run cluster`; `npm start` runs only the first. A client needs any one of them to be up. */
export const bootstrap = (process.env.BOOTSTRAP ?? '127.0.0.1:9092,127.0.0.1:9192,127.0.0.1:9292').split(',')

/** Options for a Kafka client. It retries for 10 seconds, which is longer than a failover takes. */
export function clientOptions(part) {
  return { clientId: `shop-${part}`, bootstrapBrokers: bootstrap, retries: 40, retryDelay: 250 }
}

/** Options for a queue. It reconnects by itself, and reports to `onError` meanwhile. */
export function queueOptions(part) {
  return { clientId: `shop-${part}-jobs`, bootstrap, onError: error => console.error(`${part}: ${error.message}`) }
}
