// Counts symptoms: events, such as a rejected batch, from which a client suffers if they continue. They are
// counted by the pattern of the client id, so that a client is found even if it uses a new id each time.
import {
  type ClientSymptom,
  EXAMPLES_MAX,
  FAILURE_KINDS,
  type IntervalCounts,
  type SymptomKind
} from '@streambus/diagnosis'
import { patternOf } from './names.ts'

/** One minute of intervals. */
export const NO_COUNTS: IntervalCounts = Array.from({ length: 12 }, () => 0)
/** Failures and reconnects are kept for two minutes, because they also count if they recur with long pauses. */
const NO_FAILURES: IntervalCounts = [...NO_COUNTS, ...NO_COUNTS]
/**
 * The limits for each kind of symptom. ENTRIES_KEPT remain after an interval. New patterns may then fill the table up
 * to PATTERN_ENTRIES_MAX, and new hosts up to ENTRIES_MAX.
 */
const ENTRIES_KEPT = 50
const PATTERN_ENTRIES_MAX = 150
const ENTRIES_MAX = 200
/** The pattern for client ids that have only their host in common. */
export const ANY_ID = '*'

export interface SymptomEvent extends Omit<ClientSymptom, 'key' | 'hasSeveralIds' | 'broker' | 'counts'> {
  readonly kind: SymptomKind
  readonly hasSeveralIds?: boolean
}

interface Entry {
  latest: SymptomEvent
  hasSeveralIds: boolean
  current: number
  counts: IntervalCounts
  intervals: number
  /** The failed requests by API and error. */
  readonly errors: Map<string, number>
  /** The run of failures in the current interval, and in the last completed one. Each interval reports it again. */
  currentRun: SymptomEvent['run']
  run: SymptomEvent['run']
}

export function withNewest(counts: IntervalCounts, count: number): IntervalCounts {
  return [count, ...counts.slice(0, -1)]
}

export class Symptoms {
  readonly #byKind = new Map<SymptomKind, Map<string, Entry>>()

  /**
   * Counts an event. The first event of a pattern also counts for its host, because a client with entirely random ids
   * never repeats a pattern.
   */
  count(event: SymptomEvent, amount = 1): void {
    const isNew = this.add(event, amount)
    if (isNew && event.pattern !== ANY_ID && event.kind !== 'reconnects')
      this.add({ ...event, pattern: ANY_ID }, amount)
  }

  /** Adds to the entry of the event's pattern. Returns true if there was no such entry. */
  add(event: SymptomEvent, amount: number): boolean {
    const entries = this.#byKind.get(event.kind) ?? new Map<string, Entry>()
    this.#byKind.set(event.kind, entries)
    const key = keyOf(event)
    const entry = entries.get(key)
    const { hasSeveralIds = false } = event
    if (entry !== undefined) {
      entry.hasSeveralIds ||= hasSeveralIds || entry.latest.clientId !== event.clientId
      const { transactionalId, groupId } = entry.latest
      const hasSameSubject = transactionalId === event.transactionalId && groupId === event.groupId
      entry.latest = hasSameSubject ? event : { ...event, transactionalId: null, groupId: undefined }
      entry.current += amount
      entry.currentRun = event.run ?? entry.currentRun
    } else if (entries.size < (event.pattern === ANY_ID ? ENTRIES_MAX : PATTERN_ENTRIES_MAX)) {
      entries.set(key, {
        latest: event,
        hasSeveralIds,
        current: amount,
        counts: FAILURE_KINDS.test(event.kind) || event.kind === 'reconnects' ? NO_FAILURES : NO_COUNTS,
        intervals: 0,
        errors: new Map(),
        currentRun: event.run,
        run: undefined
      })
    }
    countError(entry ?? entries.get(key), event, amount)
    return entry === undefined
  }

  endInterval(): void {
    for (const entries of this.#byKind.values()) {
      const totals = Array.from(entries, ([key, entry]) => {
        entry.counts = withNewest(entry.counts, entry.current)
        entry.current = 0
        entry.intervals++
        entry.run = entry.currentRun
        entry.currentRun = undefined
        return { key, total: entry.counts.reduce((sum, count) => sum + count, entry.run?.failures ?? 0) }
      })
      for (const [rank, { key, total }] of totals.sort((a, b) => b.total - a.total).entries())
        if (rank >= ENTRIES_KEPT || total === 0) entries.delete(key)
    }
  }

  report(broker: number): ClientSymptom[] {
    return [...this.#byKind.values()]
      .flatMap(entries => [...entries])
      .filter(([, { intervals }]) => intervals > 0)
      .map(([key, { latest, hasSeveralIds, counts, intervals, run, errors }]) => ({
        intervals,
        ...latest,
        key,
        hasSeveralIds,
        broker,
        counts,
        run,
        ...(errors.size > 0 && { errors: Array.from(errors, ([name, count]) => ({ name, count })) })
      }))
  }
}

/** An entry keeps a few more errors than a finding lists, because the first ones need not be the most frequent. */
function countError(entry: Entry | undefined, { kind, api, detail }: SymptomEvent, amount: number): void {
  if (entry === undefined || api === undefined || amount === 0 || kind === 'requests-slow') return
  const name = `${api} with ${detail.split(':', 1)[0]}`
  const count = entry.errors.get(name)
  if (count !== undefined || entry.errors.size < 2 * EXAMPLES_MAX) entry.errors.set(name, (count ?? 0) + amount)
}

function keyOf(event: SymptomEvent): string {
  const { kind, user, pattern, host } = event
  // Count idle connections by host: a leak is in one process, whereas a growing fleet has many hosts.
  const isByHost = pattern === '' || pattern === ANY_ID || kind === 'idle-connections'
  return [kind, user, pattern, isByHost ? host : '', scopeOf(event)].join('\n')
}

/** What the events must also have in common to count as one symptom. */
function scopeOf({ kind, topic, groupId, api, clientId, detail }: SymptomEvent): string | null | undefined {
  // By topic, because a client that looks up each new topic before it creates it makes no mistake.
  if (kind === 'unknown-topic') return topic
  // By broker and client id, because in a fleet some client is always making a lookup.
  if (kind === 'lookups') return `${detail} ${clientId}`
  // By client id, because in a rolling deployment each client reconnects once.
  if (kind === 'reconnects') return clientId
  if (kind === 'requests-slow') return api
  return groupId && patternOf(groupId)
}
