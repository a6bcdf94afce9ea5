// Finds the changes that preceded an incident and concern the same subjects. They are not proven to be its cause.
import type { Incident } from '../findings/finding.ts'
import { type HistoryEvent, isDeliberate } from './event.ts'
import { ANY_TOPIC, concernedKeys, eventKeys, isInRange, newestFirst, subjectKey } from './query.ts'

/** How long before an incident a change counts as related. */
const WINDOW_MS = 15 * 60_000
/** The start of an incident is an estimate, so the change that caused it may seem up to this much later. */
const ESTIMATE_MS = 20_000
const CHANGES_MAX = 5
/** A new queue gets its settings within this time of the creation of its topic. */
const SETUP_MS = 5_000
const CLUSTER_KEY = 'cluster:'

/** For each incident, the related changes, the most relevant first. */
export function changedBefore(incidents: readonly Incident[], events: readonly HistoryEvent[]): HistoryEvent[][] {
  const fromMs = Math.min(...incidents.map(({ sinceMs }) => sinceMs)) - WINDOW_MS
  const eventsByKey = new Map<string, HistoryEvent[]>()
  for (const event of events) {
    if (event.kind === 'incident' || !isInRange(event, { fromMs })) continue
    for (const key of changedKeys(event)) {
      const list = eventsByKey.get(key) ?? []
      if (list.push(event) === 1) eventsByKey.set(key, list)
    }
  }
  return incidents.map(incident => {
    const keys = [...concernedKeys(incident), CLUSTER_KEY, ...(incident.topics.length > 0 ? [ANY_TOPIC] : [])]
    const range = { fromMs: incident.sinceMs - WINDOW_MS, toMs: incident.sinceMs }
    const isRelated = (each: HistoryEvent): boolean =>
      isInRange(each, isDeliberate(each) ? { ...range, toMs: range.toMs + ESTIMATE_MS } : range)
    const related = [...new Set(keys.flatMap(key => eventsByKey.get(key) ?? []))].filter(isRelated)
    const setup = creationOf(incident, related)
    const changes = related.filter(each => !setup.includes(each) && !isFailoverOf(incident, each)).sort(newestFirst)
    // An automatic event is listed once. If it keeps repeating during the incident, it is a symptom.
    const runs = Map.groupBy(changes, each => (isDeliberate(each) ? each : `${each.kind} ${each.summary}`))
    const isSymptom = (each: HistoryEvent): boolean => !isDeliberate(each) && (each.endMs ?? 0) > incident.sinceMs
    return [...runs.values()]
      .flatMap(run => (run.some(isSymptom) ? [] : run.slice(0, 1)))
      .sort((a, b) => rankOf(a, incident) - rankOf(b, incident))
      .slice(0, CHANGES_MAX)
  })
}

/** Deliberate changes of the subject come first. Rebalances come last, because they follow from other events. */
function rankOf(event: HistoryEvent, { subject }: Incident): number {
  if (event.kind === 'rebalance' || isCreation(event)) return 3
  if (!isDeliberate(event)) return 2
  return subjectKey(event.subject) === subjectKey(subject) ? 0 : 1
}

/** The elections that follow the loss of a broker are over by the time that the diagnosis first observes the loss. */
function isFailoverOf({ cause, sinceMs }: Incident, { kind, timeMs }: HistoryEvent): boolean {
  return cause === 'broker-down' && kind === 'election' && timeMs >= sinceMs - ESTIMATE_MS
}

function isCreation({ kind, subject, summary }: HistoryEvent): boolean {
  return kind === 'change' && subject.kind === 'topic' && /^topic \S+: (auto-)?created/.test(summary)
}

/** The events that created the incident's subject. A queue is a topic and a group of the same name. */
function creationOf({ subject }: Incident, events: readonly HistoryEvent[]): HistoryEvent[] {
  if (subject.kind !== 'topic' && subject.kind !== 'queue') return []
  const own = events.filter(each => each.kind === 'change' && each.subject.name === subject.name)
  const creations = own.filter(isCreation)
  const isSetup = ({ subject: { kind }, timeMs }: HistoryEvent): boolean =>
    kind !== 'topic' && creations.some(each => Math.abs(timeMs - each.timeMs) <= SETUP_MS)
  return [...creations, ...own.filter(isSetup)]
}

/**
 * The keys of the subjects that an event has changed. They exclude the client that made the change, and the topics of
 * an offset reset. The cluster's key matches every incident, so only a deliberate change gets it.
 */
function changedKeys(event: HistoryEvent): string[] {
  const keys = eventKeys({ ...event, clients: [], ...(event.kind === 'offset-reset' && { details: [], topics: [] }) })
  return event.kind === 'change' ? keys : keys.filter(key => key !== CLUSTER_KEY)
}
