// The state of one transactional id, and its encoding in __transaction_state.
import type { TransactionRecord, TransactionValue } from '@streambus/protocol/transaction-records'
import type { TransactionState } from './transaction-probe.ts'

/** Kafka's numbers of the states. */
const STATES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
  'Dead',
  'PrepareEpochFence'
] as const satisfies readonly TransactionState[]

export function isTransactionState(text: string): text is TransactionState {
  return STATES.some(state => state === text)
}

/** An epoch that is never given to a producer: the next one gets another producer id. */
const EXHAUSTED_EPOCH = 32_766
/** Given to markers only. */
export const LAST_EPOCH = 32_767

export interface ProducerName {
  readonly producerId: number
  readonly producerEpoch: number
}

/** Partition indexes by topic. */
export type Partitions = ReadonlyMap<string, ReadonlySet<number>>

/** What the latest record of a transactional id says. Replaced, never changed. */
export interface Transaction extends ProducerName {
  readonly transactionalId: string
  /** −1: it had no other one. */
  readonly previousProducerId: number
  readonly timeoutMs: number
  readonly state: TransactionState
  readonly partitions: Partitions
  /** Wall time; −1: no transaction has begun. */
  readonly startedMs: number
  readonly updatedMs: number
  /**
   * The epoch with which the producer itself has asked for the present one: when it asks again, the answer was lost.
   * −1: another instance has asked, or the broker has started since. Not stored.
   */
  readonly resumedEpoch: number
  /** The client's transaction protocol version; from 2 on, each transaction has its own epoch (KIP-890). */
  readonly version: number
  /** What follows when the present id has run out of epochs, once the transaction has ended; −1: the same goes on. */
  readonly nextProducerId: number
}

/** The records of a transaction coordinator: an id and what it has come to; null: it has expired. */
export interface TransactionChange {
  readonly transactionalId: string
  readonly transaction: Transaction | null
}

export function toRecord({ transactionalId, transaction }: TransactionChange): TransactionRecord {
  return { transactionalId, value: transaction === null ? null : valueOf(transaction) }
}

/** One for all: most transactional ids have no transaction open. */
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
    partitions: partitionsOf(value),
    startedMs: value.transactionStartTimestampMs,
    updatedMs: value.transactionLastUpdateTimestampMs,
    resumedEpoch: -1,
    version: value.clientTransactionVersion,
    nextProducerId: value.nextProducerId
  }
  return { transactionalId, transaction }
}

/** What the producer has to use once the transaction has ended. */
export function successorOf({ producerId, producerEpoch, nextProducerId }: Transaction): ProducerName {
  return nextProducerId < 0 ? { producerId, producerEpoch } : { producerId: nextProducerId, producerEpoch: 0 }
}

/** Whether `producer` has ended this transaction already, and asks again because the answer was lost (KIP-890). */
export function hasEndedAs(transaction: Transaction, { producerId, producerEpoch }: ProducerName): boolean {
  const { state, version, previousProducerId, nextProducerId } = transaction
  if (version < 2 || state === 'Ongoing' || state === 'Empty') return false
  const isRotated = transaction.producerEpoch === 0 && producerId === previousProducerId
  if (isRotated) return isExhausted(producerEpoch)
  // The last epoch without a successor means that somebody else has ended it.
  if (transaction.producerEpoch === LAST_EPOCH && nextProducerId < 0) return false
  return producerId === transaction.producerId && producerEpoch + 1 === transaction.producerEpoch
}

export function isExhausted(epoch: number): boolean {
  return epoch >= EXHAUSTED_EPOCH
}

/** Its end is decided, and not yet known everywhere. */
export function isEnding({ state }: Pick<Transaction, 'state'>): boolean {
  return state === 'PrepareCommit' || state === 'PrepareAbort'
}

export function hasAll(partitions: Partitions, wanted: Partitions): boolean {
  for (const [topic, indexes] of wanted) {
    const present = partitions.get(topic)
    for (const index of indexes) if (present?.has(index) !== true) return false
  }
  return true
}

export function union(partitions: Partitions, added: Partitions): Partitions {
  const all = new Map(partitions)
  for (const [topic, indexes] of added) all.set(topic, new Set([...(all.get(topic) ?? []), ...indexes]))
  return all
}

function valueOf(transaction: Transaction): TransactionValue {
  const { producerId, producerEpoch, previousProducerId, state, partitions } = transaction
  return {
    producerId,
    previousProducerId,
    nextProducerId: transaction.nextProducerId,
    producerEpoch,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStatus: STATES.indexOf(state),
    transactionPartitions:
      state === 'Empty' ? null : [...partitions].map(([topic, ids]) => ({ topic, partitionIds: [...ids] })),
    transactionLastUpdateTimestampMs: transaction.updatedMs,
    transactionStartTimestampMs: transaction.startedMs,
    clientTransactionVersion: transaction.version
  }
}

function partitionsOf({ transactionPartitions }: TransactionValue): Partitions {
  if (transactionPartitions === null || transactionPartitions.length === 0) return NO_PARTITIONS
  return new Map(transactionPartitions.map(({ topic, partitionIds }) => [topic, new Set(partitionIds)]))
}

function stateOf(status: number): TransactionState {
  const state = STATES[status]
  if (state === undefined) throw new RangeError(`${status} is not a valid transaction state`)
  return state
}
