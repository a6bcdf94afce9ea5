// Records each incident of the diagnosis as one event, which notes each new cause and ends when the incident closes.
import {
  type Cause,
  type Diagnosis,
  type Finding,
  hasEnded,
  type Incident,
  identityOf,
  incidentKeyOf,
  isUpstream,
  type Subject,
  type SubjectState,
  subjectsOf
} from '@streambus/diagnosis'
import { detail, type EventDetail, type HistoryEvent, isOpenIncident, subjectText } from '@streambus/diagnosis/history'
import type { EventHistory } from '../../cluster-view/history/event-history.ts'
import { EventWriter, withConcerned } from '../../cluster-view/history/event-writer.ts'

/** An open incident is updated this often. That prevents its eviction, and dates its end if all brokers crash. */
const REFRESH_MS = 60_000
/** An incident that no broker has updated for this long has ended with its last update. */
const ABANDONED_MS = 3 * REFRESH_MS
const CONSEQUENCES_MAX = 50
const REVISION = 'Cause revised'

/** Every broker runs this on its copy of the diagnosis, so that it also works without an active controller. */
export class IncidentEvents {
  readonly #history: Pick<EventHistory, 'table' | 'writer'>
  /** By id, the events that were open in the previous diagnosis, and since when each was no longer observed. */
  #open: ReadonlyMap<string, number | null> = new Map()

  constructor(history: Pick<EventHistory, 'table' | 'writer'>) {
    this.#history = history
  }

  update(diagnosis: Diagnosis): void {
    const { table, writer } = this.#history
    const computedMs = Math.floor(diagnosis.computedMs)
    const all = table.ofKind('incident')
    const isAbandoned = ({ updatedMs }: HistoryEvent): boolean => computedMs - updatedMs > ABANDONED_MS
    // An incident continues its event although a restart or a failover has given it another start time.
    const openByKey = Map.groupBy(
      all.filter(event => isOpenIncident(event) && !isAbandoned(event)),
      keyOf
    )
    const open = new Map<string, number | null>()
    for (const [key, state] of subjectsOf(diagnosis)) {
      const { finding, incident, isObserved } = state
      // Only an incident opens an event. If it later becomes the consequence of another, its event continues.
      const isEpisode = (each: HistoryEvent): boolean =>
        each.timeMs === Math.floor(incident.sinceMs) && keyOf(each) === key
      const events = openByKey.get(key) ?? (finding === incident ? [all.find(isEpisode) ?? this.#add(incident)] : [])
      for (const event of events) {
        // Another broker has closed the event by a newer diagnosis.
        if (event === undefined || (event.endMs !== null && (event.endMs >= computedMs || !isObserved))) continue
        open.set(event.id, isObserved ? null : (this.#open.get(event.id) ?? computedMs))
        const next = continued(event, state)
        if (next !== event || computedMs - event.updatedMs >= REFRESH_MS) writer.update(next)
      }
    }
    for (const event of all.filter(each => isOpenIncident(each) && !open.has(each.id))) {
      // Another broker may have a newer diagnosis, or see what this one cannot. Close only what this one has seen open.
      const endMs = this.#open.get(event.id)
      if (endMs !== undefined) writer.update({ ...event, endMs: Math.max(event.timeMs, endMs ?? computedMs) })
      else if (isAbandoned(event)) writer.update({ ...event, endMs: event.updatedMs })
    }
    this.#open = open
  }

  #add(incident: Incident): HistoryEvent | undefined {
    const { cause, severity, subject, title, sinceMs } = incident
    // Release 0.3.0 chooses the same id.
    const id = EventWriter.sharedId(identityOf(incident), Math.floor(sinceMs))
    const fields = { subject, cause, severity, summary: title, details: detailsOf(incident), ...concernedBy(incident) }
    this.#history.writer.addShared(id, { kind: 'incident', timeMs: sinceMs, ...fields })
    return this.#history.table.get(id)
  }
}

function keyOf({ cause, subject }: HistoryEvent): string {
  return incidentKeyOf({ cause: cause as Cause, subject: subject as Subject })
}

/** The finding without a broker's facts, whose clients and topics would make the ACLs hide the whole event. */
function ownPart(finding: Finding): Finding {
  return { ...finding, ...finding.withoutFacts }
}

function detailsOf(finding: Finding): EventDetail[] {
  const { evidence, next, resource: about = null } = ownPart(finding)
  return [...evidence, next].filter(text => text !== '').map(text => detail(text, { about }))
}

function concernedBy(finding: Finding): Pick<Finding, 'brokers' | 'clients' | 'topics'> {
  const { brokers, clients, topics, record } = ownPart(finding)
  return { brokers, clients, topics: [...new Set([...topics, ...(record === null ? [] : [record.topic])])] }
}

/** The event keeps its highest severity, and every consequence that it has had. Returns `event` if nothing is new. */
function continued(stored: HistoryEvent, { finding, incident }: SubjectState): HistoryEvent {
  const event = revised(stored, finding)
  const known = event.details.filter(({ about }) => about !== null)
  const added = (finding === incident ? incident.consequences : [])
    .map(consequenceDetail)
    .filter(each => !known.some(({ text }) => text === each.text))
    .slice(0, event.omittedDetails > 0 ? 0 : Math.max(0, CONSEQUENCES_MAX - known.length))
  const severity = finding.severity === 'critical' ? 'critical' : event.severity
  if (added.length === 0 && severity === event.severity && event.endMs === null) return event
  return { ...event, endMs: null, severity, details: [...event.details, ...added] }
}

/** Notes each cause once, with its first evidence. The cause that is furthest upstream names the event. */
function revised(event: HistoryEvent, finding: Finding): HistoryEvent {
  const { cause, title } = finding
  const revisions = event.details.filter(({ text }) => text === REVISION)
  const causes = [event.cause, ...revisions.flatMap(({ oldValue, newValue }) => [oldValue, newValue])]
  if (hasEnded(finding) || causes.includes(cause)) return event
  const isName = isUpstream(cause, event.cause ?? '')
  // A full event would drop the new detail, and so be revised again in every round.
  if (event.omittedDetails > 0 && !isName) return event
  const revision = detail(REVISION, { oldValue: causes.at(-1) ?? null, newValue: cause })
  return {
    ...withConcerned(event, concernedBy(finding)),
    ...(isName && { cause, summary: title }),
    details: [...event.details, revision, ...detailsOf(finding)]
  }
}

function consequenceDetail({ cause, subject }: Finding): EventDetail {
  return detail(`Consequence: ${cause} (${subjectText(subject)})`.slice(0, 500), { about: subject })
}
