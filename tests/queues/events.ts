// Records what the workers of a share group send and receive, from the requests themselves.
import {
  type ApiSchema,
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

/** Recorded before a request with acknowledgements, or one that closes its session, is sent. */
export interface Sent extends Request {
  readonly kind: 'sent'
  readonly isClosing: boolean
  readonly acknowledgements: readonly (Position & { readonly type: number })[]
}

export interface Received extends Request {
  readonly kind: 'received'
  readonly receivedMs: number
  readonly error: ErrorName
  /** The result of each partition's acknowledgements. */
  readonly results: Readonly<Record<number, ErrorName>>
  readonly acquired: readonly Acquired[]
}

/** A worker's handler has succeeded. */
export interface Handled extends Position {
  readonly kind: 'handled'
  readonly groupId: string
  readonly atMs: number
}

export type QueueEvent = Sent | Received | Handled

/** Records the share requests of all connections in this process, until the result is disposed. */
export function recordShareRequests(wallMs: () => number, record: (event: QueueEvent) => void): Disposable {
  const send = Reflect.get(Connection.prototype, 'send')
  let sequence = 0
  Connection.prototype.send = async function <Req, Res>(
    api: ApiSchema<Req, Res>,
    body: Input<Req>,
    options?: SendOptions
  ) {
    const sending = (): Promise<Res> => Reflect.apply(send, this, [api, body, options])
    if (api.key !== shareFetchApi.key && api.key !== shareAcknowledgeApi.key) return sending()
    const { groupId, memberId, shareSessionEpoch, topics } = body as ShareAcknowledgeRequest
    const request = { groupId: groupId ?? '', memberId: memberId ?? '', sequence: ++sequence, sentMs: wallMs() }
    const acknowledgements = [...acknowledgementsIn(topics)]
    const isClosing = shareSessionEpoch === -1
    const isRecorded = isClosing || acknowledgements.length > 0
    if (isRecorded) record({ kind: 'sent', ...request, isClosing, acknowledgements })
    const response = await sending()
    const content = contentOf(response as ShareFetchResponse | ShareAcknowledgeResponse)
    if (isRecorded || content.acquired.length > 0)
      record({ kind: 'received', ...request, receivedMs: wallMs(), ...content })
    return response
  }
  return { [Symbol.dispose]: () => void (Connection.prototype.send = send) }
}

function* acknowledgementsIn(topics: ShareAcknowledgeRequest['topics']): Generator<Sent['acknowledgements'][number]> {
  for (const { partitionIndex: partition, acknowledgementBatches } of topics.flatMap(({ partitions }) => partitions)) {
    for (const { firstOffset, lastOffset, acknowledgeTypes: types } of acknowledgementBatches) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        yield { partition, offset, type: types[types.length === 1 ? 0 : offset - firstOffset] ?? -1 }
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
