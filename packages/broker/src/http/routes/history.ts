// GET /api/v1/history: the incidents, restarts, elections and administrative changes of any time and subject.
import { TEXT } from '@streambus/base/route-input'
import {
  EVENT_KINDS,
  type EventQuery,
  type HistoryEvent,
  isOpenIncident,
  newestFirst,
  parseSubject,
  SUBJECT_KINDS,
  selectEvents
} from '@streambus/diagnosis/history'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import { type AdminResponse, failure, json, PAGING, pageLimit, type Route } from '../route.ts'

const RFC_3339 = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/
const CURSOR = /^(\d{1,15})\.(.+)$/

export function historyRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/history',
    summary: 'incidents, restarts, elections and changes, the newest first; ?from=&to=&subject=topic:NAME&kind=',
    input: { query: { from: TEXT, to: TEXT, subject: TEXT, kind: TEXT, ...PAGING } },
    async handle({ query }) {
      const selection = parseQuery(query)
      const limit = pageLimit(query)
      if ('status' in selection) return selection
      if (typeof limit !== 'number') return limit
      const [, cursorMs, id = ''] = CURSOR.exec(query.get('after') ?? '') ?? []
      if (query.has('after') && cursorMs === undefined) {
        return failure(400, 'invalid_after', 'after must be the next_after of the previous page')
      }
      const list = selectEvents(await cluster.history({ isFresh: true }), selection)
      const cursor = { timeMs: Number(cursorMs), id }
      const remaining = list.events.filter(event => cursorMs === undefined || newestFirst(cursor, event) < 0)
      const last = remaining.length > limit ? remaining[limit - 1] : undefined
      return json(200, {
        events: remaining.slice(0, limit).map(describeHistoryEvent),
        total: list.events.length,
        next_after: last === undefined ? null : `${last.timeMs}.${last.id}`,
        starts_at: list.startMs === null ? null : isoTime(list.startMs),
        dropped: Array.from(list.droppedUntilMs, ([kind, untilMs]) => ({ kind, until: isoTime(untilMs) })),
        missing_brokers: list.missingBrokers
      })
    }
  }
}

export function describeHistoryEvent(event: HistoryEvent): object {
  const { id, kind, count, subject, summary, brokers, topics, cause, severity } = event
  return {
    id,
    kind,
    time: isoTime(event.timeMs),
    end: event.endMs === null ? null : isoTime(event.endMs),
    open: isOpenIncident(event),
    count,
    subject,
    summary,
    details: event.details.map(({ text, oldValue, newValue }) => ({ text, old_value: oldValue, new_value: newValue })),
    omitted_details: event.omittedDetails,
    clients: event.clients.map(({ clientId, user, host }) => ({ client_id: clientId, user, host })),
    brokers,
    topics,
    has_more_topics: event.hasMoreTopics,
    cause,
    severity
  }
}

function isoTime(wallMs: number): string {
  return new Date(wallMs).toISOString()
}

function parseQuery(query: URLSearchParams): EventQuery | AdminResponse {
  const fromMs = timeOf(query.get('from'))
  const toMs = timeOf(query.get('to'))
  if (Number.isNaN(fromMs) || Number.isNaN(toMs)) {
    const message = 'from and to must be times such as 2026-11-01T12:00:00Z, or Unix times in milliseconds'
    return failure(400, 'invalid_time', message)
  }
  if ((fromMs ?? 0) > (toMs ?? Infinity)) return failure(400, 'invalid_time', 'from is later than to')
  const subjectText = query.get('subject')
  const subject = subjectText === null ? undefined : parseSubject(subjectText)
  if (subject === null) {
    const kinds = SUBJECT_KINDS.filter(kind => kind !== 'cluster').join(', ')
    return failure(400, 'invalid_subject', `subject must be cluster or KIND:NAME, where KIND is one of ${kinds}`)
  }
  const kinds = query.get('kind')?.split(',')
  if (kinds?.some(kind => !(EVENT_KINDS as readonly string[]).includes(kind))) {
    return failure(400, 'invalid_kind', `kind must be a comma-separated list of ${EVENT_KINDS.join(', ')}`)
  }
  return { fromMs, toMs, subject, kinds }
}

/** NaN for invalid text. A number of fewer than 12 digits is rejected, because it is probably in seconds. */
function timeOf(text: string | null): number | undefined {
  if (text === null) return undefined
  if (/^(0|\d{12,14})$/.test(text)) return Number(text)
  // An unencoded plus sign arrives as a space.
  const time = text.replace(' ', '+')
  const date = RFC_3339.exec(time)?.[1]
  // Date.parse rolls an invalid day, such as February 30, over into the next month.
  const isValid = date !== undefined && new Date(`${date}T00:00Z`).toJSON()?.startsWith(date)
  return isValid ? Date.parse(time) : Number.NaN
}
