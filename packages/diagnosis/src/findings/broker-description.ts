// Adds the facts of a broker to its findings, whichever rule matched, and completes the advice that depends on them.
import { formatBytes, formatCount, formatDuration } from '@streambus/base/format'
import type { BrokerFacts, Contributor, StoredTopic, Vitals } from './broker-facts.ts'
import { type Cause, traitsOf } from './causes.ts'
import { aboutPartitions, type BrokerLiveness, FAILURE_WINDOW_MS, type PartitionName } from './cluster.ts'
import { EXAMPLES_MAX, type Finding, hasEnded, type Incident, isInfrastructure, UNUSUAL_FACTOR } from './finding.ts'
import { countedPartitions } from './partition-counts.ts'

/** A ranking omits a contributor if the first has over this multiple of its amount: 50 requests beside 1,000. */
const MINOR_CONTRIBUTOR_FACTOR = 16

/** A partition of which a broker has a replica. */
export interface HostedPartition extends PartitionName {
  readonly replicationFactor: number
  readonly minIsr: number
  readonly isOffline: boolean
  /** The members of its ISR on other brokers that are live. */
  readonly otherIsrCount: number
}

export interface ClusterFacts {
  readonly hasController: boolean
  readonly brokers: readonly BrokerLiveness[]
  /** Lacks the brokers that did not respond, and those of earlier releases. */
  readonly facts: ReadonlyMap<number, BrokerFacts>
  readonly partitionsOf: (id: number) => readonly HostedPartition[]
}

/** A sentence of evidence, and the topics and clients that it names, so that the ACLs can hide it. */
type Fact = Pick<Finding, 'evidence'> & Partial<Pick<Finding, 'topics' | 'clients'>>
type FactOf = (id: number, cluster: ClusterFacts) => Fact | null

export function withBrokerFacts(incident: Incident, cluster: ClusterFacts): Incident {
  return { ...described(incident, cluster), consequences: incident.consequences.map(each => described(each, cluster)) }
}

/** Whether `withBrokerFacts` would use what the brokers tell about themselves. */
export function needsBrokerFacts(found: Finding): boolean {
  const { standsAlone, scope } = traitsOf(found.cause)
  return isInfrastructure(found) && found.brokers.length > 0 && (standsAlone !== true || scope === 'outage')
}

function described<Found extends Finding>(found: Found, cluster: ClusterFacts): Found {
  if (!needsBrokerFacts(found) || hasEnded(found)) return found
  const { evidence, next, clients, topics } = found.withoutFacts ?? found
  const id = Number(found.subject.name)
  const facts = (
    found.subject.kind === 'broker'
      ? factsFor(found.cause).map(factOf => factOf(id, cluster))
      : found.brokers.slice(0, EXAMPLES_MAX).map(each => lastError(each, cluster))
  ).filter(fact => fact !== null)
  const named = [...clients, ...facts.flatMap(fact => fact.clients ?? [])]
  return {
    ...found,
    evidence: [...evidence, ...facts.flatMap(fact => fact.evidence)],
    next: found.cause === 'broker-down' ? `${next} ${stepIfGone(id, cluster)}`.trim() : next,
    clients: [...new Map(named.map(each => [`${each.user}\n${each.clientId}`, each])).values()],
    topics: [...new Set([...topics, ...facts.flatMap(fact => fact.topics ?? [])])],
    withoutFacts: { evidence, next, clients, topics }
  }
}

/** The facts for a cause, the most relevant first, because a notification shows only the first lines. */
function factsFor(cause: Cause): readonly FactOf[] {
  const { scope, needs = [] } = traitsOf(cause)
  const common = [lastError, restarts, differences]
  if (scope === 'outage') return [partitionsAtRisk, ...common]
  if (cause === 'disk-full' || cause === 'disk-filling') return [storedTopics, producers, ...common, partitionsAtRisk]
  if (needs.includes('connections')) return [connections, ...common]
  return scope === 'disk' ? [...common, partitionsAtRisk, load] : [load, ...common]
}

