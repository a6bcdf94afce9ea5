// Reads the cluster's history from the admin API.
import type { EventDetail, HistoryEvent } from '@streambus/diagnosis/history'
import { type AdminRequest, getInCamelCase } from './admin-http.ts'

/** An event of `GET /api/v1/history`, whose keys are in snake_case. */
export interface AdminEvent extends Omit<HistoryEvent, 'timeMs' | 'endMs' | 'updatedMs' | 'details' | 'isConfig'> {
  readonly time: string
  readonly end: string | null
  readonly open: boolean
  readonly details: readonly Omit<EventDetail, 'about'>[]
}

export interface AdminHistory {
  /** The newest first. */
  readonly events: readonly AdminEvent[]
  /** The number of matching events, including those beyond the limit. */
  readonly total: number
  readonly startsAt: string | null
  readonly dropped: readonly { readonly kind: string; readonly until: string }[]
  readonly missingBrokers: readonly number[]
}

const PAGE_EVENTS_MAX = 1_000

/** Reads the newest `limit` events that match the query parameters. Rejects with the admin port's message. */
export async function readHistory(
  request: AdminRequest,
  parameters: Readonly<Record<string, string>>,
  limit: number
): Promise<AdminHistory> {
  type Body = AdminHistory & { readonly nextAfter: string | null; readonly error?: string; readonly message?: string }
  const events: AdminEvent[] = []
  const missingIds = new Set<number>()
  for (let cursor = {}; ;) {
    const pageLimit = String(Math.min(limit - events.length, PAGE_EVENTS_MAX))
    const query = new URLSearchParams({ ...parameters, ...cursor, limit: pageLimit }).toString()
    const body = await getInCamelCase<Body | null>(request, `/api/v1/history?${query}`)
    if (body?.error === 'not_found') throw new Error('the broker runs a release without the history')
    if (body?.events === undefined) throw new Error(body?.message ?? 'the admin port returned no history')
    const { total, startsAt, dropped, nextAfter } = body
    events.push(...body.events)
    for (const id of body.missingBrokers) missingIds.add(id)
    if (nextAfter === null || events.length >= limit)
      return { events, total, startsAt, dropped, missingBrokers: [...missingIds] }
    cursor = { after: nextAfter }
  }
}
