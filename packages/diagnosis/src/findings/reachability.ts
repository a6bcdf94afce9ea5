// Finds clients that cannot reach a broker: they keep asking where it is, but send it no request.
import { formatCount } from '@streambus/base/format'
import type { BrokerReach, ClientContact, ClientSymptom } from './client-facts.ts'
import { aboutBroker, EXAMPLES_MAX, finding, type Observation } from './finding.ts'
import { INTERVAL_SECONDS, lastedMsOf, repeated, steady, sum, TIMEOUT_INTERVALS } from './interval-counts.ts'

/** How long lookups must last. That is shorter than other symptoms, as the client may first wait 30 s for a timeout. */
const LOOKUP_INTERVALS = 4
/** A healthy process refreshes its metadata less often than this in one interval. */
const URGENT_LOOKUPS = 3
const DESERTED = 'No client uses the broker as a leader or coordinator.'

/**
 * A *lookup* is a Metadata or FindCoordinator response that refers a client to a broker. `lookups` has the sums of all
 * brokers. A finding needs several signs, because each alone can be harmless: monitoring tools make lookups too, a
 * producer need not write to every partition, and behind NAT a broker cannot connect to itself.
 */
export function reachabilityFindings(
  lookups: readonly ClientSymptom[],
  brokers: readonly BrokerReach[],
  shortConnections: readonly ClientSymptom[] = []
): Observation[] {
  const sustained = lookups.filter(({ counts }) => repeated(counts, LOOKUP_INTERVALS) > 0)
  if (sustained.length === 0) return []
  const contactsByHash = Map.groupBy(
    brokers.flatMap(({ contacts }) => contacts ?? []),
    ({ hash }) => hash
  )
  const contactsOf = ({ clientHash = -1 }: ClientSymptom) => contactsByHash.get(clientHash) ?? []
  const rolesOf = (client: ClientSymptom) => contactsOf(client).flatMap(({ role }) => role ?? [])
  // A process that runs for a single request looks up all brokers, although it needs only one.
  const oneShotIds = new Set(
    shortConnections.filter(each => repeated(each.counts, LOOKUP_INTERVALS) > 0).map(each => each.clientId)
  )
  return brokers.flatMap(({ id, contacts, advertisedProblem: problem }) => {
    if (contacts === null) return []
    const isDeserted = !contacts.some(isServed)
    const isCutOff = (client: ClientSymptom): boolean => {
      const contact = contacts.find(({ hash }) => hash === client.clientHash)
      const isWorking = rolesOf(client).length > 0
      if (isServed(contact)) return false
      if (problem !== null) return isWorking || isDeserted
      const isUnusual = isUrgent(client, contactsOf(client)) && !oneShotIds.has(client.clientId)
      return isWorking && (isUnusual || beganAtLoss(client, contact))
    }
    const cutOff = sustained.filter(each => each.detail === String(id) && isCutOff(each)).slice(0, EXAMPLES_MAX)
    if (cutOff.length === 0 || (problem === null && !isDeserted))
      return cutOff.map(client => ({
        ...(contactsOf(client).some(isServed) ? cutOffClient(id, client) : stalledClient(id, client)),
        // A rebalance may have given a consumer's partitions on this broker to another member.
        needsConsequence: !rolesOf(client).includes('producer')
      }))
    // A single client that has never used the broker may not need its partitions.
    const isNeeded = cutOff.length > 1 || contacts.some(({ hash }) => hash === cutOff[0]?.clientHash)
    return finding({
      ...aboutBroker(id),
      ...aboutSeekers(id, cutOff, [...(problem === null ? [] : [problem]), ...(isDeserted ? [DESERTED] : [])]),
      severity: problem === null && !isNeeded ? 'warning' : 'critical',
      title: `Clients do not reach broker ${id}`,
      next: `Check advertised.listeners of broker ${id}, and the DNS, firewall and certificate for that address.`
    })
  })
}

/** Whether the client has lately used the broker as a leader or coordinator. */
function isServed(contact: ClientContact | undefined): boolean {
  return (contact?.unservedIntervals ?? Infinity) <= TIMEOUT_INTERVALS
}

/**
 * Whether the lookups are frequent. Processes with the same client id count together, so the threshold grows with their
 * connections: 20 connections to one broker need 20 lookups per interval.
 */
function isUrgent({ counts }: ClientSymptom, contacts: readonly ClientContact[]): boolean {
  const countMin = Math.max(URGENT_LOOKUPS, ...contacts.map(({ connections }) => connections))
  return (
    steady(
      counts.map(count => count >= countMin),
      LOOKUP_INTERVALS
    ) > 0
  )
}

/** Whether the lookups began when the client lost the broker: it had used the broker without them, and then stopped. */
function beganAtLoss({ intervals = Infinity }: ClientSymptom, contact: ClientContact | undefined): boolean {
  if (contact === undefined || contact.unservedIntervals === null) return false
  // Lookups that began long before the client's last request to the broker are its routine.
  const limit = contact.unservedIntervals + TIMEOUT_INTERVALS
  return intervals <= limit && contact.activeIntervals > limit
}

function cutOffClient(id: number, client: ClientSymptom): Observation {
  return finding({
    ...aboutSeekers(id, [client], ['Other clients reach the broker.']),
    subject: { kind: 'client', name: client.clientId },
    title: `Client ${client.clientId} does not reach broker ${id}`,
    next: `Check the DNS, the route and the firewall from the client's host to the advertised address of broker ${id}.`,
    brokers: [id]
  })
}

/** The finding for a client that uses no broker at all. It may fail before it connects, so the cause is unknown. */
function stalledClient(id: number, client: ClientSymptom): Observation {
  return {
    ...cutOffClient(id, client),
    cause: 'client-stalled',
    title: `Client ${client.clientId} keeps looking up its brokers, but uses none`,
    next: "The cause is unknown. Read the client's log: it may keep failing at startup, or be unable to connect to the advertised addresses."
  }
}

function aboutSeekers(id: number, seekers: readonly ClientSymptom[], signs: readonly string[]) {
  const evidence = seekers.map(({ clientId, counts }) => {
    const intervals = repeated(counts, LOOKUP_INTERVALS)
    const times = formatCount(sum(counts.slice(0, intervals)))
    return `In the last ${intervals * INTERVAL_SECONDS} s, client ${clientId} was referred to broker ${id} ${times} times, but sent it no request.`
  })
  return {
    cause: 'listener-unreachable' as const,
    evidence: [...evidence, ...signs],
    clients: seekers.map(({ clientId, user, host }) => ({ clientId, user, host })),
    topics: [...new Set(seekers.flatMap(({ topic }) => topic ?? []))],
    // Count only the minimum duration, because earlier lookups may have been the client's routine.
    lastedMs: lastedMsOf(LOOKUP_INTERVALS),
    holdMs: 0
  }
}
