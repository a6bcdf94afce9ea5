// Handles Produce v3–13: appends record batches and, with acks=all, waits until they are committed. Advertises 0–13:
// librdkafka up to 2.11.0 sends uncompressed when the minimum is above 0 (KAFKA-18659). v5: log start offset. v7: zstd.
// v8: record errors. v9: flexible. v10: the current leader (KIP-951). v11: TRANSACTION_ABORTABLE. v12: partitions are
// added to the transaction implicitly (KIP-890). v13: topic ids instead of names.

import { slicedResult } from '@streambus/base/scheduling'
import {
  type ErrorName,
  Errors,
  type Input,
  type ProduceRequest,
  type ProduceResponse,
  produceApi
} from '@streambus/protocol'
import { DecompressionLimitError } from '@streambus/protocol/records'
import type { ProduceResult } from '../partition-access/local-access.ts'
import type { AppendedBatch, Leadership } from '../replica/leadership.ts'
import type { CoordinatorError } from '../rpc/coordinator-error.ts'
import { OPEN_ACCESS } from '../security/access.ts'
import type { Session } from '../security/session.ts'
import {
  ACKS_ALL,
  type Appender,
  BatchWrites,
  isDoubtfulDuplicate,
  isProducerStateError,
  LeadershipEnded,
  type PartitionResponse,
  type PartitionWrite,
  throwIfEnded,
  type WriteContext,
  type WriteHeader
} from './batch-writes.ts'
import { type AddCurrentLeaders, delayLeaderHint, isNotLeaderError } from './current-leaders.ts'
import { errorFields } from './errors.ts'
import { type HandlerOf, type HandlerResponse, NoResponse, type RequestContext } from './handler.ts'
import { partitionBatchOf, RejectedBatches } from './rejected-batches.ts'
import type { Services } from './services.ts'
import { TURN_MS } from './time-slicing.ts'
import {
  beginsTransaction,
  checkWithinTransaction,
  TransactionStart,
  type TransactionVerifier
} from './transaction-start.ts'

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
const NO_RECORDS = Buffer.alloc(0)

export interface ProduceServices extends Services<'schemas' | 'partitions' | 'reporter' | 'clock' | 'validateLarge'> {
  readonly transactions: TransactionVerifier
}

type ProduceContext = WriteContext & Pick<RequestContext, 'apiVersion'>
type Response = HandlerResponse<Input<ProduceResponse>>
type TopicResponse = Input<ProduceResponse>['responses'][number]

/** The connection of a producer. A batch that the broker itself produces has none. */
interface ProducerConnection {
  readonly session: Session
  readonly rejected: RejectedBatches
  readonly addCurrentLeaders: AddCurrentLeaders
}

