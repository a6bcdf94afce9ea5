// The state of one transactional id, and its encoding in __transaction_state.

import { assert } from '@streambus/base'
import type { TransactionRecord, TransactionValue } from '@streambus/protocol/transaction-records'
import { TRANSACTION_STATES, type TransactionState } from './transaction-reporter.ts'

export function isTransactionState(text: string): text is TransactionState {
  return TRANSACTION_STATES.some(state => state === text)
}

/** A producer that reaches this epoch gets a new producer id instead of another bump. */
const EXHAUSTED_EPOCH = 32_766
/** The highest producer epoch, which is reserved for transaction markers. */
export const LAST_EPOCH = 32_767

/** Kafka's record has no field for topic ids, so each is stored as a topic with this prefix and no partitions. */
const TOPIC_ID_PREFIX = 'id:'

export interface ProducerIdAndEpoch {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The producer of a request. A partition leader adds its own leader epochs, by topic id. */
export interface WritingProducer extends ProducerIdAndEpoch {
  readonly leaderEpochs?: ReadonlyMap<string, number>
}

/** Partition indexes by topic. */
export type Partitions = ReadonlyMap<string, ReadonlySet<number>>

/** The immutable state of a transactional id, from its latest record. */
export interface Transaction extends ProducerIdAndEpoch {
  readonly transactionalId: string
  /** The producer id before the last epoch exhaustion; −1 if there was none. */
  readonly previousProducerId: number
  readonly timeoutMs: number
  readonly state: TransactionState
  readonly partitions: Partitions
  /** The ids of those topics in `partitions` that shared their name with a deleted topic when they were added. */
  readonly topicIds?: readonly string[] | undefined
  /** The wall time at which the transaction started; −1 if none has. */
  readonly startedMs: number
  readonly updatedMs: number
  /**
   * The epoch that the producer had when it last requested an epoch bump, or when a topic deletion caused one. It
   * identifies that producer's retries, and is −1 if a new producer instance caused the bump. It is not stored, so it
   * is also −1 after the shard is loaded.
   */
  readonly resumedEpoch: number
  /** The client's transaction protocol version; from 2 on, each transaction has its own epoch (KIP-890). */
  readonly version: number
  /** The producer id to use after this transaction if the epoch is exhausted; otherwise −1. */
  readonly nextProducerId: number
  /** When a transaction of this id last timed out, unless one has committed since. It is not stored. */
  readonly timedOutMs?: number | undefined
}

/** A decoded record of __transaction_state. A null transaction is a tombstone. */
export interface TransactionChange {
  readonly transactionalId: string
  readonly transaction: Transaction | null
}

const IDLE_STATES: readonly TransactionState[] = ['Empty', 'CompleteCommit', 'CompleteAbort']

/** Asserts the rules of the state machine, before `after` is written. A decision is final, and epochs never go back. */
export function assertTransition(before: Transaction | undefined, after: Transaction): void {
  const from = before?.state ?? 'Empty'
  const { state, partitions } = after
  assert((state === 'CompleteCommit') === (from === 'PrepareCommit'), 'only a commit follows PrepareCommit')
  assert((state === 'CompleteAbort') === (from === 'PrepareAbort'), 'only an abort follows PrepareAbort')
  assert(state !== 'PrepareCommit' || from === 'Ongoing', 'only an open transaction is committed')
  assert(!IDLE_STATES.includes(state) || partitions.size === 0, 'an ended transaction has no partitions')
  if (before === undefined) return
  const keepsPartitions = state !== 'Empty' && hasAll(partitions, before.partitions)
  assert(from !== 'Ongoing' || keepsPartitions, 'each partition of an open transaction gets its marker')
  const isSameProducer = after.producerId === before.producerId
  assert(!isSameProducer || after.producerEpoch >= before.producerEpoch, 'a producer epoch never decreases')
}

export function toRecord({ transactionalId, transaction }: TransactionChange): TransactionRecord {
  return { transactionalId, value: transaction === null ? null : valueOf(transaction) }
}

/** A shared empty map, because most transactional ids have no open transaction. */
export const NO_PARTITIONS: Partitions = new Map()

export function fromRecord({ transactionalId, value }: TransactionRecord): TransactionChange {
  if (value === null) return { transactionalId, transaction: null }
  const transaction: Transaction = {
    transactionalId,
    producerId: value.producerId,
    producerEpoch: value.producerEpoch,
    previousProducerId: value.previousProducerId,
    timeoutMs: value.transactionTimeoutMs,
    state: stateOf(value.transactionStatus),
    ...topicsOf(value),
    startedMs: value.transactionStartTimestampMs,
    updatedMs: value.transactionLastUpdateTimestampMs,
    resumedEpoch: -1,
    version: value.clientTransactionVersion,
    nextProducerId: value.nextProducerId
  }
  return { transactionalId, transaction }
}

/** The producer id and epoch to use after the transaction completes. */
export function nextProducerOf({ producerId, producerEpoch, nextProducerId }: Transaction): ProducerIdAndEpoch {
  return nextProducerId < 0 ? { producerId, producerEpoch } : { producerId: nextProducerId, producerEpoch: 0 }
}

/** Whether this producer has already ended the transaction, so that its EndTxn is a retry (KIP-890). */
export function isEndTxnRetry(transaction: Transaction, { producerId, producerEpoch }: ProducerIdAndEpoch): boolean {
  const { state, version, previousProducerId, nextProducerId } = transaction
  if (version < 2 || state === 'Ongoing' || state === 'Empty') return false
  const isRotated = transaction.producerEpoch === 0 && producerId === previousProducerId
  if (isRotated) return isExhausted(producerEpoch)
  // LAST_EPOCH without a next producer id means that the coordinator, not the producer, ended the transaction.
  if (transaction.producerEpoch === LAST_EPOCH && nextProducerId < 0) return false
  return producerId === transaction.producerId && producerEpoch + 1 === transaction.producerEpoch
}

export function isExhausted(epoch: number): boolean {
  return epoch >= EXHAUSTED_EPOCH
}

/** Whether the outcome is decided, but the markers are not all written yet. */
export function isEnding({ state }: Pick<Transaction, 'state'>): boolean {
  return state === 'PrepareCommit' || state === 'PrepareAbort'
}

export function hasAll(partitions: Partitions, requestedPartitions: Partitions): boolean {
  for (const [topic, indexes] of requestedPartitions) {
    const existingIndexes = partitions.get(topic)
    for (const index of indexes) if (existingIndexes?.has(index) !== true) return false
  }
  return true
}

export function union(partitions: Partitions, newPartitions: Partitions): Partitions {
  const mergedPartitions = new Map(partitions)
  for (const [topic, indexes] of newPartitions)
    mergedPartitions.set(topic, new Set([...(mergedPartitions.get(topic) ?? []), ...indexes]))
  return mergedPartitions
}

function valueOf(transaction: Transaction): TransactionValue {
  const { producerId, producerEpoch, previousProducerId, state, partitions, topicIds = [] } = transaction
  const topics = Array.from(partitions, ([topic, ids]) => ({ topic, partitionIds: [...ids] }))
  for (const id of topicIds) topics.push({ topic: TOPIC_ID_PREFIX + id, partitionIds: [] })
  return {
    producerId,
    previousProducerId,
    nextProducerId: transaction.nextProducerId,
    producerEpoch,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStatus: TRANSACTION_STATES.indexOf(state),
    transactionPartitions: state === 'Empty' ? null : topics,
    transactionLastUpdateTimestampMs: transaction.updatedMs,
    transactionStartTimestampMs: transaction.startedMs,
    clientTransactionVersion: transaction.version
  }
}

function topicsOf({ transactionPartitions }: TransactionValue): Pick<Transaction, 'partitions' | 'topicIds'> {
  if (transactionPartitions === null || transactionPartitions.length === 0) return { partitions: NO_PARTITIONS }
  const partitions = new Map<string, ReadonlySet<number>>()
  const topicIds: string[] = []
  for (const { topic, partitionIds } of transactionPartitions) {
    if (topic.startsWith(TOPIC_ID_PREFIX)) topicIds.push(topic.slice(TOPIC_ID_PREFIX.length))
    else partitions.set(topic, new Set(partitionIds))
  }
  return { partitions, ...(topicIds.length > 0 && { topicIds }) }
}

function stateOf(status: number): TransactionState {
  const state = TRANSACTION_STATES[status]
  if (state === undefined) throw new RangeError(`${status} is not a valid transaction state`)
  return state
}
