// Finds transactions that hang in partitions led here when other brokers coordinate some of the transactional ids.
import type { Clock } from '@streambus/base'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { HangingTransaction } from './hanging.ts'

/** A transaction hangs for ever, and brokers have other things to do. */
const LOOK_MS = 5_000

/** What the coordinator of one broker knows of producers. */
export interface KnownPlaces {
  /** The __transaction_state partitions whose transactional ids this coordinator knows. */
  readonly shards: readonly number[]
  /** Where the producers have transactions open; see `placeOf`. */
  readonly places: readonly string[]
}

export interface HangingSearchOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** Open in a partition that is led here, and unknown to the coordinator of this broker. */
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

export class HangingSearch {
  readonly #options: HangingSearchOptions
  #lookedMs = Number.NEGATIVE_INFINITY
  /** By place and first offset: nobody knew them at the latest look. */
  #unknown: ReadonlySet<string> = new Set()

  constructor(options: HangingSearchOptions) {
    this.#options = options
  }

  /** As of the latest look, which this begins when it is time for one. */
  find(): readonly HangingTransaction[] {
    const { clock, suspects, bug } = this.#options
    const found = suspects()
    if (found.length > 0 && clock.monotonicMs() - this.#lookedMs >= LOOK_MS) {
      this.#lookedMs = clock.monotonicMs()
      this.#look(found).catch(bug)
    }
    // One that was just ending has ended by now.
    return found.filter(each => this.#unknown.has(nameOf(each)))
  }

  async #look(found: readonly HangingTransaction[]): Promise<void> {
    const { ask, shardCount } = this.#options
    try {
      const answers = await ask([...new Set(found.map(({ producerId }) => producerId))])
      const shards = new Set(answers.flatMap(each => each.shards))
      const known = new Set(answers.flatMap(({ places }) => places))
      // While one is moving, its transactions are known to nobody.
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
