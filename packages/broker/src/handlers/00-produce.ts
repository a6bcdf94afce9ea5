// Handles Produce v3–13: appends record batches and, with acks=all, waits until they are committed. Advertises 0–13:
// librdkafka up to 2.11.0 sends uncompressed when the minimum is above 0 (KAFKA-18659). v5: log start offset. v7: zstd.
// v8: record errors. v9: flexible. v10: the current leader (KIP-951). v11: TRANSACTION_ABORTABLE. v12: partitions are
// added to the transaction implicitly (KIP-890). v13: topic ids instead of names.
import { isFaultAt } from '@streambus/base'
import { slicedResult } from '@streambus/base/scheduling'
import {
  type ErrorName,
  Errors,
  errorByCode,
  type Input,
  PROBE_TOPIC,
  type ProduceRequest,
  type ProduceResponse,
  produceApi
} from '@streambus/protocol'
import {
  DecompressionLimitError,
  InvalidRecordError,
  isTransactional,
  PREFIX_BYTES,
  RECORDS_START,
  readLength
} from '@streambus/protocol/records'
import { AppendError } from '@streambus/storage-log'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import type { ProduceResult } from '../partition-access/local-access.ts'
import type { NotLeaderError } from '../replica/commit-queue.ts'
import type { AppendedBatch, Leadership } from '../replica/leadership.ts'
import { mirrorRejection } from '../replica/mirrored/read-only.ts'
import type { Replica } from '../replica/replica.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { OPEN_ACCESS } from '../security/access.ts'
import type { Session } from '../security/session.ts'
import { delayLeaderHint, isNotLeaderError } from './current-leaders.ts'
import { type ErrorFields, errorFields, invalidRequestError } from './errors.ts'
import { type HandlerOf, type HandlerResponse, NoResponse, type RequestContext } from './handler.ts'
import { mayOvertakeFirstBatch, type PartitionBatch, partitionBatchOf, RejectedBatches } from './rejected-batches.ts'
import type { Services } from './services.ts'
import { TURN_MS } from './time-slicing.ts'
import {
  beginsTransaction,
  checkWithinTransaction,
  TransactionStart,
  type TransactionVerifier
} from './transaction-start.ts'

const TIMEOUT_MS_MAX = 300_000
const PARTITIONS_PER_CLOCK_READING = 32
/**
 * The most record bytes that a request may postpone to a later event loop turn, which requires copying them in memory.
 * Any excess is appended immediately.
 */
const POSTPONED_BYTES_MAX = 8 * 1024 * 1024
const LEADER_HINT_SINCE = 10
const ABORTABLE_SINCE = 11
const CONCURRENT_TRANSACTIONS_SINCE = 12
const TOPIC_ID_SINCE = 13
const ACKS_ALL = -1
const NO_RECORDS = Buffer.alloc(0)

export interface ProduceServices
  extends Services<'schemas' | 'partitions' | 'reporter' | 'clock' | 'addCurrentLeaders' | 'validateLarge'> {
  readonly transactions: TransactionVerifier
}

type ProduceHeader = Pick<ProduceRequest, 'acks' | 'timeoutMs' | 'transactionalId'>
type ProduceContext = Pick<RequestContext, 'apiVersion' | 'access' | 'waitResult' | 'holdBack'> &
  Partial<Pick<RequestContext, 'session'>>
type Response = HandlerResponse<Input<ProduceResponse>>
type TopicResponse = Input<ProduceResponse>['responses'][number]
type PartitionFields = TopicResponse['partitionResponses'][number]
type PartitionResponse = { -readonly [Field in keyof PartitionFields]: PartitionFields[Field] }
type PartitionError = ErrorFields & Pick<PartitionFields, 'recordErrors'>
/** An append that cannot complete synchronously. It gets a copy of the batch, because the read buffer is reused. */
type AsyncAppend = (copy: Buffer) => Promise<AppendedBatch | NotLeaderError>
/** Replaces the validation and the append of a batch, of which it gets a copy. */
type CustomAppend = (leader: Leadership, copy: Buffer) => ReturnType<AsyncAppend>

interface CallOptions {
  readonly append?: CustomAppend
  /** The rejected batches of the request's connection, if its client may pipeline batches. */
  readonly rejected?: RejectedBatches
}

/** One partition of a request. */
interface PartitionWrite {
  readonly response: PartitionResponse
  /** Null if the batch has no producer id. */
  readonly sequenced: PartitionBatch | null
}

