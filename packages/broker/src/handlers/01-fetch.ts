// Handles Fetch v4–18: reads records, and waits for new ones if there are not enough yet. v7: sessions are never
// granted (id 0), which clients take as "send full requests" (KIP-227). v9: current leader epoch. v12: last fetched
// epoch, diverging epoch. v13: topic ids. v15–18: fields for followers; v16: who leads instead.
import type { ByteSource, Clock, Timer } from '@streambus/base'
import {
  type ErrorName,
  Errors,
  type FetchRequest,
  type FetchResponse,
  fetchApi,
  type Input
} from '@streambus/protocol'
import { countRecords, readMaxTimestamp } from '@streambus/protocol/records'
import { isUnreadable, OffsetOutOfRange, type ReadOptions, type ReadResult } from '@streambus/storage-log'
import { DEBUGGING_REPLICA_ID, type ReplicaReader } from '../partition/follower-reader.ts'
import { type FetchWatcher, Leadership } from '../partition/leadership.ts'
import type { ParkedFetches } from '../partition/parked-fetches.ts'
import type { PartitionProbe } from '../partition/partition-probe.ts'
import type { PartitionSet } from '../partition/partition-set.ts'
import type { Isolation, Replica } from '../partition/replica.ts'
import { resultSoon } from '../scheduling/time-slices.ts'
import { confirmLeaders, type Unconfirmed } from './confirm-leaders.ts'
import { isMoved, type LeaderName, type TellLeaders, whenHeard } from './current-leaders.ts'
import type { Handler, RequestContext } from './handler.ts'
import { LateRecords } from './late-records.ts'
import type { StorageErrorListener } from './storage-error.ts'

const WAIT_MS_MAX = 300_000
/** Time budget per event loop turn, for a request with many partitions. */
const TURN_MS = 5
/** So many are read between two looks at the clock. */
const PARTITIONS_PER_LOOK = 32
const EMPTY = Buffer.alloc(0)
const READ_COMMITTED = 1
const TOPIC_ID_SINCE = 13
const LEADERS_SINCE = 16
const NO_DIVERGENCE = { divergingEpoch: { epoch: -1, endOffset: -1 } }

/**
 * Serves other brokers that follow partitions led here. Null: whoever asks is not known to be the broker that the
 * request names (CVE-2018-1288).
 */
export type FollowerFetches = (
  request: FetchRequest,
  context: RequestContext
) => Input<FetchResponse> | Promise<Input<FetchResponse>> | null

export interface FetchDependencies {
  /** Default: there are no followers. */
  readonly followers?: FollowerFetches
  /** Default: nobody else leads. */
  readonly tellLeaders?: TellLeaders
  /** The broker that a consumer in `rack` should read from instead; −1: this one. Default: there is no other. */
  readonly nearest?: (leader: Leadership, rack: string, fetchOffset: number) => number
  readonly partitions: PartitionSet
  readonly probe: PartitionProbe
  readonly clock: Clock
  readonly parked: ParkedFetches
  /** `fetch.max.bytes` of the broker. */
  readonly bytesMax: () => number
  /** A log could not be read: its partition is answered with KAFKA_STORAGE_ERROR, others go on. */
  readonly onStorageError: StorageErrorListener
}

type PartitionAnswer = Input<FetchResponse>['responses'][number]['partitions'][number]
type PartitionRequest = FetchRequest['topics'][number]['partitions'][number]

type ReadLimits = Required<Pick<ReadOptions, 'bytesMax' | 'minOneBatch' | 'bytesAtOnce'>>

interface TopicAnswer {
  readonly topic: string
  readonly topicId: string
  readonly partitions: PartitionAnswer[]
}

interface Want {
  readonly topicIndex: number
  readonly request: PartitionRequest
  /** Or why there is none here. */
  readonly leader: ReplicaReader | ErrorName
  /** A broker that is nearer to the consumer; −1: none is. */
  readonly nearest: number
}

export function fetchHandler(dependencies: FetchDependencies): Handler<FetchRequest, FetchResponse> {
  return {
    api: fetchApi,
    // A follower says what is on its disk while it waits for more.
    pipelined: true,
    handle: (request, context) => {
      if (request.replicaState.replicaId >= 0) {
        const answer = dependencies.followers?.(request, context) ?? null
        if (answer !== null) return answer
      }
      const refusal = refuseSession(request)
      if (refusal !== null) return refusal
      const answer = new FetchCall(dependencies, request, context).run()
      if (answer instanceof Promise) context.holdBack()
      return answer
    }
  }
}

/** v15 moved the field. */
function replicaIdOf({ replicaState, replicaId }: FetchRequest): number {
  return replicaState.replicaId === -1 ? replicaId : replicaState.replicaId
}

