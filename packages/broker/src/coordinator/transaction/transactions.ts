// Creates the transaction coordinator and connects it to its topic, its settings and the partitions.

import type { Clock } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import { decodeTransactionRecord, encodeTransactionRecord } from '@streambus/protocol/transaction-records'
import type { RetainedTopic } from '../../metadata/retained-topics.ts'
import { TRANSACTIONS_TOPIC } from '../../metadata/topic-names.ts'
import type { Leadership } from '../../replica/leadership.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import { type OtherBrokers, type Services } from '../../rpc/other-brokers.ts'
import type { RpcName } from '../../rpc/table.ts'
import type { Groups, GroupsOptions } from '../group/groups.ts'
import { CoordinatorRuntime } from '../runtime/coordinator-runtime.ts'
import { InternalTopic } from '../runtime/internal-topic.ts'
import { respond } from '../runtime/shard.ts'
import { CommitHold } from './commit-hold.ts'
import {
  findHangingTransactions,
  HangingSearch,
  type HangingTransaction,
  type OpenTransactionPartitions,
  producerPartitionKey
} from './hanging.ts'
import {
  checkLeader,
  hasDeletedTopic,
  interruptedTopics,
  mustFenceProducer,
  storeOutcome,
  topicIdToStore,
  topicKeysOf,
  visibleTopic
} from './interrupted.ts'
import { MarkerWriter } from './marker-writer.ts'
import { ProducerIds } from './producer-ids.ts'
import { fromRecord, isEnding, type Transaction, type TransactionChange, toRecord } from './transaction.ts'
import { TransactionCoordinator } from './transaction-coordinator.ts'
import type { TransactionCounts, TransactionReporter, TransactionState } from './transaction-reporter.ts'
import { type TransactionRouter, transactionRouter, transactionServices } from './transaction-router.ts'
import { TransactionShard } from './transaction-shard.ts'

export interface TransactionsOptions
  extends Pick<
    GroupsOptions,
    'controller' | 'clock' | 'retentionClock' | 'idLimits' | 'settings' | 'hostReporter' | 'pendingLeadership'
  > {
  readonly partitions: ReplicaManager
  readonly groups: Pick<Groups, 'runtime' | 'topic'>
  readonly reporter: TransactionReporter
  readonly others: OtherBrokers
  readonly nodeId: number
}

export class Transactions {
  readonly coordinator: TransactionCoordinator
  /** Routes the requests of local partition leaders to the transaction's coordinator, on any broker. */
  readonly starts: TransactionRouter
  readonly producerIds: ProducerIds
  readonly idLimits: TransactionsOptions['idLimits']
  readonly topic: InternalTopic
  readonly runtime: CoordinatorRuntime<TransactionShard, TransactionChange>
  readonly markers: MarkerWriter
  readonly hold: CommitHold
  readonly #clock: Clock
  readonly #options: TransactionsOptions
  readonly #partitions: ReplicaManager
  /** The replicas that may have an open transaction. */
  readonly #worklist: ReturnType<ReplicaManager['worklist']>
  readonly #hangingSearch: HangingSearch
  #lastOutcomeWrite = Promise.resolve(true)

  constructor(options: TransactionsOptions) {
    const { controller, partitions, groups, clock, settings, reporter, hostReporter, others } = options
    this.#clock = clock
    this.#options = options
    this.#partitions = partitions
    this.#worklist = partitions.worklist()
    this.hold = new CommitHold(clock)
    this.idLimits = options.idLimits
    this.producerIds = new ProducerIds(() => controller.allocateProducerIds())
    this.topic = new InternalTopic(TRANSACTIONS_TOPIC, controller, () => ({
      partitionCount: settings()['transaction.state.log.num.partitions'],
      replicationFactor: settings()['transaction.state.log.replication.factor'],
      segmentBytes: settings()['transaction.state.log.segment.bytes']
    }))
    this.markers = new MarkerWriter({
      ...options,
      offsets: groups.runtime,
      topicIdOf({ topic, index }) {
        const { id, partitions: images = [] } = visibleTopic(controller.image, topic) ?? {}
        return index < images.length ? id : undefined
      },
      others,
      isCurrent: (id, epoch) => this.#leadershipOf(id, epoch) !== null,
      isLoadCommitted: (id, epoch) => this.#leadershipOf(id, epoch)?.isStartCommitted === true
    })
    this.runtime = new CoordinatorRuntime<TransactionShard, TransactionChange>({
      topic: TRANSACTIONS_TOPIC,
      partitionCount: () => this.topic.partitionCount,
      leader: index => partitions.leader(TRANSACTIONS_TOPIC, index),
      pendingLeadership: options.pendingLeadership,
      clock,
      retentionClock: options.retentionClock,
      format: {
        encode: change => encodeTransactionRecord(toRecord(change)),
        decode(key, value) {
          const record = decodeTransactionRecord(key, value)
          return record === null ? null : fromRecord(record)
        }
      },
      createShard: (timers, epoch) =>
        new TransactionShard({
          timers,
          reporter,
          settings: () => ({
            timeoutMaxMs: settings()['transaction.max.timeout.ms'],
            idExpirationMs: settings()['transactional.id.expiration.ms'],
            expiryCheckMs: settings()['transaction.remove.expired.transaction.cleanup.interval.ms']
          }),
          admitNewId: () => options.idLimits.admitId('transactional id', this.runtime.shards()),
          topicIdToStore: topic => topicIdToStore(controller.image, topic),
          checkLeader: producer => checkLeader(controller.image, producer),
          onDecided: transaction => void this.#finish(transaction, epoch).catch(hostReporter.bug)
        }),
      commitTimeoutMs: () => settings()['offsets.commit.timeout.ms'],
      reporter: hostReporter
    })
    const { producerIds, hold } = this
    this.coordinator = new TransactionCoordinator(this.runtime, { ...options, producerIds, hold })
    this.#hangingSearch = this.#createHangingSearch(others, hostReporter.bug)
    this.starts = transactionRouter(this.coordinator, others, id =>
      others.leaderOf(this.topic.name, this.runtime.partitionOf(id))
    )
  }

