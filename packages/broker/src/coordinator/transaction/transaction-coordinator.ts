// The transaction coordinator as request handlers use it, with one method for each kind of request.

import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import { OFFSETS_TOPIC } from '../../metadata/topic-names.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { Groups } from '../group/groups.ts'
import type { CoordinatorRuntime } from '../runtime/coordinator-runtime.ts'
import { type CoordinatorResult, respond } from '../runtime/shard.ts'
import type { CommitHold } from './commit-hold.ts'
import type { ProducerIds } from './producer-ids.ts'
import type { Partitions, ProducerIdAndEpoch, Transaction, TransactionChange, WritingProducer } from './transaction.ts'
import type { TransactionReporter } from './transaction-reporter.ts'
import type { AddRequest, InitRequest, RetryReason, TransactionShard } from './transaction-shard.ts'

/** How long a request waits for the previous transaction to complete before it gets CONCURRENT_TRANSACTIONS. */
const COMPLETION_WAIT_MS_MAX = 1_000

export interface TransactionCoordinatorOptions {
  readonly clock: Clock
  readonly producerIds: ProducerIds
  readonly hold: Pick<CommitHold, 'whenReleased'>
  readonly reporter: Pick<TransactionReporter, 'phaseEnded'>
  /** Locates a group's partition of __consumer_offsets. */
  readonly groups: Pick<Groups, 'topic' | 'runtime'>
}

/** Each method resolves once the state that it reports is committed, or rejects with CoordinatorError. */
export class TransactionCoordinator {
  readonly #runtime: CoordinatorRuntime<TransactionShard, TransactionChange>
  readonly #options: TransactionCoordinatorOptions

  constructor(
    runtime: CoordinatorRuntime<TransactionShard, TransactionChange>,
    options: TransactionCoordinatorOptions
  ) {
    this.#runtime = runtime
    this.#options = options
  }

