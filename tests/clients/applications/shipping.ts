// A consumer that ships each order at least once. Its bug is to commit a batch before processing it: when a rebalance
// interrupts the batch, the remaining orders are never shipped.
import type { Consumer } from 'kafkajs'
import { consume } from './startup.ts'

export async function runShipping(
  consumer: Consumer,
  ship: (order: string) => Promise<void>,
  hasBug: boolean,
  signal: AbortSignal
): Promise<void> {
  await consume(consumer, 'orders', signal, {
    autoCommit: false,
    async eachBatch({ batch, heartbeat }) {
      const { topic, partition } = batch
      const commit = (): Promise<void> =>
        consumer.commitOffsets([{ topic, partition, offset: String(Number(batch.lastOffset()) + 1) }])
      if (hasBug) await commit()
      for (const { value } of batch.messages) {
        await ship(String(value))
        await heartbeat()
      }
      if (!hasBug) await commit()
    }
  })
}