  #createHangingSearch(others: OtherBrokers, onBug: (error: unknown) => void): HangingSearch {
    const shardCount = (): number => this.topic.partitionCount
    return new HangingSearch({
      clock: this.#clock,
      suspects: () => this.#unknownToLocalCoordinator(),
      shardCount,
      onBug,
      queryCoordinators: producerIds => {
        const leaderIds = Array.from({ length: shardCount() }, (_, index) => others.leaderOf(this.topic.name, index))
        const requests = [...new Set(leaderIds)].map(async leader =>
          leader === null
            ? this.#openPartitionsOf(producerIds)
            : await others.call(leader, 'transactionPlaces', [producerIds])
        )
        return Promise.all(requests)
      }
    })
  }

  /** The partitions of these producers' open transactions, according to this coordinator. */
  #openPartitionsOf(producerIds: readonly number[]): OpenTransactionPartitions {
    const requestedIds = new Set(producerIds)
    const places: string[] = []
    for (const transaction of this.all()) {
      const { producerId, state, partitions } = transaction
      if (!requestedIds.has(producerId) || !(state === 'Ongoing' || isEnding(transaction))) continue
      for (const [topic, indexes] of partitions)
        for (const index of indexes) places.push(producerPartitionKey(topic, index, producerId))
    }
    return { shards: this.runtime.activePartitions(), places }
  }

  /** The RPC handlers for remote coordinators and partition leaders. */
  services(): Services {
    return new Map<RpcName, (...args: never[]) => Promise<unknown>>([
      ...transactionServices(this.coordinator),
      ['writeMarker', this.markers.attemptForRemoteCoordinator.bind(this.markers)],
      ['transactionPlaces', async (producerIds: readonly number[]) => this.#openPartitionsOf(producerIds)]
    ])
  }

  /** Summarizes this coordinator's transactions for metrics. */
  counts(): TransactionCounts {
    const byState = new Map<TransactionState, number>()
    let oldestMs = Number.POSITIVE_INFINITY
    for (const { state, startedMs } of this.all()) {
      byState.set(state, (byState.get(state) ?? 0) + 1)
      if (state === 'Ongoing') oldestMs = Math.min(oldestMs, startedMs)
    }
    const oldestOpenMs = Math.max(0, this.#clock.wallMs() - oldestMs)
    return { byState, oldestOpenMs, hanging: this.hanging().length, markersPending: this.markers.pendingCount }
  }

  /** The state of every transactional id in the active shards. */
  *all(): IterableIterator<Transaction> {
    for (const shard of this.runtime.shards()) yield* shard.transactions()
  }

  /** The hanging transactions in local leader partitions. Empty while a shard is unavailable, to avoid false alarms. */
  hanging(): readonly HangingTransaction[] {
    const { shards, loading, failed } = this.runtime.counts()
    if (loading > 0 || failed > 0) return []
    return shards < this.topic.partitionCount ? this.#hangingSearch.find() : this.#unknownToLocalCoordinator()
  }

  #unknownToLocalCoordinator(): readonly HangingTransaction[] {
    for (const replica of this.#worklist) if (replica.log.firstUndecidedOffset < 0) this.#worklist.settle(replica)
    // `leader` does not find hidden topics, whose open transactions the restore ends.
    const visibleLeaders = [...this.#worklist].filter(
      ({ topic, index }) => typeof this.#partitions.leader(topic, index) !== 'string'
    )
    return [...findHangingTransactions(visibleLeaders, this.all())]
  }

  /** Runs the timeouts that are due after a test has advanced broker time, and waits for the resulting markers. */
  async catchUp(): Promise<void> {
    await this.runtime.catchUp()
    const completions = [...this.runtime.shards()].flatMap(shard =>
      [...shard.transactions()]
        .filter(isEnding)
        .map(({ transactionalId }) => new Promise<void>(resolve => shard.whenEnded(transactionalId, resolve)))
    )
    await Promise.all(completions)
  }

  /**
   * The loaded __transaction_state partitions. Call before a backup starts to delay commit markers: a partition that is
   * loaded later may have a commit whose markers are only partly written.
   */
  loadedShards(): { partitionIndex: number; leaderEpoch: number }[] {
    this.runtime.onLeadershipChange()
    return this.runtime.activePartitions().flatMap(partitionIndex => {
      const leader = this.#partitions.leader(TRANSACTIONS_TOPIC, partitionIndex)
      return typeof leader === 'string' ? [] : [{ partitionIndex, leaderEpoch: leader.epoch }]
    })
  }

  /**
   * Aborts the ongoing transactions that may be open in a deleted topic, so that all outcomes are known when it is
   * undeleted. Returns the shards that have no such transaction left.
   */
  endInterrupted(retained: RetainedTopic): Promise<number[]> {
    const isInterrupted = (transaction: Transaction): boolean =>
      interruptedTopics(this.#options.controller.image, transaction).includes(retained)
    for (const transaction of [...this.all()].filter(isInterrupted))
      this.runtime.scheduleAll((shard, nowMs) => shard.interrupt(transaction, nowMs))
    return this.runtime.partitionsWhere(shard => respond(![...shard.transactions()].some(isInterrupted)))
  }

  /** Fails pending requests with `error`, which should be retriable. */
  close(error: ErrorName): void {
    this.hold.close()
    this.markers.close()
    this.runtime.close(error)
  }

  async #finish(transaction: Transaction, coordinatorEpoch: number): Promise<void> {
    const write = (): Promise<void> => this.markers.write(transaction, coordinatorEpoch)
    // A coordinator with a later epoch, even on this broker, rewrites the markers and completes the transaction.
    const isCurrent = (): boolean => this.#leadershipOf(transaction.transactionalId, coordinatorEpoch) !== null
    const { image } = this.#options.controller
    let topicKeys: ReadonlySet<string>
    let mustFence = false
    const isNew = (key: string): boolean => !topicKeys.has(key)
    do {
      topicKeys = new Set(topicKeysOf(image, transaction))
      await (transaction.state === 'PrepareCommit' ? this.hold.run(transaction.transactionalId, write) : write())
      while (hasDeletedTopic(image, transaction) && isCurrent()) {
        const isStored = await this.#storeOutcome(transaction, isCurrent)
        const result = isStored ? await mustFenceProducer(this.#options, transaction) : null
        mustFence ||= result === true
        if (result !== null) break
        await this.markers.pause()
      }
      // A topic that was skipped may have been undeleted or restored meanwhile, and then needs its markers.
    } while (topicKeysOf(image, transaction).some(isNew) && isCurrent())
    while (isCurrent() && !(await this.#tryComplete(transaction, mustFence))) await this.markers.pause()
  }

  /** One write at a time: each is a compare-and-set on the metadata, and would make all concurrent ones retry. */
  #storeOutcome(transaction: Transaction, isCurrent: () => boolean): Promise<boolean> {
    const write = (): Promise<boolean> => storeOutcome(this.#options.controller, transaction, isCurrent)
    this.#lastOutcomeWrite = this.#lastOutcomeWrite.then(write, write)
    return this.#lastOutcomeWrite
  }

  /** The leadership of the id's transaction log partition. Null if this broker is not its leader in that epoch. */
  #leadershipOf(transactionalId: string, coordinatorEpoch: number): Leadership | null {
    const leader = this.#partitions.leader(TRANSACTIONS_TOPIC, this.runtime.partitionOf(transactionalId))
    return typeof leader !== 'string' && leader.epoch === coordinatorEpoch ? leader : null
  }

  async #tryComplete(transaction: Transaction, mustFence: boolean): Promise<boolean> {
    try {
      await this.runtime.execute(transaction.transactionalId, (shard, nowMs) =>
        shard.complete(transaction, nowMs, mustFence)
      )
      return true
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      // The next coordinator writes the markers again when it loads the shard.
      return error.errorName === 'NOT_COORDINATOR'
    }
  }
}
