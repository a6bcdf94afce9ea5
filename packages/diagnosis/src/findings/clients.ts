// Turns the symptoms that the brokers count for their clients into findings. Only a sustained symptom is a finding.
import { formatCount, shellArguments } from '@streambus/base/format'
import type { Cause } from './causes.ts'
import { errorOf, withClientFacts } from './client-description.ts'
import {
  CLIENT_INTERVAL_MS,
  type ClientSymptom,
  type ClientsFacts,
  FAILURE_KINDS,
  type IntervalCounts,
  type SlowRequests,
  type SymptomKind,
  type TopicWrites
} from './client-facts.ts'
import { BROKER_FAULTS, explainError } from './errors.ts'
import { EXAMPLES_MAX, type Finding, finding, type Observation, type Subject } from './finding.ts'
import {
  INTERVAL_SECONDS,
  isRecent,
  lastedMsOf,
  recurring,
  repeated,
  SUSTAINED_INTERVALS,
  steady,
  sum,
  sumByInterval
} from './interval-counts.ts'
import { reachabilityFindings } from './reachability.ts'
import { slowBrokerFindings, slownessOf, slownessRemedy } from './slow-requests.ts'

const FINDINGS_PER_CAUSE_MAX = 10
/** A leak needs this many idle connections, and this share of the client's open ones: 120 of 200, but not of 300. */
const LEAKED_CONNECTIONS_MIN = 100
const LEAKED_SHARE_MIN = 0.6
/** Discarded producer ids per interval that count as churn: almost one per second. */
const DISCARDED_IDS_MIN = 4
/** Short connections per interval that count as churn if they produce or fetch. Each broker adds one more. */
const SHORT_DATA_CONNECTIONS_MIN = 3
/** The same for other connections. It is higher, because monitoring tools connect often for a single request. */
const SHORT_CONNECTIONS_MIN = 25
/** A client is throttled if its connections together wait for a fifth of each interval. */
const THROTTLED_MS_MIN = CLIENT_INTERVAL_MS / 5
/** A key with fewer records loads no partition, whatever its share is. */
const HOT_RECORDS_PER_SECOND_MIN = 100
/**
 * A hot key has `factor` times a partition's even share of its topic, so 50 % with four partitions. The limits suit
 * very many partitions (30 % with 100) and very few (80 % with two).
 */
const HOT_KEY_SHARE = { factor: 2, min: 0.3, max: 0.8 }
const REFUSALS: readonly string[] = ['wrong-protocol', 'authentication-failing'] satisfies SymptomKind[]

/** A symptom with the sum of all brokers' counts. */
interface Symptom extends ClientSymptom {
  readonly parts: readonly ClientSymptom[]
}

interface Rule {
  readonly kind: SymptomKind
  readonly cause: Cause
  readonly isHint?: boolean
  /** Returns the number of intervals that the mistake has lasted, or 0. `open` counts the client's open connections. */
  readonly duration: (symptom: Symptom, open: IntervalCounts) => number
  /** Completes a sentence that begins with the client. */
  readonly title: string
  /** Completes a sentence that begins with "In the last 35 s,". `total` is the sum of the counts in that time. */
  readonly evidence: (total: number, symptom: Symptom) => string
  readonly next: (symptom: Symptom) => string
}

const UNDELETE = 'If it was deleted by mistake, try `streambus topic undelete` first.'
const REUSE_CLIENT = 'Create the Kafka client once when the application starts, and reuse it for all records.'

const FAILED_REQUESTS: Omit<Rule, 'kind' | 'cause' | 'title'> = {
  duration: failing,
  evidence(total, { api, topic, detail, parts }) {
    const latest = `the latest${api === undefined ? '' : ` (${api})`}${topic === null ? '' : ` for topic ${topic}`}`
    return `${formatCount(total)} requests to ${brokersOf(parts)} failed, ${latest} with ${detail}`
  },
  next: ({ detail }) => explainError(errorOf(detail)).next
}

