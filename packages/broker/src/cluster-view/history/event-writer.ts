// Writes this broker's observations to its copy of the history. Limits their size, and merges an event that repeats.
import { createHash } from 'node:crypto'
import { type Clock, ownText } from '@streambus/base'
import {
  type EventDetail,
  type EventKind,
  type HistoryEvent,
  isDeliberate,
  subjectKey
} from '@streambus/diagnosis/history'
import type { EventTable } from './event-table.ts'

const NAME_LENGTH_MAX = 512
const TEXT_LENGTH_MAX = 1_000
/** The maximum total length of an event's details. It fits the offsets of about 200 partitions. */
const DETAILS_LENGTH_MAX = 16_000
const DETAIL_OVERHEAD = 60
const TOPICS_MAX = 100
const CLIENTS_MAX = 10
/** A run is a series of similar events, each within RUN_GAP_MS of the last. Later ones are merged into its third. */
const RUN_EVENTS_MAX = 3
/** Longer than the default `max.poll.interval.ms`, after which a stuck consumer leaves its group each time. */
const RUN_GAP_MS = 360_000
const RUNS_MAX = 2_000
/** The parts of one change are reported within this time. */
const PARTS_MS = 1_000

export interface EventDraft
  extends Pick<HistoryEvent, 'subject' | 'summary'>,
    Partial<Omit<HistoryEvent, 'id' | 'kind' | 'subject' | 'summary' | 'updatedMs'>> {
  readonly kind: EventKind
  /** Whether the draft is one of several that together describe one change, such as one partition of a reset. */
  readonly isPart?: boolean
}

interface Run {
  readonly likeness: string
  readonly id: string
  readonly length: number
  readonly lastMs: number
}

export interface EventWriterOptions {
  readonly table: EventTable
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>
  /** Makes the ids unique among all brokers and their restarts. */
  readonly incarnation: string
  readonly onWritten: () => void
}

export class EventWriter {
  readonly #options: EventWriterOptions
  /** The current runs, the least recent first. */
  readonly #runs = new Map<string, Run>()
  #count = 0

  constructor(options: EventWriterOptions) {
    this.#options = options
  }

  /** Records something that only this broker observes. */
  add(draft: EventDraft): void {
    const { table, clock, incarnation } = this.#options
    // Of two events of one millisecond, the later has the higher id.
    const event = this.#complete(`${incarnation}-${(this.#count++).toString(36).padStart(6, '0')}`, draft)
    const likeness = likenessOf(event)
    // The order of deliberate changes matters, so another change of the subject ends their run.
    const key = `${event.kind} ${shortened(subjectKey(event.subject), NAME_LENGTH_MAX)} ${isDeliberate(event) ? '' : likeness}`
    const lastMs = clock.monotonicMs()
    const last = this.#runs.get(key)
    const run = last?.likeness === likeness && lastMs - last.lastMs <= RUN_GAP_MS ? last : undefined
    const isPart = run !== undefined && draft.isPart === true && lastMs - run.lastMs <= PARTS_MS
    const earlier = run !== undefined && (isPart || run.length >= RUN_EVENTS_MAX) ? table.get(run.id) : undefined
    const length = (run?.length ?? 0) + (isPart ? 0 : 1)
    this.#runs.delete(key)
    this.#runs.set(key, { likeness, id: earlier?.id ?? event.id, length, lastMs })
    if (this.#runs.size > RUNS_MAX) this.#runs.delete(this.#runs.keys().next().value ?? '')
    this.update(earlier === undefined ? event : merged(earlier, event, isPart))
  }

  /** The id of an event that several brokers may observe. `key` must be the same on all of them. */
  static sharedId(...key: readonly (string | number)[]): string {
    return createHash('sha256').update(JSON.stringify(key)).digest('base64url').slice(0, 16)
  }

  addShared(id: string, draft: EventDraft): void {
    this.update(this.#complete(id, draft))
  }

  update(event: Omit<HistoryEvent, 'updatedMs'>): void {
    const name = (text: string): string => shortened(text, NAME_LENGTH_MAX)
    const value = (text: string | null): string | null => text && shortened(text, TEXT_LENGTH_MAX)
    const { subject, summary, clients, topics } = event
    const details = withinLimit(
      event.details.map(({ text, oldValue, newValue, about }) => ({
        text: shortened(text, TEXT_LENGTH_MAX),
        oldValue: value(oldValue),
        newValue: value(newValue),
        about: about && { kind: about.kind, name: name(about.name) }
      }))
    )
    this.#options.table.put({
      ...event,
      subject: { kind: subject.kind, name: name(subject.name) },
      summary: shortened(summary, TEXT_LENGTH_MAX),
      details,
      omittedDetails: event.omittedDetails + event.details.length - details.length,
      clients: clients
        .slice(0, CLIENTS_MAX)
        .map(({ clientId, user, host }) => ({ clientId: name(clientId), user: user && name(user), host })),
      topics: topics.slice(0, TOPICS_MAX),
      hasMoreTopics: event.hasMoreTopics || topics.length > TOPICS_MAX
    })
    this.#options.onWritten()
  }

