// Encodes and decodes whole response frames.

import { Errors } from '../errors.ts'
import { apiVersionsApi } from '../messages/18-api-versions.ts'
import { WireReader } from '../primitives/wire-reader.ts'
import { type MessagePart, WireWriter } from '../primitives/wire-writer.ts'
import type { ApiSchema, Input, MessageCodec } from '../schema/index.ts'
import { type RequestHeader, withLength } from './request-frame.ts'

/**
 * Response header v1 has tagged fields. ApiVersions always uses header v0, so that a client can read the response to a
 * version that the broker does not support (KIP-511).
 */
function hasTaggedHeader(api: ApiSchema<unknown, unknown>, version: number): boolean {
  return api.key !== apiVersionsApi.key && version >= api.response.flexibleFrom
}

export interface ResponseFrame<Res> {
  readonly api: ApiSchema<unknown, Res>
  readonly version: number
  readonly correlationId: number
  readonly body: Input<Res>
}

/** Encodes a length-prefixed response. Throws EncodeError, or RangeError for an unsupported version. */
export function encodeResponseFrame<Res>(frame: ResponseFrame<Res>): Buffer[] {
  const writer = write(frame)
  const length = writer.byteLength
  return withLength(writer.chunks(), length)
}

/** Like `encodeResponseFrame`, but records may be ByteSources that are read while the response is sent. */
export function encodeResponseParts<Res>(frame: ResponseFrame<Res>): MessagePart[] {
  const writer = write(frame)
  const length = writer.byteLength
  return withLength(writer.parts(), length)
}

function write<Res>(frame: ResponseFrame<Res>): WireWriter {
  const { api, version } = frame
  const writer = new WireWriter()
  writer.int32(0)
  writer.int32(frame.correlationId)
  if (hasTaggedHeader(api, version)) writer.unsignedVarint(0)
  api.response.encode(writer, frame.body, version)
  return writer
}

/** Encodes a response body incrementally, for `encodeResponseAround`. Throws as `encodeResponseFrame` does. */
export function* encodeResponseBody<Res>(
  response: MessageCodec<Res>,
  version: number,
  body: Input<Res>
): Generator<void, readonly Buffer[]> {
  const writer = new WireWriter()
  yield* response.encodeSteps(writer, body, version)
  return writer.chunks()
}

/** Adds the length prefix and response header to an encoded body. */
export function encodeResponseAround(
  body: readonly Buffer[],
  { api, version, correlationId }: Omit<ResponseFrame<unknown>, 'body'>
): Buffer[] {
  const writer = new WireWriter()
  writer.int32(0)
  writer.int32(correlationId)
  if (hasTaggedHeader(api, version)) writer.unsignedVarint(0)
  for (const chunk of body) writer.raw(chunk)
  const length = writer.byteLength
  return withLength(writer.chunks(), length)
}

/** Decodes a response frame without its length prefix. Throws DecodeError, also for trailing bytes. */
export function decodeResponse<Res>(
  api: ApiSchema<unknown, Res>,
  version: number,
  frameBody: Buffer
): { readonly correlationId: number; readonly body: Res } {
  const reader = new WireReader(frameBody)
  const correlationId = reader.int32()
  if (hasTaggedHeader(api, version)) reader.skipTaggedFields()
  const body = api.response.decode(reader, version)
  reader.finish()
  return { correlationId, body }
}

/** Whether this is an ApiVersions request from a newer client, whose body cannot be decoded. */
export function isApiVersionsAboveMax(header: RequestHeader): boolean {
  return header.apiKey === apiVersionsApi.key && header.apiVersion > apiVersionsApi.accepted.max
}

/**
 * Encodes the response to an ApiVersions request that is too new: v0, UNSUPPORTED_VERSION, and only the version range
 * of ApiVersions itself. Clients then retry within that range (KIP-511). franz-go rejects any other partial list.
 */
export function encodeApiVersionsFallback(correlationId: number): Buffer[] {
  const { key, versions } = apiVersionsApi
  return encodeResponseFrame({
    api: apiVersionsApi,
    version: 0,
    correlationId,
    body: {
      errorCode: Errors.UNSUPPORTED_VERSION.code,
      apiKeys: [{ apiKey: key, minVersion: versions.min, maxVersion: versions.max }]
    }
  })
}
