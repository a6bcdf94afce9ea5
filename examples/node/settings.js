// What the producer and the consumer share: the topic, the connection settings and the shutdown signal.
import { readFileSync } from 'node:fs'
import { Admin } from '@platformatic/kafka'

const { BOOTSTRAP = '127.0.0.1:9092', TOPIC = 'greetings', TLS_CA_FILE, SASL_USERNAME, SASL_PASSWORD } = process.env

export const topic = TOPIC

export const connection = {
  bootstrapBrokers: BOOTSTRAP.split(','),
  // The broker creates the topic on first use. In production, create topics yourself.
  autocreateTopics: true,
  // One retry per second. The default of three retries is too short for a failover.
  retries: 30,
  ...(TLS_CA_FILE && { tls: { ca: readFileSync(TLS_CA_FILE) } }),
  ...(SASL_USERNAME && { sasl: { mechanism: 'SCRAM-SHA-512', username: SASL_USERNAME, password: SASL_PASSWORD } })
}

/** Exits if the address or the credentials are wrong, instead of retrying for a long time. */
export async function checkConnection() {
  const admin = new Admin({ ...connection, clientId: 'node-check', retries: 3 })
  try {
    await admin.metadata({ topics: [] })
    await admin.close()
  } catch (error) {
    console.error(`cannot connect to ${BOOTSTRAP}: ${describe(error)}`)
    if (!TLS_CA_FILE)
      console.error('if the broker runs with --secure, set TLS_CA_FILE, SASL_USERNAME and SASL_PASSWORD')
    process.exit(1)
  }
}

/** The client nests its errors, and the innermost one names the cause. */
export function describe(error) {
  const inner = error.errors?.at(-1) ?? error.cause
  return inner ? describe(inner) : error.message
}

const shutdown = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => shutdown.abort())

/** Aborted by Ctrl-C or SIGTERM. */
export const stopping = shutdown.signal