  #complete(id: string, draft: EventDraft): Omit<HistoryEvent, 'updatedMs'> {
    const { kind, subject, summary, details = [], clients = [], topics = [] } = draft
    return {
      id,
      kind,
      timeMs: Math.floor(draft.timeMs ?? this.#options.clock.wallMs()),
      endMs: null,
      count: 1,
      subject,
      summary,
      details,
      omittedDetails: draft.omittedDetails ?? 0,
      clients,
      brokers: draft.brokers ?? [],
      topics,
      hasMoreTopics: false,
      isConfig: draft.isConfig ?? false,
      cause: draft.cause ?? null,
      severity: draft.severity ?? null
    }
  }
}

type Written = Omit<HistoryEvent, 'updatedMs'>

/** Adds brokers, clients and topics to those that an event concerns. */
export function withConcerned<Event extends Written>(
  event: Event,
  { brokers, clients, topics }: Pick<Written, 'brokers' | 'clients' | 'topics'>
): Event {
  const clientsByText = new Map(
    [...event.clients, ...clients].map(each => [`${each.clientId} ${each.user} ${each.host}`, each])
  )
  return {
    ...event,
    brokers: [...new Set([...event.brokers, ...brokers])],
    clients: [...clientsByText.values()],
    topics: [...new Set([...event.topics, ...topics])]
  }
}

/** Events with the same result are merged. Those of a group may differ in their details; all others must be copies. */
function likenessOf({ kind, summary, clients, details, brokers, topics }: Written): string {
  const isAlike = kind === 'rebalance' || kind === 'member' || kind === 'offset-reset'
  const author = kind === 'member' ? [] : clients
  return EventWriter.sharedId(JSON.stringify([summary, author, isAlike ? [] : [details, brokers, topics]]))
}

/**
 * Merges two events. A change from 1 to 2 and one from 2 to 3 become one line, from 1 to 3. Changes that do not
 * continue each other keep their own lines.
 */
function merged(earlier: Written, later: Written, isPart: boolean): Written {
  const details = [...earlier.details]
  const lastIndexes = new Map(details.map(({ text }, index) => [text, index]))
  for (const each of later.details) {
    const index = lastIndexes.get(each.text) ?? -1
    const last = details[index]
    if (last !== undefined && [each.oldValue, each.newValue].includes(last.newValue))
      details[index] = { ...each, oldValue: last.oldValue }
    else details.push(each)
  }
  return {
    ...(later.kind === 'member' ? withConcerned(earlier, later) : earlier),
    details,
    // A repeat omits the same details again.
    ...(!isPart && { count: earlier.count + 1, endMs: later.timeMs, omittedDetails: later.omittedDetails })
  }
}

function withinLimit(details: readonly EventDetail[]): readonly EventDetail[] {
  let length = 0
  return details.filter(({ text, oldValue, newValue, about }) => {
    length +=
      DETAIL_OVERHEAD + text.length + (oldValue?.length ?? 0) + (newValue?.length ?? 0) + (about?.name.length ?? 0)
    return length <= DETAILS_LENGTH_MAX
  })
}

function shortened(text: string, lengthMax: number): string {
  return text.length > lengthMax ? `${ownText(text, lengthMax)}…` : text
}
