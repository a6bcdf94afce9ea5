// Decides which announcements open, escalate and close, by comparing the diagnosis with the ledger.
import { type Diagnosis, type Finding, type Incident, identityOf, isInfrastructure } from '@streambus/admin/diagnosis'
import { type HistoryEvent, subjectKey } from '@streambus/admin/history'
import type { Clock } from '@streambus/base'
import { EventWriter } from '../cluster-view/history/event-writer.ts'
import { contentOf } from './content.ts'
import { type Announcement, latestOf, type Silence } from './ledger.ts'

/** New incidents of clients wait until no other has appeared for `quiet`, but at most for `max`. */
const GATHER_MS = { quiet: 12_000, max: 30_000 }
/** This many new incidents of clients make a digest. */
const DIGEST_MIN = 4
/** A digest takes in further incidents of its causes for this long, and while the diagnosis omits findings. */
const JOIN_MS = 60_000
/** An incident has ended when it has been absent for this long. */
const END_MS = 15_000
/** The time that the diagnosis gets to find an incident again after a restart or the loss of the quorum. */
const REDISCOVERY_MS = 150_000
/** Each time that a problem has closed within `window`, its next end waits `step` longer, up to `max`. */
const FLAP_MS = { window: 3_600_000, step: 300_000, max: 1_800_000 }

export interface PlanInput {
  readonly diagnosis: Diagnosis
  readonly announcements: readonly Announcement[]
  readonly silences: readonly Silence[]
  readonly events: () => readonly HistoryEvent[]
  /** The destinations of all brokers. */
  readonly destinationIds: readonly string[]
}

type Incidents = readonly [Incident, ...Incident[]]

export function hasQuorum({ incidents }: Diagnosis): boolean {
  return !incidents.some(({ cause }) => cause === 'quorum-lost')
}

