// Manages the transactional ids that are stored in one partition of __transaction_state.

import type { ErrorName } from '@streambus/protocol'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import { type CoordinatorResult, type CoordinatorShard, nothing, respond, type ShardTimers } from '../runtime/shard.ts'
import {
  assertTransition,
  hasAll,
  isEnding,
  isEndTxnRetry,
  isExhausted,
  LAST_EPOCH,
  NO_PARTITIONS,
  nextProducerOf,
  type Partitions,
  type ProducerIdAndEpoch,
  type Transaction,
  type TransactionChange,
  union,
  type WritingProducer
} from './transaction.ts'
import type { AbortReason, TransactionReporter } from './transaction-reporter.ts'

/** How often to check whether a PrepareCommit or PrepareAbort record was committed after its write timed out. */
const RETRY_MS = 500
/** These limits make the tombstones of expired transactional ids fit in one batch. */
const EXPIRED_MAX = 1_000
const EXPIRED_CHARACTERS_MAX = 100_000
/** How many transactional ids a shard scans per event loop turn. All shards may scan in the same turn. */
const SCANNED_PER_TURN_MAX = 5_000
const EXPIRY_TIMER_KEY = 'expiry'

export interface TransactionSettings {
  readonly timeoutMaxMs: number
  readonly idExpirationMs: number
  readonly expiryCheckMs: number
}

export interface TransactionShardOptions {
  readonly timers: ShardTimers<TransactionChange>
  readonly settings: () => TransactionSettings
  readonly reporter: TransactionReporter
  /** Throws CoordinatorError if no further transactional id may be added. */
  readonly admitNewId: () => void
  /** The id to store in `Transaction.topicIds`, if any. */
  readonly topicIdToStore?: (topic: string) => string | undefined
  /** Throws CoordinatorError if the request comes from a partition leader that has missed its topic's deletion. */
  readonly checkLeader?: (producer: WritingProducer) => void
  /** Called when PrepareCommit or PrepareAbort is committed, so that the markers can be written. */
  readonly onDecided: (transaction: Transaction) => void
}

export interface InitRequest {
  readonly timeoutMs: number
  /** The producer's current id and epoch, if it requests an epoch bump (KIP-360). */
  readonly current: ProducerIdAndEpoch | null
  /** Used if the transactional id is new or its epoch is exhausted; null if not allocated yet. */
  readonly newProducerId: number | null
}

export interface AddRequest {
  readonly partitions: Partitions
  /** The client's transaction protocol version. */
  readonly version: number
  readonly nowMs: number
}

export interface EndRequest {
  readonly isCommit: boolean
  /** Used if the producer epoch is exhausted; null if not allocated yet. */
  readonly newProducerId: number | null
  readonly nowMs: number
}

/**
 * Why an operation must be repeated. `ending`: the previous transaction is still completing. `needs-id`: the caller
 * must allocate a producer id.
 */
export type RetryReason = 'ending' | 'needs-id'

type ShardResult<T> = CoordinatorResult<TransactionChange, T>

/** The state machine of one __transaction_state partition. Its operations throw CoordinatorError. */
export class TransactionShard implements CoordinatorShard<TransactionChange> {
  readonly #options: TransactionShardOptions
  readonly #transactions = new Map<string, Transaction>()
  /** The abort reasons of the transactions in PrepareAbort, by transactional id. */
  readonly #abortReasons = new Map<string, AbortReason>()
  readonly #completionCallbacks = new Map<string, (() => void)[]>()
  /** The PrepareCommit and PrepareAbort states that were already passed to `onDecided`. */
  readonly #reportedDecisions = new WeakSet<Transaction>()
  #isLoaded = false

  constructor(options: TransactionShardOptions) {
    this.#options = options
  }

  get size(): number {
    return this.#transactions.size
  }

  transactions(): IterableIterator<Transaction> {
    return this.#transactions.values()
  }

  find(transactionalId: string): Transaction | undefined {
    return this.#transactions.get(transactionalId)
  }

