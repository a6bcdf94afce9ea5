// /api/v1/notifications: the state of the destinations, a test of them, and silences.

import type { Prng } from '@streambus/base'
import { detail, parseSubject, SUBJECT_KINDS, subjectText } from '@streambus/diagnosis/history'
import type { EventDraft } from '../../cluster-view/history/event-writer.ts'
import { type Silence, silenceKey } from '../../notify/ledger.ts'
import type { Notifier, NotifierStatus } from '../../notify/notifier.ts'
import { httpClient } from '../../observability/history/identities.ts'
import { type AdminResponse, failure, json, type Route, timestamp } from '../route.ts'

const SILENCES_MAX = 200
const SILENCE_DAYS_MAX = 30
export const SILENCE_MS_MAX = SILENCE_DAYS_MAX * 86_400_000
export const NAME_LENGTH_MAX = 512
export const CAUSE_PATTERN = /^[a-z][a-z-]{0,63}$/
/** No incident is about these. */
const OTHER_KINDS = ['user', 'schema', 'mirror']

export interface NotificationRoutesOptions {
  readonly notifier: Notifier
  readonly prng: Prng
  readonly addEvent: (draft: EventDraft) => void
}

export function notificationRoutes(options: NotificationRoutesOptions): Route[] {
  const { notifier, prng } = options
  return [
    {
      method: 'GET',
      path: '/api/v1/notifications',
      summary: 'the destinations of notifications, and the silences',
      clusterOperation: 'DESCRIBE_CONFIGS',
      async handle() {
        const [status] = await Promise.all([notifier.status(), notifier.share()])
        return json(200, { ...describeStatus(status), silences: notifier.ledger.silences().map(describeSilence) })
      }
    },
    {
      method: 'PUT',
      path: '/api/v1/notifications/test',
      summary: 'send a test message to each destination: {}',
      input: { body: {} },
      access: 'token-if-set',
      clusterOperation: 'ALTER_CONFIGS',
      handle: async () => json(200, describeStatus(await notifier.test(`test-${prng.u32()}-${prng.u32()}`)))
    },
    silenceRoute(options)
  ]
}

function silenceRoute({ notifier, addEvent }: NotificationRoutesOptions): Route {
  return {
    method: 'PUT',
    path: '/api/v1/notifications/silence',
    summary: 'silence a subject: {"subject":"group:billing","duration_ms":3600000}; a duration of 0 ends the silence',
    input: { body: { subject: 'any', cause: 'any', duration_ms: 'any' } },
    inputErrors: { body: invalid },
    access: 'token-if-set',
    clusterOperation: 'ALTER_CONFIGS',
    async handle({ body, caller }) {
      const request = parseSilence(body)
      if ('status' in request) return request
      const { subject, cause, durationMs } = request
      await notifier.share()
      const silences = notifier.ledger.silences()
      const previous = silences.find(each => silenceKey(each) === silenceKey(request))
      if (previous === undefined && durationMs === 0)
        return failure(404, 'silence_not_found', 'there is no silence with this subject and cause')
      if (previous === undefined && silences.length >= SILENCES_MAX)
        return failure(409, 'too_many_silences', `there are ${SILENCES_MAX} silences; end some first`)
      // A time in the past has also passed for a broker whose clock is behind.
      const silence = { subject, cause, untilMs: durationMs === 0 ? 0 : notifier.clock.wallMs() + durationMs }
      const described = describeSilence(silence)
      notifier.ledger.silence(silence)
      const values = { oldValue: previous ? timestamp(previous.untilMs) : null, newValue: described.until }
      addEvent({
        kind: 'change',
        subject,
        summary: `${subjectText(subject)}: notifications ${durationMs === 0 ? 'no longer ' : ''}silenced`,
        details: [detail(`${cause ?? 'every cause'} until`, values)],
        clients: [httpClient('admin API', { ...caller })]
      })
      const changed = { subject: subjectText(subject), cause, until: described.until }
      const [missingBrokers, matches] = await Promise.all([notifier.share(), notifier.countMatches(silence)])
      return { ...json(200, { ...described, matches, missing_brokers: missingBrokers }), changed }
    }
  }
}

function invalid(message: string): AdminResponse {
  return failure(400, 'invalid_silence', message)
}

function parseSilence(body: unknown): (Omit<Silence, 'untilMs'> & { readonly durationMs: number }) | AdminResponse {
  const { subject: text, cause = null, duration_ms: durationMs } = { ...(body as Record<string, unknown>) }
  const subject = typeof text === 'string' && text.length <= NAME_LENGTH_MAX ? parseSubject(text) : null
  if (
    subject === null ||
    OTHER_KINDS.includes(subject.kind) ||
    (subject.kind === 'broker' && !/^\d+$/.test(subject.name))
  ) {
    const kinds = SUBJECT_KINDS.filter(kind => kind !== 'cluster' && !OTHER_KINDS.includes(kind))
    return invalid(`the subject must be the cluster, or a name after one of ${kinds.join(', ')}`)
  }
  if (cause !== null && (typeof cause !== 'string' || !CAUSE_PATTERN.test(cause)))
    return invalid('the cause must be that of a finding, such as consumer-stopped')
  if (typeof durationMs !== 'number' || !(durationMs >= 0 && durationMs <= SILENCE_MS_MAX))
    return invalid(`the duration must be from 0 ms to ${SILENCE_DAYS_MAX} days`)
  return { subject, cause, durationMs }
}

function describeStatus({ destinations, missingBrokers }: NotifierStatus): object {
  return {
    destinations: destinations.map(({ name, type, senderId, brokerIds, pendingCount, problem }) => {
      return { name, type, sender: senderId, brokers: brokerIds, pending: pendingCount, problem }
    }),
    missing_brokers: missingBrokers
  }
}

function describeSilence({ subject, cause, untilMs }: Silence): Omit<Silence, 'untilMs'> & { until: string | null } {
  return { subject, cause, until: untilMs === 0 ? null : timestamp(untilMs) }
}
