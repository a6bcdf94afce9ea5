// Records what the workers of a share group send and receive, from the requests themselves, and defines
// the events that handlers and applications record.
import type { AddResult, MoveResult } from '@streambus/client/queue'
import {
  type AcquireJobPermitsRequest,
  type ApiSchema,
  acquireJobPermitsApi,
  type ErrorName,
  type Input,
  type ShareAcknowledgeRequest,
  type ShareAcknowledgeResponse,
  type ShareFetchResponse,
  shareAcknowledgeApi,
  shareFetchApi
} from '@streambus/protocol'
import { isControl, readRecords, readSizeInBytes, walkBatches } from '@streambus/protocol/records'
import { Connection, type SendOptions } from '@streambus/wire-client'
import { errorName } from '../safety/session.ts'

export interface Position {
  readonly partition: number
  readonly offset: number
}

export interface Acquired extends Position {
  readonly deliveryCount: number
  readonly value: string
}

interface Request {
  readonly groupId: string
  readonly memberId: string
  /** Ascends with each request of the member. */
  readonly sequence: number
  /** All times are wall times. */
  readonly sentMs: number
}

export interface AcknowledgementContent {
  readonly type: number
  /** The handler's error, and the delay of a RetryError. */
  readonly errorMessage?: string
  readonly retryDelayMs?: number
}

/** Recorded before a request with acknowledgements, or one that closes its session, is sent. */
export interface Sent extends Request {
  readonly kind: 'sent'
  /** Each worker reads one topic. */
  readonly topicId?: string
  readonly isClosing: boolean
  readonly acknowledgements: readonly (Position & AcknowledgementContent)[]
}

export interface Received extends Request {
  readonly kind: 'received'
  readonly receivedMs: number
  readonly error: ErrorName
  /** The result of each partition's acknowledgements. */
  readonly results: Readonly<Record<number, ErrorName>>
  readonly acquired: readonly Acquired[]
}

/** A worker's handler has started or succeeded. */
interface HandlerEvent extends Position {
  readonly kind: 'started' | 'handled'
  readonly groupId: string
  readonly atMs: number
}

/** A response to AcquireJobPermits without an error. */
interface Permits {
  readonly kind: 'permits'
  readonly groupId: string
  readonly sentMs: number
  readonly receivedMs: number
  readonly count: number
  /** The rate limit in the request. */
  readonly limit: number
  readonly windowMs: number
}

/** An application's call of a `Queue` method, including its retries. */
export interface Call<Result> {
  readonly groupId: string
  readonly sentMs: number
  /** If the call has failed, the time is Infinity, because a request may still be in flight, and the result is null. */
  readonly receivedMs: number
  readonly result: Result | null
  readonly error: string | null
}

/** An `add` with a job id. Its value is unique, so the log shows which call wrote a record. */
export interface AddCall extends Call<AddResult> {
  readonly kind: 'add'
  readonly id: string
  readonly value: string
}

export interface CancelCall extends Call<boolean>, Position {
  readonly kind: 'cancel'
}

/** All calls that move one job in one group have the same time. */
export interface MoveCall extends Call<MoveResult>, Position {
  readonly kind: 'move'
  readonly runAtMs: number
}

/** A `getJob`. The result is the job's state, or 'finished'. */
export interface LookupCall extends Call<string>, Position {
  readonly kind: 'lookup'
}

/** A schedule. Its period divides a minute, so the oracle can compute the occurrences without a cron library. */
export interface Definition {
  readonly periodSeconds: number
  readonly data: { readonly id: number; readonly kind: 'quick' | 'slow' }
  readonly skipIfUnfinished?: boolean
}

/** A `schedule`, or an `unschedule` if the definition is null. */
export interface ScheduleCall extends Call<unknown> {
  readonly kind: 'schedule'
  readonly name: string
  readonly definition: Definition | null
}

export type QueueEvent =
  Sent | Received | HandlerEvent | Permits | AddCall | CancelCall | MoveCall | LookupCall | ScheduleCall
export type Recorder = (event: QueueEvent) => void

