// Handles Produce v3–13: appends record batches and, if asked, waits until they are committed. Advertises 0–13:
// librdkafka up to 2.11.0 sends uncompressed when the minimum is above 0 (KAFKA-18659). v5: log start offset. v7:
// zstd. v8: record errors. v9: flexible. v10: who leads instead. v11: TRANSACTION_ABORTABLE.
// v12: partitions join their transaction by themselves (KIP-890). v13: topic ids instead of names.
import type { Clock } from '@streambus/base'
import { slicedResult } from '@streambus/base/scheduling'
import {
  type ErrorName,
  Errors,
  errorByCode,
  type Input,
  type ProduceRequest,
  type ProduceResponse,
  produceApi
} from '@streambus/protocol'
import {
  BatchRefused,
  isTransactional,
  PREFIX_BYTES,
  RECORDS_START,
  readLength,
  UnpacksTooLarge
} from '@streambus/protocol/records'
import { AppendRefused } from '@streambus/storage-log'
import type { SchemaRules } from '../config/topic.ts'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import type { ProduceResult } from '../partition-access/local-writer.ts'
import type { NotLed } from '../replica/commit-queue.ts'
import type { Appended, Leadership } from '../replica/leadership.ts'
import type { PartitionProbe } from '../replica/partition-probe.ts'
import type { Replica } from '../replica/replica.ts'
import type { PartitionSet } from '../replica/replica-manager.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { OPEN_ACCESS } from '../security/access.ts'
import { delayLeaderHint, isNotLeaderError, type LeaderIdAndEpoch, type TellLeaders } from './current-leaders.ts'
import { type Answer, type Handler, type RequestContext, Unanswered } from './handler.ts'
import { beginsTransaction, TransactionStart, type TransactionVerifier } from './transaction-start.ts'

const TIMEOUT_MS_MAX = 300_000

/** Time budget per event loop turn, for a request with many partitions. */
const TURN_MS = 5
/** So many are appended between two looks at the clock. */
const PARTITIONS_PER_LOOK = 32
/** Maximum bytes of records copied to wait for the next turn; any excess is appended immediately. */
const POSTPONED_BYTES_MAX = 8 * 1024 * 1024
const LEADERS_SINCE = 10
const ABORTABLE_SINCE = 11
const CONCURRENT_SINCE = 12
const TOPIC_ID_SINCE = 13
const NO_RECORDS = Buffer.alloc(0)
const NOT_LED: Partial<Record<ErrorName, string>> = {
  UNKNOWN_TOPIC_OR_PARTITION: 'does not exist',
  KAFKA_STORAGE_ERROR: "is offline: see the broker's log"
}

/** For topics whose records need a schema. */
export interface SchemaChecks {
  /** Throws BatchRefused. False when it takes longer: then `checkLater` does it. */
  checkNow(topic: string, rules: SchemaRules, batch: Buffer): boolean
  /** `batch` must not change until then. Rejects with BatchRefused. */
  checkLater(topic: string, rules: SchemaRules, batch: Buffer): Promise<void>
}

export interface ProduceDependencies {
  readonly schemas: SchemaChecks
  readonly partitions: PartitionSet
  readonly probe: PartitionProbe
  readonly clock: Clock
  readonly transactions: TransactionVerifier
  /** Default: nobody else leads. */
  readonly tellLeaders?: TellLeaders
}

type PartitionAnswer = { -readonly [K in keyof PartitionResponse]: PartitionResponse[K] }
type PartitionResponse = Input<ProduceResponse>['responses'][number]['partitionResponses'][number]

export function produceHandler(dependencies: ProduceDependencies): Handler<ProduceRequest, ProduceResponse> {
  return {
    api: produceApi,
    pipelined: true,
    handle: (request, context) => new ProduceCall(dependencies, request, context).run(request.topicData)
  }
}

