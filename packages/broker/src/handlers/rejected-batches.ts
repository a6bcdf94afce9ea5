// Remembers the rejected batches of a connection, so that the batches pipelined behind them are rejected too.
import { type ErrorName, errorByCode } from '@streambus/protocol'
import {
  isTransactional,
  RECORDS_START,
  readBaseSequence,
  readLastOffsetDelta,
  readProducerEpoch,
  readProducerId
} from '@streambus/protocol/records'
import type { Log } from '@streambus/storage-log'
import type { Leadership } from '../replica/leadership.ts'
import { type ErrorFields, errorFields } from './errors.ts'

/** Per connection. The oldest is forgotten first: its successors have arrived long ago. */
export const REJECTED_BATCHES_MAX = 4_096
/** No topic has a longer name. */
const TOPIC_CHARACTERS_MAX = 249
/** Twice Java's default request timeout: for this long, a batch may still be in flight to the previous leader. */
const LEADER_CHANGE_MS = 60_000
const SEQUENCE_MODULUS = 2 ** 31

/** The partition and the sequence numbers of an idempotent or transactional producer's batch. */
export interface PartitionBatch {
  /** The topic's name or id, as in the request. */
  readonly topic: string
  readonly index: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly lastOffsetDelta: number
  readonly isTransactional: boolean
}

interface Rejection {
  readonly producerEpoch: number
  /** The first sequence number after the rejected batch. */
  readonly nextSequence: number
  readonly successorError: ErrorName
}

/** Reads the header of a batch that is not validated yet. Returns null if the batch has no producer id. */
export function partitionBatchOf(topic: string, index: number, records: Buffer): PartitionBatch | null {
  const producerId = records.length < RECORDS_START ? -1 : readProducerId(records, 0)
  if (producerId < 0) return null
  return {
    topic,
    index,
    producerId,
    producerEpoch: readProducerEpoch(records, 0),
    baseSequence: readBaseSequence(records, 0),
    lastOffsetDelta: readLastOffsetDelta(records, 0),
    isTransactional: isTransactional(records, 0)
  }
}

/**
 * A producer sends up to five batches of a partition without waiting. If one is rejected and will be retried, the log's
 * own response to its successor is harmful. A log that does not know the producer accepts the successor, which reorders
 * the records. Any other log returns OUT_OF_ORDER_SEQUENCE_NUMBER, after which librdkafka bumps its epoch for all
 * partitions and duplicates each batch whose response it has lost.
 *
 * The producer's first retry ends the rejections, so an outdated entry costs one retry at most.
 */
export class RejectedBatches {
  /** The last rejection of each producer and partition, oldest first. */
  readonly #rejections = new Map<string, Rejection>()

  /** Records that a batch has failed. */
  add(batch: PartitionBatch, errorCode: number): void {
    const successorError = successorErrorOf(batch, errorCode)
    if (successorError === null || batch.topic.length > TOPIC_CHARACTERS_MAX) return
    this.#remember(batch, successorError)
  }

  /**
   * Returns the error for a batch that follows a rejected one, or null if the batch may be appended. With `isSuspect`,
   * the batch may follow one that another broker has rejected, and is accepted only as a retry.
   */
  check(batch: PartitionBatch, log: Pick<Log, 'transactionOf'>, isSuspect = false): ErrorFields | null {
    const rejection = this.#rejections.size === 0 ? undefined : this.#rejections.get(keyOf(batch))
    if (rejection === undefined) return isSuspect ? this.#reject(batch, 'NOT_ENOUGH_REPLICAS') : null
    if (isSuccessor(batch, rejection) && !hasPredecessor(log, batch))
      return this.#reject(batch, errorOfSuccessor(log, batch, rejection))
    this.#rejections.delete(keyOf(batch))
    return null
  }