export function produceHandler(
  services: ProduceServices & Services<'addCurrentLeaders'>
): HandlerOf<typeof produceApi> {
  const { addCurrentLeaders } = services
  const connections = new WeakMap<Session, ProducerConnection>()
  return {
    api: produceApi,
    pipelined: true,
    handle(request, context) {
      const { session } = context
      let connection = connections.get(session)
      if (connection === undefined) {
        connection = { session, rejected: new RejectedBatches(), addCurrentLeaders }
        connections.set(session, connection)
      }
      return new ProduceCall(services, request, context, connection).run(request.topicData)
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
  const call = new ProduceCall(services, { acks: ACKS_ALL, timeoutMs, transactionalId: null }, context, null)
  const response = await call.run([{ name: topic, topicId: '', partitionData: [{ index, records }] }])
  const result = (response as Input<ProduceResponse>).responses[0]?.partitionResponses[0] as PartitionResponse
  const { errorCode, errorMessage = null, baseOffset, logStartOffset = -1 } = result
  // Only an appended batch gets a log start offset.
  return { errorCode, errorMessage, baseOffset, isAppended: logStartOffset >= 0 }
}

/** One Produce request: everything that depends on its version, its transaction or its number of partitions. */
class ProduceCall implements Appender {
  readonly rejected: RejectedBatches | null
  readonly #services: ProduceServices
  readonly #acks: number
  readonly #transactionalId: string | null
  readonly #context: ProduceContext
  readonly #connection: ProducerConnection | null
  readonly #writes: BatchWrites
  readonly #postponedAppends: (() => void)[] = []
  #postponedBytes = 0
  #turnEndsMs = -1
  #transactionStart: TransactionStart | null = null

  constructor(
    services: ProduceServices,
    header: WriteHeader,
    context: ProduceContext,
    connection: ProducerConnection | null
  ) {
    this.#services = services
    this.#acks = header.acks
    this.#transactionalId = header.transactionalId
    this.#context = context
    this.#connection = connection
    this.rejected = connection?.rejected ?? null
    this.#writes = new BatchWrites(services.partitions, this, header, context)
  }

  run(topics: ProduceRequest['topicData']): Response | Promise<Response> {
    const responses = topics.map(topic => this.#produceTopic(topic))
    if (this.#postponedAppends.length > 0) this.#schedulePostponed()
    if (!this.#writes.isPending) return this.#respond(responses)
    return new Promise((resolve, reject) => this.#writes.whenComplete(() => resolve(this.#respond(responses)), reject))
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
      if (topic === undefined)
        this.#writes.reject(write, errorFields('UNKNOWN_TOPIC_ID', `no topic has the id ${topicId}`))
      else if (this.#mustPostpone(bytes)) this.#postpone(topic, bytes, write)
      else this.#writes.write(topic, bytes, write)
    }
    return isById ? { topicId, partitionResponses } : { name, partitionResponses }
  }

  /** Appends the batch now, except in five slow cases. */
  append(leader: Leadership, batch: Buffer, write: PartitionWrite): void {
    const writes = this.#writes
    const { replica } = leader
    const { schemaRules } = replica.settings
    const { schemas } = this.#services
    const { apiVersion } = this.#context
    let appended: AppendedBatch
    try {
      // 1. Schema validation cannot complete synchronously.
      if (schemaRules !== null && !schemas.checkNow(replica.topic, schemaRules, batch)) {
        return writes.appendAsync(leader, batch, write, async copy => {
          const check = (): Promise<void> => schemas.checkLater(replica.topic, schemaRules, copy)
          await checkWithinTransaction(replica, { batch: copy, apiVersion }, check)
          throwIfEnded(leader)
          return this.#verifyAndAppend(leader, copy)
        })
      }
      // 2. The transaction coordinator must know the partition first.
      if (beginsTransaction(replica, batch))
        return writes.appendAsync(leader, batch, write, copy => this.#verifyAndAppend(leader, copy))
      appended = leader.appendFromClient(batch, apiVersion)
    } catch (error) {
      // 3. The batch is too large to decompress in one event loop turn.
      if (error instanceof DecompressionLimitError)
        return writes.appendAsync(leader, batch, write, copy => this.#appendLarge(leader, copy))
      // 4. A producer state error from a stale leader may be wrong, so `appendAsync` confirms the leadership first.
      if (isProducerStateError(error) && leader.inSync !== null)
        return writes.appendAsync(leader, batch, write, () => Promise.reject(error))
      throw error
    }
    // 5. `appendAsync` confirms the leadership before it acknowledges this duplicate.
    if (isDoubtfulDuplicate(leader, batch, appended)) writes.appendAsync(leader, batch, write, async () => appended)
    else writes.acknowledge(leader, batch, appended, write)
  }

  errorNameOf(error: CoordinatorError): ErrorName {
    return produceErrorOf(error.errorName, this.#context.apiVersion)
  }

  /** Appends a batch of any size, after verifying with the coordinator any transaction that it begins. */
  async #verifyAndAppend(leader: Leadership, batch: Buffer): Promise<AppendedBatch> {
    const { apiVersion } = this.#context
    let admission: number | undefined
    if (beginsTransaction(leader.replica, batch)) {
      const transactionalId = this.#transactionalId ?? ''
      this.#transactionStart ??= new TransactionStart(this.#services.transactions, { transactionalId, apiVersion })
      admission = await this.#transactionStart.admit(leader, batch)
    }
    throwIfEnded(leader)
    try {
      return leader.appendFromClient(batch, apiVersion, admission)
    } catch (error) {
      if (!(error instanceof DecompressionLimitError)) throw error
      return this.#appendLarge(leader, batch, admission)
    }
  }

  async #appendLarge(leader: Leadership, batch: Buffer, admission?: number): Promise<AppendedBatch> {
    const appended = await leader.appendLarge(batch, this.#context.apiVersion, this.#services.validateLarge, admission)
    if (typeof appended === 'string') throw new LeadershipEnded(appended)
    return appended
  }

  #respond(responses: readonly TopicResponse[]): Response | Promise<Response> {
    const { reporter, clock } = this.#services
    const connection = this.#connection
    reporter.produceHandled(this.#acks)
    if (this.#acks === 0) return new NoResponse({ responses }, this.#writes.hasRejection)
    if (connection === null || this.#context.apiVersion < LEADER_HINT_SINCE) return { responses }
    if (!responses.some(topic => topic.partitionResponses.some(isNotLeaderError))) return { responses }
    const topics = responses.map(({ name: topic, topicId, partitionResponses: partitions }) => {
      return { topic, topicId, partitions }
    })
    return delayLeaderHint(
      { responses, nodeEndpoints: connection.addCurrentLeaders(topics, connection.session) },
      clock
    )
  }

  /** Whether the request has used its time slice, so that this partition waits for a later event loop turn. */
  #mustPostpone(records: Buffer): boolean {
    if (this.#postponedBytes + records.length > POSTPONED_BYTES_MAX) return false
    if (this.#postponedAppends.length > 0) return true
    if ((this.#writes.partitionCount + 1) % PARTITIONS_PER_CLOCK_READING !== 0) return false
    const nowMs = this.#services.clock.monotonicMs()
    if (this.#turnEndsMs < 0) this.#turnEndsMs = nowMs + TURN_MS
    return nowMs >= this.#turnEndsMs
  }

  /** Copies the records, because the read buffer is reused as soon as this turn ends. */
  #postpone(topic: string, records: Buffer, write: PartitionWrite): void {
    const copy = Buffer.from(records)
    this.#postponedBytes += copy.length
    this.#postponedAppends.push(() => this.#writes.write(topic, copy, write))
  }

  /** Appends the postponed batches, starting in the next event loop turn. The connection's later requests wait. */
  #schedulePostponed(): void {
    const { clock } = this.#services
    const postponedAppends = this.#postponedAppends
    function* steps(): Generator<void, void> {
      for (const produce of postponedAppends) yield produce()
    }
    this.#context.holdBack()
    this.#writes.beginWait()
    clock.after(0, () => {
      slicedResult(clock, steps(), TURN_MS).then(
        () => this.#writes.endWait(),
        error => this.#writes.fail(error)
      )
    })
  }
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
