// What the cluster has announced, delivered and silenced. The records are private events of the history, which every
// broker copies and stores without needing a quorum or a writable disk.

import type { Clock } from '@streambus/base'
import { CLUSTER, detail, type EventSubject, type HistoryEvent, subjectKey } from '@streambus/diagnosis/history'
import { type EventTable, PRIVATE_KIND_PREFIX } from '../cluster-view/history/event-table.ts'
import type { Content } from './content.ts'

/** A record that is still needed is rewritten this often, because the table evicts the least recently updated. */
const REFRESH_MS = 10 * 60_000

export interface Revision {
  readonly atMs: number
  readonly content: Content
}

/** What identifies an alert in Alertmanager, apart from its key. */
export type Labels = Pick<Content, 'cause' | 'severity' | 'subject'>

/** One statement of a message about a subject: its cause, the cause of one of its consequences, or its severity. */
export type Claim = `cause ${string}` | `harm ${string}` | Content['severity']

/** One subject that an announcement covers, with the finding that was last announced. */
export interface Member {
  /** Identifies the finding. Release 0.3.0 follows the member by this key. */
  readonly key: string
  /** Identifies the subject's incident, whatever its cause is. Release 0.3.0 omits it. */
  readonly incidentKey?: string
  readonly cause: string
  /** The subject, if that is a broker. */
  readonly brokerId: number | null
  /** Whether it was announced as critical. */
  readonly isCritical: boolean
}

/** One incident, or a digest of several, as the destinations know it. Times are wall times. */
export interface Announcement {
  readonly id: string
  /** The same for each recurrence of the problem. */
  readonly key: string
  readonly sinceMs: number
  readonly opened: Revision
  /** The first revision that made a warning critical. */
  readonly escalated: Revision | null
  /** The last of the other revisions, and the labels of those before it. Release 0.3.0 ignores it. */
  readonly updated?: Revision & { readonly earlier: readonly Labels[] }
  /** The claims that its messages have made. Release 0.3.0 omits them. */
  readonly told?: readonly Claim[]
  /** When its last member was last observed; null while the announcement is open. */
  readonly closedMs: number | null
  /** The members whose problem has not ended. */
  readonly members: readonly Member[]
  /** For a digest, the causes of its incidents. Otherwise empty. */
  readonly digestCauses: readonly string[]
  /** The ids of the destinations that existed when it closed. A destination that is added later does not receive it. */
  readonly destinations: readonly string[]
}

export type Stage = 'opened' | 'escalated' | 'closed'

export function stageOf({ escalated, closedMs }: Announcement): Stage {
  if (closedMs !== null) return 'closed'
  return escalated === null ? 'opened' : 'escalated'
}

export function latestOf({ opened, escalated, updated }: Announcement): Revision {
  const latest = escalated ?? opened
  return updated !== undefined && updated.atMs > latest.atMs ? updated : latest
}

export function isCritical(announcement: Announcement): boolean {
  return latestOf(announcement).content.severity === 'critical'
}

/** Identifies the latest revision by its time, if it is an update. Null if it is the opening or the escalation. */
export function updateOf(announcement: Announcement): number | null {
  const latest = latestOf(announcement)
  return latest === announcement.updated ? latest.atMs : null
}

/** The labels of its revisions, each once, that differ from those of the latest. */
export function formerLabelsOf(announcement: Announcement): Labels[] {
  const { opened, escalated, updated } = announcement
  const textOf = ({ cause, severity, subject }: Labels): string => JSON.stringify({ cause, severity, subject })
  const contents = [opened, escalated, updated].flatMap(each => each?.content ?? [])
  const texts = new Set([...contents, ...(updated?.earlier ?? [])].map(textOf))
  texts.delete(textOf(latestOf(announcement).content))
  return Array.from(texts, text => JSON.parse(text) as Labels)
}

export function revised(announcement: Announcement, { atMs, content }: Revision): Announcement {
  const { opened, escalated } = announcement
  const latest = latestOf(announcement)
  const revision = { atMs: Math.max(Math.floor(atMs), Math.floor(latest.atMs) + 1), content }
  if (escalated === null && opened.content.severity === 'warning' && content.severity === 'critical')
    return { ...announcement, escalated: revision }
  const { cause, severity, subject } = latest.content
  const earlier = [...formerLabelsOf(announcement), { cause, severity, subject }]
  return { ...announcement, updated: { ...revision, earlier } }
}

export interface Silence {
  /** The cluster stands for every subject. */
  readonly subject: EventSubject
  /** Null for every cause. */
  readonly cause: string | null
  readonly untilMs: number
}