  /** Handles InitProducerId, which fences the previous producer of the transactional id. */
  async init(transactionalId: string, request: Omit<InitRequest, 'newProducerId'>): Promise<ProducerIdAndEpoch> {
    return this.#withProducerId(newProducerId =>
      this.#execute(transactionalId, (shard, nowMs) =>
        shard.init(transactionalId, { ...request, newProducerId }, nowMs)
      )
    )
  }

  /** `version` is the client's transaction protocol version. */
  async addPartitions(
    transactionalId: string,
    producer: WritingProducer,
    { partitions, version }: Omit<AddRequest, 'nowMs'>
  ): Promise<void> {
    await this.#execute(transactionalId, (shard, nowMs) =>
      shard.add(transactionalId, producer, { partitions, version, nowMs })
    )
  }

  /** Adds the group's partition of __consumer_offsets to the transaction. */
  async addOffsets(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
    { groupId, version }: { readonly groupId: string; readonly version: number }
  ): Promise<void> {
    await this.#options.groups.topic.ensure()
    await this.addPartitions(transactionalId, producer, { partitions: this.#offsetsPartitionOf(groupId), version })
  }

  /** Rejects unless the partitions belong to the producer's ongoing transaction. */
  async verify(transactionalId: string, producer: WritingProducer, partitions: Partitions): Promise<void> {
    await this.#runtime.execute(transactionalId, shard => shard.verify(transactionalId, producer, partitions))
  }

  async verifyOffsets(transactionalId: string, producer: ProducerIdAndEpoch, groupId: string): Promise<void> {
    await this.verify(transactionalId, producer, this.#offsetsPartitionOf(groupId))
  }

  /** Handles EndTxn. Resolves when PrepareCommit or PrepareAbort is committed; the markers follow. */
  async end(transactionalId: string, producer: ProducerIdAndEpoch, isCommit: boolean): Promise<void> {
    const { clock, reporter } = this.#options
    const startMs = clock.monotonicMs()
    await this.#executeAndAwaitHold(transactionalId, (shard, nowMs) =>
      shard.end(transactionalId, producer, isCommit, nowMs)
    )
    reporter.phaseEnded('prepare', clock.monotonicMs() - startMs)
  }

  /** Handles EndTxn with an epoch bump (KIP-890). Resolves with the producer's next id and epoch. */
  async endWithEpoch(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
    isCommit: boolean
  ): Promise<ProducerIdAndEpoch> {
    const { clock, reporter } = this.#options
    const startMs = clock.monotonicMs()
    const nextProducer = await this.#withProducerId(newProducerId =>
      this.#executeAndAwaitHold(transactionalId, (shard, nowMs) =>
        shard.endWithEpoch(transactionalId, producer, { isCommit, newProducerId, nowMs })
      )
    )
    reporter.phaseEnded('prepare', clock.monotonicMs() - startMs)
    return nextProducer
  }

  /** Resolves with null for an unknown transactional id. */
  describe(transactionalId: string): Promise<Transaction | null> {
    return this.#executeAndAwaitHold(transactionalId, shard => respond(shard.find(transactionalId) ?? null))
  }

  /** Rejects with COORDINATOR_LOAD_IN_PROGRESS while any shard is loading. */
  async list(): Promise<readonly Transaction[]> {
    const { responses, isLoading } = await this.#runtime.executeAll(shard => respond([...shard.transactions()]))
    if (isLoading) throw new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', 'the coordinator is loading its state')
    const transactions = responses.flat()
    const commits = transactions.filter(({ state }) => state === 'PrepareCommit')
    for (const commit of commits) this.#runtime.shardOf(commit.transactionalId)?.decided(commit)
    await Promise.all(commits.map(({ transactionalId }) => this.#awaitCommitHold(transactionalId)))
    return transactions
  }

  /**
   * Runs an operation, and withholds its response while a backup delays the transaction's commit markers. Otherwise the
   * client could learn of the commit and then commit an offset, for example, and the backup would contain that offset
   * without the transaction.
   */
  async #executeAndAwaitHold<T>(
    transactionalId: string,
    run: (shard: TransactionShard, nowMs: number) => CoordinatorResult<TransactionChange, T>
  ): Promise<Exclude<T, 'ending'>> {
    let transaction: Transaction | undefined
    try {
      const response = await this.#execute(transactionalId, (shard, nowMs) => {
        transaction = shard.find(transactionalId)
        return run(shard, nowMs)
      })
      // Start writing the markers if an earlier EndTxn timed out before doing so. Until then, a backup does not know of
      // this commit and would not wait for its markers.
      if (transaction !== undefined) this.#runtime.shardOf(transactionalId)?.decided(transaction)
      return response
    } finally {
      await this.#awaitCommitHold(transactionalId)
    }
  }

  /**
   * Waits while a backup delays the transaction's commit markers: at most HOLD_MS_MAX, which is shorter than client
   * timeouts. Rejects if the shard is unloaded.
   */
  async #awaitCommitHold(transactionalId: string): Promise<void> {
    const holdReleased = this.#options.hold.whenReleased(transactionalId)
    if (holdReleased === null) return
    const shard = this.#runtime.shardOf(transactionalId)
    // A commit with delayed markers cannot complete, so this callback runs only if the shard is unloaded.
    const shardUnloaded = new Promise<boolean>(resolve => shard?.whenEnded(transactionalId, () => resolve(false)))
    if (shard === null || !(await Promise.race([holdReleased, shardUnloaded])))
      throw new CoordinatorError('NOT_COORDINATOR', `this broker is no longer the coordinator of ${transactionalId}`)
  }

  /** Calls `run` without a producer id. If the result is `needs-id`, allocates an id and calls `run` again. */
  async #withProducerId<T>(run: (newProducerId: number | null) => Promise<T | 'needs-id'>): Promise<T> {
    const response = await run(null)
    if (response !== 'needs-id') return response
    return (await run(await this.#options.producerIds.take())) as T
  }

  #offsetsPartitionOf(groupId: string): Partitions {
    const index = this.#options.groups.runtime.partitionOf(groupId)
    if (index >= 0) return new Map([[OFFSETS_TOPIC, new Set([index])]])
    throw new CoordinatorError('COORDINATOR_NOT_AVAILABLE', `${OFFSETS_TOPIC} does not exist yet`)
  }

  /** Runs an operation. If the previous transaction is still completing, waits for it: a client retry is slower. */
  async #execute<T>(
    transactionalId: string,
    run: (shard: TransactionShard, nowMs: number) => CoordinatorResult<TransactionChange, T>
  ): Promise<Exclude<T, 'ending'>> {
    const { clock } = this.#options
    const untilMs = clock.monotonicMs() + COMPLETION_WAIT_MS_MAX
    for (;;) {
      const response: T = await this.#runtime.execute(transactionalId, run)
      if (response !== ('ending' satisfies RetryReason)) return response as Exclude<T, 'ending'>
      const remainingMs = untilMs - clock.monotonicMs()
      if (remainingMs <= 0 || !(await this.#awaitCompletion(transactionalId, remainingMs))) {
        throw new CoordinatorError(
          'CONCURRENT_TRANSACTIONS',
          `the previous transaction of ${transactionalId} is still completing`
        )
      }
    }
  }

  /** Resolves with true once the transaction has completed, or with false on timeout. */
  #awaitCompletion(transactionalId: string, timeoutMs: number): Promise<boolean> {
    const shard = this.#runtime.shardOf(transactionalId)
    if (shard === null) return Promise.resolve(true)
    const completion = new Promise<boolean>(resolve => shard.whenEnded(transactionalId, () => resolve(true)))
    return waitAtMost(this.#options.clock, timeoutMs, completion, () => false)
  }
}