const CONNECTION_CHURN = {
  cause: 'connection-churn',
  title: 'keeps opening new connections',
  evidence: (total: number) => `it closed ${formatCount(total)} connections within seconds of opening them`,
  next: () => REUSE_CLIENT,
  isHint: true
} as const

/** A client gets one finding for all of these rules, because they have the same remedy. */
const REUSE_RULES: readonly Rule[] = [
  {
    kind: 'discarded-producer-ids',
    cause: 'producer-id-churn',
    isHint: true,
    duration: ({ counts }, open) =>
      isFleetStart(counts, open) ? 0 : steady(counts.map(count => count >= DISCARDED_IDS_MIN)),
    title: 'keeps creating new producers',
    evidence: total => `it discarded ${formatCount(total)} producer ids, whose state the brokers keep until it expires`,
    next: () => REUSE_CLIENT
  },
  {
    ...CONNECTION_CHURN,
    kind: 'short-data-connections',
    // One run of a job may connect to every broker, so the threshold grows with their number: 4 connections per
    // interval on one broker, and 8 on five.
    duration: ({ counts, parts }) => steady(counts.map(count => count >= SHORT_DATA_CONNECTIONS_MIN + parts.length))
  },
  {
    ...CONNECTION_CHURN,
    kind: 'short-connections',
    evidence: total => `${CONNECTION_CHURN.evidence(total)}, without producing or fetching on them`,
    duration: ({ counts }, open) =>
      isFleetStart(counts, open) ? 0 : steady(counts.map(count => count >= SHORT_CONNECTIONS_MIN))
  },
  {
    ...CONNECTION_CHURN,
    kind: 'reconnects',
    // A client that keeps restarting does not get its work done.
    isHint: false,
    duration: failing,
    evidence: total => `${CONNECTION_CHURN.evidence(total)}, although it used to keep them open`,
    next: () => 'Check whether the client keeps restarting, and its connections.max.idle.ms.'
  },
  {
    kind: 'idle-connections',
    cause: 'connection-leak',
    isHint: true,
    duration({ counts }, open) {
      const [idleCount = 0] = counts
      if (idleCount < LEAKED_CONNECTIONS_MIN || idleCount < LEAKED_SHARE_MIN * (open[0] ?? 0)) return 0
      // A connection counts as idle one interval after its last request, so the leak is one interval older.
      const growth = counts.slice(0, -1).map((count, age) => count > (counts[age + 1] ?? 0))
      return steady(growth, SUSTAINED_INTERVALS - 1)
    },
    title: 'leaks connections',
    evidence: (_, { counts }) => `its idle connections from one host grew steadily, to ${formatCount(counts[0] ?? 0)}`,
    next: () => `${REUSE_CLIENT} Close clients that are no longer used. max.connections.per.ip limits one host.`
  }
]

const named = <Name extends SymptomKind & Cause>(name: Name) => ({ kind: name, cause: name })

