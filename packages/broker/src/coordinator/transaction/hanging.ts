// Finds hanging transactions: those that are open in a partition but unknown to their coordinator.
import type { Replica } from '../../replica/replica.ts'
import { isEnding, type Partitions, type Transaction } from './transaction.ts'

/** A partition's view of an open transaction that its coordinator does not know. */
export interface HangingTransaction {
  readonly topic: string
  readonly partition: number
  readonly producerId: number
  readonly producerEpoch: number
  /** Coordinator epoch of the producer's last marker in the partition; the abort marker must not have a lower one. */
  readonly coordinatorEpoch: number
  /** The transaction's first offset, at which read_committed consumers are blocked. */
  readonly firstOffset: number
  /** The timestamp of the transaction's last record. */
  readonly lastTimestampMs: number
}

/** Yields the open transactions in `partitions` that are missing from the coordinator's `transactions`. */
export function* hangingIn(
  partitions: Iterable<Pick<Replica, 'topic' | 'index' | 'log'>>,
  transactions: Iterable<Transaction>
): Generator<HangingTransaction, void> {
  const expected = new Map<number, Partitions>()
  for (const transaction of transactions) {
    if (transaction.state === 'Ongoing' || isEnding(transaction))
      expected.set(transaction.producerId, transaction.partitions)
  }
  for (const { topic, index: partition, log } of partitions) {
    for (const {
      producerId,
      epoch: producerEpoch,
      coordinatorEpoch,
      txnFirstOffset: firstOffset,
      lastTimestampMs
    } of log.openTransactions()) {
      if (expected.get(producerId)?.get(topic)?.has(partition) === true) continue
      yield { topic, partition, producerId, producerEpoch, coordinatorEpoch, firstOffset, lastTimestampMs }
    }
  }
}
