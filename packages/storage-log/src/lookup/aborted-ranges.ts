// Determines whether a batch belongs to an aborted transaction.
import type { StoredBatch } from '../segment/stored-batch.ts'
import type { AbortedTransaction } from './transaction-index.ts'

/** Aborted transactions by producer. */
export class AbortedRanges {
  /** Each list is sorted by marker offset, and so also by first offset: a producer has one transaction at a time. */
  readonly #byProducer = new Map<number, AbortedTransaction[]>()

  /** Ignores transactions whose marker is at or above `untilOffset`. */
  constructor(transactions: readonly AbortedTransaction[], untilOffset: number) {
    for (const transaction of transactions) {
      if (transaction.lastOffset >= untilOffset) continue
      const mine = this.#byProducer.get(transaction.producerId)
      if (mine === undefined) this.#byProducer.set(transaction.producerId, [transaction])
      else mine.push(transaction)
    }
  }

  has({ producerId, baseOffset }: StoredBatch): boolean {
    const mine = this.#byProducer.get(producerId)
    if (mine === undefined) return false
    let low = 0
    let high = mine.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((mine[middle] as AbortedTransaction).lastOffset < baseOffset) low = middle + 1
      else high = middle
    }
    return (mine[low]?.firstOffset ?? Number.POSITIVE_INFINITY) <= baseOffset
  }
}
