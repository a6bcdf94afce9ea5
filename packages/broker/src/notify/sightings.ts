// Follows the subjects of successive diagnoses: what there is to announce about each, since when, and whether its
// absence means that its problem has ended.

import type { Clock } from '@streambus/base'
import {
  type Diagnosis,
  type Finding,
  hasEnded,
  type Incident,
  identityOf,
  incidentKeyOf,
  isInfrastructure,
  LOST_BROKER,
  type SubjectState,
  subjectsOf
} from '@streambus/diagnosis'
import { subjectKey } from '@streambus/diagnosis/history'
import { EventWriter } from '../cluster-view/history/event-writer.ts'
import type { Announcement, Claim, Member, Silence } from './ledger.ts'

/** The time that the diagnosis gets to find a problem again after a broker has stopped or started. */
const REDISCOVERY_MS = 150_000
/** After the diagnosis has omitted findings of a cause, they get this long to appear. */
const TRUNCATED_MS = 60_000
/** The broker that computes the diagnosis sees these itself, and needs no time to find them again. */
const LIVENESS_CAUSES = ['quorum-lost', ...LOST_BROKER]

/** One subject of the latest diagnosis. */
export interface Sighting {
  readonly member: Member
  /** The subject's finding, as a message would describe it. */
  readonly incident: Incident
  /** The incident of the diagnosis, which brokers with the same problem share. */
  readonly source: Incident
  /** Whether the incident of another subject explains it. */
  readonly isExplained: boolean
  readonly isObserved: boolean
  /** False if it must not be announced: it is silenced, or this broker has no quorum and may be wrong about it. */
  readonly isAudible: boolean
  readonly firstMs: number
  /** The current claims, each with the time since which it has held. */
  readonly claims: ReadonlyMap<Claim, number>
}

/** A `quorum-lost` that has ended and has no consequences does not count. It is listed only because it may return. */
export function hasQuorum({ incidents }: Diagnosis): boolean {
  return !incidents.some(each => each.cause === 'quorum-lost' && (!hasEnded(each) || each.consequences.length > 0))
}

export function silences({ subject, cause }: Omit<Silence, 'untilMs'>, finding: Finding): boolean {
  const isSubject = subject.kind === 'cluster' || subjectKey(subject) === subjectKey(finding.subject)
  return isSubject && (cause === null || cause === finding.cause)
}