const RULES: readonly Rule[] = [
  {
    ...named('authentication-failing'),
    duration: failing,
    title: 'cannot authenticate',
    evidence: (total, { detail }) => `${formatCount(total)} attempts failed: ${detail}`,
    next: authenticationRemedy
  },
  {
    ...named('wrong-protocol'),
    duration: failing,
    title: "does not use the listener's protocol",
    evidence: (total, { detail }) => `${formatCount(total)} connections failed: ${detail}`,
    next: () => "Check the client's port, security.protocol, CA and version. HTTP requests belong on the admin port."
  },
  { ...FAILED_REQUESTS, ...named('authorization-denied'), title: 'is denied by the ACLs' },
  { ...FAILED_REQUESTS, ...named('records-rejected'), title: 'keeps sending records that are rejected' },
  { ...FAILED_REQUESTS, ...named('producer-fenced'), title: 'is fenced repeatedly' },
  {
    ...FAILED_REQUESTS,
    ...named('unknown-topic'),
    title: 'uses a topic or partition that does not exist',
    next: ({ topic }) =>
      `Correct the client's configuration, or create the topic${topic === null ? '' : `: \`streambus topic create ${shellArguments([topic])}\``}. ${UNDELETE}`
  },
  { ...FAILED_REQUESTS, ...named('requests-rejected'), title: 'keeps sending requests that are rejected' },
  { ...FAILED_REQUESTS, ...named('requests-failing'), title: 'has requests that keep failing' },
  {
    ...named('requests-slow'),
    duration: ({ counts }) => repeated(counts),
    title: 'has slow requests',
    evidence: (total, { api, slow, parts }) =>
      `${formatCount(total)} ${api} requests to ${brokersOf(parts)} were slow. The latest ${slownessOf(slow as SlowRequests)}`,
    next: ({ slow }) => slownessRemedy(slow as SlowRequests)
  },
  {
    kind: 'throttle-ms',
    cause: 'client-throttled',
    duration: ({ counts }) => steady(counts.map(ms => ms >= THROTTLED_MS_MIN)),
    title: 'is throttled by a quota',
    evidence: total => `its connections were throttled for ${formatCount(Math.round(total / 1000))} s in total`,
    next: () => "Reduce the client's traffic, or raise its quota with `streambus quota set`."
  },
  ...REUSE_RULES
]

export function clientFindings(facts: ClientsFacts): Observation[] {
  const symptoms = Array.from(Map.groupBy(unexplained(facts.symptoms), ({ key }) => key).values(), mergeSymptoms)
  const byKind = Map.groupBy(
    symptoms.sort((a, b) => sum(b.counts) - sum(a.counts)),
    ({ kind }) => kind
  )
  const openByClient = Map.groupBy(byKind.get('open-connections') ?? [], clientKey)
  const bySubject = Map.groupBy(symptoms, keyOfSubject)
  const findings = new Map<string, Finding>()
  const mainSymptoms = new Map<string, Symptom>()
  for (const rule of RULES) {
    const sizeMax = findings.size + FINDINGS_PER_CAUSE_MAX
    for (const symptom of byKind.get(rule.kind) ?? []) {
      const open = sumByInterval(openByClient.get(clientKey(symptom))?.map(each => each.counts) ?? [])
      // Different clients of one transactional id, group or broker may fail in turn, so add up their counts.
      const rivals = subjectOf(symptom).kind === 'client' ? undefined : bySubject.get(keyOfSubject(symptom))
      const counts = sumByInterval((rivals ?? [symptom]).map(each => each.counts))
      const intervals = rule.duration({ ...symptom, counts }, open)
      if (intervals === 0 || findings.size === sizeMax) continue
      const added = findingOf(rule, symptom, intervals)
      const key = `${REUSE_RULES.includes(rule) ? 'reuse' : rule.kind} ${added.subject.kind} ${added.subject.name}`
      // A client with random ids can be counted twice: by the pattern of some ids, and by its host (`*`).
      const isSameMistake = ({ cause, clients }: Finding): boolean =>
        cause === added.cause && clients[0]?.host === symptom.host
      if (symptom.pattern === '*' && [...findings.values()].some(isSameMistake)) continue
      const first = findings.get(key)
      if (first === undefined) mainSymptoms.set(key, symptom)
      findings.set(key, first === undefined ? added : combine(first, added))
    }
  }
  const hotKeys = [...Map.groupBy(facts.writes, ({ topic }) => topic).values()].flatMap(hotKeyFindings)
  const { brokers = [] } = facts
  const unreached = reachabilityFindings(byKind.get('lookups') ?? [], brokers, byKind.get('short-data-connections'))
  const compared = [...slowBrokerFindings(brokers), ...unreached]
  const described = Array.from(mainSymptoms, ([key, { parts }]) => withClientFacts(findings.get(key) as Finding, parts))
  return [...described, ...hotKeys.slice(0, FINDINGS_PER_CAUSE_MAX), ...compared]
}

/** Omits the reconnects and lookups of a client with recent failures. The failures cause them, and say more. */
function unexplained(symptoms: readonly ClientSymptom[]): ClientSymptom[] {
  const failures = symptoms.filter(({ kind, counts }) => FAILURE_KINDS.test(kind) && isRecent(counts))
  const failingClients = new Set(failures.map(({ clientId }) => clientId))
  // A client that a broker rejects has reached that broker, so its lookups do not show a network problem.
  const refusals = new Set(
    failures.filter(({ kind }) => REFUSALS.includes(kind)).map(({ broker, clientId }) => `${broker} ${clientId}`)
  )
  return symptoms.filter(({ kind, clientId, detail }) =>
    kind === 'reconnects' ? !failingClients.has(clientId) : kind !== 'lookups' || !refusals.has(`${detail} ${clientId}`)
  )
}

/** The number of intervals for which requests have kept failing, or 0. */
export function failing({ counts, run }: Pick<ClientSymptom, 'counts' | 'run'>): number {
  return run === undefined ? recurring(counts) : Math.ceil(run.seconds / INTERVAL_SECONDS)
}

function brokersOf(parts: readonly ClientSymptom[]): string {
  return `${parts.length === 1 ? 'broker' : 'brokers'} ${parts.map(({ broker }) => broker).join(', ')}`
}

function mergeSymptoms(parts: readonly ClientSymptom[]): Symptom {
  const first = parts[0] as ClientSymptom
  const hasSeveralIds = parts.some(part => part.hasSeveralIds || part.clientId !== first.clientId)
  const transactionalId = parts.every(part => part.transactionalId === first.transactionalId)
    ? first.transactionalId
    : null
  const groupId = parts.every(part => part.groupId === first.groupId) ? first.groupId : undefined
  const counts = sumByInterval(parts.map(part => part.counts))
  const run = parts.find(part => part.run)?.run
  const intervals = Math.max(...parts.map(part => part.intervals ?? 0))
  return { ...first, hasSeveralIds, transactionalId, groupId, run, intervals, parts, counts }
}

function clientKey({ user, pattern }: Symptom): string {
  return `${user}\n${pattern}`
}

/** The client id, the pattern of several ids or, if neither identifies the client, its address. */
function nameOf({ clientId, pattern, hasSeveralIds, host }: Symptom): string {
  const name = hasSeveralIds ? pattern : clientId
  return name === '' || name === '*' ? (host ?? name) : name
}

function subjectOf(symptom: Symptom): Subject {
  const { transactionalId, groupId, api = '', detail, parts, broker } = symptom
  if (BROKER_FAULTS.includes(detail) && parts.length === 1) return { kind: 'broker', name: String(broker) }
  if (transactionalId !== null) return { kind: 'transaction', name: transactionalId }
  if (groupId === undefined) return { kind: 'client', name: nameOf(symptom) }
  return { kind: /Share|Job/.test(api) ? 'queue' : 'group', name: groupId }
}

function keyOfSubject(symptom: Symptom): string {
  const { kind, name } = subjectOf(symptom)
  return `${symptom.kind} ${kind} ${name}`
}

const SUBJECT_NOUNS: Partial<Record<Subject['kind'], string>> = {
  transaction: 'The producer with transactional id',
  broker: 'A client of broker',
  group: 'A client of group',
  queue: 'A client of queue'
}

function findingOf(rule: Rule, symptom: Symptom, intervals: number): Finding {
  const { clientId, user, host, topic, counts, parts, run } = symptom
  const subject = subjectOf(symptom)
  const total = run?.failures ?? sum(counts.slice(0, intervals))
  return finding({
    cause: rule.cause,
    isHint: rule.isHint === true,
    severity:
      BROKER_FAULTS.includes(symptom.detail) && /Produce|Fetch|AddJobs/.test(symptom.api ?? '')
        ? 'critical'
        : 'warning',
    subject,
    title: `${SUBJECT_NOUNS[subject.kind] ?? 'Client'} ${subject.name} ${rule.title}`,
    evidence: [`In the last ${intervals * INTERVAL_SECONDS} s, ${rule.evidence(total, symptom)}.`],
    next: rule.next(symptom),
    brokers: parts.map(({ broker }) => broker),
    // The Describe ACL on a group reveals its clients, but not their users.
    clients: [{ clientId, user: subject.kind === 'group' || subject.kind === 'queue' ? null : user, host }],
    topics: topic === null ? [] : [topic],
    lastedMs: lastedMsOf(intervals)
  })
}

/** Adds the evidence of another topic, client or rule to a finding, because a cause and a subject must be unique. */
function combine(first: Finding, added: Finding): Finding {
  if (first.evidence.length >= EXAMPLES_MAX) return first
  const newClients = added.clients.filter(({ user, clientId }) =>
    first.clients.every(known => known.user !== user || known.clientId !== clientId)
  )
  return {
    ...first,
    evidence: [...new Set([...first.evidence, ...added.evidence])],
    clients: [...first.clients, ...newClients],
    topics: [...new Set([...first.topics, ...added.topics])]
  }
}

function authenticationRemedy({ detail }: Symptom): string {
  if (detail.includes("broker's certificate"))
    return "Renew the broker's certificate if it has expired or lacks the host name. Otherwise give the client its CA."
  const remedy = detail.includes('certificate')
    ? "Give the client a valid certificate from a CA in the listener's truststore."
    : "Correct the client's credentials or sasl.mechanism."
  return `${remedy} If you do not know the client, block its address.`
}

/** At most one finding for the writes of all brokers to one topic. */
function hotKeyFindings(writes: readonly TopicWrites[]): Finding[] {
  const totals = sumByInterval(writes.map(({ records }) => records))
  for (const { topic, broker, frequentKey } of writes) {
    if (frequentKey === null) continue
    const { partition, offset, partitionCount, producer, records } = frequentKey
    const shareMin = Math.min(HOT_KEY_SHARE.max, Math.max(HOT_KEY_SHARE.min, HOT_KEY_SHARE.factor / partitionCount))
    const countMin = HOT_RECORDS_PER_SECOND_MIN * INTERVAL_SECONDS
    const intervals = steady(records.map((count, age) => count >= Math.max(countMin, shareMin * (totals[age] ?? 0))))
    if (intervals === 0) continue
    const keyCount = sum(records.slice(0, intervals))
    const seconds = intervals * INTERVAL_SECONDS
    const percent = Math.round((100 * keyCount) / sum(totals.slice(0, intervals)))
    return [
      finding({
        cause: 'hot-key',
        isHint: true,
        subject: { kind: 'topic', name: topic },
        title: `One key has about ${percent} % of the new records in topic ${topic}`,
        evidence: [
          `In the last ${seconds} s, about ${formatCount(Math.round(keyCount / seconds))} records per second had the same key.`,
          `They all go to partition ${partition}, one of ${partitionCount}. The record at offset ${offset} has this key.`
        ],
        next: 'Choose a key with more distinct values, or no key if order does not matter. More partitions do not help.',
        brokers: [broker],
        clients: [producer],
        topics: [topic],
        record: { topic, partition, offset },
        lastedMs: lastedMsOf(intervals)
      })
    ]
  }
  return []
}

/**
 * Whether many clients are just starting. Each closes its bootstrap connection, but unlike a client that churns, it
 * keeps another open. So 200 closed connections are a start if the number of open ones has grown by more than 50.
 */
function isFleetStart(counts: IntervalCounts, open: IntervalCounts): boolean {
  return (open[0] ?? 0) - (open.at(-1) ?? 0) > sum(counts) / 4
}