/** The advice for a broker that will not return. `cluster leave` needs another in-sync replica, and a controller. */
function stepIfGone(id: number, { partitionsOf, hasController }: ClusterFacts): string {
  const leave = `streambus cluster leave ${id}`
  if (partitionsOf(id).some(({ otherIsrCount }) => otherIsrCount === 0))
    return 'Keep its disk: it may have the only copy of some records. If the disk is lost, `streambus cluster status` lists the options, which can lose those records.'
  return hasController ? `If it will not return, \`${leave}\` replaces its replicas from the other brokers.` : ''
}

function partitionsAtRisk(id: number, { brokers, partitionsOf }: ClusterFacts): Fact | null {
  const all = brokers.length > 1 ? partitionsOf(id) : []
  if (all.length === 0) return null
  const alone = all.filter(({ otherIsrCount }) => otherIsrCount === 0)
  const offline = alone.filter(({ isOffline }) => isOffline)
  if (offline.length > 0)
    return aboutPartitions('No other live broker has all records of the offline partitions', offline)
  if (alone.length > 0) return aboutPartitions('No other live broker has an in-sync replica of', alone)
  const short = all.filter(({ otherIsrCount, minIsr }) => otherIsrCount < minIsr)
  if (short.length > 0) return aboutPartitions('Writes with acks=all cannot succeed without it in', short)
  return { evidence: [`Other brokers have enough in-sync replicas of its ${countedPartitions(all)}.`] }
}

function lastError(id: number, { facts }: ClusterFacts): Fact | null {
  const { name, ageMs = Infinity } = facts.get(id)?.lastError ?? {}
  if (ageMs > FAILURE_WINDOW_MS) return null
  return { evidence: [`The last error in the log of broker ${id} was ${name}, ${formatDuration(ageMs)} ago.`] }
}

/** The broker's recent failures and its uptime. A short uptime points to a crash, a long one to a network partition. */
function restarts(id: number, cluster: ClusterFacts): Fact | null {
  const { failureAgesMs = [], state } = cluster.brokers.find(each => each.id === id) ?? {}
  // The finding already says that the broker is down, so a single failure adds nothing.
  if (state === 'failed' && failureAgesMs.length === 1 && !cluster.facts.has(id)) return null
  const { uptimeMs = Infinity } = cluster.facts.get(id) ?? {}
  const usualMs = peerMedian(id, cluster, each => each.uptimeMs) ?? 0
  const isYoung = uptimeMs < FAILURE_WINDOW_MS && UNUSUAL_FACTOR * uptimeMs < usualMs
  const failures = failureAgesMs.length
  const agoMs = Math.min(...failureAgesMs)
  const repeats = failures > 1 ? `, and ${failures} times within ${formatDuration(FAILURE_WINDOW_MS)}` : ''
  const sentences = [
    ...(failures > 0 ? [`It failed ${formatDuration(agoMs)} ago${repeats}.`] : []),
    ...(isYoung || (failures > 0 && uptimeMs < Infinity)
      ? [`Its process started ${formatDuration(uptimeMs)} ago.`]
      : [])
  ]
  return sentences.length === 0 ? null : { evidence: [sentences.join(' ')] }
}

const count = (value: number): string => formatCount(Math.round(value))
const byteRate = (value: number): string => `${formatBytes(value)}/s`

/**
 * Each vital with its name and format. A difference counts only if the higher value reaches `floor`: an fsync time of
 * 4 ms is four times 1 ms, but harmless.
 */
const VITALS: readonly (readonly [keyof Vitals, name: string, format: (value: number) => string, floor: number])[] = [
  ['fsyncMs', 'fsync time', formatDuration, 20],
  ['loopDelayMs', 'event loop delay', formatDuration, 20],
  ['requestsPerSecond', 'requests per second', count, 100],
  ['bytesInPerSecond', 'received', byteRate, 1e6],
  ['bytesOutPerSecond', 'sent', byteRate, 1e6],
  ['connections', 'connections', count, 50]
]

