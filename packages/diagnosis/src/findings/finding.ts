// A finding names one problem of the cluster or its clients. The diagnosis lists the findings under their causes.
import { type Cause, traitsOf } from './causes.ts'

const ENDED_SUFFIX = ' (no longer observed)'
/** The evidence lists this many examples of one kind, which leaves room for the facts in a notification. */
export const EXAMPLES_MAX = 3
/** An event counts as repeating from this many occurrences in a row. Fewer may be a coincidence. */
export const REPEATS_MIN = 3
/** A value is unusual if it differs by this factor from its own past or from its peers, as 80 ms do from 20 ms. */
export const UNUSUAL_FACTOR = 4

/** What a finding is about. */
export interface Subject {
  readonly kind: 'cluster' | 'broker' | 'topic' | 'group' | 'queue' | 'transaction' | 'client'
  /** The broker id, topic name, group id, transactional id or client id. Empty for the cluster. */
  readonly name: string
}

export interface ClientIdentity {
  readonly clientId: string
  /** Null if unknown. */
  readonly user: string | null
  readonly host: string | null
}

export interface Finding {
  readonly cause: Cause
  /** Critical if records are unavailable, rejected by a fault of the cluster, or about to be lost. */
  readonly severity: 'critical' | 'warning'
  readonly subject: Subject
  /** Names no topic other than the subject, so that the ACLs need not hide it. */
  readonly title: string
  /** What the brokers observed, in whole sentences. */
  readonly evidence: readonly string[]
  /** The recommended next step. A topic that it names must be in `topics`. */
  readonly next: string
  /** The brokers, clients and topics concerned. They link a consequence to its cause, and ACLs apply to the topics. */
  readonly brokers: readonly number[]
  readonly clients: readonly ClientIdentity[]
  readonly topics: readonly string[]
  /** Marks a hint: a mistake that is harmless by itself. It appears in an incident only as a cause or a consequence. */
  readonly isHint?: boolean | undefined
  /** The record that a consumer cannot get past, if any. */
  readonly record: { readonly topic: string; readonly partition: number; readonly offset: number } | null
  /** A group or a transactional id, other than the subject, that the evidence and the next step name. ACLs apply. */
  readonly resource?: Subject | undefined
  /** The finding without a broker's facts or a job's error, for a caller whom the ACLs deny those. */
  readonly withoutFacts?: Pick<Finding, 'evidence' | 'next' | 'clients' | 'topics'> | undefined
}

/**
 * A period of harm to one subject. The incident has the fields of its root cause, the finding that is furthest
 * upstream, and that can change while the incident lasts. Its severity is the highest of all its findings.
 */
export interface Incident extends Finding {
  /** When the problem began, as far as the evidence reaches back, in epoch milliseconds. */
  readonly sinceMs: number
  readonly consequences: readonly Finding[]
}

export interface Diagnosis {
  readonly computedMs: number
  /** The id of the broker that computed the diagnosis. */
  readonly computedBy: number
  /** The brokers whose state is missing. Unless this is empty, there may be more incidents. */
  readonly missingBrokers: readonly number[]
  /** The brokers that do not count their clients' symptoms. Brokers of earlier releases omit this. */
  readonly unmeasuredBrokers?: readonly number[] | undefined
  /** The most urgent first. */
  readonly incidents: readonly Incident[]
  /** The mistakes that have done no harm so far. Brokers of earlier releases omit this. */
  readonly hints?: readonly Finding[] | undefined
  /** The number of findings that were left out, because too many have the same cause. */
  readonly omitted: number
}

/** A finding as a rule returns it. It is reported only after it has lasted for a hold time. */
export interface Observation extends Finding {
  /** Overrides the hold time of the cause. */
  readonly holdMs?: number
  /** How long the problem has lasted at least, if the rule needs a time window to observe it. */
  readonly lastedMs?: number
  /** The condition is harmless by itself, and is reported only when it explains another finding. */
  readonly needsConsequence?: boolean
  /** The resource that it impaired is back, so it explains only what has happened to records, such as their loss. */
  readonly isOver?: boolean
}

/** A controller of an earlier release omits the list. It does not count symptoms, so it is unmeasured itself. */
export function unmeasuredBrokersOf({
  unmeasuredBrokers,
  computedBy
}: Pick<Diagnosis, 'unmeasuredBrokers' | 'computedBy'>): readonly number[] {
  return unmeasuredBrokers ?? [computedBy]
}

export const CLUSTER: Subject = { kind: 'cluster', name: '' }

/** The subject and the brokers of a finding about one broker. */
export function aboutBroker(id: number): Pick<Finding, 'subject' | 'brokers'> {
  return { subject: { kind: 'broker', name: String(id) }, brokers: [id] }
}

/** A finding's identity, which stays the same while its text changes. */
export function identityOf({ cause, subject }: Finding): string {
  return `${cause} ${subject.kind} ${subject.name}`
}

/** An incident's identity, which stays the same while its cause changes. */
export function incidentKeyOf({ cause, subject: { kind, name } }: Pick<Finding, 'cause' | 'subject'>): string {
  const { standsAlone, scope = cause } = traitsOf(cause)
  // The cluster can have unrelated problems at once, and each scope or cause is an incident of its own.
  const aspect = kind === 'cluster' ? scope : ''
  return `${standsAlone === true ? cause : aspect} ${kind} ${name}`
}

/** Whether a finding is about the cluster or a broker. */
export function isInfrastructure({ subject }: Finding): boolean {
  return subject.kind === 'cluster' || subject.kind === 'broker'
}

/** Whether a finding is about a *reader*: a consumer group or a queue. */
export function isReader({ subject }: Finding): boolean {
  return subject.kind === 'group' || subject.kind === 'queue'
}

/** Whether a reported finding is no longer observed, and is about to close. */
export function hasEnded({ title }: Finding): boolean {
  return title.endsWith(ENDED_SUFFIX)
}

export function endedFinding<Reported extends Finding>(reported: Reported): Reported {
  return hasEnded(reported) ? reported : { ...reported, title: reported.title + ENDED_SUFFIX }
}

type Optional = 'severity' | 'brokers' | 'clients' | 'topics' | 'record'

export function finding(fields: Omit<Observation, Optional> & Partial<Pick<Finding, Optional>>): Observation {
  return { severity: 'warning', brokers: [], clients: [], topics: [], record: null, ...fields }
}