export function produceHandler(services: ProduceServices): HandlerOf<typeof produceApi> {
  const rejectedByConnection = new WeakMap<Session, RejectedBatches>()
  return {
    api: produceApi,
    pipelined: true,
    handle(request, context) {
      let rejected = rejectedByConnection.get(context.session)
      if (rejected === undefined) {
        rejected = new RejectedBatches()
        rejectedByConnection.set(context.session, rejected)
      }
      return new ProduceCall(services, request, context, { rejected }).run(request.topicData)
    }
  }
}

/** Appends a batch that the broker itself produces (PartitionWriter), as with acks=all. The caller checks the ACLs. */
export async function produceBatch(
  services: ProduceServices,
  { topic, index }: { readonly topic: string; readonly index: number },
  records: Buffer,
  timeoutMs: number
): Promise<ProduceResult> {
  const context = { apiVersion: ABORTABLE_SINCE, access: OPEN_ACCESS, waitResult: null, holdBack() {} }
  const call = new ProduceCall(services, { acks: ACKS_ALL, timeoutMs, transactionalId: null }, context)
  const response = await call.run([{ name: topic, topicId: '', partitionData: [{ index, records }] }])
  const result = (response as Input<ProduceResponse>).responses[0]?.partitionResponses[0] as PartitionResponse
  const { errorCode, errorMessage = null, baseOffset, logStartOffset = -1 } = result
  // Only an appended batch gets a log start offset.
  return { errorCode, errorMessage, baseOffset, isAppended: logStartOffset >= 0 }
}

/** Handles a request of another API with the ACLs, write checks, commit wait and metrics of Produce with acks=all. */
export async function produceWith(
  services: ProduceServices,
  request: { readonly topic: string; readonly partition: number; readonly timeoutMs: number; readonly records: Buffer },
  { access, session }: RequestContext,
  append: CustomAppend
): Promise<PartitionFields> {
  const { topic: name, partition: index, timeoutMs, records } = request
  // The response has no leader hint. Later requests need not wait: a client sends one batch per partition at a time.
  const context = { apiVersion: LEADER_HINT_SINCE - 1, access, session, waitResult: null, holdBack() {} }
  const call = new ProduceCall(services, { acks: ACKS_ALL, timeoutMs, transactionalId: null }, context, { append })
  const response = await call.run([{ name, topicId: '', partitionData: [{ index, records }] }])
  return (response as Input<ProduceResponse>).responses[0]?.partitionResponses[0] as PartitionFields
}

/**
 * One Produce request. Each partition's batch is validated, appended and acknowledged, and each of these steps writes
 * its result into the partition's response. The request is complete when no append or commit is pending.
 */
class ProduceCall {
  readonly #services: ProduceServices
  // The request itself is not kept: its records would keep the read buffer alive while the response waits.
  readonly #acks: number
  readonly #timeoutMs: number
  readonly #transactionalId: string | null
  readonly #context: ProduceContext
  readonly #customAppend: CustomAppend | undefined
  readonly #rejected: RejectedBatches | undefined
  readonly #seenPartitions = new Set<string>()
  readonly #postponedAppends: (() => void)[] = []
  #postponedBytes = 0
  #turnEndsMs = -1
  #transactionStart: TransactionStart | null = null
  #hasRejection = false
  #hasFailedCommit = false
  /** The appends and commits that the response waits for. */
  #pendingCount = 0
  #onComplete: (() => void) | null = null
  #onBug: ((error: unknown) => void) | null = null

  constructor(services: ProduceServices, request: ProduceHeader, context: ProduceContext, options: CallOptions = {}) {
    this.#services = services
    this.#acks = request.acks
    this.#timeoutMs = Math.min(Math.max(request.timeoutMs, 0), TIMEOUT_MS_MAX)
    this.#transactionalId = request.transactionalId
    this.#context = context
    this.#customAppend = options.append
    this.#rejected = options.rejected
  }