interface Records {
  readonly announcement: Announcement
  /** The last stage of one announcement that one destination has received. */
  readonly delivery: Stage
  /**
   * The last update that it has received. That is a separate record, because release 0.3.0 would repeat a message if
   * `delivery` had a value that it does not know.
   */
  readonly update: number
  readonly silence: Silence
}

export class Ledger {
  readonly #table: EventTable
  readonly #clock: Pick<Clock, 'wallMs'>
  readonly #values = new WeakMap<HistoryEvent, unknown>()

  constructor(table: EventTable, clock: Pick<Clock, 'wallMs'>) {
    this.#table = table
    this.#clock = clock
  }

  announcements(): Announcement[] {
    return this.#all('announcement')
  }

  announce(announcement: Announcement): void {
    this.#put('announcement', announcement.id, announcement)
  }

  deliveredStage({ id, closedMs }: Announcement, destinationId: string): Stage | null {
    const event = this.#table.get(eventId('delivery', `${id} ${destinationId}`))
    if (event !== undefined) return this.#valueOf<'delivery'>(event)
    // If the record may have been evicted, assume a delivery. A repeat would write a record that evicts another one.
    const droppedUntilMs = this.#table.droppedUntilMs.get(`${PRIVATE_KIND_PREFIX}delivery`) ?? 0
    const updatedMs = this.#table.get(eventId('announcement', id))?.updatedMs ?? Infinity
    return closedMs !== null && updatedMs <= droppedUntilMs ? 'closed' : null
  }

  deliveredUpdate({ id }: Announcement, destinationId: string): number | null {
    const event = this.#table.get(eventId('update', `${id} ${destinationId}`))
    return event === undefined ? null : this.#valueOf<'update'>(event)
  }

  recordDelivery(announcement: Announcement, destinationId: string): void {
    const key = `${announcement.id} ${destinationId}`
    const update = updateOf(announcement)
    if (update !== null) this.#put('update', key, update)
    this.#put('delivery', key, stageOf(announcement))
  }

  /** The silences that have not ended. */
  silences(): Silence[] {
    return this.#all('silence').filter(({ untilMs }) => untilMs > this.#clock.wallMs())
  }

  /** Replaces the silence of the same subject and cause. */
  silence(silence: Silence): void {
    this.#put('silence', silenceKey(silence), silence)
  }

  /** Keeps the open announcements, their deliveries and the current silences from eviction. */
  refresh(destinationIds: readonly string[]): void {
    const open = this.announcements().filter(({ closedMs }) => closedMs === null)
    const deliveries = open.flatMap(({ id }) => destinationIds.map(each => `${id} ${each}`))
    const ids = [
      ...open.map(({ id }) => eventId('announcement', id)),
      ...deliveries.flatMap(key => [eventId('delivery', key), eventId('update', key)]),
      ...this.silences().map(each => eventId('silence', silenceKey(each)))
    ]
    for (const event of ids.flatMap(id => this.#table.get(id) ?? [])) {
      if (this.#clock.wallMs() - event.updatedMs >= REFRESH_MS) this.#table.put(event)
    }
  }

  #all<Type extends keyof Records>(type: Type): Records[Type][] {
    return this.#table.ofKind(PRIVATE_KIND_PREFIX + type).map(event => this.#valueOf<Type>(event))
  }

  #valueOf<Type extends keyof Records>(event: HistoryEvent): Records[Type] {
    if (!this.#values.has(event)) this.#values.set(event, JSON.parse(event.details[0]?.text ?? 'null'))
    return this.#values.get(event) as Records[Type]
  }

  /** An earlier release shows private events, so `isConfig` limits them to callers who may read cluster settings. */
  #put<Type extends keyof Records>(type: Type, key: string, value: Records[Type]): void {
    this.#table.put({
      id: eventId(type, key),
      kind: PRIVATE_KIND_PREFIX + type,
      subject: CLUSTER,
      isConfig: true,
      summary: `notification record: ${type}`,
      details: [detail(JSON.stringify(value))],
      omittedDetails: 0,
      timeMs: Math.floor(this.#clock.wallMs()),
      endMs: null,
      count: 1,
      cause: null,
      severity: null,
      clients: [],
      brokers: [],
      topics: [],
      hasMoreTopics: false
    })
  }
}

function eventId(type: keyof Records, key: string): string {
  return `${type} ${key}`
}

export function silenceKey({ subject, cause }: Omit<Silence, 'untilMs'>): string {
  return `${cause ?? ''} ${subjectKey(subject)}`
}
