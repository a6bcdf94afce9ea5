// Encodes whole request frames and decodes request headers.
import { apiByKey } from '../api.ts'
import { STRING_BYTES_MAX, type WireReader } from '../primitives/wire-reader.ts'
import { type MessagePart, WireWriter } from '../primitives/wire-writer.ts'
import type { ApiSchema, Input } from '../schema/index.ts'
import { FRAME_LENGTH_BYTES } from './framer.ts'

/** The protocol's limit. Code that retains client ids beyond a request should truncate them. */
export const CLIENT_ID_BYTES_MAX = STRING_BYTES_MAX

export interface RequestHeader {
  readonly apiKey: number
  readonly apiVersion: number
  /** Chosen by the client, echoed as it is; may be negative. */
  readonly correlationId: number
  readonly clientId: string | null
}

export interface RequestFrame<Req> {
  readonly api: ApiSchema<Req, unknown>
  readonly version: number
  readonly correlationId: number
  readonly clientId: string | null
  readonly body: Input<Req>
}

/** Encodes a length-prefixed request. Throws EncodeError, or RangeError for an unsupported version. */
export function encodeRequestFrame<Req>(frame: RequestFrame<Req>): Buffer[] {
  const { api, version } = frame
  const writer = new WireWriter()
  writer.int32(0)
  writer.int16(api.key)
  writer.int16(version)
  writer.int32(frame.correlationId)
  // The client id is never a compact string, so a broker can read the header of an unknown ApiVersions version.
  writer.nullableString(frame.clientId)
  if (version >= api.request.flexibleFrom) writer.unsignedVarint(0)
  api.request.encode(writer, frame.body, version)
  const length = writer.byteLength
  return withLength(writer.chunks(), length)
}

/**
 * Reads header v1, or v2 for a flexible version of a known API, and skips its tagged fields. The caller must check that
 * the API and version are supported.
 */
export function decodeRequestHeader(reader: WireReader): RequestHeader {
  const apiKey = reader.int16()
  const apiVersion = reader.int16()
  const correlationId = reader.int32()
  const clientId = reader.nullableString()
  const api = apiByKey(apiKey)
  if (api !== undefined && apiVersion >= api.request.flexibleFrom) reader.skipTaggedFields()
  return { apiKey, apiVersion, correlationId, clientId }
}

/** Fills in the length prefix in the first four bytes. `byteLength` includes the prefix. */
export function withLength<Part extends MessagePart>(parts: Part[], byteLength: number): Part[] {
  const [first] = parts
  if (Buffer.isBuffer(first)) first.writeInt32BE(byteLength - FRAME_LENGTH_BYTES, 0)
  return parts
}
