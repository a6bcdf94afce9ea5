// Writes the commit or abort markers of a transaction to its partitions.
import { type Clock, DiskError, type Timer } from '@streambus/base'
import type { EndMarker } from '@streambus/protocol/records'
import { AppendError } from '@streambus/storage-log'
import { OFFSETS_TOPIC } from '../../metadata/topic-names.ts'
import type { WaitFailure } from '../../replica/commit-queue.ts'
import { acceptsProducer } from '../../replica/mirrored/read-only.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { OtherBrokers } from '../../rpc/other-brokers.ts'
import type { Transaction } from './transaction.ts'
import type { TransactionReporter } from './transaction-reporter.ts'

const RETRY_MS = 100
const COMMIT_TIMEOUT_MS = 30_000

export interface MarkerWriterOptions {
  readonly clock: Clock
  readonly partitions: Pick<ReplicaManager, 'leader'>
  /** The group coordinator, because offset commits also take part in transactions. */
  readonly offsets: { endTransaction(partition: number, marker: EndMarker): Promise<void> }
  readonly reporter: Pick<TransactionReporter, 'markerFailed' | 'phaseEnded'>
  /** Whether this broker is still the coordinator of the transactional id, in `coordinatorEpoch`. */
  readonly isCurrent: (transactionalId: string, coordinatorEpoch: number) => boolean
  /** Whether the __transaction_state records that were loaded at the start of `coordinatorEpoch` are all committed. */
  readonly isLoadCommitted: (transactionalId: string, coordinatorEpoch: number) => boolean
  readonly others: OtherBrokers
  /** The id of the partition's topic in this broker's metadata; undefined if there is no such partition. */
  readonly topicIdOf?: (partition: MarkerPartition) => string | undefined
}

/** The result of writing a marker. `failed` is retriable; a number is the newer coordinator epoch that fenced it. */
export type MarkerResult = 'done' | 'failed' | number

interface MarkerPartition {
  readonly topic: string
  readonly index: number
  /** The topic that the coordinator knows by this name. Earlier releases do not send it. */
  readonly topicId?: string | undefined
}

export interface PendingCommit extends MarkerPartition {
  readonly producerId: number
}

/** Retries each marker until it is written, because an open transaction blocks read_committed consumers. */
export class MarkerWriter {
  readonly #options: MarkerWriterOptions
  readonly #retryTimers = new Set<Timer>()
  readonly #pendingCommits = new Map<PendingCommit, () => boolean>()
  #pendingCount = 0
  #isClosed = false

  constructor(options: MarkerWriterOptions) {
    this.#options = options
  }

  /** Markers that are not committed yet. */
  get pendingCount(): number {
    return this.#pendingCount
  }

  /** The commit markers that are not replicated yet, except those that a newer coordinator is responsible for. */
  get pendingCommits(): PendingCommit[] {
    return [...this.#pendingCommits].flatMap(([commit, isCurrent]) => (isCurrent() ? [commit] : []))
  }

  /**
   * Resolves when all markers are written, or the coordinator epoch has ended. Never rejects; after `close` it may not
   * resolve.
   */
  async write(transaction: Transaction, coordinatorEpoch: number): Promise<void> {
    const { clock, reporter } = this.#options
    const { producerId, producerEpoch, state, version } = transaction
    const isCommit = state === 'PrepareCommit'
    const producer = { producerId, producerEpoch, endsEpoch: version >= 2 }
    const marker = { ...producer, isCommit, coordinatorEpoch, timestamp: clock.wallMs() }
    const startMs = clock.monotonicMs()
    const targets: MarkerPartition[] = []
    for (const [topic, indexes] of transaction.partitions) for (const index of indexes) targets.push({ topic, index })
    this.#pendingCount += targets.length
    const isCurrent = (): boolean => this.#options.isCurrent(transaction.transactionalId, coordinatorEpoch)
    const pendingMarkers = targets.map(target => ({ ...target, producerId }))
    if (isCommit) for (const each of pendingMarkers) this.#pendingCommits.set(each, isCurrent)
    // A PrepareCommit or PrepareAbort record loaded from the log may not be committed yet. Write no marker until it is,
    // because a failover could lose the record, and the next coordinator could decide the opposite.
    const isDecisionCommitted = (): boolean =>
      this.#options.isLoadCommitted(transaction.transactionalId, coordinatorEpoch)
    while (!isDecisionCommitted() && isCurrent()) await this.pause()
    const mayWrite = isDecisionCommitted()
    await Promise.all(
      pendingMarkers.map(async each => {
        if (mayWrite) await this.#writeTo({ topic: each.topic, index: each.index }, marker, isCurrent)
        this.#pendingCommits.delete(each)
      })
    )
    this.#pendingCount -= targets.length
    reporter.phaseEnded('markers', clock.monotonicMs() - startMs)
  }

  close(): void {
    this.#isClosed = true
    for (const timer of this.#retryTimers) timer.cancel()
    this.#retryTimers.clear()
  }

  async #writeTo(target: MarkerPartition, marker: EndMarker, isCurrent: () => boolean): Promise<void> {
    for (let currentMarker = marker; ;) {
      const result = await this.#attemptOnLeader(target, currentMarker)
      if (result === 'done' || (typeof result === 'number' && !isCurrent())) return
      if (typeof result === 'number') {
        // The partition has a higher coordinator epoch, but this coordinator is still current, so retry with that
        // epoch. It comes from a client's WriteTxnMarkers request, or from before __transaction_state was recreated.
        currentMarker = { ...marker, coordinatorEpoch: result }
        continue
      }
      this.#options.reporter.markerFailed()
      await this.pause()
    }
  }

  async #attemptOnLeader(partition: MarkerPartition, marker: EndMarker): Promise<MarkerResult> {
    const { others, topicIdOf } = this.#options
    const topicId = topicIdOf?.(partition)
    const target = topicId === undefined ? partition : { ...partition, topicId }
    const leader = others.leaderOf(target.topic, target.index)
    if (leader === null && topicId === undefined) return this.attempt(target, marker)
    if (leader === null) return this.attemptForRemoteCoordinator(target, marker)
    try {
      return await others.call(leader, 'writeMarker', [target, marker])
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      return 'failed'
    }
  }

