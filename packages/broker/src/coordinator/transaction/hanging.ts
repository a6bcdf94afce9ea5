// Finds hanging transactions: those that are open in a partition but unknown to their coordinator.

import type { Clock } from '@streambus/base'
import { acceptsProducer } from '../../replica/mirrored/read-only.ts'
import type { Replica } from '../../replica/replica.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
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
export function* findHangingTransactions(
  partitions: Iterable<Replica>,
  transactions: Iterable<Transaction>
): Generator<HangingTransaction, void> {
  const partitionsByProducer = new Map<number, Partitions>()
  for (const transaction of transactions) {
    if (transaction.state === 'Ongoing' || isEnding(transaction))
      partitionsByProducer.set(transaction.producerId, transaction.partitions)
  }
  for (const replica of partitions) {
    const { topic, index: partition, log } = replica
    for (const entry of log.openTransactions()) {
      const { producerId, epoch: producerEpoch, coordinatorEpoch, txnFirstOffset: firstOffset, lastTimestampMs } = entry
      if (partitionsByProducer.get(producerId)?.get(topic)?.has(partition) === true) continue
      // The coordinator of a mirrored transaction is at the source.
      if (!acceptsProducer(replica, producerId)) continue
      yield { topic, partition, producerId, producerEpoch, coordinatorEpoch, firstOffset, lastTimestampMs }
    }
  }
}

/** The minimum interval between searches. A hanging transaction stays open, so detection is not urgent. */
const SEARCH_INTERVAL_MS = 5_000

/** One coordinator's response about the open transactions of some producers. */
export interface OpenTransactionPartitions {
  /** The __transaction_state partitions whose transactional ids this coordinator knows. */
  readonly shards: readonly number[]
  /** The partitions of the producers' open transactions, as keys from `producerPartitionKey`. */
  readonly places: readonly string[]
}

export interface HangingSearchOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The transactions that are open in this broker's leader partitions, but unknown to its own coordinator. */
  readonly suspects: () => readonly HangingTransaction[]
  /** How many partitions __transaction_state has. */
  readonly shardCount: () => number
  /** Queries all transaction coordinators. Rejects with CoordinatorError if one of them cannot respond. */
  readonly queryCoordinators: (producerIds: readonly number[]) => Promise<readonly OpenTransactionPartitions[]>
  readonly onBug: (error: unknown) => void
}

export function producerPartitionKey(topic: string, partition: number, producerId: number): string {
  return `${topic} ${partition} ${producerId}`
}

/** Queries the coordinators on other brokers about transactions that the local coordinator does not know. */
export class HangingSearch {
  readonly #options: HangingSearchOptions
  #lastSearchMs = Number.NEGATIVE_INFINITY
  /** The keys of the transactions that no coordinator knew in the last search. */
  #hangingKeys: ReadonlySet<string> = new Set()

  constructor(options: HangingSearchOptions) {
    this.#options = options
  }

  /** Returns the result of the last search, and starts a new search if one is due. */
  find(): readonly HangingTransaction[] {
    const { clock, suspects, onBug } = this.#options
    const candidates = suspects()
    if (candidates.length > 0 && clock.monotonicMs() - this.#lastSearchMs >= SEARCH_INTERVAL_MS) {
      this.#lastSearchMs = clock.monotonicMs()
      this.#search(candidates).catch(onBug)
    }
    // Report only transactions that are still open. One that completed during the search was not hanging.
    return candidates.filter(each => this.#hangingKeys.has(transactionKeyOf(each)))
  }

  async #search(candidates: readonly HangingTransaction[]): Promise<void> {
    const { queryCoordinators, shardCount } = this.#options
    try {
      const responses = await queryCoordinators([...new Set(candidates.map(({ producerId }) => producerId))])
      const shards = new Set(responses.flatMap(each => each.shards))
      const knownKeys = new Set(responses.flatMap(({ places }) => places))
      // If a __transaction_state partition has no coordinator (failover), its transactions would wrongly look hanging.
      const hangingTransactions =
        shards.size < shardCount() ? [] : candidates.filter(each => !knownKeys.has(partitionKeyOf(each)))
      this.#hangingKeys = new Set(hangingTransactions.map(transactionKeyOf))
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      this.#hangingKeys = new Set()
    }
  }
}

function partitionKeyOf({ topic, partition, producerId }: HangingTransaction): string {
  return producerPartitionKey(topic, partition, producerId)
}

function transactionKeyOf(transaction: HangingTransaction): string {
  return `${partitionKeyOf(transaction)} ${transaction.firstOffset}`
}
