// Finds hanging transactions: those that are open in a partition but unknown to their coordinator.
import type { Replica } from '../../replica/replica.ts'
import { isEnding, type Partitions, type Transaction } from './transaction.ts'

/** One that its coordinator does not know, as the partition sees it. */
export interface HangingTransaction {
  readonly topic: string
  readonly partition: number
  readonly producerId: number
  readonly producerEpoch: number
  /** Coordinator epoch of the producer's last marker in the partition; the abort marker must not have a lower one. */
  readonly coordinatorEpoch: number
  /** Readers of committed records stop here. */
  readonly firstOffset: number
  /** Timestamp of its last record. */
  readonly lastTimestampMs: number
}

/** `transactions`: all that are coordinated. A producer has one at a time, and its coordinator knows where. */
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
