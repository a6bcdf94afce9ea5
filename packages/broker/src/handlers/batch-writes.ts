// The write path that Produce and AddJobs share: the checks before an append, the wait for the commit, and the
// partition's response. The API supplies the append itself.
import { isFaultAt } from '@streambus/base'
import {
  type ErrorName,
  Errors,
  errorByCode,
  type Input,
  PROBE_TOPIC,
  type ProduceRequest,
  type ProduceResponse
} from '@streambus/protocol'
import {
  InvalidRecordError,
  isTransactional,
  PREFIX_BYTES,
  RECORDS_START,
  readLength
} from '@streambus/protocol/records'
import { AppendError } from '@streambus/storage-log'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import type { NotLeaderError } from '../replica/commit-queue.ts'
import type { AppendedBatch, Leadership } from '../replica/leadership.ts'
import { mirrorRejection } from '../replica/mirrored/read-only.ts'
import type { Replica } from '../replica/replica.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { type ErrorFields, errorFields, invalidRequestError } from './errors.ts'
import type { RequestContext } from './handler.ts'
import { mayOvertakeFirstBatch, type PartitionBatch, type RejectedBatches } from './rejected-batches.ts'

export const ACKS_ALL = -1
const TIMEOUT_MS_MAX = 300_000

export type WriteHeader = Pick<ProduceRequest, 'acks' | 'timeoutMs' | 'transactionalId'>
export type WriteContext = Pick<RequestContext, 'access' | 'waitResult' | 'holdBack'> &
  Partial<Pick<RequestContext, 'session'>>
type PartitionFields = Input<ProduceResponse>['responses'][number]['partitionResponses'][number]
export type PartitionResponse = { -readonly [Field in keyof PartitionFields]: PartitionFields[Field] }
type PartitionError = ErrorFields & Pick<PartitionFields, 'recordErrors'>
/** An append that cannot complete synchronously. It gets a copy of the batch, because the read buffer is reused. */
type AsyncAppend = (copy: Buffer) => Promise<AppendedBatch>

/** One partition of a request. */
export interface PartitionWrite {
  readonly response: PartitionResponse
  /** Null if the batch has no producer id, or its order is not checked. */
  readonly sequenced: PartitionBatch | null
}

/** The part of a write that differs between the APIs. */
export interface Appender {
  /** The rejected batches of the request's connection. Null if its client does not pipeline batches. */
  readonly rejected: RejectedBatches | null
  /** Validates the records, and calls either `acknowledge` or `appendAsync`. Throws if it rejects the batch. */
  append(leader: Leadership, batch: Buffer, write: PartitionWrite): void
  /** The error that the client gets when a coordinator has failed the append. */
  errorNameOf(error: CoordinatorError): ErrorName
}

/** Rejects an asynchronous append during which the leadership has ended. */
export class LeadershipEnded extends Error {
  readonly errorName: NotLeaderError

  constructor(errorName: NotLeaderError) {
    super(errorName)
    this.errorName = errorName
  }
}

export function throwIfEnded({ endedBy }: Leadership): void {
  if (endedBy !== null) throw new LeadershipEnded(endedBy)
}

/**
 * The writes of one request. Each partition's batch is checked, appended and acknowledged, and each of these steps
 * writes its result into the partition's response. The request is complete when no append or commit is pending.
 */
export class BatchWrites {
  readonly #partitions: ReplicaManager
  readonly #appender: Appender
  // The request itself is not kept: its records would keep the read buffer alive while the response waits.
  readonly #acks: number
  readonly #timeoutMs: number
  readonly #transactionalId: string | null
  readonly #context: WriteContext
  readonly #rejected: RejectedBatches | null
  readonly #seenPartitions = new Set<string>()
  #hasRejection = false
  #hasFailedCommit = false
  /** The appends and commits that the response waits for. */
  #pendingCount = 0
  #onComplete: (() => void) | null = null
  #onBug: ((error: unknown) => void) | null = null

  constructor(partitions: ReplicaManager, appender: Appender, header: WriteHeader, context: WriteContext) {
    this.#partitions = partitions
    this.#appender = appender
    this.#acks = header.acks
    this.#timeoutMs = Math.min(Math.max(header.timeoutMs, 0), TIMEOUT_MS_MAX)
    this.#transactionalId = header.transactionalId
    this.#context = context
    this.#rejected = appender.rejected
  }

