// The routes that reset offsets and abort transactions. Each change is audited with its caller.
import {
  applyReset,
  type CommitOffsets,
  type GroupOffset,
  isUnconfirmed,
  type OffsetReset,
  type PreviewTarget,
  previewReset,
  type ResetPreviewRequest,
  type ResetRequest
} from '@streambus/admin/changes'
import type { BrokerFacts } from '../broker-facts.ts'
import {
  type Caller,
  type ChangeAudit,
  type ConsoleResponse,
  errorResponse,
  forTrusted,
  type Handler,
  isNonNegativeInteger,
  json,
  parseJsonObject
} from '../http.ts'
import { type LogSource, recordStoreOf } from '../records/log-source.ts'
import type { RecordStore } from '../records/record-store.ts'
import { type AbortTarget, readAbortTarget } from '../transactions.ts'

/** A group's offsets, an error message, or null if the group does not exist. */
type CommittedOffsets = readonly GroupOffset[] | string | null

export interface ChangeSources extends ChangeAudit {
  readonly facts: BrokerFacts
  readonly logs: RecordStore | LogSource
  /** Reads a group's offsets from its coordinator. Default: from `facts`. */
  readonly committedOffsets?: (groupId: string) => Promise<CommittedOffsets>
  readonly commitOffsets: CommitOffsets
  /** Resolves with an error message, or with null once the transaction is aborted. */
  readonly abortTransaction: (target: AbortTarget) => Promise<string | null>
}

const API_PREFIX = '/console/api/'

/** The handlers, keyed by HTTP method and route name. */
export function changeHandlers(sources: ChangeSources): readonly (readonly [string, Handler])[] {
  return [
    resetRoute(sources, 'plan-moves', readPreviewRequest, (request, committed) =>
      previewReset(request, committed, recordStoreOf(sources.logs))
    ),
    resetRoute(sources, 'move-offsets', readResetRequest, async (request, committed, caller) => {
      const resets = await applyReset(request, committed, sources.commitOffsets)
      for (const reset of resets) auditReset(sources, caller, request, reset)
      return resets
    }),
    ['POST abort', forTrusted(({ body, caller }) => abort(sources, caller, readAbortTarget(body)))]
  ]
}

function resetRoute<T extends { readonly id: string }>(
  sources: ChangeSources,
  name: string,
  read: (body: string) => T | null,
  run: (request: T, committed: readonly GroupOffset[], caller: Caller) => Promise<OffsetReset[]>
): [string, Handler] {
  const route = `${API_PREFIX}${name}`
  const handler: Handler = async ({ body, caller }) => {
    const request = read(body)
    if (request === null) return errorResponse(route, 400, 'The request body is not a valid offset reset.')
    const committed = await committedOffsets(sources, request.id)
    if (committed === null) return errorResponse(route, 404, 'There is no such group.')
    if (typeof committed === 'string') return errorResponse(route, 503, committed)
    return json(route, await run(request, committed, caller))
  }
  return [`POST ${name}`, forTrusted(handler)]
}

async function committedOffsets(sources: ChangeSources, id: string): Promise<CommittedOffsets> {
  if (sources.committedOffsets !== undefined) return sources.committedOffsets(id)
  const partitions = (await sources.facts.group(id))?.lag.partitions
  return partitions?.map(({ topic, partition, committedOffset: offset }) => ({ topic, partition, offset })) ?? null
}

function auditReset({ changed }: ChangeAudit, caller: Caller, { id }: ResetRequest, reset: OffsetReset): void {
  const { topic, partition, from, to, problem } = reset
  if (problem !== null && !isUnconfirmed(problem)) return
  const action = problem === null ? 'offset moved' : 'offset reset not confirmed'
  changed(action, caller, { group: id, topic, partition, from, to })
}

async function abort(
  { abortTransaction, changed }: ChangeSources,
  caller: Caller,
  target: AbortTarget | null
): Promise<ConsoleResponse> {
  const route = `${API_PREFIX}abort`
  if (target === null) return errorResponse(route, 400, 'The request body does not identify a transaction.')
  const problem = await abortTransaction(target)
  if (problem !== null && !isUnconfirmed(problem)) return errorResponse(route, 409, problem)
  const { producerId: producer_id } = target
  const subject =
    target.kind === 'known' ? { transactional_id: target.id } : { topic: target.topic, partition: target.partition }
  const action = problem === null ? 'transaction aborted' : 'transaction abort not confirmed'
  changed(action, caller, { ...subject, producer_id })
  return problem === null ? json(route, {}) : errorResponse(route, 409, problem)
}

/** Returns null if the body is invalid. */
function readPreviewRequest(text: string): ResetPreviewRequest | null {
  const { id, partition = null, target } = parseJsonObject<ResetPreviewRequest>(text)
  if (typeof id !== 'string' || !isTarget(target)) return null
  return partition === null || isPartition(partition) ? { id, partition, target } : null
}

/** Returns null if the body is invalid. */
function readResetRequest(text: string): ResetRequest | null {
  const { id, moves } = parseJsonObject<ResetRequest>(text)
  if (typeof id !== 'string' || !Array.isArray(moves)) return null
  const entries = moves as readonly (Partial<OffsetReset> | null)[]
  const areValid = entries.every(
    move => isPartition(move) && isNonNegativeInteger(move?.from) && isNonNegativeInteger(move?.to)
  )
  return areValid ? { id, moves } : null
}

function isPartition(value: Partial<Pick<OffsetReset, 'topic' | 'partition'>> | null): boolean {
  return typeof value?.topic === 'string' && isNonNegativeInteger(value.partition)
}

function isTarget(target: Partial<PreviewTarget> | undefined): target is PreviewTarget {
  const { kind, value } = (target ?? {}) as { readonly kind?: string; readonly value?: unknown }
  if (kind === 'oldest' || kind === 'newest' || kind === 'skip') return value === undefined || value === null
  return (kind === 'offset' || kind === 'time') && isNonNegativeInteger(value)
}
