// Decodes and encodes the requests and responses that pass through the relay.
import {
  type ApiSchema,
  apiByKey,
  decodeRequestHeader,
  decodeResponse,
  encodeResponseFrame,
  errorByCode,
  type FindCoordinatorResponse,
  findCoordinatorApi,
  type MetadataResponse,
  metadataApi,
  type ProduceRequest,
  produceApi,
  WireReader
} from '@streambus/protocol'
import { BATCHED_LOOKUP_SINCE, FAULTY_APIS } from './faults.ts'
import { type PartitionBatch, partitionBatchOf } from './parts.ts'

export interface RelayedRequest {
  /** Without the length prefix. */
  readonly frame: Buffer
  readonly api: ApiSchema<unknown, object>
  readonly version: number
  readonly correlationId: number
  /** Null for an API without faults. */
  readonly body: unknown
  /** The batches of a Produce request. */
  readonly batches: readonly PartitionBatch[]
}

export function parseRequest(frame: Buffer): RelayedRequest {
  const reader = new WireReader(frame)
  const { apiKey, apiVersion: version, correlationId } = decodeRequestHeader(reader)
  const api = apiByKey(apiKey) as ApiSchema<unknown, object>
  const body = FAULTY_APIS.has(apiKey) ? api.request.decode(reader, version) : null
  const topics = apiKey === produceApi.key ? (body as ProduceRequest).topicData : []
  const batches = topics.flatMap(({ name, topicId, partitionData }) =>
    partitionData.flatMap(({ index, records }) => partitionBatchOf(name + topicId, index, records as Buffer) ?? [])
  )
  return { frame, api, version, correlationId, body, batches }
}

export function withLength(frame: Buffer): Buffer {
  const length = Buffer.alloc(4)
  length.writeInt32BE(frame.length)
  return Buffer.concat([length, frame])
}

export function errorResponse(request: RelayedRequest, errorCode: number): Buffer {
  return encode(
    request,
    FAULTY_APIS.get(request.api.key)?.errorResponse(request.body as never, errorCode, request.version) ?? {}
  )
}

/** Replaces the broker's address in a response, so that the client stays at the relay. */
export function advertising(address: { host: string; port: number }, request: RelayedRequest, frame: Buffer): Buffer {
  const { api, version } = request
  if (api.key === metadataApi.key) {
    const body = decodeResponse(api, version, frame).body as MetadataResponse
    return encode(request, { ...body, brokers: body.brokers.map(broker => ({ ...broker, ...address })) })
  }
  if (api.key !== findCoordinatorApi.key) return withLength(frame)
  const body = decodeResponse(api, version, frame).body as FindCoordinatorResponse
  const coordinators = body.coordinators.map(each => ({ ...each, ...address }))
  return encode(request, version < BATCHED_LOOKUP_SINCE ? { ...body, ...address } : { ...body, coordinators })
}

export function describeRequest({ api, version, batches }: RelayedRequest): string {
  const details = batches.map(({ index, producerId, producerEpoch, baseSequence, lastOffsetDelta }) => {
    return ` [partition ${index}, producer ${producerId}/${producerEpoch}, sequence ${baseSequence}+${lastOffsetDelta}]`
  })
  return `${api.name} v${version}${details.join('')}`
}

/** The names of all errors in a response. */
export function describeResponse({ api, version }: RelayedRequest, frame: Buffer): string {
  const text = JSON.stringify(decodeResponse(api, version, frame).body)
  const codes = Array.from(text.matchAll(/rrorCode":(-?[1-9]\d*)/g), ([, code]) => Number(code))
  return codes.map(code => errorByCode(code).name).join(', ') || 'ok'
}

function encode({ api, version, correlationId }: RelayedRequest, body: object): Buffer {
  return Buffer.concat(encodeResponseFrame({ api, version, correlationId, body }))
}