  /** The number of distinct partitions that `write` has checked. */
  get partitionCount(): number {
    return this.#seenPartitions.size
  }

  get hasRejection(): boolean {
    return this.#hasRejection
  }

  get isPending(): boolean {
    return this.#pendingCount > 0
  }

  /** Call once, while `isPending`. */
  whenComplete(onComplete: () => void, onBug: (error: unknown) => void): void {
    this.#onComplete = onComplete
    this.#onBug = onBug
  }

  /** Checks the write, and passes it to the appender unless it is rejected. */
  write(topic: string, records: Buffer, write: PartitionWrite): void {
    const requestError = this.#validateRequest(topic, write.response.index)
    if (requestError !== null) return this.reject(write, requestError)
    this.#writeToLeader(topic, records, write)
  }

  #writeToLeader(topic: string, records: Buffer, write: PartitionWrite): void {
    const { index } = write.response
    const leader = this.#partitions.leader(topic, index)
    if (typeof leader === 'string') return this.reject(write, noLeaderError({ topic, index }, leader))

    const batch = withoutTrailingBytes(records)
    const writeError = this.#validateWrite(leader, batch)
    if (writeError !== null) return this.reject(write, writeError, leader.replica)

    // Every producer retries this error. It is expected during a cut-over, so the topic's metrics do not count it.
    const mirrorProblem = mirrorRejection(leader.replica, batch)
    if (mirrorProblem !== null) return this.reject(write, errorFields('NOT_ENOUGH_REPLICAS', mirrorProblem))

    // An acks=0 batch is not held: its producer never retries, so the batch survives only if it is replicated in time.
    const released = this.#acks === 1 ? leader.handover?.untilReleased() : null
    if (released != null) return this.#writeAfter(released, topic, batch, write)

    const orderError = this.#validateOrder(leader, write.sequenced)
    if (orderError !== null) return this.reject(write, orderError, leader.replica)

