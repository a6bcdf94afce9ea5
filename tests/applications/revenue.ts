// A consumer that adds up sales in memory, and stores each partition's total and offset in one database write. Its bug
// is state kept across a rebalance: the unsaved sum survives, and the redelivered sales are added to it again.
import type { Consumer } from 'kafkajs'
import { consume } from './startup.ts'

export interface Subtotal {
  readonly sum: number
  readonly nextOffset: number
}

const SALES_PER_WRITE = 10

export async function runRevenue(consumer: Consumer, database: Map<number, Subtotal>, hasBug: boolean): Promise<void> {
  const unsaved = new Map<number, number>()
  if (!hasBug) consumer.on(consumer.events.GROUP_JOIN, () => unsaved.clear())
  await consume(consumer, 'sales', {
    autoCommit: false,
    async eachMessage({ topic, partition, message }) {
      const saved = database.get(partition) ?? { sum: 0, nextOffset: 0 }
      const nextOffset = Number(message.offset) + 1
      if (nextOffset > saved.nextOffset) unsaved.set(partition, (unsaved.get(partition) ?? 0) + Number(message.value))
      if (nextOffset % SALES_PER_WRITE !== 0) return
      if (nextOffset > saved.nextOffset) {
        database.set(partition, { sum: saved.sum + (unsaved.get(partition) ?? 0), nextOffset })
        unsaved.delete(partition)
      }
      await consumer.commitOffsets([{ topic, partition, offset: String(nextOffset) }])
    }
  })
}
