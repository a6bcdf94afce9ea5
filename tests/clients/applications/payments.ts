// A producer that publishes payments. Its bug is a non-idempotent retry: a lost response publishes a payment twice.
import type { Kafka } from 'kafkajs'
import { withRetries } from './startup.ts'

export interface Payments {
  publish(id: string): Promise<void>
  stop(): Promise<void>
}

export async function startPayments(kafka: Kafka, hasBug: boolean): Promise<Payments> {
  const producer = kafka.producer({ idempotent: !hasBug })
  await withRetries(() => producer.connect())
  return {
    async publish(id) {
      await producer.send({ topic: 'payments', messages: [{ key: id, value: id }] })
    },
    stop: () => producer.disconnect()
  }
}
