// Decides which announcements open, change and close, by comparing the subjects of the diagnosis with the ledger.

import type { Clock } from '@streambus/base'
import { type Diagnosis, type Finding, type Incident, isInfrastructure } from '@streambus/diagnosis'
import type { HistoryEvent } from '@streambus/diagnosis/history'
import { EventWriter } from '../cluster-view/history/event-writer.ts'
import { contentOf } from './content.ts'
import { type Announcement, type Claim, isCritical, latestOf, type Member, revised } from './ledger.ts'
import type { Sighting, Sightings } from './sightings.ts'

/**
 * Updates and new incidents of clients are collected into one message. It is sent when nothing new has appeared for
 * `quiet`, and at the latest after `max`: news at 0 s and 10 s are sent at 22 s.
 */
const GATHER_MS = { quiet: 12_000, max: 30_000 }
/** This many new incidents of clients make a digest. */
const DIGEST_MIN = 4
/**
 * A digest takes in further incidents of its causes for this long. An incident that has already ended is still
 * announced within this time, if it is critical or about a broker or the cluster.
 */
const RECENT_MS = 60_000
/** A digest forgets its oldest members beyond this number, which is more than the diagnosis lists. */
const MEMBERS_MAX = 2_000
/** Verdicts can alternate. So a claim that was announced before is repeated only after it has held for this long. */
const RETELL_MS = 600_000

export interface PlanInput {
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>
  readonly clusterId: string
  readonly diagnosis: Diagnosis
  readonly sightings: Sightings
  readonly announcements: readonly Announcement[]
  readonly events: () => readonly HistoryEvent[]
  /** The destinations of all brokers. */
  readonly destinationIds: readonly string[]
  /** Whether any of them has received the announcement. */
  readonly isDelivered: (announcement: Announcement) => boolean
}

/** Subjects that get one announcement, the most urgent first. */
type Batch = [Sighting, ...Sighting[]]
type Open = Announcement & Required<Pick<Announcement, 'told'>>

/** Returns the new and the changed announcements. */
export function plan(input: PlanInput): Announcement[] {
  const { sightings, clock } = input
  const open = input.announcements.filter(({ closedMs }) => closedMs === null)
  const known = new Set(open.flatMap(({ members }) => members.map(each => sightings.of(each))))
  let news = sightings.all().filter(each => {
    const mayHaveEnded = each.incident.severity === 'critical' || isInfrastructure(each.incident)
    const isCurrent = each.isObserved || (mayHaveEnded && clock.monotonicMs() - each.firstMs < RECENT_MS)
    return !known.has(each) && each.isAudible && !each.isExplained && isCurrent
  })
  const changed = open.flatMap(announcement => {
    const taken = news.filter(each => belongsTo(each, announcement, input))
    news = news.filter(each => !taken.includes(each))
    const next = continued(joined(adopted(announcement, sightings), taken), input)
    return JSON.stringify(next) === JSON.stringify(announcement) ? [] : next
  })
  return [...changed, ...batchesOf(news, input).map(batch => opened(batch, input))]
}

function belongsTo({ incident, member }: Sighting, announcement: Announcement, input: PlanInput): boolean {
  const { key, digestCauses, opened: first } = announcement
  // The problem that opened the announcement has returned, while the same problem on another broker kept it open.
  if (key === member.key) return true
  if (!digestCauses.includes(incident.cause) || isInfrastructure(incident)) return false
  const mayHaveBeenOmitted = input.sightings.isTruncated(incident.cause) && incident.severity === first.content.severity
  return mayHaveBeenOmitted || input.clock.wallMs() - first.atMs < RECENT_MS
}

/** Adds the fields that release 0.3.0 does not write. The current consequences count as announced. */
function adopted(announcement: Announcement, sightings: Sightings): Open {
  const members = announcement.members.map(member => {
    const incidentKey = member.incidentKey ?? sightings.of(member)?.member.incidentKey
    return incidentKey === undefined ? member : { ...member, incidentKey }
  })
  const toldOf = (each: Member): Claim[] => claimsOf(each, sightings.of(each)?.incident)
  return { ...announcement, members, told: announcement.told ?? [...new Set(members.flatMap(toldOf))] }
}

function joined(announcement: Open, news: readonly Sighting[]): Open {
  const added = news.map(({ member }) => ({ ...member, isCritical: member.isCritical && isCritical(announcement) }))
  const returned = added.filter(({ key }) => key === announcement.key).map(({ cause }) => `cause ${cause}`)
  return {
    ...announcement,
    members: [...announcement.members, ...added].slice(-MEMBERS_MAX),
    told: announcement.told.filter(claim => !returned.includes(claim))
  }
}

function continued(announcement: Open, input: PlanInput): Announcement {
  const { sightings, clock } = input
  const causes = announcement.told.flatMap(claim => /^cause (.*)/.exec(claim)?.[1] ?? [])
  const isDigest = announcement.digestCauses.length > 0
  const members = announcement.members.filter(each => !sightings.hasEnded(each, isDigest ? [each.cause] : causes))
  if (members.length > 0) return updated({ ...announcement, members }, input)
  const unobservedMs = Math.min(...announcement.members.map(member => sightings.unobservedMs(member)))
  const closedMs = Math.max(latestOf(announcement).atMs, clock.wallMs() - unobservedMs)
  return { ...announcement, members, closedMs, destinations: input.destinationIds }
}