    try {
      this.#appender.append(leader, batch, write)
    } catch (error) {
      this.#rejectBatch(write, error, leader.replica, batch)
    }
  }

  /** Holds a batch during a handover. The connection's later requests wait, so that its batches stay in order. */
  #writeAfter(released: Promise<void>, topic: string, batch: Buffer, write: PartitionWrite): void {
    const copy = Buffer.from(batch)
    const resume = (): void => {
      this.#writeToLeader(topic, copy, write)
      this.endWait()
    }
    this.#context.holdBack()
    this.beginWait()
    released.then(resume).catch(error => this.fail(error))
  }

  /** The checks that do not need the partition. */
  #validateRequest(topic: string, index: number): PartitionError | null {
    const acks = this.#acks
    if (acks !== 0 && acks !== 1 && acks !== ACKS_ALL) {
      return errorFields('INVALID_REQUIRED_ACKS', `acks is ${acks}; it must be -1 (all), 0 or 1`)
    }
    const key = `${topic}/${index}`
    if (this.#seenPartitions.has(key)) return invalidRequestError(`${key} appears twice in the request`)
    this.#seenPartitions.add(key)
    if (!this.#context.access.isAllowed('WRITE', 'TOPIC', topic)) {
      return errorFields('TOPIC_AUTHORIZATION_FAILED', `not authorized to write to topic ${topic}`)
    }
    if (!INTERNAL_TOPICS.has(topic) || topic === PROBE_TOPIC) return null
    return errorFields('INVALID_TOPIC_EXCEPTION', `${topic} is an internal topic that clients cannot write to`)
  }

  /** The checks of the batch header, the ISR and the disk. The records are validated during the append. */
  #validateWrite(leader: Leadership, batch: Buffer): PartitionError | null {
    if (batch.length < RECORDS_START) {
      return errorFields('INVALID_RECORD', 'records are missing or shorter than a batch header')
    }
    if (isTransactional(batch, 0) && !this.#isTransactionAuthorized()) {
      const message =
        'a transactional batch requires a transactional id in the request, and the Write permission on that id'
      return errorFields('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', message)
    }
    if (leader.inSyncCount < leader.minInSync && this.#requiresIsr(leader)) {
      const message = `${leader.inSyncCount} in-sync replica(s), min.insync.replicas is ${leader.minInSync}`
      return errorFields('NOT_ENOUGH_REPLICAS', message)
    }
    const { directory, settings } = leader.replica
    const diskProblem = settings.acceptsDeadLetters ? directory.rejectionOf('dead-letters') : directory.rejection
    return diskProblem === null ? null : errorFields('KAFKA_STORAGE_ERROR', diskProblem)
  }

  /** Rejects a batch that would overtake an earlier one of its producer. */
  #validateOrder(leader: Leadership, batch: PartitionBatch | null): PartitionError | null {
    if (batch === null || this.#rejected === null) return null
    const error = this.#rejected.check(batch, leader.replica.log, mayOvertakeFirstBatch(batch, leader))
    if (error !== null || !isFaultAt('a leader rejects a batch')) return error
    return errorFields('NOT_ENOUGH_REPLICAS', 'a simulated fault')
  }

  #isTransactionAuthorized(): boolean {
    const id = this.#transactionalId
    return id !== null && this.#context.access.isAllowed('WRITE', 'TRANSACTIONAL_ID', id)
  }

  /** Runs a slow append. The connection's later requests wait, so that a producer's batches stay in order. */
  appendAsync(leader: Leadership, batch: Buffer, write: PartitionWrite, append: AsyncAppend): void {
    const { replica } = leader
    const copy = Buffer.from(batch)
    const run = async (): Promise<void> => {
      try {
        const appended = await append(copy)
        const leaderError = isDoubtfulDuplicate(leader, copy, appended) ? await leader.confirmLeadership() : null
        if (leaderError === null) this.acknowledge(leader, copy, appended, write)
        else this.reject(write, noLeaderError(replica, leaderError), replica)
      } catch (error) {
        const endedBy = error instanceof LeadershipEnded ? error.errorName : null
        const leaderError = isProducerStateError(error) ? await leader.confirmLeadership() : endedBy
        if (leaderError === null) this.#rejectBatch(write, error, replica, copy)
        else this.reject(write, noLeaderError(replica, leaderError), replica)
      }
      this.endWait()
    }
    this.#context.holdBack()
    this.beginWait()
    run().catch(error => this.fail(error))
  }

  /** Completes the response of an appended batch: immediately, or once the batch is committed. */
  acknowledge(leader: Leadership, batch: Buffer, appendResult: AppendedBatch, write: PartitionWrite): void {
    const { response } = write
    if (!appendResult.isDuplicate)
      this.#context.session?.client?.produced(leader.replica.topic, response.index, batch, appendResult.baseOffset)
    response.baseOffset = appendResult.baseOffset
    response.logAppendTimeMs = appendResult.logAppendTimeMs
    response.logStartOffset = leader.replica.clientLogStart
    if (this.#needsCommit(leader)) return this.#waitForCommit(leader, appendResult, write)
    response.errorCode = successCodeOf(appendResult)
    leader.commitLater(appendResult)
    leader.replica.reporter.produceResponded(response.errorCode)
  }

  /** A follower without disk space cannot catch up in a handover, so acks=1 then works like acks=all. */
  #requiresIsr(leader: Leadership): boolean {
    if (this.#acks !== 1) return this.#acks === ACKS_ALL
    return leader.inSync?.lacksSpace(leader.minInSync) === true
  }

  /** During a handover, acks=1 waits like acks=all, unless the ISR is too small to commit anything. */
  #needsCommit(leader: Leadership): boolean {
    if (this.#requiresIsr(leader)) return true
    return this.#acks === 1 && leader.handover !== null && leader.inSyncCount >= leader.minInSync
  }

  #waitForCommit(leader: Leadership, appendResult: AppendedBatch, write: PartitionWrite): void {
    const { response, sequenced } = write
    const complete = (errorCode: number): void => {
      response.errorCode = errorCode
      leader.replica.reporter.produceResponded(errorCode)
      this.endWait()
    }
    this.beginWait()
    leader.whenCommitted(appendResult, this.#timeoutMs, {
      committed: () => complete(successCodeOf(appendResult)),
      failed: error => {
        response.baseOffset = -1
        this.#hasFailedCommit = true
        // The next leader may truncate the batch.
        if (sequenced !== null) this.#rejected?.add(sequenced, Errors[error].code)
        complete(Errors[error].code)
      }
    })
  }

  /** Delays the response until the matching `endWait`. */
  beginWait(): void {
    this.#pendingCount++
  }

  endWait(): void {
    this.#pendingCount--
    if (this.#pendingCount > 0 || this.#onComplete === null) return
    this.#context.waitResult = this.#hasFailedCommit ? 'expired' : 'satisfied'
    this.#onComplete()
  }

  /** Fails the whole request, after a bug. */
  fail(error: unknown): void {
    this.#onBug?.(error)
  }

  /** Sets the partition's error. With a `replica`, the error also counts in its topic's metrics. */
  reject({ response, sequenced }: PartitionWrite, error: PartitionError, replica?: Replica): void {
    this.#hasRejection = true
    if (sequenced !== null) this.#rejected?.add(sequenced, error.errorCode)
    Object.assign(response, { baseOffset: -1, logStartOffset: -1, recordErrors: [] }, error)
    replica?.reporter.produceResponded(error.errorCode)
  }

  /** Rejects a batch whose append has thrown, and counts its bytes as rejected. */
  #rejectBatch(write: PartitionWrite, thrownError: unknown, replica: Replica, batch: Buffer): void {
    const error = appendErrorOf(thrownError, this.#appender)
    replica.reporter.rejected(errorByCode(error.errorCode).name, batch.length)
    this.reject(write, error, replica)
  }
}