  replay({ transactionalId, transaction }: TransactionChange): void {
    if (transaction === null) this.#transactions.delete(transactionalId)
    else this.#transactions.set(transactionalId, transaction)
    if (this.#isLoaded) this.#onStateChange(transactionalId, transaction)
  }

  loaded(): void {
    this.#isLoaded = true
    for (const transaction of this.#transactions.values()) {
      if (transaction.state === 'Ongoing') this.#onStateChange(transaction.transactionalId, transaction)
      else this.decided(transaction)
    }
    this.#options.timers.setSweep(EXPIRY_TIMER_KEY, this.#options.settings().expiryCheckMs, () => this.#expireIdleIds())
  }

  unloaded(): void {
    for (const transactionalId of this.#completionCallbacks.keys()) this.#notifyCompletion(transactionalId)
    this.#transactions.clear()
  }

  /** Calls `onEnded` once the transaction is no longer in PrepareCommit or PrepareAbort. */
  whenEnded(transactionalId: string, onEnded: () => void): void {
    const txn = this.#transactions.get(transactionalId)
    if (txn === undefined || !isEnding(txn)) return onEnded()
    this.#completionCallbacks.set(transactionalId, [...(this.#completionCallbacks.get(transactionalId) ?? []), onEnded])
  }

  /** Handles InitProducerId: fences the previous producer and aborts its open transaction. */
  init(transactionalId: string, request: InitRequest, nowMs: number): ShardResult<ProducerIdAndEpoch | RetryReason> {
    const { timeoutMs, current, newProducerId } = request
    const timeoutMaxMs = this.#options.settings().timeoutMaxMs
    if (timeoutMs <= 0 || timeoutMs > timeoutMaxMs) {
      const message = `the timeout ${timeoutMs} ms is outside 1 … ${timeoutMaxMs} ms`
      throw new CoordinatorError('INVALID_TRANSACTION_TIMEOUT', message)
    }
    const txn = this.#transactions.get(transactionalId)
    const emptyTxn = { ...EMPTY_TRANSACTION, transactionalId, timeoutMs, timedOutMs: txn?.timedOutMs } as const
    if (txn === undefined) {
      this.#options.admitNewId()
      if (newProducerId === null) return respond('needs-id')
      const producer = { producerId: newProducerId, producerEpoch: 0 }
      return this.#write(
        { ...emptyTxn, ...producer, previousProducerId: -1, updatedMs: nowMs, resumedEpoch: -1 },
        producer
      )
    }
    const { producerId, producerEpoch, previousProducerId, resumedEpoch } = txn
    const isRetry =
      current !== null &&
      current.producerEpoch === resumedEpoch &&
      (current.producerId === producerId || current.producerId === previousProducerId)
    // This precedes `checkProducer`, which would wrongly fence a producer that already uses its next id and epoch.
    if (isEnding(txn)) return respond('ending')
    if (current !== null && !isRetry) checkProducer(txn, current, 'PRODUCER_FENCED')
    if (txn.state === 'Ongoing') {
      const epochFields = { resumedEpoch: current?.producerEpoch ?? -1 }
      return this.#abort({ ...txn, ...epochFields }, { nowMs, reason: 'fenced', response: 'ending' })
    }
    if (isRetry) return respond({ producerId, producerEpoch })
    const retryFields = { updatedMs: nowMs, resumedEpoch: current === null ? -1 : producerEpoch }
    if (!isExhausted(producerEpoch)) {
      const bumpedProducer = { producerId, producerEpoch: producerEpoch + 1 }
      return this.#write({ ...emptyTxn, ...bumpedProducer, previousProducerId, ...retryFields }, bumpedProducer)
    }
    if (newProducerId === null) return respond('needs-id')
    const newProducer = { producerId: newProducerId, producerEpoch: 0 }
    return this.#write({ ...emptyTxn, ...newProducer, previousProducerId: producerId, ...retryFields }, newProducer)
  }

  /** Adds partitions to the transaction, and starts it if none is ongoing. */
  add(transactionalId: string, producer: WritingProducer, request: AddRequest): ShardResult<'added' | RetryReason> {
    const { partitions, version, nowMs } = request
    this.#options.checkLeader?.(producer)
    if (this.#isPreviousCompleting(producer, transactionalId)) return respond('ending')
    const txn = this.#requireTransaction(transactionalId, producer)
    const isOngoing = txn.state === 'Ongoing'
    if (isOngoing && hasAll(txn.partitions, partitions)) return respond('added')
    const baseTxn = isOngoing ? txn : { ...txn, partitions: NO_PARTITIONS, startedMs: nowMs, resumedEpoch: -1 }
    const allPartitions = union(baseTxn.partitions, partitions)
    const newIds = [...partitions.keys()]
      .filter(topic => !baseTxn.partitions.has(topic))
      .flatMap(topic => this.#options.topicIdToStore?.(topic) ?? [])
    const topicIds = newIds.length === 0 ? txn.topicIds : [...(txn.topicIds ?? []), ...newIds]
    const result = this.#write<'added'>(
      { ...baseTxn, state: 'Ongoing', partitions: allPartitions, topicIds, updatedMs: nowMs, version },
      'added'
    )
    return isOngoing ? result : { ...result, committed: () => this.#options.reporter.started() }
  }

  /** Checks that the partitions are in the ongoing transaction. Other writes would create a hanging transaction. */
  verify(transactionalId: string, producer: WritingProducer, partitions: Partitions): ShardResult<void> {
    this.#options.checkLeader?.(producer)
    const txn = this.#requireTransaction(transactionalId, producer)
    if (txn.state === 'Ongoing' && hasAll(txn.partitions, partitions)) return nothing()
    this.#options.reporter.verificationFailed()
    const message = `these partitions were not added to the transaction of ${transactionalId}`
    throw new CoordinatorError('INVALID_TXN_STATE', message)
  }

  /** Handles EndTxn. The outcome is final once the response is sent. */
  end(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
    isCommit: boolean,
    nowMs: number
  ): ShardResult<'ended' | RetryReason> {
    if (this.#wasFencedOnCompletion(transactionalId, producer, isCommit)) return respond('ended')
    const txn = this.#requireTransaction(transactionalId, producer)
    const { state } = txn
    if (state === 'Ongoing') {
      if (!isCommit) return this.#abort(txn, { nowMs, reason: 'client', response: 'ended' })
      return this.#prepare({ ...txn, state: 'PrepareCommit', updatedMs: nowMs }, 'ended')
    }
    // The request is a retry after a lost response.
    if (state === (isCommit ? 'CompleteCommit' : 'CompleteAbort')) return respond('ended')
    if (state === (isCommit ? 'PrepareCommit' : 'PrepareAbort')) return respond('ended')
    throw new CoordinatorError('INVALID_TXN_STATE', `the transaction of ${transactionalId} is in state ${state}`)
  }

  /**
   * Handles EndTxn with an epoch bump (KIP-890), which keeps late writes out of the next transaction. Responds with the
   * producer's next id and epoch.
   */
  endWithEpoch(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
    request: EndRequest
  ): ShardResult<ProducerIdAndEpoch | RetryReason> {
    const { isCommit, newProducerId, nowMs } = request
    const storedTxn = this.#transactions.get(transactionalId)
    if (storedTxn !== undefined && isEndTxnRetry(storedTxn, producer)) {
      const wasCommit = storedTxn.state === 'PrepareCommit' || storedTxn.state === 'CompleteCommit'
      if (wasCommit === isCommit) return respond(nextProducerOf(storedTxn))
      const message = `the transaction of ${transactionalId} has already ended with the opposite result`
      throw new CoordinatorError('INVALID_TXN_STATE', message)
    }
    if (this.#isPreviousCompleting(producer, transactionalId)) return respond('ending')
    const txn = this.#requireTransaction(transactionalId, producer)
    const isOngoing = txn.state === 'Ongoing'
    if (!isOngoing && isCommit)
      throw new CoordinatorError('INVALID_TXN_STATE', `${transactionalId} has nothing to commit`)
    const isEpochExhausted = isExhausted(txn.producerEpoch)
    if (isEpochExhausted && newProducerId === null) return respond('needs-id')
    if (!isCommit) this.#abortReasons.set(transactionalId, 'client')
    const transaction: Transaction = {
      ...txn,
      ...(isOngoing ? {} : { partitions: NO_PARTITIONS, startedMs: nowMs }),
      producerEpoch: txn.producerEpoch + 1,
      nextProducerId: isEpochExhausted ? (newProducerId ?? -1) : -1,
      state: isCommit ? 'PrepareCommit' : 'PrepareAbort',
      updatedMs: nowMs,
      version: 2
    }
    return this.#prepare(transaction, nextProducerOf(transaction))
  }

  /**
   * Call after the record of `transaction` is committed. If it is still the current state, and is PrepareCommit or
   * PrepareAbort, starts writing its markers. Repeated calls have no effect.
   */
  decided(transaction: Transaction): void {
    const isCurrent = this.#transactions.get(transaction.transactionalId) === transaction
    if (!isCurrent || !isEnding(transaction) || this.#reportedDecisions.has(transaction)) return
    this.#reportedDecisions.add(transaction)
    this.#options.onDecided(transaction)
  }

  /** Writes CompleteCommit or CompleteAbort after all markers are written. `mustFence` also bumps the epoch. */
  complete(
    { transactionalId, producerId, producerEpoch }: Transaction,
    nowMs: number,
    mustFence = false
  ): ShardResult<void> {
    const txn = this.#transactions.get(transactionalId)
    if (txn === undefined || !isEnding(txn)) return nothing()
    if (txn.producerId !== producerId || txn.producerEpoch !== producerEpoch) return nothing()
    const isCommit = txn.state === 'PrepareCommit'
    const { reporter } = this.#options
    const durationMs = Math.max(0, nowMs - txn.startedMs)
    const committed = (): void => {
      if (isCommit) reporter.committed(durationMs)
      else reporter.aborted(durationMs, this.#abortReasons.get(transactionalId) ?? 'coordinator')
      this.#abortReasons.delete(transactionalId)
    }
    const state = isCommit ? 'CompleteCommit' : 'CompleteAbort'
    const previousProducerId = txn.nextProducerId < 0 ? txn.previousProducerId : txn.producerId
    const nextProducer = { ...nextProducerOf(txn), previousProducerId, nextProducerId: -1 }
    if (mustFence) nextProducer.producerEpoch = Math.min(producerEpoch + 1, LAST_EPOCH)
    // No other producer instance has taken over, so this one may get the new epoch with InitProducerId (KIP-360).
    const resumedEpoch = mustFence && txn.resumedEpoch < 0 ? producerEpoch : txn.resumedEpoch
    const timedOutMs = isCommit ? undefined : txn.timedOutMs
    const fields = { partitions: NO_PARTITIONS, topicIds: undefined, resumedEpoch, timedOutMs }
    return { ...this.#write({ ...txn, ...nextProducer, ...fields, state, updatedMs: nowMs }, undefined), committed }
  }

  /** Aborts the transaction as if it had timed out, unless it has changed or is not ongoing. */
  interrupt(transaction: Transaction, nowMs: number): ShardResult<void> {
    if (this.find(transaction.transactionalId) !== transaction || transaction.state !== 'Ongoing') return nothing()
    return this.#abort(transaction, { nowMs, reason: 'coordinator', response: undefined })
  }

  /** Deletes a transactional id, for the testkit's reset. Throws if its transaction is open, which would then hang. */
  delete(transactionalId: string): ShardResult<void> {
    const txn = this.#transactions.get(transactionalId)
    if (txn !== undefined && (txn.state === 'Ongoing' || isEnding(txn)))
      throw new CoordinatorError('CONCURRENT_TRANSACTIONS', `${transactionalId} has an open transaction`)
    return { records: [{ transactionalId, transaction: null }], response: undefined }
  }

  /** Writes PrepareAbort. Unless the producer requested the abort, also bumps the epoch to fence the producer. */
  #abort<T>(txn: Transaction, abort: { nowMs: number; reason: AbortReason; response: T }): ShardResult<T> {
    const { nowMs: updatedMs, reason, response } = abort
    this.#abortReasons.set(txn.transactionalId, reason)
    // With KIP-890, an EndTxn whose epoch is one behind counts as a retry. Fencing bumps the epoch by 2, so that the
    // old producer's EndTxn fails. A timeout bumps it by 1, so that the producer's own abort succeeds and it can
    // continue.
    const epochIncrement = txn.version >= 2 && reason === 'fenced' ? 2 : 1
    const producerEpoch =
      reason === 'client' ? txn.producerEpoch : Math.min(txn.producerEpoch + epochIncrement, LAST_EPOCH)
    return this.#prepare({ ...txn, producerEpoch, state: 'PrepareAbort', updatedMs }, response)
  }

  #prepare<T>(transaction: Transaction, response: T): ShardResult<T> {
    const { timers } = this.#options
    const committed = (): void => this.decided(transaction)
    // The record may be in the log although its commit timed out. If it is committed later, write the markers then.
    const failed = (): void => {
      timers.set(`decided ${transaction.transactionalId}`, RETRY_MS, () => ({ ...nothing(), committed, failed }))
    }
    return { ...this.#write(transaction, response), committed, failed }
  }

  #write<T>(transaction: Transaction, response: T): ShardResult<T> {
    const { transactionalId } = transaction
    assertTransition(this.#transactions.get(transactionalId), transaction)
    return { records: [{ transactionalId, transaction }], response }
  }

  #onStateChange(transactionalId: string, transaction: Transaction | null): void {
    const { timers } = this.#options
    const timerKey = `timeout ${transactionalId}`
    if (transaction?.state === 'Ongoing') {
      if (timers.has(timerKey)) return
      const deadline = { sinceMs: transaction.startedMs, afterMs: transaction.timeoutMs }
      return timers.setDeadline(timerKey, deadline, nowMs => this.#timeOut(transactionalId, nowMs))
    }
    timers.cancel(timerKey)
    if (transaction === null || !isEnding(transaction)) this.#notifyCompletion(transactionalId)
  }

  #timeOut(transactionalId: string, nowMs: number): ShardResult<void> {
    const present = this.#transactions.get(transactionalId)
    if (present?.state !== 'Ongoing') return nothing()
    return this.#abort({ ...present, timedOutMs: nowMs }, { nowMs, reason: 'timeout', response: undefined })
  }

  #notifyCompletion(transactionalId: string): void {
    const callbacks = this.#completionCallbacks.get(transactionalId)
    if (callbacks === undefined) return
    this.#completionCallbacks.delete(transactionalId)
    for (const onEnded of callbacks) onEnded()
  }

  #expireIdleIds(remaining = this.#transactions.values()): ShardResult<void> {
    const { timers, settings } = this.#options
    const { idExpirationMs, expiryCheckMs } = settings()
    const records: TransactionChange[] = []
    let characters = 0
    const isFull = (): boolean => records.length >= EXPIRED_MAX || characters >= EXPIRED_CHARACTERS_MAX
    timers.setSweep(EXPIRY_TIMER_KEY, 0, () => this.#expireIdleIds(remaining))
    for (let scannedCount = 0; scannedCount < SCANNED_PER_TURN_MAX && !isFull(); scannedCount++) {
      const { value: transaction } = remaining.next()
      if (transaction === undefined) {
        timers.setSweep(EXPIRY_TIMER_KEY, expiryCheckMs, () => this.#expireIdleIds())
        break
      }
      const isIdle = transaction.state !== 'Ongoing' && !isEnding(transaction)
      if (!isIdle || timers.trustedAgeMs(transaction.updatedMs) < idExpirationMs) continue
      records.push({ transactionalId: transaction.transactionalId, transaction: null })
      characters += transaction.transactionalId.length
    }
    return { records, response: undefined }
  }

  /** Whether the producer is starting its next transaction while the markers of the previous one are pending. */
  #isPreviousCompleting({ producerId, producerEpoch }: ProducerIdAndEpoch, transactionalId: string): boolean {
    const txn = this.#transactions.get(transactionalId)
    if (txn === undefined || !isEnding(txn)) return false
    // If the epoch is exhausted, the stored id and epoch differ from the next ones. Neither may change the decision.
    return [txn, nextProducerOf(txn)].some(
      producer => producer.producerId === producerId && producer.producerEpoch === producerEpoch
    )
  }

  /** Whether an EndTxn request is the retry of one whose completion has bumped the epoch. */
  #wasFencedOnCompletion(transactionalId: string, producer: ProducerIdAndEpoch, isCommit: boolean): boolean {
    const txn = this.#transactions.get(transactionalId)
    if (txn?.state !== (isCommit ? 'CompleteCommit' : 'CompleteAbort') || txn.resumedEpoch < 0) return false
    return txn.producerId === producer.producerId && txn.resumedEpoch === producer.producerEpoch
  }

  #requireTransaction(transactionalId: string, producer: ProducerIdAndEpoch): Transaction {
    const txn = this.#transactions.get(transactionalId)
    if (txn === undefined) {
      const message = `transactional id ${transactionalId} is unknown to this coordinator`
      throw new CoordinatorError('INVALID_PRODUCER_ID_MAPPING', message)
    }
    checkProducer(txn, producer, 'INVALID_PRODUCER_ID_MAPPING')
    return txn
  }
}

const EMPTY_TRANSACTION = {
  state: 'Empty',
  partitions: NO_PARTITIONS,
  startedMs: -1,
  version: 0,
  nextProducerId: -1
} as const

/** Throws `error` for a wrong producer id, and PRODUCER_FENCED for a wrong epoch. */
function checkProducer(txn: Transaction, { producerId, producerEpoch }: ProducerIdAndEpoch, error: ErrorName): void {
  const { transactionalId } = txn
  if (producerId !== txn.producerId) {
    const message = `${transactionalId} belongs to producer ${txn.producerId}, not to ${producerId}`
    throw new CoordinatorError(error, message)
  }
  if (producerEpoch === txn.producerEpoch) return
  const message = `epoch ${producerEpoch} of ${transactionalId} is not ${txn.producerEpoch}: the producer was fenced by a newer instance`
  throw new CoordinatorError('PRODUCER_FENCED', message)
}