function differences(id: number, cluster: ClusterFacts): Fact | null {
  const { vitals, past } = cluster.facts.get(id) ?? {}
  const texts = VITALS.flatMap(([key, name, format, floor]) => {
    const now = vitals?.[key] ?? null
    if (now === null) return []
    const compared = (other: number | null, where: string): string[] =>
      other !== null && Math.max(now, other) >= Math.max(floor, UNUSUAL_FACTOR * Math.min(now, other))
        ? [`${where}: ${format(other)}`]
        : []
    const others = [
      ...compared(past?.vitals[key] ?? null, `${formatDuration(past?.ageMs ?? 0)} ago`),
      ...compared(
        peerMedian(id, cluster, each => each.vitals[key]),
        'other brokers'
      )
    ]
    return others.length === 0 ? [] : `${name} ${format(now)} (${others.join('; ')})`
  })
  return texts.length === 0 ? null : { evidence: [`Unusual for it: ${texts.slice(0, EXAMPLES_MAX).join(', ')}.`] }
}

function peerMedian(
  id: number,
  { facts }: ClusterFacts,
  valueOf: (facts: BrokerFacts) => number | null
): number | null {
  const values = [...facts].flatMap(([other, each]) => (other === id ? [] : (valueOf(each) ?? [])))
  return values.sort((a, b) => a - b)[(values.length - 1) >> 1] ?? null
}

function storedTopics(id: number, { facts }: ClusterFacts): Fact | null {
  const { topics = [], past } = facts.get(id) ?? {}
  if (topics.length === 0) return null
  const texts = topics.map(each => {
    const grownBytes = each.grownBytes ?? 0
    const growth = grownBytes > 0 ? `, +${formatBytes(grownBytes)} in ${formatDuration(past?.ageMs ?? 0)}` : ''
    return `${each.topic} (${formatBytes(each.bytes)}${growth}, ${retentionOf(each)})`
  })
  return { evidence: [`The topics that fill it: ${texts.join(', ')}.`], topics: topics.map(({ topic }) => topic) }
}

function retentionOf({ retentionMs, retentionBytes, isCompacted }: StoredTopic): string {
  const limits = [
    ...(retentionMs < 0 ? [] : [formatDuration(retentionMs)]),
    ...(retentionBytes < 0 ? [] : [`${formatBytes(retentionBytes)} per partition`])
  ]
  return limits.length > 0 ? `retention ${limits.join(' or ')}` : isCompacted ? 'compacted' : 'unlimited retention'
}

/** The main producers of the broker's largest topics. A follower sees no producers, so this uses all brokers' facts. */
function producers(id: number, { facts }: ClusterFacts): Fact | null {
  const all = [...facts.values()].flatMap(({ contributors }) => contributors?.producers ?? [])
  all.sort((a, b) => b.amount - a.amount)
  const main = (facts.get(id)?.topics ?? []).flatMap(({ topic }) => all.find(each => each.topic === topic) ?? [])
  if (main.length === 0) return null
  const texts = main.map(each => `${nameOf(each)} on host ${each.client.host} writes to ${each.topic}`)
  return { evidence: [`Their main producers: ${texts.join('; ')}.`], clients: main.map(({ client }) => client) }
}

function load(id: number, { facts }: ClusterFacts): Fact | null {
  const { requests = [], bytes = [] } = facts.get(id)?.contributors ?? {}
  return ranking([
    ['The clients with the most requests per second', requests, count],
    ['The clients with the most bytes', bytes, byteRate]
  ])
}

function connections(id: number, { facts }: ClusterFacts): Fact | null {
  const { connections: clients = [], hosts = [] } = facts.get(id)?.contributors ?? {}
  return ranking([
    ['The clients with the most connections', clients, count],
    ['The hosts', hosts, count]
  ])
}

type Ranking = readonly [heading: string, list: readonly Contributor[], format: (amount: number) => string]

/** One sentence for each ranking, without the minor contributors. */
function ranking(rankings: readonly Ranking[]): Fact | null {
  const shown = rankings.flatMap(([heading, all, format]) => {
    const list = all.filter(({ amount }) => amount >= 1 && MINOR_CONTRIBUTOR_FACTOR * amount >= (all[0]?.amount ?? 0))
    const text = `${heading}: ${list.map(each => `${nameOf(each)} (${format(each.amount)})`).join(', ')}.`
    return list.length === 0 ? [] : { text, clients: list.map(({ client }) => client) }
  })
  if (shown.length === 0) return null
  return { evidence: [shown.map(({ text }) => text).join(' ')], clients: shown.flatMap(({ clients }) => clients) }
}

function nameOf({ name }: Contributor): string {
  return name === '' ? 'no client id' : name
}