  /** Like `attempt`, but an unknown topic is retriable, because this broker may still be starting. */
  async attemptForRemoteCoordinator(target: MarkerPartition, marker: EndMarker): Promise<MarkerResult> {
    const leader = this.#options.partitions.leader(target.topic, target.index)
    // A coordinator that has missed a re-creation of the topic must learn of it, to store the transaction's outcome.
    const isOtherTopic =
      typeof leader !== 'string' && (target.topicId ?? leader.replica.topicId) !== leader.replica.topicId
    return leader === 'UNKNOWN_TOPIC_OR_PARTITION' || isOtherTopic ? 'failed' : this.attempt(target, marker)
  }

  /** Writes a marker to a local leader partition. A stale producer epoch also counts as `done`. */
  async attempt(target: MarkerPartition, marker: EndMarker): Promise<MarkerResult> {
    try {
      await this.end(target, marker)
      return 'done'
    } catch (error) {
      if (error instanceof CoordinatorError || error instanceof DiskError) return 'failed'
      if (!(error instanceof AppendError)) throw error
      if (error.errorName === 'TRANSACTION_COORDINATOR_FENCED') return this.#coordinatorEpochIn(target, marker)
      return error.errorName === 'KAFKA_STORAGE_ERROR' ? 'failed' : 'done'
    }
  }

  #coordinatorEpochIn({ topic, index }: MarkerPartition, { producerId, coordinatorEpoch }: EndMarker): number {
    const leader = this.#options.partitions.leader(topic, index)
    return typeof leader === 'string' ? coordinatorEpoch : leader.replica.log.transactionOf(producerId).coordinatorEpoch
  }

  /**
   * Appends the marker to one partition, without retries. Resolves when the marker is committed, or if the partition
   * does not exist or is read-only. Rejects with AppendError, CoordinatorError or DiskError.
   */
  async end({ topic, index }: MarkerPartition, marker: EndMarker): Promise<void> {
    const leader = this.#options.partitions.leader(topic, index)
    // The topic was deleted. If it is undeleted, its leaders write the marker; see interrupted.ts.
    if (leader === 'UNKNOWN_TOPIC_OR_PARTITION') return
    if (typeof leader === 'string')
      throw new CoordinatorError(leader, `this broker is not the leader of ${topic}-${index}`)
    if (topic === OFFSETS_TOPIC) return this.#options.offsets.endTransaction(index, marker)
    if (!acceptsProducer(leader.replica, marker.producerId)) {
      // The producer has no records here, unless this broker has missed a promotion and another leader accepted some.
      const error = await leader.confirmLeadership()
      if (error !== null) throw new CoordinatorError(error, `this broker is not the leader of ${topic}-${index}`)
      if (!acceptsProducer(leader.replica, marker.producerId)) return
    }
    const appendResult = leader.appendMarker(marker)
    await new Promise<void>((resolve, reject) => {
      const onFailed = (error: WaitFailure): void =>
        reject(new CoordinatorError(error, `the marker in ${topic}-${index} is not committed`))
      leader.whenCommitted(appendResult, COMMIT_TIMEOUT_MS, { committed: resolve, failed: onFailed })
    })
  }

  /** Waits for the retry backoff. Never resolves after `close`. */
  pause(): Promise<void> {
    return new Promise(resolve => {
      if (this.#isClosed) return
      const timer = this.#options.clock.after(RETRY_MS, () => {
        this.#retryTimers.delete(timer)
        resolve()
      })
      this.#retryTimers.add(timer)
    })
  }
}
