// Begins a transaction for tests that need an open one.
import { nodeClock } from '@streambus/base/node'
import { createClient, TransactionalProducer } from '@streambus/client'

export interface TransactionOptions {
  readonly transactionalId: string
  readonly topic: string
  /** Each of these partitions receives one record. */
  readonly partitions: readonly number[]
  /** The transaction timeout. Default: 10 min. */
  readonly timeoutMs?: number
}

export interface BegunTransaction {
  readonly producerId: number
  readonly producerEpoch: number
  /** Writes one more record to each partition. Resolves when they are written; rejects after `end`. */
  write(): Promise<void>
  /** Commits or aborts the transaction. */
  end(isCommit: boolean): Promise<void>
}

/** Resolves when the first records are written. Fences the previous producer of the transactional id. */
export async function beginTransaction(bootstrap: string, options: TransactionOptions): Promise<BegunTransaction> {
  const { transactionalId, topic, partitions, timeoutMs = 600_000 } = options
  const cluster = createClient({ bootstrap, clientId: 'streambus-testkit' })
  // No socket stays open between steps, so a transaction that is never ended does not keep the process alive.
  const disconnectAfter = async <T>(run: Promise<T>): Promise<T> => {
    try {
      return await run
    } finally {
      await cluster.destroy()
    }
  }
  const producer = await disconnectAfter(TransactionalProducer.open(cluster, transactionalId, timeoutMs))
  const writeAll = async (method: 'send' | 'produce'): Promise<void> => {
    const record = { key: null, value: Buffer.from('open'), headers: [], timestamp: nodeClock.wallMs() }
    for (const partition of partitions) await disconnectAfter(producer[method](topic, partition, [record]))
  }
  await writeAll('send')
  const write = (): Promise<void> => writeAll('produce')
  return { ...producer.id, write, end: isCommit => disconnectAfter(isCommit ? producer.commit() : producer.abort()) }
}
