// Writes the markers that tell each partition how a transaction has ended.
import type { Clock, Timer } from '@streambus/base'
import { DiskError } from '@streambus/base'
import type { EndMarker } from '@streambus/protocol/records'
import { AppendRefused } from '@streambus/storage-log'
import { OFFSETS_TOPIC } from '../../metadata/topic-names.ts'
import type { WaitFailure } from '../../replica/commit-queue.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import { NO_OTHER_BROKERS, type OtherBrokers } from '../../rpc/other-brokers.ts'
import type { Transaction } from './transaction.ts'
import type { TransactionProbe } from './transaction-probe.ts'

const RETRY_MS = 100
const COMMIT_TIMEOUT_MS = 30_000

export interface MarkerWriterOptions {
  readonly clock: Clock
  readonly partitions: Pick<PartitionSet, 'leader'>
  /** The group coordinator, because offset commits also take part in transactions. */
  readonly offsets: { endTransaction(partition: number, marker: EndMarker): Promise<void> }
  readonly probe: Pick<TransactionProbe, 'markerFailed' | 'phaseEnded'>
  /** Whether the epoch is still that of the id's coordinator. */
  readonly isCurrent: (transactionalId: string, coordinatorEpoch: number) => boolean
  /** Whether that coordinator has committed the log that it has loaded. */
  readonly isLoadCommitted: (transactionalId: string, coordinatorEpoch: number) => boolean
  /** Null: this broker is alone. */
  readonly others?: OtherBrokers
}

/** `failed` may go better the next time. A number: the partition knows a newer coordinator, of this epoch. */
export type MarkerResult = 'done' | 'failed' | number

interface Place {
  readonly topic: string
  readonly index: number
}

export interface PendingCommit extends Place {
  readonly producerId: number
}

/** Ends transactions in their partitions, again and again until it is done: an open one holds back its readers. */
export class MarkerWriter {
  readonly #options: MarkerWriterOptions
  readonly #retries = new Set<Timer>()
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

  /** The commit markers that are not replicated yet. Those of an ended epoch are the next coordinator's concern. */
  get pendingCommits(): PendingCommit[] {
    return [...this.#pendingCommits].flatMap(([pending, isCurrent]) => (isCurrent() ? [pending] : []))
  }

  /** Resolves when all markers are written, or the epoch has ended. Never rejects; after `close` it may not resolve. */
  async write(transaction: Transaction, coordinatorEpoch: number): Promise<void> {
    const { clock, probe } = this.#options
    const { producerId, producerEpoch, state, version } = transaction
    const isCommit = state === 'PrepareCommit'
    const producer = { producerId, producerEpoch, endsEpoch: version >= 2 }
    const marker = { ...producer, isCommit, coordinatorEpoch, timestamp: clock.wallMs() }
    const beganMs = clock.monotonicMs()
    const places: Place[] = []
    for (const [topic, indexes] of transaction.partitions) for (const index of indexes) places.push({ topic, index })
    this.#pendingCount += places.length
    const isCurrent = (): boolean => this.#options.isCurrent(transaction.transactionalId, coordinatorEpoch)
    const pending = places.map(place => ({ ...place, producerId }))
    if (isCommit) for (const each of pending) this.#pendingCommits.set(each, isCurrent)
    // A loaded decision may be on too few replicas. The next coordinator could lack it, and decide the opposite.
    const isFinal = (): boolean => this.#options.isLoadCommitted(transaction.transactionalId, coordinatorEpoch)
    while (!isFinal() && isCurrent()) await this.pause()
    const mayWrite = isFinal()
    await Promise.all(
      pending.map(async each => {
        if (mayWrite) await this.#writeTo({ topic: each.topic, index: each.index }, marker, isCurrent)
        this.#pendingCommits.delete(each)
      })
    )
    this.#pendingCount -= places.length
    probe.phaseEnded('markers', clock.monotonicMs() - beganMs)
  }

  close(): void {
    this.#isClosed = true
    for (const timer of this.#retries) timer.cancel()
    this.#retries.clear()
  }

  async #writeTo(place: Place, marker: EndMarker, isCurrent: () => boolean): Promise<void> {
    for (let own = marker; ; ) {
      const result = await this.#attemptWhereItIsLed(place, own)
      if (result === 'done' || (typeof result === 'number' && !isCurrent())) return
      if (typeof result === 'number') {
        // No coordinator has had that epoch: a client has made it up, or __transaction_state has begun anew.
        own = { ...marker, coordinatorEpoch: result }
        continue
      }
      this.#options.probe.markerFailed()
      await this.pause()
    }
  }

  async #attemptWhereItIsLed(place: Place, marker: EndMarker): Promise<MarkerResult> {
    const { others = NO_OTHER_BROKERS } = this.#options
    const leader = others.leaderOf(place.topic, place.index)
    if (leader === null) return this.attempt(place, marker)
    try {
      return (await others.ask(leader, 'writeMarker', [place, marker])) as MarkerResult
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      return 'failed'
    }
  }

  /** For a coordinator that knows of the topic: while this broker does not, it is starting, and its logs are closed. */
  async attemptForOther(place: Place, marker: EndMarker): Promise<MarkerResult> {
    const leader = this.#options.partitions.leader(place.topic, place.index)
    return leader === 'UNKNOWN_TOPIC_OR_PARTITION' ? 'failed' : this.attempt(place, marker)
  }

  /** In a partition that is led here. `done`: also when the producer has another epoch by now. */
  async attempt(place: Place, marker: EndMarker): Promise<MarkerResult> {
    try {
      await this.end(place, marker)
      return 'done'
    } catch (error) {
      if (error instanceof CoordinatorError || error instanceof DiskError) return 'failed'
      if (!(error instanceof AppendRefused)) throw error
      if (error.errorName === 'TRANSACTION_COORDINATOR_FENCED') return this.#epochIn(place, marker)
      return error.errorName === 'KAFKA_STORAGE_ERROR' ? 'failed' : 'done'
    }
  }

  #epochIn({ topic, index }: Place, { producerId, coordinatorEpoch }: EndMarker): number {
    const leader = this.#options.partitions.leader(topic, index)
    return typeof leader === 'string' ? coordinatorEpoch : leader.replica.log.transactionOf(producerId).coordinatorEpoch
  }

  /**
   * Ends the producer's transaction in one partition, once. Resolves when that is committed, or when there is no such
   * partition. Rejects with AppendRefused, CoordinatorError, DiskError.
   */
  async end({ topic, index }: Place, marker: EndMarker): Promise<void> {
    const leader = this.#options.partitions.leader(topic, index)
    // Its records went with the topic.
    if (leader === 'UNKNOWN_TOPIC_OR_PARTITION') return
    if (typeof leader === 'string')
      throw new CoordinatorError(leader, `this broker is not the leader of ${topic}-${index}`)
    if (topic === OFFSETS_TOPIC) return this.#options.offsets.endTransaction(index, marker)
    const appended = leader.appendMarker(marker)
    await new Promise<void>((resolve, reject) => {
      const failed = (error: WaitFailure): void =>
        reject(new CoordinatorError(error, `the marker in ${topic}-${index} is not committed`))
      leader.whenCommitted(appended, COMMIT_TIMEOUT_MS, { committed: resolve, failed })
    })
  }

  /** Between two attempts. Never ends once this is closed. */
  pause(): Promise<void> {
    return new Promise(resolve => {
      if (this.#isClosed) return
      const timer = this.#options.clock.after(RETRY_MS, () => {
        this.#retries.delete(timer)
        resolve()
      })
      this.#retries.add(timer)
    })
  }
}