/** Every broker observes the diagnosis, so that any of them can take over the planning. */
export class Planner {
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>
  readonly #clusterId: string
  /** By key, the monotonic times at which a finding was seen. `lastMs` is in the future while it is given time. */
  readonly #sightings = new Map<string, { readonly firstMs: number; readonly lastMs: number }>()
  #omittedMs = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'wallMs' | 'monotonicMs'>, clusterId: string) {
    this.#clock = clock
    this.#clusterId = clusterId
  }

  /** Call once per round. `isContinuous` is false if earlier diagnoses may have missed incidents. */
  observe(diagnosis: Diagnosis, announcements: readonly Announcement[], isContinuous: boolean): void {
    const nowMs = this.#clock.monotonicMs()
    const earlier = new Map(isContinuous ? this.#sightings : [])
    this.#sightings.clear()
    for (const { members, opened } of announcements) {
      // A diagnosis with a quorum disproves its loss at once.
      const lastMs = nowMs + (opened.content.cause === 'quorum-lost' ? 0 : REDISCOVERY_MS)
      for (const key of members) this.#sightings.set(key, earlier.get(key) ?? { firstMs: nowMs, lastMs })
    }
    for (const finding of diagnosis.incidents.flatMap(each => [each, ...each.consequences])) {
      const key = this.#keyOf(finding)
      this.#sightings.set(key, { firstMs: earlier.get(key)?.firstMs ?? nowMs, lastMs: nowMs })
    }
    if (diagnosis.omitted > 0) this.#omittedMs = nowMs
  }

  /** Returns the new and the changed announcements. */
  plan(input: PlanInput): Announcement[] {
    const { diagnosis, announcements, silences } = input
    const unannounced = new Map<string, Incident>()
    for (const incident of diagnosis.incidents.toReversed()) {
      // A broker without a quorum may be isolated, and then blames clients for its own problem.
      const isReliable = hasQuorum(diagnosis) || isInfrastructure(incident)
      if (isReliable && !isSilenced(incident, silences)) unannounced.set(this.#keyOf(incident), incident)
    }
    const incidents = new Map([...unannounced].toReversed())
    const open = announcements.filter(({ closedMs }) => closedMs === null)
    for (const key of open.flatMap(({ members }) => members)) unannounced.delete(key)
    const changed = open.flatMap(announcement => {
      const joining = [...unannounced].filter(([, each]) => this.#joins(each, announcement)).map(([key]) => key)
      for (const key of joining) unannounced.delete(key)
      return this.#continued(announcement, joining, incidents, input) ?? []
    })
    return [...changed, ...this.#batchesOf([...unannounced.values()].toReversed()).map(each => this.#open(each, input))]
  }

  /** A group has one verdict at a time, so another cause is still the same problem. */
  #keyOf(finding: Finding): string {
    const { subject } = finding
    return EventWriter.sharedId(this.#clusterId, subject.kind === 'group' ? subjectKey(subject) : identityOf(finding))
  }

  #joins(incident: Incident, { digestCauses, opened }: Announcement): boolean {
    const isRecent = this.#clock.wallMs() - opened.atMs < JOIN_MS
    const mayBeOmitted = this.#clock.monotonicMs() - this.#omittedMs < JOIN_MS
    return digestCauses.includes(incident.cause) && !isInfrastructure(incident) && (isRecent || mayBeOmitted)
  }

  /** Null if the announcement stays as it is. */
  #continued(
    announcement: Announcement,
    joining: readonly string[],
    incidents: ReadonlyMap<string, Incident>,
    input: PlanInput
  ): Announcement | null {
    const [nowMs, atMs] = [this.#clock.monotonicMs(), this.#clock.wallMs()]
    const endMs = hasQuorum(input.diagnosis) ? endMsOf(announcement, input.announcements) : Infinity
    const lasting = announcement.members.filter(key => nowMs - (this.#sightings.get(key)?.lastMs ?? nowMs) < endMs)
    const members = new Set([...lasting, ...joining])
    if (members.size === 0) return { ...announcement, members: [], closedMs: atMs, destinations: input.destinationIds }
    const [first, ...others] = [...incidents].filter(([key]) => members.has(key)).map(([, each]) => each)
    const updated = { ...announcement, members: [...members] }
    if (first?.severity === 'critical' && latestOf(announcement).content.severity !== 'critical')
      return {
        ...updated,
        escalated: { atMs, content: contentOf([first, ...others], input.diagnosis, input.events()) }
      }
    return joining.length > 0 || lasting.length < announcement.members.length ? updated : null
  }

  /** Problems of brokers are few and urgent, so they neither wait nor get lost in a digest. */
  #batchesOf(incidents: readonly Incident[]): Incidents[] {
    const nowMs = this.#clock.monotonicMs()
    const singly = (some: readonly Incident[]): Incidents[] => some.map(each => [each])
    const batches = singly(incidents.filter(isInfrastructure))
    const [first, ...others] = incidents.filter(each => !isInfrastructure(each))
    if (first === undefined) return batches
    const ofClients: Incidents = [first, ...others]
    const agesMs = ofClients.map(each => nowMs - (this.#sightings.get(this.#keyOf(each))?.firstMs ?? nowMs))
    if (Math.min(...agesMs) < GATHER_MS.quiet && Math.max(...agesMs) < GATHER_MS.max) return batches
    return [...batches, ...(ofClients.length >= DIGEST_MIN ? [ofClients] : singly(ofClients))]
  }

  #open(incidents: Incidents, { diagnosis, announcements, events }: PlanInput): Announcement {
    const digestCauses = incidents.length > 1 ? [...new Set(incidents.map(({ cause }) => cause))].sort() : []
    const key =
      incidents.length > 1 ? EventWriter.sharedId(this.#clusterId, ...digestCauses) : this.#keyOf(incidents[0])
    const sinceMs = Math.floor(Math.min(...incidents.map(each => each.sinceMs)))
    return {
      // Two brokers that plan at the same time choose the same id.
      id: EventWriter.sharedId(key, sinceMs, announcements.filter(each => each.key === key).length),
      key,
      sinceMs,
      opened: { atMs: this.#clock.wallMs(), content: contentOf(incidents, diagnosis, events()) },
      escalated: null,
      closedMs: null,
      members: incidents.map(each => this.#keyOf(each)),
      digestCauses,
      destinations: []
    }
  }
}

/** How long the incidents of an announcement must be absent. It grows if the problem keeps recurring. */
function endMsOf({ key, opened }: Announcement, all: readonly Announcement[]): number {
  const earlier = all.filter(each => each.key === key && (each.closedMs ?? -Infinity) > opened.atMs - FLAP_MS.window)
  return Math.min(FLAP_MS.max, END_MS + earlier.length * FLAP_MS.step)
}

/** The same problem on several brokers is one incident, which is silent only if all of them are silenced. */
function isSilenced(incident: Incident, silences: readonly Silence[]): boolean {
  const subjects = silences
    .filter(({ cause }) => cause === null || cause === incident.cause)
    .map(({ subject }) => subject)
  const keys = new Set(subjects.map(subjectKey))
  const alike = [incident, ...incident.consequences].filter(({ cause }) => cause === incident.cause)
  return subjects.some(({ kind }) => kind === 'cluster') || alike.every(({ subject }) => keys.has(subjectKey(subject)))
}