/** Appends a batch of the broker's own PartitionWriter as a request with acks=all would. The caller checks the ACLs. */
export async function produceBatch(
  dependencies: Omit<ProduceDependencies, 'tellLeaders'>,
  { topic, index }: { readonly topic: string; readonly index: number },
  records: Buffer,
  timeoutMs: number
): Promise<ProduceResult> {
  const context = { apiVersion: ABORTABLE_SINCE, access: OPEN_ACCESS, waitResult: null, holdBack() {} }
  const call = new ProduceCall(dependencies, { acks: -1, timeoutMs, transactionalId: null }, context)
  const response = await call.run([{ name: topic, topicId: '', partitionData: [{ index, records }] }])
  const result = (response as Input<ProduceResponse>).responses[0]?.partitionResponses[0] as PartitionResponse
  const { errorCode, errorMessage = null, baseOffset, logStartOffset = -1 } = result
  // Only an appended batch gets a log start offset.
  return { errorCode, errorMessage, baseOffset, isAppended: logStartOffset >= 0 }
}

type ProduceHeader = Pick<ProduceRequest, 'acks' | 'timeoutMs' | 'transactionalId'>
type ProduceContext = Pick<RequestContext, 'apiVersion' | 'access' | 'waitResult' | 'holdBack'> &
  Partial<Pick<RequestContext, 'session'>>

/** One Produce request: appends every partition's batch at once, then waits for those that must be committed. */
class ProduceCall {
  readonly #dependencies: ProduceDependencies
  // Not the request: its record views would keep the read buffer alive while the answer waits.
  readonly #acks: number
  readonly #timeoutMs: number
  readonly #transactionalId: string | null
  readonly #context: ProduceContext
  readonly #seen = new Set<string>()
  readonly #postponed: (() => void)[] = []
  #start: TransactionStart | null = null
  #postponedBytes = 0
  #turnEndsMs = -1
  #failedCount = 0
  #waitingCount = 0
  #hasTimedOut = false
  #finish: (() => void) | null = null
  #fail: ((error: unknown) => void) | null = null

  constructor(dependencies: ProduceDependencies, request: ProduceHeader, context: ProduceContext) {
    this.#dependencies = dependencies
    this.#acks = request.acks
    this.#timeoutMs = Math.min(Math.max(request.timeoutMs, 0), TIMEOUT_MS_MAX)
    this.#transactionalId = request.transactionalId
    this.#context = context
  }

