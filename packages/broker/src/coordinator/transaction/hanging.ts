// Finds hanging transactions: those that are open in a partition but unknown to their coordinator.
import type { Replica } from '../../replica/replica.ts'
import { isEnding, type Partitions, type Transaction } from './transaction.ts'
import type { Clock } from '@streambus/base'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'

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

/** The minimum interval between searches. A hanging transaction stays open, so detection is not urgent. */
const LOOK_MS = 5_000

/** One coordinator's response about the open transactions of some producers. */
export interface KnownPlaces {
  /** The __transaction_state partitions whose transactional ids this coordinator knows. */
  readonly shards: readonly number[]
  /** The partitions of the producers' open transactions, as keys from `placeOf`. */
  readonly places: readonly string[]
}

export interface HangingSearchOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The transactions that are open in this broker's leader partitions, but unknown to its own coordinator. */
  readonly suspects: () => readonly HangingTransaction[]
  /** How many partitions __transaction_state has. */
  readonly shardCount: () => number
  /** Queries all transaction coordinators. Rejects with CoordinatorError if one of them cannot respond. */
  readonly ask: (producerIds: readonly number[]) => Promise<readonly KnownPlaces[]>
  readonly bug: (error: unknown) => void
}

export function placeOf(topic: string, partition: number, producerId: number): string {
  return `${topic} ${partition} ${producerId}`
}

/** Queries the coordinators on other brokers about transactions that the local coordinator does not know. */
export class HangingSearch {
  readonly #options: HangingSearchOptions
  #lookedMs = Number.NEGATIVE_INFINITY
  /** The keys of the transactions that no coordinator knew in the last search. */
  #unknown: ReadonlySet<string> = new Set()

  constructor(options: HangingSearchOptions) {
    this.#options = options
  }

  /** Returns the result of the last search, and starts a new search if one is due. */
  find(): readonly HangingTransaction[] {
    const { clock, suspects, bug } = this.#options
    const found = suspects()
    if (found.length > 0 && clock.monotonicMs() - this.#lookedMs >= LOOK_MS) {
      this.#lookedMs = clock.monotonicMs()
      this.#look(found).catch(bug)
    }
    // This excludes transactions that were merely completing during the search.
    return found.filter(each => this.#unknown.has(nameOf(each)))
  }

  async #look(found: readonly HangingTransaction[]): Promise<void> {
    const { ask, shardCount } = this.#options
    try {
      const answers = await ask([...new Set(found.map(({ producerId }) => producerId))])
      const shards = new Set(answers.flatMap(each => each.shards))
      const known = new Set(answers.flatMap(({ places }) => places))
      // During a coordinator failover, no broker reports that shard's transactions.
      const unknown = shards.size < shardCount() ? [] : found.filter(each => !known.has(whereOf(each)))
      this.#unknown = new Set(unknown.map(nameOf))
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      this.#unknown = new Set()
    }
  }
}

function whereOf({ topic, partition, producerId }: HangingTransaction): string {
  return placeOf(topic, partition, producerId)
}

function nameOf(transaction: HangingTransaction): string {
  return `${whereOf(transaction)} ${transaction.firstOffset}`
}