function refuseSession(request: FetchRequest): Input<FetchResponse> | null {
  const { sessionId, sessionEpoch } = request
  let errorCode: number = Errors.NONE.code
  if (replicaIdOf(request) >= 0) errorCode = Errors.CLUSTER_AUTHORIZATION_FAILED.code
  else if (request.minBytes < 0 || request.maxBytes < 0) errorCode = Errors.INVALID_REQUEST.code
  else if (sessionId !== 0 && sessionEpoch !== -1) errorCode = Errors.FETCH_SESSION_ID_NOT_FOUND.code
  else if (sessionId === 0 && sessionEpoch > 0) errorCode = Errors.INVALID_FETCH_SESSION_EPOCH.code
  return errorCode === Errors.NONE.code ? null : { errorCode, sessionId: 0, responses: [] }
}

/**
 * One Fetch request: answered at once when there is enough or something is wrong, else parked until there is or time
 * is up.
 */
class FetchCall implements FetchWatcher {
  readonly #dependencies: FetchDependencies
  readonly #request: FetchRequest
  readonly #context: RequestContext
  readonly #wants: Want[] = []
  readonly #isolation: Isolation
  /** Responses that report missing records: a newer leader may have them. */
  readonly #unconfirmed: Unconfirmed[] = []
  #timer: Timer | null = null
  #resolve: ((answer: Input<FetchResponse> | Promise<Input<FetchResponse>>) => void) | null = null

  readonly #expire = (): void => this.#finish('expired')
  readonly #release = (): void => this.#finish('satisfied')

  constructor(dependencies: FetchDependencies, request: FetchRequest, context: RequestContext) {
    this.#dependencies = dependencies
    this.#request = request
    this.#context = context
    this.#isolation = request.isolationLevel === READ_COMMITTED ? 'committed' : 'uncommitted'
    request.topics.forEach((topic, topicIndex) => {
      for (const part of topic.partitions) this.#wants.push(this.#want(topicIndex, part))
    })
  }