/** Kafka ignores bytes after a batch if they are too few to begin another batch. */
function withoutTrailingBytes(records: Buffer): Buffer {
  if (records.length < RECORDS_START) return records
  const batchEnd = PREFIX_BYTES + readLength(records, 0)
  const trailingBytes = records.length - batchEnd
  return trailingBytes > 0 && trailingBytes < PREFIX_BYTES ? records.subarray(0, batchEnd) : records
}

/** A duplicate whose offset is no longer known gets DUPLICATE_SEQUENCE_NUMBER, which clients treat as success. */
function successCodeOf({ baseOffset }: AppendedBatch): number {
  return baseOffset < 0 ? Errors.DUPLICATE_SEQUENCE_NUMBER.code : Errors.NONE.code
}

const NO_LEADER_REASONS: Partial<Record<ErrorName, string>> = {
  UNKNOWN_TOPIC_OR_PARTITION: 'does not exist',
  KAFKA_STORAGE_ERROR: "is offline: see the broker's log"
}

function noLeaderError({ topic, index }: Pick<Replica, 'topic' | 'index'>, error: ErrorName): PartitionError {
  return errorFields(error, `partition ${index} of ${topic} ${NO_LEADER_REASONS[error] ?? 'is led by another broker'}`)
}

const PRODUCER_STATE_ERRORS: ReadonlySet<string> = new Set([
  'INVALID_PRODUCER_EPOCH',
  'INVALID_TXN_STATE',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'UNKNOWN_PRODUCER_ID'
])

/** Whether the error depends on the producer's earlier batches, some of which a stale leader may lack. */
export function isProducerStateError(error: unknown): boolean {
  return error instanceof AppendError && PRODUCER_STATE_ERRORS.has(error.errorName)
}

/** Whether the original's transaction may have been aborted by a marker that only a newer leader has. */
export function isDoubtfulDuplicate(leader: Leadership, batch: Buffer, { isDuplicate }: AppendedBatch): boolean {
  return isDuplicate && isTransactional(batch, 0) && leader.inSync !== null
}

/** Maps what an append has thrown to the partition's error. Rethrows any other error, which is a bug. */
function appendErrorOf(error: unknown, appender: Appender): PartitionError {
  if (error instanceof CoordinatorError) return errorFields(appender.errorNameOf(error), error.message)
  if (error instanceof AppendError) return errorFields(error.errorName, error.message)
  if (!(error instanceof InvalidRecordError)) throw error
  const recordErrors = error.recordErrors.map(({ index, message }) => {
    return { batchIndex: index, batchIndexErrorMessage: message }
  })
  return { errorCode: error.error.code, errorMessage: error.message, recordErrors }
}
