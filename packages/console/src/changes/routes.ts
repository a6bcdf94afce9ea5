// The routes that reset offsets and abort transactions. Each change is audited with its caller.
import {
  type Caller,
  type ChangeAudit,
  type ConsoleResponse,
  errorResponse,
  forTrusted,
  type Handler,
  json
} from '../http.ts'
import { type AbortTarget, readAbortTarget } from '../transactions.ts'
import {
  previewReset,
  type ResetResult,
  type ResetSources,
  readPreviewRequest,
  readResetRequest,
  resetOffsets
} from './reset-offsets.ts'
import type { OffsetReset, ResetRequest } from './reset-types.ts'

export interface ChangeSources extends ResetSources, ChangeAudit {
  /** Resolves with an error message, or with null once the transaction is aborted. */
  readonly abortTransaction: (target: AbortTarget) => Promise<string | null>
}

const API_PREFIX = '/console/api/'

/** The handlers, keyed by HTTP method and route name. */
export function changeHandlers(sources: ChangeSources): readonly (readonly [string, Handler])[] {
  return [
    resetRoute('plan-moves', readPreviewRequest, request => previewReset(sources, request)),
    resetRoute('move-offsets', readResetRequest, async (request, caller) => {
      const resets = await resetOffsets(sources, request)
      if (resets === null || typeof resets === 'string') return resets
      for (const reset of resets) if (reset.problem === null) auditReset(sources, caller, request, reset)
      return resets
    }),
    ['POST abort', forTrusted(({ body, caller }) => abort(sources, caller, readAbortTarget(body)))]
  ]
}

function resetRoute<T>(
  name: string,
  read: (body: string) => T | null,
  run: (request: T, caller: Caller) => Promise<ResetResult>
): [string, Handler] {
  const route = `${API_PREFIX}${name}`
  const handler: Handler = async ({ body, caller }) => {
    const request = read(body)
    if (request === null) return errorResponse(route, 400, 'The request body is not a valid offset reset.')
    const resets = await run(request, caller)
    if (typeof resets === 'string') return errorResponse(route, 503, resets)
    return resets === null ? errorResponse(route, 404, 'There is no such group.') : json(route, resets)
  }
  return [`POST ${name}`, forTrusted(handler)]
}

function auditReset({ changed }: ChangeAudit, caller: Caller, { id }: ResetRequest, reset: OffsetReset): void {
  const { topic, partition, from, to } = reset
  changed('offset moved', caller, { group: id, topic, partition, from, to })
}

async function abort(
  { abortTransaction, changed }: ChangeSources,
  caller: Caller,
  target: AbortTarget | null
): Promise<ConsoleResponse> {
  const route = `${API_PREFIX}abort`
  if (target === null) return errorResponse(route, 400, 'The request body does not identify a transaction.')
  const problem = await abortTransaction(target)
  if (problem !== null) return errorResponse(route, 409, problem)
  const { producerId: producer_id } = target
  const subject =
    target.kind === 'known' ? { transactional_id: target.id } : { topic: target.topic, partition: target.partition }
  changed('transaction aborted', caller, { ...subject, producer_id })
  return json(route, {})
}
