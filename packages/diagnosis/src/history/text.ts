// Describes events in words, for the CLI and the console.

import { printable } from '@streambus/base/format'
import type { ClientIdentity } from '../findings/finding.ts'
import type { EventDetail, EventSubject, HistoryEvent } from './event.ts'

/** The maximum number of details in the one-line form of an event. */
const LINE_DETAILS_MAX = 2

export function subjectText({ kind, name }: EventSubject): string {
  return name === '' ? kind : `${kind} ${name}`
}

export function detailText({ text, oldValue, newValue }: Omit<EventDetail, 'about'>): string {
  if (oldValue === null) return newValue === null ? text : `${text}: ${valueText(newValue)}`
  return `${text}: ${valueText(oldValue)} → ${newValue === null ? '(removed)' : valueText(newValue)}`
}

function valueText(value: string): string {
  return value === '' ? '(empty)' : value
}

/** A client chooses its own id, so it is escaped. Otherwise it could hide the authenticated user that follows it. */
function identityText({ clientId, user, host }: ClientIdentity): string {
  const facts = [...(user === null ? [] : [`user ${user}`]), ...(host === null ? [] : [`from ${host}`])]
  const name = clientId === '' ? 'a client without an id' : printable(clientId)
  return facts.length === 0 ? name : `${name} (${facts.join(', ')})`
}

interface Described extends Pick<HistoryEvent, 'summary' | 'omittedDetails' | 'clients' | 'kind'> {
  readonly details: readonly Omit<EventDetail, 'about'>[]
}

/** The client that made a change. Null for other events, and if the ACLs hide the client. */
export function authorText({ kind, clients: [client] }: Pick<Described, 'kind' | 'clients'>): string | null {
  return client === undefined || ['incident', 'member', 'client-version'].includes(kind) ? null : identityText(client)
}

/** An event in one line, without its time. */
export function eventLine(event: Described): string {
  const details = event.kind === 'incident' ? [] : event.details
  const moreCount = Math.max(0, details.length - LINE_DETAILS_MAX) + event.omittedDetails
  const texts = [...details.slice(0, LINE_DETAILS_MAX).map(detailText), ...(moreCount > 0 ? [`${moreCount} more`] : [])]
  const author = authorText(event)
  return `${event.summary}${details.length === 0 ? '' : ` (${texts.join('; ')})`}${author === null ? '' : `, by ${author}`}`
}