  run(
    topicData: ProduceRequest['topicData']
  ): Answer<Input<ProduceResponse>> | Promise<Answer<Input<ProduceResponse>>> {
    const isById = this.#context.apiVersion >= TOPIC_ID_SINCE
    const responses = topicData.map(({ name: givenName, topicId, partitionData }) => {
      const partitionResponses: PartitionAnswer[] = []
      const name = isById ? this.#dependencies.partitions.nameOf(topicId) : givenName
      for (const { index, records } of partitionData) {
        if (name === undefined) {
          partitionResponses.push(this.#refused(index, Errors.UNKNOWN_TOPIC_ID.code, `no topic has the id ${topicId}`))
          continue
        }
        const hasRoom = this.#postponedBytes + (records?.length ?? 0) <= POSTPONED_BYTES_MAX
        if (hasRoom && this.#isTurnOver()) this.#postpone(partitionResponses, name, { index, records })
        else partitionResponses.push(this.#append(name, index, records))
      }
      return isById ? { topicId, partitionResponses } : { name: givenName, partitionResponses }
    })
    if (this.#postponed.length > 0) this.#appendPostponed()
    if (this.#waitingCount === 0) return this.#answer(responses)
    return new Promise((resolve, reject) => {
      this.#fail = reject
      this.#finish = () => {
        this.#context.waitResult = this.#hasTimedOut ? 'expired' : 'satisfied'
        resolve(this.#answer(responses))
      }
    })
  }

  #answer(
    responses: Input<ProduceResponse>['responses']
  ): Answer<Input<ProduceResponse>> | Promise<Answer<Input<ProduceResponse>>> {
    const { probe, tellLeaders } = this.#dependencies
    probe.produceHandled(this.#acks)
    if (this.#acks === 0) return new Unanswered({ responses }, this.#failedCount > 0)
    const hasMoved = responses.some(({ partitionResponses }) => partitionResponses.some(isNotLeaderError))
    const { session, apiVersion } = this.#context
    if (!hasMoved || tellLeaders === undefined || session === undefined || apiVersion < LEADERS_SINCE)
      return { responses }
    const topics = responses.map(({ name = '', topicId = '', partitionResponses }) => ({
      name,
      topicId,
      answers: partitionResponses.map((answer: PartitionAnswer) => ({
        ...answer,
        tell: (leader: LeaderIdAndEpoch) => void Object.assign(answer, { currentLeader: leader })
      }))
    }))
    const nodeEndpoints = tellLeaders(topics, session)
    return delayLeaderHint({ responses, nodeEndpoints }, this.#dependencies.clock)
  }

  #isTurnOver(): boolean {
    if (this.#postponed.length > 0) return true
    if (this.#seen.size % PARTITIONS_PER_LOOK !== PARTITIONS_PER_LOOK - 1) return false
    const nowMs = this.#dependencies.clock.monotonicMs()
    if (this.#turnEndsMs < 0) this.#turnEndsMs = nowMs + TURN_MS
    return nowMs >= this.#turnEndsMs
  }

  /** The read buffer is used again as soon as the first turn ends. */
  #postpone(
    answers: PartitionAnswer[],
    topic: string,
    { index, records }: { readonly index: number; readonly records: Buffer | null }
  ): void {
    const copy = records === null ? null : Buffer.from(records)
    const at = answers.push({ index, errorCode: Errors.NONE.code, baseOffset: -1 }) - 1
    this.#postponedBytes += copy?.length ?? 0
    this.#postponed.push(() => {
      answers[at] = this.#append(topic, index, copy)
    })
  }

  /** What this connection sends next waits: its batches are in order. */
  #appendPostponed(): void {
    const postponed = this.#postponed
    function* steps(): Generator<void, void> {
      for (const append of postponed) yield append()
    }
    this.#context.holdBack()
    this.#waitingCount++
    const done = (): void => {
      this.#waitingCount--
      if (this.#waitingCount === 0) this.#finish?.()
    }
    // Not at once: this turn is over.
    this.#dependencies.clock.after(0, () => {
      slicedResult(this.#dependencies.clock, steps(), TURN_MS).then(done, error => this.#fail?.(error))
    })
  }

  #append(topic: string, index: number, field: Buffer | null): PartitionAnswer {
    const records = field === null ? NO_RECORDS : withoutSurplus(field)
    const acks = this.#acks
    if (acks !== 0 && acks !== 1 && acks !== -1) {
      return this.#refused(index, Errors.INVALID_REQUIRED_ACKS.code, `acks is ${acks}; it must be -1 (all), 0 or 1`)
    }
    const key = `${topic}/${index}`
    if (this.#seen.has(key))
      return this.#refused(index, Errors.INVALID_REQUEST.code, `${key} appears twice in the request`)
    this.#seen.add(key)
    if (!this.#context.access.isAllowed('WRITE', 'TOPIC', topic)) {
      return this.#refused(index, Errors.TOPIC_AUTHORIZATION_FAILED.code, `not authorized to write to topic ${topic}`)
    }
    if (INTERNAL_TOPICS.has(topic)) {
      return this.#refused(
        index,
        Errors.INVALID_TOPIC_EXCEPTION.code,
        `${topic} is an internal topic that clients cannot write to`
      )
    }
    const leader = this.#dependencies.partitions.leader(topic, index)
    if (typeof leader === 'string') return this.#notLed({ topic, index }, leader)
    const { replica } = leader
    const refused = this.#refusalOf(leader, records)
    if (refused !== null) return this.#reported(replica, refused)
    const { schemaRules } = replica.settings
    const { schemas } = this.#dependencies
    try {
      if (schemaRules !== null && !schemas.checkNow(topic, schemaRules, records)) {
        return this.#appendLater(leader, records, async copy => {
          await schemas.checkLater(topic, schemaRules, copy)
          return leader.endedBy ?? this.#appendCopy(leader, copy)
        })
      }
      if (beginsTransaction(replica, records)) {
        return this.#appendLater(leader, records, copy => this.#appendCopy(leader, copy))
      }
      const answer = { index, errorCode: Errors.NONE.code, baseOffset: -1 }
      const appended = leader.appendFromClient(records, this.#context.apiVersion)
      return this.#reported(replica, this.#accepted(leader, appended, answer))
    } catch (error) {
      if (error instanceof UnpacksTooLarge) {
        return this.#appendLater(leader, records, copy => leader.appendLarge(copy, this.#context.apiVersion))
      }
      if (isOfHistory(error) && leader.inSync !== null) {
        return this.#appendLater(leader, records, () => Promise.reject(error))
      }
      return this.#rejected(replica, error, records.length)
    }
  }

  /** What waits for its commit is reported when that is decided. */
  #reported({ probe }: Replica, answer: PartitionAnswer): PartitionAnswer {
    const isWaiting = this.#acks === -1 && answer.errorCode === Errors.NONE.code
    if (!isWaiting) probe.produceResponded(answer.errorCode)
    return answer
  }

  #rejected(replica: Replica, error: unknown, byteCount: number): PartitionAnswer {
    const answer = this.#refusedBy(error, replica.index)
    replica.probe.rejected(errorByCode(answer.errorCode).name, byteCount)
    return this.#reported(replica, answer)
  }

  /**
   * The records take longer to check than others should wait, or their transaction's coordinator is asked first. What
   * this connection sends next does wait: its batches are in order.
   */
  #appendLater(
    leader: Leadership,
    records: Buffer,
    append: (copy: Buffer) => Promise<Appended | NotLed>
  ): PartitionAnswer {
    const { replica } = leader
    const answer: PartitionAnswer = { index: replica.index, errorCode: Errors.NONE.code, baseOffset: -1 }
    // The read buffer is used again as soon as this returns.
    const copy = Buffer.from(records)
    this.#context.holdBack()
    this.#waitingCount++
    const settle = async (): Promise<void> => {
      try {
        const appended = await append(copy)
        if (typeof appended === 'string') Object.assign(answer, this.#notLed(replica, appended))
        else this.#accepted(leader, appended, answer)
        this.#reported(replica, answer)
      } catch (error) {
        const endedBy = isOfHistory(error) ? await leader.confirmLeadership() : null
        if (endedBy === null) Object.assign(answer, this.#rejected(replica, error, copy.length))
        else Object.assign(answer, this.#reported(replica, this.#notLed(replica, endedBy)))
      }
      this.#waitingCount--
      if (this.#waitingCount === 0) this.#finish?.()
    }
    settle().catch(error => this.#fail?.(error))
    return answer
  }

  /** What is wrong before anybody looks at the records; null: nothing. */
  #refusalOf(leader: Leadership, records: Buffer): PartitionAnswer | null {
    const { index, directory } = leader.replica
    if (records.length < RECORDS_START) {
      return this.#refused(index, Errors.INVALID_RECORD.code, 'records are missing or shorter than a batch header')
    }
    if (isTransactional(records, 0) && !this.#ownsTransaction()) {
      const message =
        'a transactional batch requires a transactional id in the request, and the Write permission on that id'
      return this.#refused(index, Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code, message)
    }
    if (this.#acks === -1 && leader.inSyncCount < leader.minInSync) {
      const have = `${leader.inSyncCount} in-sync replica(s), min.insync.replicas is ${leader.minInSync}`
      return this.#refused(index, Errors.NOT_ENOUGH_REPLICAS.code, have)
    }
    const { refusal } = directory
    return refusal === null ? null : this.#refused(index, Errors.KAFKA_STORAGE_ERROR.code, refusal)
  }

  #ownsTransaction(): boolean {
    const id = this.#transactionalId
    return id !== null && this.#context.access.isAllowed('WRITE', 'TRANSACTIONAL_ID', id)
  }

  /** Only records of transactions need one. */
  #transactionStart(): TransactionStart {
    this.#start ??= new TransactionStart(this.#dependencies.transactions, {
      transactionalId: this.#transactionalId ?? '',
      apiVersion: this.#context.apiVersion
    })
    return this.#start
  }