/** Revises the announcement if its subjects have claims that the destinations do not know. */
function updated(announcement: Open, input: PlanInput): Announcement {
  const { sightings, clock, diagnosis, events } = input
  const isDelivered = input.isDelivered(announcement)
  const current = announcement.members.flatMap(member => {
    const sighting = sightings.of(member)
    // An opening is sent only when no other incident explains its subject, so it must not name an explanation.
    if (sighting?.isAudible !== true || (sighting.isExplained && !isDelivered)) return []
    // A subject does not become critical through the incident that explains it, which has its own message.
    const isSevere = sighting.member.isCritical && (member.isCritical || !sighting.isExplained)
    return { ...sighting, former: member, isSevere, news: newsOf(member, sighting, announcement, input) }
  })
  const news = current.flatMap(each => each.news)
  // Until the opening is delivered, a revision costs no message, and keeps the opening current.
  const isUrgent =
    !isDelivered || (announcement.digestCauses.length === 0 && news.some(([claim]) => claim === 'critical'))
  const sinceMs = news.map(([, ms]) => ms)
  if (news.length === 0 || !(isUrgent || isGathered(sinceMs, input))) return announcement
  current.sort((a, b) => Number(b.isSevere) - Number(a.isSevere) || b.news.length - a.news.length)
  const isNew = ({ cause }: Finding): number => Number(!announcement.told.includes(`harm ${cause}`))
  const incidents = distinct(current).map(({ incident, isSevere }): Incident => {
    const consequences = incident.consequences.toSorted((a, b) => isNew(b) - isNew(a))
    return { ...incident, consequences, severity: isSevere ? 'critical' : 'warning' }
  })
  const content = contentOf(incidents as [Incident], diagnosis, events())
  const byFormer = new Map(current.map(each => [each.former, each]))
  // A member stays critical while the announcement is. Otherwise members that alternate would escalate it endlessly.
  const members = announcement.members.map(former => {
    const { member = former, isSevere = false } = byFormer.get(former) ?? {}
    return { ...member, isCritical: content.severity === 'critical' && (isSevere || former.isCritical) }
  })
  const claims = current.flatMap(({ member, incident }) => claimsOf(member, incident))
  const told = new Set(isDelivered ? [...announcement.told, ...claims] : claims)
  if (content.severity === 'warning' && isCritical(announcement)) told.add('warning')
  return { ...revised(announcement, { atMs: clock.wallMs(), content }), members, told: [...told] }
}

/** The claims about one member that are worth an update, each with the time since which it has held. */
function newsOf(member: Member, { claims }: Sighting, announcement: Open, input: PlanInput): [Claim, number][] {
  const { sightings, clock } = input
  const isDue = (claim: Claim, sinceMs: number | undefined): boolean =>
    sinceMs !== undefined && (!announcement.told.includes(claim) || clock.monotonicMs() - sinceMs >= RETELL_MS)
  const isWarning = (each: Member): boolean =>
    !each.isCritical || isDue('warning', sightings.of(each)?.claims.get('warning'))
  return [...claims].filter(([claim, sinceMs]) => {
    if (claim === 'critical') return !member.isCritical
    if (claim === 'warning') return isCritical(announcement) && announcement.members.every(isWarning)
    const isOtherCause = claim.startsWith('cause ') && claim !== `cause ${member.cause}`
    return isOtherCause ? isDue(claim, sinceMs) : !announcement.told.includes(claim)
  })
}

/** The claims of a message about the member. Its cause counts as a harm too, in case it becomes a consequence. */
function claimsOf({ cause }: Member, incident: Incident | undefined): Claim[] {
  const harms = [cause, ...(incident?.consequences.map(each => each.cause) ?? [])]
  return [`cause ${cause}`, ...harms.map(each => `harm ${each}` as const)]
}

function isGathered(sinceMs: readonly number[], { clock }: PlanInput): boolean {
  const nowMs = clock.monotonicMs()
  return sinceMs.every(ms => nowMs - ms >= GATHER_MS.quiet) || sinceMs.some(ms => nowMs - ms >= GATHER_MS.max)
}

/** Keeps the first subject of each incident. */
function distinct<Item extends Sighting>(items: readonly Item[]): Item[] {
  return [...Map.groupBy(items, ({ source }) => source).values()].flatMap(some => some.slice(0, 1))
}

/** Problems of brokers are few and urgent, so they neither wait nor get lost in a digest. */
function batchesOf(news: readonly Sighting[], input: PlanInput): Batch[] {
  const infrastructure = news.filter(({ incident }) => isInfrastructure(incident))
  const batches = [...Map.groupBy(infrastructure, ({ source }) => source).values()]
  const ofClients = news.filter(({ incident }) => !isInfrastructure(incident))
  const sinceMs = ofClients.map(({ firstMs }) => firstMs)
  if (isGathered(sinceMs, input))
    batches.push(...(ofClients.length >= DIGEST_MIN ? [ofClients] : ofClients.map(each => [each])))
  return batches as Batch[]
}

function opened(batch: Batch, { clock, clusterId, diagnosis, announcements, events }: PlanInput): Announcement {
  const incidents = distinct(batch).map(({ incident }) => incident) as [Incident, ...Incident[]]
  const digestCauses = incidents.length === 1 ? [] : [...new Set(incidents.map(({ cause }) => cause))].sort()
  const key = incidents.length === 1 ? batch[0].member.key : EventWriter.sharedId(clusterId, ...digestCauses)
  const sinceMs = Math.floor(Math.min(...incidents.map(each => each.sinceMs)))
  return {
    // Two brokers that plan from the same diagnosis choose the same id.
    id: EventWriter.sharedId(key, sinceMs, announcements.filter(each => each.key === key).length),
    key,
    sinceMs,
    opened: { atMs: clock.wallMs(), content: contentOf(incidents, diagnosis, events()) },
    escalated: null,
    closedMs: null,
    members: batch.map(({ member }) => member),
    told: [...new Set(batch.flatMap(({ member, incident }) => claimsOf(member, incident)))],
    digestCauses,
    destinations: []
  }
}