  run(): Input<FetchResponse> | Promise<Input<FetchResponse>> {
    const waitMs = Math.min(this.#request.maxWaitMs, WAIT_MS_MAX)
    if (waitMs <= 0 || this.#wants.length === 0 || this.#isDue()) return this.#answer()
    const { clock, parked } = this.#dependencies
    parked.add(this.#release)
    for (const { leader } of this.#wants) if (typeof leader !== 'string') leader.watch(this)
    this.#timer = clock.after(waitMs, this.#expire)
    return new Promise(resolve => {
      this.#resolve = resolve
    })
  }

  #finish(result: 'satisfied' | 'expired'): void {
    const resolve = this.#resolve
    if (resolve === null) return
    this.#resolve = null
    this.#timer?.cancel()
    this.#dependencies.parked.delete(this.#release)
    for (const { leader } of this.#wants) if (typeof leader !== 'string') leader.unwatch(this)
    this.#context.waitResult = result
    this.#context.unpark()
    resolve(this.#answer())
  }

  /** A partition can offer more, or has another leader, or is gone. */
  wake(): void {
    if (this.#isDue()) this.#finish('satisfied')
  }

  #want(topicIndex: number, request: PartitionRequest): Want {
    const { topic = '', topicId = '' } = this.#request.topics[topicIndex] ?? {}
    const { partitions } = this.#dependencies
    const { partition: index, currentLeaderEpoch } = request
    const isById = this.#context.apiVersion >= TOPIC_ID_SINCE
    const name = isById ? partitions.nameOf(topicId) : topic
    if (name !== undefined && !this.#context.access.isAllowed('READ', 'TOPIC', name)) {
      return { topicIndex, request, leader: 'TOPIC_AUTHORIZATION_FAILED', nearest: -1 }
    }
    const leader = isById
      ? partitions.leaderById(topicId, index, currentLeaderEpoch)
      : partitions.leader(topic, index, currentLeaderEpoch)
    const { rackId } = this.#request
    const isDebugging = replicaIdOf(this.#request) === DEBUGGING_REPLICA_ID
    if (rackId === '' && !isDebugging) return { topicIndex, request, leader, nearest: -1 }
    if (typeof leader !== 'string') {
      const nearest = isDebugging ? -1 : (this.#dependencies.nearest?.(leader, rackId, request.fetchOffset) ?? -1)
      return { topicIndex, request, leader, nearest }
    }
    const isElsewhere = leader === 'NOT_LEADER_OR_FOLLOWER' && name !== undefined
    const copy = isElsewhere ? partitions.copy(name, index, currentLeaderEpoch) : leader
    return { topicIndex, request, leader: copy, nearest: -1 }
  }

  /** Enough bytes that its client may see, or anything that the client should hear of at once. */
  #isDue(): boolean {
    let bytes = 0
    for (const { leader, request, nearest } of this.#wants) {
      if (typeof leader === 'string' || leader.endedBy !== null || nearest >= 0) return true
      const { replica } = leader
      const { log } = replica
      const offset = request.fetchOffset
      if (offset < log.logStartOffset || offset > log.logEndOffset) return true
      if (diverges(replica, request) !== null) return true
      if (offset >= replica.endFor(this.#isolation)) continue
      // One byte asked for is there; and one read serves one segment: what an older one has will not grow by waiting.
      if (this.#request.minBytes <= 1 || offset < log.activeSegment.baseOffset) return true
      bytes += Math.min(this.#bytesReady(replica, offset), request.partitionMaxBytes)
      if (bytes >= this.#request.minBytes) return true
    }
    return bytes >= this.#request.minBytes
  }

  /** Unreadable counts as plenty: the read will say what is wrong. */
  #bytesReady(replica: Replica, offset: number): number {
    try {
      return replica.log.bytesBetween(offset, replica.endFor(this.#isolation))
    } catch (error) {
      this.#errorOf(error, replica)
      return Number.POSITIVE_INFINITY
    }
  }

  #answer(): Input<FetchResponse> | Promise<Input<FetchResponse>> {
    const { clock } = this.#dependencies
    const answer = resultSoon(clock, this.#readAll(), TURN_MS)
    // A time-sliced read finds missing records in its later slices, too.
    if (answer instanceof Promise || this.#unconfirmed.length > 0) return this.#confirmed(answer)
    return whenHeard(answer, clock)
  }

  /** After OFFSET_OUT_OF_RANGE or a diverging epoch a consumer resets its position, and skips or repeats records. */
  async #confirmed(built: Input<FetchResponse> | Promise<Input<FetchResponse>>): Promise<Input<FetchResponse>> {
    const response = await built
    await confirmLeaders(this.#unconfirmed, NO_DIVERGENCE)
    return response
  }

  *#readAll(): Generator<void, Input<FetchResponse>> {
    const { probe, bytesMax } = this.#dependencies
    const reads: ReadResult[] = []
    const { bytesAtOnce } = this.#context
    let budgetBytes = Math.min(this.#request.maxBytes, bytesMax(), this.#context.fetchBytesMax)
    const wholeBudgetBytes = budgetBytes
    let hasData = false
    const responses = this.#request.topics.map(({ topic, topicId }) => ({
      topic,
      topicId,
      partitions: [] as PartitionAnswer[]
    }))
    for (const [index, want] of this.#wants.entries()) {
      if (index % PARTITIONS_PER_LOOK === PARTITIONS_PER_LOOK - 1) yield
      const limits = {
        bytesMax: budgetBytes,
        minOneBatch: !hasData,
        bytesAtOnce: Math.max(0, bytesAtOnce - wholeBudgetBytes + budgetBytes)
      }
      const { answer, read } = this.#read(want, limits)
      if (reportsMissing(answer)) this.#doubt(want, answer)
      responses[want.topicIndex]?.partitions.push(answer)
      if (typeof want.leader !== 'string') want.leader.replica.probe.fetchResponded(answer.errorCode)
      if (read === null) continue
      reads.push(read)
      hasData = true
      budgetBytes -= read.bytes
    }
    if (reads.length > 0) this.#context.afterWrite(() => reads.forEach(read => read.release()))
    probe.fetchHandled(!hasData)
    return { errorCode: Errors.NONE.code, sessionId: 0, responses, ...this.#leaders(responses) }
  }

  /** Only the current leader knows that records are missing. A follower knows only which ones were deleted. */
  #doubt({ leader, request }: Want, response: PartitionAnswer): void {
    if (leader instanceof Leadership) {
      if (leader.inSync !== null) this.#unconfirmed.push({ leader, response })
    } else if (typeof leader !== 'string' && request.fetchOffset >= leader.replica.log.logStartOffset) {
      Object.assign(response, NO_DIVERGENCE, { errorCode: Errors.NOT_LEADER_OR_FOLLOWER.code })
    }
  }

  #leaders(responses: readonly TopicAnswer[]): Pick<Input<FetchResponse>, 'nodeEndpoints'> {
    const { tellLeaders } = this.#dependencies
    const hasMoved = responses.some(({ partitions }) => partitions.some(isMoved))
    if (!hasMoved || tellLeaders === undefined || this.#context.apiVersion < LEADERS_SINCE) return {}
    const topics = responses.map(({ topic: name, topicId, partitions }) => ({
      name,
      topicId,
      answers: partitions.map(answer => ({
        index: answer.partitionIndex,
        errorCode: answer.errorCode,
        tell: (leader: LeaderName) => void Object.assign(answer, { currentLeader: leader })
      }))
    }))
    return { nodeEndpoints: tellLeaders(topics, this.#context.session) }
  }

  /** `minOneBatch`: nothing was read yet for this answer, so one batch may pass every limit (KIP-74). */
  #read({ leader, request, nearest }: Want, limits: ReadLimits): { answer: PartitionAnswer; read: ReadResult | null } {
    if (typeof leader === 'string') return { answer: refusal(request, leader), read: null }
    if (leader.endedBy !== null) return { answer: refusal(request, leader.endedBy), read: null }
    const { replica } = leader
    const divergingEpoch = diverges(replica, request)
    if (divergingEpoch === 'unknown') return { answer: refusal(request, 'OFFSET_OUT_OF_RANGE', replica), read: null }
    // Null says "you did not ask".
    const abortedTransactions = this.#isolation === 'committed' ? [] : null
    const answer = { ...refusal(request, 'NONE', replica), abortedTransactions }
    if (divergingEpoch !== null) return { answer: { ...answer, divergingEpoch }, read: null }
    if (nearest >= 0) return { answer: { ...answer, preferredReadReplica: nearest }, read: null }
    const bytesMax = Math.min(Math.max(request.partitionMaxBytes, 0), Math.max(limits.bytesMax, 0))
    if (bytesMax === 0 && !limits.minOneBatch) return { answer, read: null }
    try {
      const read = leader.read({ ...limits, fromOffset: request.fetchOffset, bytesMax }, this.#isolation)
      if (read.buffer === null) return { answer, read: null }
      const aborted = this.#abortedIn(read, request.fetchOffset, replica)
      const records = this.#recordsOf(read, read.buffer, replica)
      return { answer: { ...answer, abortedTransactions: aborted, records }, read }
    } catch (error) {
      return { answer: refusal(request, this.#errorOf(error, replica), replica), read: null }
    }
  }

  /** What its client has to leave out of the records that were read. */
  #abortedIn(read: ReadResult, fromOffset: number, { log }: Replica): PartitionAnswer['abortedTransactions'] {
    if (this.#isolation === 'uncommitted') return null
    try {
      return log.abortedTransactions(fromOffset, read.nextOffset)
    } catch (error) {
      read.release()
      throw error
    }
  }

  /** What the answer sends, counted as consumed. */
  #recordsOf({ late }: ReadResult, buffer: Buffer, { probe }: Replica): Buffer | ByteSource {
    let ageMs = this.#ageOf(buffer)
    if (late === null) {
      probe.consumed(countRecords(buffer), buffer.length, ageMs)
      return buffer
    }
    return new LateRecords(late, (records, bytes) => {
      probe.consumed(records, bytes, ageMs)
      ageMs = -1
    })
  }

  /** Age of the first batch, in ms; −1 if it has no timestamps. */
  #ageOf(records: Buffer): number {
    const timestampMs = readMaxTimestamp(records, 0)
    return timestampMs < 0 ? -1 : this.#dependencies.clock.wallMs() - timestampMs
  }

  #errorOf(error: unknown, replica: Replica): ErrorName {
    if (error instanceof OffsetOutOfRange) return 'OFFSET_OUT_OF_RANGE'
    if (!isUnreadable(error)) throw error
    this.#dependencies.onStorageError(replica, error)
    return 'KAFKA_STORAGE_ERROR'
  }
}

function reportsMissing({ errorCode, divergingEpoch }: PartitionAnswer): boolean {
  return errorCode === Errors.OFFSET_OUT_OF_RANGE.code || divergingEpoch !== undefined
}

/**
 * The client's last fetched epoch against our epoch cache (KIP-320): null when the logs agree up to the fetch offset,
 * 'unknown' when we never heard of that epoch, else where the client must truncate to.
 */
function diverges(
  replica: Replica,
  request: PartitionRequest
): { epoch: number; endOffset: number } | 'unknown' | null {
  if (request.lastFetchedEpoch < 0) return null
  const { epoch, endOffset } = replica.log.endOffsetForEpoch(request.lastFetchedEpoch)
  if (epoch < 0 || endOffset < 0) return 'unknown'
  if (epoch === request.lastFetchedEpoch && endOffset >= request.fetchOffset) return null
  const { fetchOffset, lastFetchedEpoch } = request
  const isInGap = endOffset < fetchOffset && fetchOffset <= replica.epochEndForConsumers(lastFetchedEpoch).endOffset
  return isInGap ? null : { epoch, endOffset }
}

/**
 * An answer without records; with the partition's offsets when it is known. Never null records: clients expect length
 * 0.
 */
function refusal(request: PartitionRequest, error: ErrorName, replica: Replica | null = null): PartitionAnswer {
  return {
    partitionIndex: request.partition,
    errorCode: Errors[error].code,
    highWatermark: replica?.highWatermark ?? -1,
    lastStableOffset: replica?.lastStableOffset ?? -1,
    logStartOffset: replica?.log.logStartOffset ?? -1,
    abortedTransactions: null,
    records: EMPTY
  }
}