  run(topics: ProduceRequest['topicData']): Response | Promise<Response> {
    const responses = topics.map(topic => this.#produceTopic(topic))
    if (this.#postponedAppends.length > 0) this.#schedulePostponed()
    if (this.#pendingCount === 0) return this.#respond(responses)
    return new Promise((resolve, reject) => {
      this.#onBug = reject
      this.#onComplete = () => {
        this.#context.waitResult = this.#hasFailedCommit ? 'expired' : 'satisfied'
        resolve(this.#respond(responses))
      }
    })
  }

  #produceTopic({ name, topicId, partitionData }: ProduceRequest['topicData'][number]): TopicResponse {
    const isById = this.#context.apiVersion >= TOPIC_ID_SINCE
    const topic = isById ? this.#services.partitions.nameOf(topicId) : name
    const partitionResponses: PartitionResponse[] = []
    for (const { index, records } of partitionData) {
      const response = { index, errorCode: Errors.NONE.code, baseOffset: -1 }
      const bytes = records ?? NO_RECORDS
      const write = { response, sequenced: partitionBatchOf(isById ? topicId : name, index, bytes) }
      partitionResponses.push(response)
      if (topic === undefined) this.#reject(write, errorFields('UNKNOWN_TOPIC_ID', `no topic has the id ${topicId}`))
      else if (this.#mustPostpone(bytes)) this.#postpone(topic, bytes, write)
      else this.#producePartition(topic, bytes, write)
    }
    return isById ? { topicId, partitionResponses } : { name, partitionResponses }
  }

  #producePartition(topic: string, records: Buffer, write: PartitionWrite): void {
    const { index } = write.response
    const requestError = this.#validateRequest(topic, index)
    if (requestError !== null) return this.#reject(write, requestError)

    const leader = this.#services.partitions.leader(topic, index)
    if (typeof leader === 'string') return this.#reject(write, noLeaderError({ topic, index }, leader))

    const batch = withoutTrailingBytes(records)
    const writeError = this.#validateWrite(leader, batch)
    if (writeError !== null) return this.#reject(write, writeError, leader.replica)

    // Every producer retries this error. It is expected during a cut-over, so the topic's metrics do not count it.
    const mirrorProblem = mirrorRejection(leader.replica, batch)
    if (mirrorProblem !== null) return this.#reject(write, errorFields('NOT_ENOUGH_REPLICAS', mirrorProblem))

    const orderError = this.#validateOrder(leader, write.sequenced)
    if (orderError !== null) return this.#reject(write, orderError, leader.replica)

    try {
      const result = this.#customAppend?.bind(null, leader) ?? this.#append(leader, batch)
      if (typeof result === 'function') this.#appendAsync(leader, batch, result, write)
      else this.#acknowledge(leader, batch, result, write)
    } catch (error) {
      this.#rejectBatch(write, error, leader.replica, batch)
    }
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
    if (this.#acks === ACKS_ALL && leader.inSyncCount < leader.minInSync) {
      const message = `${leader.inSyncCount} in-sync replica(s), min.insync.replicas is ${leader.minInSync}`
      return errorFields('NOT_ENOUGH_REPLICAS', message)
    }
    const diskProblem = leader.replica.directory.rejection
    return diskProblem === null ? null : errorFields('KAFKA_STORAGE_ERROR', diskProblem)
  }

  /** Rejects a batch that would overtake an earlier one of its producer. */
  #validateOrder(leader: Leadership, batch: PartitionBatch | null): PartitionError | null {
    if (batch === null || this.#rejected === undefined) return null
    const error = this.#rejected.check(batch, leader.replica.log, mayOvertakeFirstBatch(batch, leader))
    if (error !== null || !isFaultAt('a leader rejects a batch')) return error
    return errorFields('NOT_ENOUGH_REPLICAS', 'a simulated fault')
  }

  #isTransactionAuthorized(): boolean {
    const id = this.#transactionalId
    return id !== null && this.#context.access.isAllowed('WRITE', 'TRANSACTIONAL_ID', id)
  }

  /** Appends the batch now, or in five slow cases returns the work that remains. Throws if the batch is rejected. */
  #append(leader: Leadership, batch: Buffer): AppendedBatch | AsyncAppend {
    const { replica } = leader
    const { schemaRules } = replica.settings
    const { schemas, validateLarge } = this.#services
    try {
      // 1. Schema validation cannot complete synchronously.
      if (schemaRules !== null && !schemas.checkNow(replica.topic, schemaRules, batch)) {
        return async copy => {
          const check = (): Promise<void> => schemas.checkLater(replica.topic, schemaRules, copy)
          await checkWithinTransaction(replica, { batch: copy, apiVersion: this.#context.apiVersion }, check)
          return leader.endedBy ?? this.#verifyAndAppend(leader, copy)
        }
      }
      // 2. The transaction coordinator must know the partition first.
      if (beginsTransaction(replica, batch)) return copy => this.#verifyAndAppend(leader, copy)
      const appended = leader.appendFromClient(batch, this.#context.apiVersion)
      // 3. `#appendAsync` confirms the leadership before it acknowledges this duplicate.
      return isDoubtfulDuplicate(leader, batch, appended) ? async () => appended : appended
    } catch (error) {
      // 4. The batch is too large to decompress in one event loop turn.
      if (error instanceof DecompressionLimitError)
        return copy => leader.appendLarge(copy, this.#context.apiVersion, validateLarge)
      // 5. A producer state error from a stale leader may be wrong, so `#appendAsync` confirms the leadership first.
      if (isProducerStateError(error) && leader.inSync !== null) return () => Promise.reject(error)
      throw error
    }
  }

  /** Runs a slow append. The connection's later requests wait, so that a producer's batches stay in order. */
  #appendAsync(leader: Leadership, batch: Buffer, append: AsyncAppend, write: PartitionWrite): void {
    const { replica } = leader
    const copy = Buffer.from(batch)
    const run = async (): Promise<void> => {
      try {
        let result = await append(copy)
        if (typeof result !== 'string' && isDoubtfulDuplicate(leader, copy, result))
          result = (await leader.confirmLeadership()) ?? result
        if (typeof result === 'string') this.#reject(write, noLeaderError(replica, result), replica)
        else this.#acknowledge(leader, copy, result, write)
      } catch (error) {
        const leaderError = isProducerStateError(error) ? await leader.confirmLeadership() : null
        if (leaderError === null) this.#rejectBatch(write, error, replica, copy)
        else this.#reject(write, noLeaderError(replica, leaderError), replica)
      }
      this.#endWait()
    }
    this.#context.holdBack()
    this.#beginWait()
    run().catch(error => this.#onBug?.(error))
  }

  /** Appends a batch of any size, after verifying with the coordinator any transaction that it begins. */
  async #verifyAndAppend(leader: Leadership, batch: Buffer): Promise<AppendedBatch | NotLeaderError> {
    const { apiVersion } = this.#context
    let admission: number | undefined
    if (beginsTransaction(leader.replica, batch)) {
      const transactionalId = this.#transactionalId ?? ''
      this.#transactionStart ??= new TransactionStart(this.#services.transactions, { transactionalId, apiVersion })
      admission = await this.#transactionStart.admit(leader, batch)
    }
    if (leader.endedBy !== null) return leader.endedBy
    try {
      return leader.appendFromClient(batch, apiVersion, admission)
    } catch (error) {
      if (!(error instanceof DecompressionLimitError)) throw error
      return leader.appendLarge(batch, apiVersion, this.#services.validateLarge, admission)
    }
  }

  /** Completes the response of an appended batch: immediately, or with acks=all once the batch is committed. */
  #acknowledge(leader: Leadership, batch: Buffer, appendResult: AppendedBatch, write: PartitionWrite): void {
    const { response } = write
    if (!appendResult.isDuplicate)
      this.#context.session?.client?.produced(leader.replica.topic, response.index, batch, appendResult.baseOffset)
    response.baseOffset = appendResult.baseOffset
    response.logAppendTimeMs = appendResult.logAppendTimeMs
    response.logStartOffset = leader.replica.clientLogStart
    if (this.#acks === ACKS_ALL) return this.#waitForCommit(leader, appendResult, write)
    response.errorCode = successCodeOf(appendResult)
    leader.commitLater(appendResult)
    leader.replica.reporter.produceResponded(response.errorCode)
  }

  #waitForCommit(leader: Leadership, appendResult: AppendedBatch, write: PartitionWrite): void {
    const { response, sequenced } = write
    const complete = (errorCode: number): void => {
      response.errorCode = errorCode
      leader.replica.reporter.produceResponded(errorCode)
      this.#endWait()
    }
    this.#beginWait()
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

  #beginWait(): void {
    this.#pendingCount++
  }

  #endWait(): void {
    this.#pendingCount--
    if (this.#pendingCount === 0) this.#onComplete?.()
  }

  #respond(responses: readonly TopicResponse[]): Response | Promise<Response> {
    const { reporter, clock, addCurrentLeaders } = this.#services
    const { session, apiVersion } = this.#context
    reporter.produceHandled(this.#acks)
    if (this.#acks === 0) return new NoResponse({ responses }, this.#hasRejection)
    if (addCurrentLeaders === undefined || session === undefined || apiVersion < LEADER_HINT_SINCE) return { responses }
    if (!responses.some(topic => topic.partitionResponses.some(isNotLeaderError))) return { responses }
    const topics = responses.map(({ name: topic, topicId, partitionResponses: partitions }) => {
      return { topic, topicId, partitions }
    })
    return delayLeaderHint({ responses, nodeEndpoints: addCurrentLeaders(topics, session) }, clock)
  }

  /** Sets the partition's error. With a `replica`, the error also counts in its topic's metrics. */
  #reject({ response, sequenced }: PartitionWrite, error: PartitionError, replica?: Replica): void {
    this.#hasRejection = true
    if (sequenced !== null) this.#rejected?.add(sequenced, error.errorCode)
    Object.assign(response, { baseOffset: -1, logStartOffset: -1, recordErrors: [] }, error)
    replica?.reporter.produceResponded(error.errorCode)
  }

  /** Rejects a batch whose append has thrown, and counts its bytes as rejected. */
  #rejectBatch(write: PartitionWrite, thrownError: unknown, replica: Replica, batch: Buffer): void {
    const error = appendErrorOf(thrownError, this.#context.apiVersion)
    replica.reporter.rejected(errorByCode(error.errorCode).name, batch.length)
    this.#reject(write, error, replica)
  }

  /** Whether the request has used its time slice, so that this partition waits for a later event loop turn. */
  #mustPostpone(records: Buffer): boolean {
    if (this.#postponedBytes + records.length > POSTPONED_BYTES_MAX) return false
    if (this.#postponedAppends.length > 0) return true
    if ((this.#seenPartitions.size + 1) % PARTITIONS_PER_CLOCK_READING !== 0) return false
    const nowMs = this.#services.clock.monotonicMs()
    if (this.#turnEndsMs < 0) this.#turnEndsMs = nowMs + TURN_MS
    return nowMs >= this.#turnEndsMs
  }

  /** Copies the records, because the read buffer is reused as soon as this turn ends. */
  #postpone(topic: string, records: Buffer, write: PartitionWrite): void {
    const copy = Buffer.from(records)
    this.#postponedBytes += copy.length
    this.#postponedAppends.push(() => this.#producePartition(topic, copy, write))
  }

  /** Appends the postponed batches, starting in the next event loop turn. The connection's later requests wait. */
  #schedulePostponed(): void {
    const { clock } = this.#services
    const postponedAppends = this.#postponedAppends
    function* steps(): Generator<void, void> {
      for (const produce of postponedAppends) yield produce()
    }
    this.#context.holdBack()
    this.#beginWait()
    clock.after(0, () => {
      slicedResult(clock, steps(), TURN_MS).then(
        () => this.#endWait(),
        error => this.#onBug?.(error)
      )
    })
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
function isProducerStateError(error: unknown): boolean {
  return error instanceof AppendError && PRODUCER_STATE_ERRORS.has(error.errorName)
}

/** Whether the original's transaction may have been aborted by a marker that only a newer leader has. */
function isDoubtfulDuplicate(leader: Leadership, batch: Buffer, { isDuplicate }: AppendedBatch): boolean {
  return isDuplicate && isTransactional(batch, 0) && leader.inSync !== null
}

/** Maps what an append has thrown to the partition's error. Rethrows any other error, which is a bug. */
function appendErrorOf(error: unknown, apiVersion: number): PartitionError {
  if (error instanceof CoordinatorError) return errorFields(produceErrorOf(error.errorName, apiVersion), error.message)
  if (error instanceof AppendError) return errorFields(error.errorName, error.message)
  if (!(error instanceof InvalidRecordError)) throw error
  const recordErrors = error.recordErrors.map(({ index, message }) => {
    return { batchIndex: index, batchIndexErrorMessage: message }
  })
  return { errorCode: error.error.code, errorMessage: error.message, recordErrors }
}

/** Maps a coordinator's error to one that this Produce version allows. Every producer retries NOT_ENOUGH_REPLICAS. */
function produceErrorOf(error: ErrorName, apiVersion: number): ErrorName {
  if (error === 'INVALID_TXN_STATE' && apiVersion >= ABORTABLE_SINCE) return 'TRANSACTION_ABORTABLE'
  if (error === 'CONCURRENT_TRANSACTIONS' && apiVersion >= CONCURRENT_TRANSACTIONS_SINCE) return error
  if (error === 'NOT_LEADER_OR_FOLLOWER') return error
  if (error === 'PRODUCER_FENCED') return 'INVALID_PRODUCER_EPOCH'
  const isFinal = error === 'INVALID_TXN_STATE' || error === 'INVALID_PRODUCER_ID_MAPPING'
  return isFinal ? error : 'NOT_ENOUGH_REPLICAS'
}