  async #appendCopy(leader: Leadership, batch: Buffer): Promise<Appended | NotLed> {
    const { apiVersion } = this.#context
    const admission = beginsTransaction(leader.replica, batch)
      ? await this.#transactionStart().admit(leader.replica, batch)
      : undefined
    if (leader.endedBy !== null) return leader.endedBy
    try {
      return leader.appendFromClient(batch, apiVersion, admission)
    } catch (error) {
      if (!(error instanceof UnpacksTooLarge)) throw error
      return leader.appendLarge(batch, apiVersion, admission)
    }
  }

  /** `answer` says where the records are, and may still change while they wait for their commit. */
  #accepted(leader: Leadership, appended: Appended, answer: PartitionAnswer): PartitionAnswer {
    answer.baseOffset = appended.baseOffset
    answer.logAppendTimeMs = appended.logAppendTimeMs
    answer.logStartOffset = leader.replica.clientLogStart
    if (this.#acks === -1) {
      this.#wait(leader, appended, answer)
      return answer
    }
    answer.errorCode = successOf(appended)
    leader.commitLater(appended)
    return answer
  }

  #wait(leader: Leadership, appended: Appended, answer: PartitionAnswer): void {
    this.#waitingCount++
    const done = (): void => {
      leader.replica.probe.produceResponded(answer.errorCode)
      this.#waitingCount--
      if (this.#waitingCount === 0) this.#finish?.()
    }
    leader.whenCommitted(appended, this.#timeoutMs, {
      committed: () => {
        answer.errorCode = successOf(appended)
        done()
      },
      failed: error => {
        answer.errorCode = Errors[error].code
        answer.baseOffset = -1
        this.#hasTimedOut = true
        done()
      }
    })
  }

  #notLed({ topic, index }: { readonly topic: string; readonly index: number }, error: ErrorName): PartitionAnswer {
    const why = NOT_LED[error] ?? 'is led by another broker'
    return this.#refused(index, Errors[error].code, `partition ${index} of ${topic} ${why}`)
  }

  /** Maps a coordinator's error to one that this Produce version allows. Every producer retries NOT_ENOUGH_REPLICAS. */
  #coordinatorError(error: ErrorName): ErrorName {
    if (error === 'INVALID_TXN_STATE' && this.#context.apiVersion >= ABORTABLE_SINCE) return 'TRANSACTION_ABORTABLE'
    if (error === 'CONCURRENT_TRANSACTIONS' && this.#context.apiVersion >= CONCURRENT_SINCE) return error
    if (error === 'PRODUCER_FENCED') return 'INVALID_PRODUCER_EPOCH'
    const isFinal = error === 'INVALID_TXN_STATE' || error === 'INVALID_PRODUCER_ID_MAPPING'
    return isFinal ? error : 'NOT_ENOUGH_REPLICAS'
  }

  #refusedBy(error: unknown, index: number): PartitionAnswer {
    if (error instanceof CoordinatorError) {
      return this.#refused(index, Errors[this.#coordinatorError(error.errorName)].code, error.message)
    }
    if (error instanceof AppendRefused) return this.#refused(index, Errors[error.errorName].code, error.message)
    if (!(error instanceof BatchRefused)) throw error
    const answer = this.#refused(index, error.error.code, error.message)
    answer.recordErrors = error.recordErrors.map(({ index: batchIndex, message }) => ({
      batchIndex,
      batchIndexErrorMessage: message
    }))
    return answer
  }

  #refused(index: number, errorCode: number, errorMessage: string): PartitionAnswer {
    this.#failedCount++
    return { index, errorCode, baseOffset: -1, logStartOffset: -1, errorMessage, recordErrors: [] }
  }
}

/** Kafka does not look at bytes behind a batch that are too few to begin another one. */
function withoutSurplus(records: Buffer): Buffer {
  if (records.length < RECORDS_START) return records
  const endsAt = PREFIX_BYTES + readLength(records, 0)
  const surplus = records.length - endsAt
  return surplus > 0 && surplus < PREFIX_BYTES ? records.subarray(0, endsAt) : records
}

const OF_HISTORY: ReadonlySet<string> = new Set([
  'INVALID_PRODUCER_EPOCH',
  'INVALID_TXN_STATE',
  'OUT_OF_ORDER_SEQUENCE_NUMBER'
])

/** The records were judged by those before them: another broker may lead by now, and have more of them. */
function isOfHistory(error: unknown): boolean {
  return error instanceof AppendRefused && OF_HISTORY.has(error.errorName)
}

/** An error only by its name: to clients it says that the records are there, nobody knows where. */
function successOf({ baseOffset }: Appended): number {
  return baseOffset < 0 ? Errors.DUPLICATE_SEQUENCE_NUMBER.code : Errors.NONE.code
}
