// A consumer that adds up sales in memory, and stores each partition's total and offset in one database write. Its bug
// is state kept across a rebalance: the unsaved sum survives, and the redelivered sales are added to it again.
import type { Consumer } from 'kafkajs'
import { consume } from './startup.ts'

export interface Subtotal {
  readonly sum: number
  readonly nextOffset: number
}

const SALES_PER_WRITE = 10

export async function runRevenue(
  consumer: Consumer,
  database: Map<number, Subtotal>,
  hasBug: boolean,
  signal: AbortSignal
): Promise<void> {
  const unsaved = new Map<number, Subtotal>()
  await consume(consumer, 'sales', signal, {
    autoCommit: false,
    async eachMessage({ topic, partition, message }) {
      const saved = database.get(partition) ?? { sum: 0, nextOffset: 0 }
      const kept = unsaved.get(partition) ?? saved
      // Another member may have advanced the partition since.
      let current = kept.nextOffset > saved.nextOffset ? kept : saved
      const nextOffset = Number(message.offset) + 1
      // Clearing `unsaved` on GROUP_JOIN would not correct the bug: KafkaJS can rejoin in the middle of a batch.
      if (nextOffset > (hasBug ? saved : current).nextOffset) {
        current = { sum: current.sum + Number(message.value), nextOffset }
      }
      unsaved.set(partition, current)
      if (nextOffset % SALES_PER_WRITE !== 0) return
      database.set(partition, current)
      await consumer.commitOffsets([{ topic, partition, offset: String(nextOffset) }])
    }
  })
}
