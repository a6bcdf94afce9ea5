// Charges requests to their clients' quotas, and sets the throttle time in responses.
import {
  type AnyApi,
  fetchApi,
  type MessagePart,
  produceApi,
  shareFetchApi,
  type VersionRange
} from '@streambus/protocol'
import { type Answer, Encoded, Unanswered } from '../../handlers/handler.ts'
import type { Quotas } from '../../security/quota/quotas.ts'
import type { PipelineContext } from './context.ts'

/** How long the client has to wait after its answer, which is ready; 0: not at all. */
export function throttleMsOf(quotas: Quotas, context: PipelineContext, nowMs: number): number {
  if (!quotas.isActive) return context.throttledMs
  const { apiKey, requestBytes, responseBytes, handledMs, receivedMs } = context
  const percent = Math.max(0, handledMs - receivedMs) / 10
  let longestMs = Math.max(context.throttledMs, quotas.charge('request', context, percent, nowMs))
  if (apiKey === produceApi.key) longestMs = Math.max(longestMs, quotas.charge('produce', context, requestBytes, nowMs))
  const isFetch = apiKey === fetchApi.key || apiKey === shareFetchApi.key
  if (isFetch) longestMs = Math.max(longestMs, quotas.charge('fetch', context, responseBytes, nowMs))
  return longestMs
}

export interface ReadyAnswer {
  readonly throttleMs: number
  readonly answer: Answer<object>
  /** The answer without a word about it. */
  readonly parts: readonly MessagePart[]
  readonly encode: (answer: object) => readonly MessagePart[]
}

const FIELD = 'throttleTimeMs'

/** The same answer, which tells the client to wait, if its version has a place for that. */
export function withThrottle(
  { response }: AnyApi,
  version: number,
  { throttleMs, answer, parts, encode }: ReadyAnswer
): readonly MessagePart[] {
  const fields = response.fields.filter(({ versions }) => includes(versions, version))
  if (answer instanceof Unanswered || !fields.some(({ name }) => name === FIELD)) return parts
  if (!(answer instanceof Encoded)) return encode({ ...answer, [FIELD]: throttleMs })
  const [first] = answer.chunks
  // It is there in bytes already, and all such answers begin with this number.
  if (fields[0]?.name === FIELD && first !== undefined) first.writeInt32BE(throttleMs, 0)
  return encode(answer)
}

function includes({ min, max }: VersionRange, version: number): boolean {
  return version >= min && version <= max
}