/** Every broker keeps the sightings, so that any broker can become the planner. All times are monotonic. */
export class Sightings {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #clusterId: string
  /** By incident key, the most urgent first. */
  #current = new Map<string, Sighting>()
  /** By a member's `key`, the incident key of each current finding. */
  #incidentKeys = new Map<string, string>()
  /** By incident key, when each member of an open announcement was last observed, and whether it is absent. */
  #members = new Map<string, { readonly observedMs: number; readonly isAbsent: boolean }>()
  /** By cause, when the diagnosis last omitted some of its findings. */
  readonly #truncatedMs = new Map<string, number>()
  #missingBrokers: readonly number[] = []
  #hasQuorum = true
  #unsettledMs = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'monotonicMs'>, clusterId: string) {
    this.#clock = clock
    this.#clusterId = clusterId
  }

  /** Call once per round. `isContinuous` is false if the previous round was long ago, or had no quorum. */
  observe(
    diagnosis: Diagnosis,
    ledger: { readonly announcements: readonly Announcement[]; readonly silences: readonly Silence[] },
    isContinuous: boolean
  ): void {
    const nowMs = this.#clock.monotonicMs()
    const findings = findingsOf(diagnosis)
    const earlier = this.#current
    this.#hasQuorum = hasQuorum(diagnosis)
    this.#incidentKeys = new Map(findings.map(each => [this.#keyOf(each), this.#incidentKeyOf(each)]))
    const causesByKey = Map.groupBy(diagnosis.incidents, incidentKeyOf)
    const sightings = Array.from(subjectsOf(diagnosis), ([key, state]) => {
      // A controller of release 0.3.0 reports several incidents of one subject.
      const others = causesByKey.get(key)?.filter(each => each !== state.incident) ?? []
      return this.#sightingOf(state, others, ledger.silences)
    })
    this.#current = new Map(sightings.map(each => [this.#idOf(each.member), each]))
    this.#observeMembers(ledger.announcements, earlier)
    const byCause = Map.groupBy(findings, ({ cause }) => cause)
    const countMax = Math.max(...Array.from(byCause.values(), ({ length }) => length))
    // The diagnosis does not say which causes it has truncated. Assume those with at least half as many findings as the
    // most frequent one.
    for (const [cause, { length }] of byCause)
      if (diagnosis.omitted > 0 && 2 * length >= countMax) this.#truncatedMs.set(cause, nowMs)
    if (!isContinuous || diagnosis.missingBrokers.join() !== this.#missingBrokers.join()) this.#unsettledMs = nowMs
    this.#missingBrokers = diagnosis.missingBrokers
  }

  /** The most urgent first. */
  all(): Sighting[] {
    return [...this.#current.values()]
  }

  of(member: Member): Sighting | undefined {
    return this.#current.get(this.#idOf(member))
  }

  isTruncated(cause: string): boolean {
    return this.#clock.monotonicMs() - (this.#truncatedMs.get(cause) ?? -Infinity) < TRUNCATED_MS
  }

  unobservedMs(member: Member): number {
    const nowMs = this.#clock.monotonicMs()
    return nowMs - (this.#members.get(this.#idOf(member))?.observedMs ?? nowMs)
  }

  /** Whether the problem is over: the subject is absent, and the diagnosis would have shown any of these causes. */
  hasEnded(member: Member, causes: readonly string[]): boolean {
    if (!this.#hasQuorum || this.#members.get(this.#idOf(member))?.isAbsent !== true) return false
    if (member.brokerId !== null && this.#missingBrokers.includes(member.brokerId)) return false
    const isSettled = this.#clock.monotonicMs() - this.#unsettledMs >= REDISCOVERY_MS
    return causes.every(cause => !this.isTruncated(cause) && (isSettled || LIVENESS_CAUSES.includes(cause)))
  }

  #observeMembers(announcements: readonly Announcement[], earlier: ReadonlyMap<string, Sighting>): void {
    const nowMs = this.#clock.monotonicMs()
    const known = this.#members
    this.#members = new Map()
    for (const id of announcements.flatMap(({ members }) => members.map(each => this.#idOf(each)))) {
      const sighting = this.#current.get(id)
      const observedMs = known.get(id)?.observedMs ?? nowMs
      // A member that is new here is not absent yet: its announcement may be newer than this broker's diagnosis.
      const isAbsent = sighting === undefined && (known.has(id) || earlier.has(id))
      this.#members.set(id, { observedMs: sighting?.isObserved ? nowMs : observedMs, isAbsent })
    }
  }

  #sightingOf(state: SubjectState, others: readonly Finding[], active: readonly Silence[]): Sighting {
    const { finding, incident: source, isObserved } = state
    const { cause, subject } = finding
    const { severity, sinceMs } = source
    const isSilenced = (each: Finding): boolean => active.some(silence => silences(silence, each))
    // Brokers with the same problem share an incident, but none explains another.
    const isExplained = finding !== source && (subject.kind !== 'broker' || cause !== source.cause)
    const consequences = isExplained ? [] : [...others, ...source.consequences.filter(each => each !== finding)]
    // A silence of one broker must not hide that partitions are offline.
    const isHarmful = consequences.some(each => each.severity === 'critical' && !isSilenced(each))
    // A broker without a quorum may be isolated, and then blames others for its own problem.
    const isReliable = this.#hasQuorum || (isInfrastructure(finding) && !isExplained)
    const harms =
      finding === source ? consequences.filter(each => !each.isHint && !hasEnded(each) && !isSilenced(each)) : []
    const claims: Claim[] = harms.map(each => `harm ${each.cause}` as const)
    if (!hasEnded(finding)) claims.push(`cause ${cause}`)
    if (severity === 'critical' ? !isExplained : !hasEnded(finding)) claims.push(severity)
    const key = this.#keyOf(finding)
    const incidentKey = this.#incidentKeyOf(finding)
    const nowMs = this.#clock.monotonicMs()
    const known = this.#current.get(incidentKey)
    const brokerId = subject.kind === 'broker' ? Number(subject.name) : null
    const evidence = isExplained ? [`It follows from: ${source.title}.`, ...finding.evidence] : finding.evidence
    return {
      member: { key, incidentKey, cause, brokerId, isCritical: severity === 'critical' },
      incident: { ...finding, severity, sinceMs, evidence, consequences },
      source,
      isExplained,
      isObserved,
      isAudible: isReliable && (isHarmful || !isSilenced(finding)),
      firstMs: known?.firstMs ?? nowMs,
      claims: new Map(claims.map(claim => [claim, known?.claims.get(claim) ?? nowMs]))
    }
  }

  #idOf({ key, incidentKey }: Member): string {
    return incidentKey ?? this.#incidentKeys.get(key) ?? key
  }

  /** Receivers and brokers of release 0.3.0 know these keys, so they must not change. */
  #keyOf(finding: Finding): string {
    const { subject } = finding
    return EventWriter.sharedId(this.#clusterId, subject.kind === 'group' ? subjectKey(subject) : identityOf(finding))
  }

  #incidentKeyOf(finding: Finding): string {
    return EventWriter.sharedId(incidentKeyOf(finding))
  }
}

export function findingsOf({ incidents }: Diagnosis): Finding[] {
  return incidents.flatMap(each => [each, ...each.consequences])
}
