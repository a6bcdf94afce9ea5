// Consumes partitions from all their leaders concurrently, and resumes after retriable errors.
import { type ClusterClient, DEFAULT_RETRY, isRetriable, pauseMs, sleep } from '@streambus/wire-client'
import { groupByLeader } from '../admin/list-offsets.ts'
import { type Fetched, LeaderFetcher } from './leader-fetcher.ts'
import type { Range } from './positions.ts'
import { CorruptBatchError } from './walk-records.ts'

export interface ConsumerOptions {
  readonly cluster: ClusterClient
  readonly topic: string
  /** The offset range to read, by partition. Each range's `next` advances as records are delivered. */
  readonly ranges: ReadonlyMap<number, Range>
  readonly stopsAtEnd: boolean
  /** Processes the batches and advances the range's `next`. A returned promise pauses fetching from that broker. */
  readonly deliver: (fetched: Fetched) => Promise<void> | null
  /** Stops the consumer when it returns true. */
  readonly isDone: () => boolean
  /** The consumer fails when errors persist for this long without progress. */
  readonly retryTimeoutMs: number
  /** Called before each backoff. `failures` counts the earlier consecutive failures. */
  readonly onRetry: (error: unknown, failures: number) => void
}

/** Reading stopped at a corrupt batch in one or more partitions. */
export class CorruptPartitionsError extends Error {
  override readonly name = 'CorruptPartitionsError'
  /** The first corrupt batch, by partition. */
  readonly batches: ReadonlyMap<number, CorruptBatchError>

  constructor(topic: string, batches: ReadonlyMap<number, CorruptBatchError>) {
    super(`topic ${topic} has corrupt batches in partitions ${[...batches.keys()].join(', ')}`)
    this.batches = batches
  }
}

const CONNECTION_NAME = 'fetch'

export class Consumer {
  readonly #options: ConsumerOptions
  /** Partitions that were abandoned at a corrupt batch. */
  readonly #corruptBatches = new Map<number, CorruptBatchError>()
  #failures = 0
  #lastSuccessMs: number

  constructor(options: ConsumerOptions) {
    this.#options = options
    this.#lastSuccessMs = options.cluster.clock.monotonicMs()
  }

  /** Resolves at the end of all ranges or when `isDone`. Rejects with a fatal error or CorruptPartitionsError. */
  async run(): Promise<void> {
    const { cluster, topic, isDone, retryTimeoutMs, onRetry } = this.#options
    const { clock } = cluster
    for (;;) {
      try {
        await this.#readAll()
        if (this.#corruptBatches.size > 0 && !isDone()) throw new CorruptPartitionsError(topic, this.#corruptBatches)
        return
      } catch (error) {
        if (isDone()) return
        const isTimedOut = clock.monotonicMs() - this.#lastSuccessMs > retryTimeoutMs
        if (!isRetriable(error) || isTimedOut) throw error
        onRetry(error, this.#failures)
        await sleep(clock, pauseMs(DEFAULT_RETRY, this.#failures++))
        cluster.forget()
      }
    }
  }

  async #readAll(): Promise<void> {
    const { cluster, topic, ranges, stopsAtEnd } = this.#options
    const activePartitions = [...ranges]
      .filter(([partition, { next, end }]) => !this.#corruptBatches.has(partition) && (!stopsAtEnd || next < end))
      .map(([partition]) => partition)
    const byLeader = await groupByLeader(cluster, topic, activePartitions)
    const { topicId } = await cluster.topic(topic)
    // An error in one fetcher, such as a leader change, stops all fetchers so that the partitions can be grouped by
    // leader again.
    let mustRegroup = false
    const reads = [...byLeader].map(async ([nodeId, partitions]) => {
      const leaderRanges = new Map(partitions.map(partition => [partition, ranges.get(partition) as Range]))
      try {
        const connection = await cluster.node(nodeId, CONNECTION_NAME)
        const fetcher = new LeaderFetcher({ connection, topic, topicId, ranges: leaderRanges, stopsAtEnd })
        await this.#readFrom(fetcher, () => mustRegroup)
      } catch (error) {
        mustRegroup = true
        throw error
      }
    })
    const results = await Promise.allSettled(reads)
    const failure = results.find(result => result.status === 'rejected')
    if (failure !== undefined) throw failure.reason
  }

  async #readFrom(fetcher: LeaderFetcher, mustStop: () => boolean): Promise<void> {
    const { isDone, cluster } = this.#options
    while (!isDone() && !mustStop()) {
      const response = await fetcher.next()
      if (response === null) return
      const { fetched, failure } = response
      if (failure === null || fetched.length > 0) {
        this.#lastSuccessMs = cluster.clock.monotonicMs()
        this.#failures = 0
      }
      for (const part of fetched) {
        if (isDone()) return
        await this.#deliver(fetcher, part)
      }
      if (failure !== null) throw failure
    }
  }

  async #deliver(fetcher: LeaderFetcher, part: Fetched): Promise<void> {
    const { topic, deliver, stopsAtEnd } = this.#options
    try {
      const backPressure = deliver(part)
      if (backPressure !== null) await backPressure
    } catch (error) {
      if (!(error instanceof CorruptBatchError)) throw error
      this.#corruptBatches.set(part.partition, error)
      // With `stopsAtEnd`, the error is thrown after the other partitions have been read. Without it, reading never
      // ends, so throw now.
      if (!stopsAtEnd) throw new CorruptPartitionsError(topic, this.#corruptBatches)
      fetcher.remove(part.partition)
    }
  }
}
