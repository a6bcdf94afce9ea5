// Charges requests to their clients' quotas, and sets the throttle time in responses.
import {
  type AnyApi,
  addJobsApi,
  appendBatchesApi,
  fetchApi,
  type MessagePart,
  produceApi,
  shareFetchApi,
  type VersionRange
} from '@streambus/protocol'
import { EncodedResponse, type HandlerResponse, NoResponse } from '../../handlers/handler.ts'
import type { Quotas } from '../../security/quota/quotas.ts'
import type { PipelineContext } from './context.ts'

/** Charges a completed request to its client's quotas, and returns the throttle time, which may be 0. */
export function throttleMsOf(quotas: Quotas, context: PipelineContext, nowMs: number): number {
  if (!quotas.isActive) return context.throttledMs
  const { apiKey, requestBytes, responseBytes, handledMs, receivedMs } = context
  const percentOfSecond = Math.max(0, handledMs - receivedMs) / 10
  let longestMs = Math.max(context.throttledMs, quotas.charge('request', context, percentOfSecond, nowMs))
  const isProduce = apiKey === produceApi.key || apiKey === appendBatchesApi.key || apiKey === addJobsApi.key
  if (isProduce) longestMs = Math.max(longestMs, quotas.charge('produce', context, requestBytes, nowMs))
  const isFetch = apiKey === fetchApi.key || apiKey === shareFetchApi.key
  if (isFetch) longestMs = Math.max(longestMs, quotas.charge('fetch', context, responseBytes, nowMs))
  return longestMs
}

export interface ThrottledResponse {
  readonly throttleMs: number
  readonly result: HandlerResponse<object>
  /** The encoded response, without a throttle time. */
  readonly parts: readonly MessagePart[]
  readonly encode: (result: object) => readonly MessagePart[]
}

const THROTTLE_FIELD = 'throttleTimeMs'

/** Encodes the response again with the throttle time, if its version has that field. */
export function withThrottle(
  { response }: AnyApi,
  version: number,
  { throttleMs, result, parts, encode }: ThrottledResponse
): readonly MessagePart[] {
  const fields = response.fields.filter(({ versions }) => isInRange(versions, version))
  if (result instanceof NoResponse || !fields.some(({ name }) => name === THROTTLE_FIELD)) return parts
  if (!(result instanceof EncodedResponse)) return encode({ ...result, [THROTTLE_FIELD]: throttleMs })
  const [firstChunk] = result.chunks
  // Overwrite the throttle time in place. It is the first field of every response that a handler encodes itself.
  if (fields[0]?.name === THROTTLE_FIELD && firstChunk !== undefined) firstChunk.writeInt32BE(throttleMs, 0)
  return encode(result)
}

function isInRange({ min, max }: VersionRange, version: number): boolean {
  return version >= min && version <= max
}