type Interceptor = <Res>(api: { readonly key: number }, body: unknown, send: () => Promise<Res>) => Promise<Res>

/** Passes the requests of all connections in this process through `intercept`, until the result is disposed. */
export function interceptRequests(intercept: Interceptor): Disposable {
  const send = Reflect.get(Connection.prototype, 'send')
  Connection.prototype.send = function <Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>, options?: SendOptions) {
    return intercept(api, body, (): Promise<Res> => Reflect.apply(send, this, [api, body, options]))
  }
  return { [Symbol.dispose]: () => void (Connection.prototype.send = send) }
}

export function recordShareRequests(wallMs: () => number, record: Recorder): Disposable {
  let sequence = 0
  return interceptRequests(async (api, body, sending) => {
    if (api.key === acquireJobPermitsApi.key) {
      const [{ groupId, limit, windowMs }, sentMs] = [body as AcquireJobPermitsRequest, wallMs()]
      const response = await sending()
      const { errorCode, count } = response as { errorCode: number; count: number }
      if (errorCode === 0) record({ kind: 'permits', groupId, sentMs, receivedMs: wallMs(), count, limit, windowMs })
      return response
    }
    if (api.key !== shareFetchApi.key && api.key !== shareAcknowledgeApi.key) return sending()
    const { groupId, memberId, shareSessionEpoch, topics } = body as ShareAcknowledgeRequest
    const request = { groupId: groupId ?? '', memberId: memberId ?? '', sequence: ++sequence, sentMs: wallMs() }
    const acknowledgements = [...acknowledgementsIn(topics)]
    const isClosing = shareSessionEpoch === -1
    const isRecorded = isClosing || acknowledgements.length > 0
    if (isRecorded) record({ kind: 'sent', ...request, topicId: topics[0]?.topicId ?? '', isClosing, acknowledgements })
    const response = await sending()
    const content = contentOf(response as ShareFetchResponse | ShareAcknowledgeResponse)
    if (isRecorded || content.acquired.length > 0)
      record({ kind: 'received', ...request, receivedMs: wallMs(), ...content })
    return response
  })
}

function* acknowledgementsIn(topics: ShareAcknowledgeRequest['topics']): Generator<Sent['acknowledgements'][number]> {
  for (const { partitionIndex: partition, acknowledgementBatches } of topics.flatMap(({ partitions }) => partitions)) {
    for (const {
      firstOffset,
      lastOffset,
      acknowledgeTypes: types,
      errorMessage,
      retryDelayMs
    } of acknowledgementBatches) {
      const details = { ...(errorMessage && { errorMessage }), ...(retryDelayMs >= 0 && { retryDelayMs }) }
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        yield { partition, offset, type: types[types.length === 1 ? 0 : offset - firstOffset] ?? -1, ...details }
      }
    }
  }
}

function contentOf(
  response: ShareFetchResponse | ShareAcknowledgeResponse
): Pick<Received, 'error' | 'results' | 'acquired'> {
  const results: Record<number, ErrorName> = {}
  const acquired: Acquired[] = []
  for (const { partitions } of response.responses) {
    for (const partition of partitions) {
      const isFetch = 'acquiredRecords' in partition
      results[partition.partitionIndex] = errorName(isFetch ? partition.acknowledgeErrorCode : partition.errorCode)
      if (isFetch) acquired.push(...acquiredIn(partition))
    }
  }
  return { error: errorName(response.errorCode), results, acquired }
}

export function acquiredIn(response: ShareFetchResponse['responses'][number]['partitions'][number]): Acquired[] {
  const { partitionIndex: partition, acquiredRecords } = response
  const bytes = response.records ?? Buffer.alloc(0)
  const acquired: Acquired[] = []
  walkBatches(bytes, at => {
    if (isControl(bytes, at)) return
    for (const { offset, value } of readRecords(bytes.subarray(at, at + readSizeInBytes(bytes, at)))) {
      const range = acquiredRecords.find(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset)
      if (range !== undefined)
        acquired.push({ partition, offset, deliveryCount: range.deliveryCount, value: String(value) })
    }
  })
  return acquired
}