  #reject(batch: PartitionBatch, error: ErrorName): ErrorFields {
    this.#remember(batch, error)
    return errorFields(error, `an earlier batch of producer ${batch.producerId} must be retried first`)
  }

  #remember(batch: PartitionBatch, successorError: ErrorName): void {
    const { producerEpoch, baseSequence, lastOffsetDelta } = batch
    const nextSequence = (baseSequence + lastOffsetDelta + 1) % SEQUENCE_MODULUS
    const key = keyOf(batch)
    this.#rejections.delete(key)
    this.#rejections.set(key, { producerEpoch, nextSequence, successorError })
    if (this.#rejections.size > REJECTED_BATCHES_MAX)
      this.#rejections.delete(this.#rejections.keys().next().value ?? '')
  }
}

/**
 * Whether the batch may have overtaken its producer's first one, which the log would then reject. Java sends to a new
 * leader while earlier batches are in flight to the previous one. It retries a batch only after all earlier ones.
 * A topic's first leader is no exception, because a deleted topic may have had its name.
 */
export function mayOvertakeFirstBatch(batch: PartitionBatch, { replica, startedMs }: Leadership): boolean {
  if (batch.baseSequence === 0 || replica.log.transactionOf(batch.producerId).producerEpoch >= 0) return false
  return replica.clock.monotonicMs() - startedMs < LEADER_CHANGE_MS
}

function keyOf({ topic, index, producerId }: PartitionBatch): string {
  return `${topic}/${index}/${producerId}`
}

function isSuccessor({ producerEpoch, baseSequence }: PartitionBatch, rejection: Rejection): boolean {
  const distance = (baseSequence - rejection.nextSequence + SEQUENCE_MODULUS) % SEQUENCE_MODULUS
  return producerEpoch === rejection.producerEpoch && distance < SEQUENCE_MODULUS / 2
}

/** Whether the producer has stored the preceding batch after all, for example by retrying it at another leader. */
function hasPredecessor(log: Pick<Log, 'transactionOf'>, batch: PartitionBatch): boolean {
  const { producerEpoch, nextSequence } = log.transactionOf(batch.producerId)
  // After an abort, the preceding sequence number may belong to a batch of another transaction.
  return !batch.isTransactional && producerEpoch === batch.producerEpoch && nextSequence === batch.baseSequence
}

/**
 * aiokafka neither retries OUT_OF_ORDER_SEQUENCE_NUMBER nor bumps its epoch, so that error would never end. If the log
 * would accept the batch, it therefore gets a retriable one. A transactional librdkafka producer needs the original
 * error, after which it bumps its epoch.
 */
function errorOfSuccessor(
  log: Pick<Log, 'transactionOf'>,
  batch: PartitionBatch,
  { successorError }: Rejection
): ErrorName {
  if (successorError !== 'OUT_OF_ORDER_SEQUENCE_NUMBER' || batch.isTransactional) return successorError
  return log.transactionOf(batch.producerId).producerEpoch < 0 ? 'NOT_ENOUGH_REPLICAS' : successorError
}

/** The error for the successors of a batch that failed with `errorCode`, or null if the log's own is safe. */
function successorErrorOf(batch: PartitionBatch, errorCode: number): ErrorName | null {
  const { name, retriable } = errorByCode(errorCode)
  // Java retries these batches, a large one in parts. Other clients give them up, and would give up the successor too.
  if (name === 'MESSAGE_TOO_LARGE' || name === 'CORRUPT_MESSAGE') return 'OUT_OF_ORDER_SEQUENCE_NUMBER'
  // A successor may happen to have the next sequence number, and librdkafka would then confirm both batches.
  if (retriable || name === 'UNKNOWN_PRODUCER_ID') return name
  // The transaction has ended. The successor could be verified once the next one has begun, and would then join it.
  const hasEnded = name === 'INVALID_TXN_STATE' || name === 'TRANSACTION_ABORTABLE'
  return hasEnded && batch.isTransactional ? 'NOT_ENOUGH_REPLICAS' : null
}
