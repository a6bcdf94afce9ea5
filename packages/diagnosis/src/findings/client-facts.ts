// What the brokers know about their clients. A client is all connections with the same client id and user.
import type { ClientIdentity } from './finding.ts'

/** Brokers count in intervals of this length. */
export const CLIENT_INTERVAL_MS = 5_000

/** One value for each completed interval of the last minute or two, the newest first. Missing values are 0. */
export type IntervalCounts = readonly number[]

/** Averages over the last 15 s. Bytes are those of record batches, compressed if the producer compressed them. */
export interface TrafficRates {
  readonly producedRecordsPerSecond: number
  readonly producedBytesPerSecond: number
  readonly fetchedBytesPerSecond: number
}

export interface ClientTopic extends TrafficRates {
  readonly topic: string
  readonly isProducer: boolean
  readonly isConsumer: boolean
}

/** The client id and user `__other__` stand for all clients beyond a broker's limits. */
export interface ClientUsage extends TrafficRates {
  readonly clientId: string
  /** The principal without `User:`, such as `alice` or `ANONYMOUS`. */
  readonly user: string
  /** Some of the client's addresses. */
  readonly hosts: readonly string[]
  /** Names with versions, such as `librdkafka 2.6.0`. Empty if the client does not report its software (KIP-511). */
  readonly software: readonly string[]
  readonly brokers: readonly number[]
  readonly connections: number
  readonly newConnectionsPerSecond: number
  readonly requestsPerSecond: number
  /** Responses with an error code. */
  readonly errorsPerSecond: number
  /** The name of an error of the last 15 s, if there was one. */
  readonly recentError: string | null
  /** The throttle time of all connections: 1000 equals one connection that is always throttled. */
  readonly throttleMsPerSecond: number
  readonly topics: readonly ClientTopic[]
  /** The consumer groups and share groups for which the client sends heartbeats or commits. */
  readonly groups: readonly string[]
}

export type SymptomKind =
  /** Connections that the client closed within seconds, after it had produced or fetched. */
  | 'short-data-connections'
  /** Connections that the client closed within seconds, after other requests only. */
  | 'short-connections'
  /** Short connections of a client that used to keep a connection open, and no longer does. */
  | 'reconnects'
  /** The connections at the end of each interval, and those among them without a request in that interval. */
  | 'open-connections'
  | 'idle-connections'
  /** Ids of idempotent producers that were replaced, or whose connection was closed within seconds. */
  | 'discarded-producer-ids'
  | 'throttle-ms'
  | 'records-rejected'
  | 'producer-fenced'
  | 'authentication-failing'
  | 'authorization-denied'
  | 'unknown-topic'
  | 'wrong-protocol'
  /** Any other error, if it is the client's fault or the cluster's. */
  | 'requests-rejected'
  | 'requests-failing'
  | 'requests-slow'
  /** Responses that referred the client to a leader or a coordinator. `detail` is that broker's id. */
  | 'lookups'

/** Matches the kinds that count failed requests or connections. */
export const FAILURE_KINDS = /rejected|failing|fenced|denied|unknown-topic|wrong-protocol/

export type RequestStage = 'throttle' | 'queue' | 'local' | 'commit'

/** A client's slow requests of one API, in the latest interval that had any. */
export interface SlowRequests {
  readonly meanMs: number
  /** The mean of its earlier requests; null if all of them were slow. */
  readonly usualMs: number | null
  /** The stage that took longest, and its share of the time. */
  readonly stage: RequestStage
  readonly stageShare: number
}

/** The setting that a client's request has run into. */
export interface ClientLimit {
  readonly setting: string
  readonly value: string
  /** Where it is set, such as `the topic`, `the broker` or, for a quota, `user alice`. */
  readonly owner: string
  /** What the client did, as a clause, such as `The batch has 2,000 bytes`. */
  readonly actual: string
}

/** A count of events from which a client suffers if they continue. The client is that of the latest event. */
export interface ClientSymptom extends ClientIdentity {
  /** Equal for the same symptom on all brokers. */
  readonly key: string
  /** A SymptomKind, or a kind that a newer release has added. */
  readonly kind: string
  /** The client id with `*` for its generated parts, such as `producer-*`. Ids with one pattern count together. */
  readonly pattern: string
  readonly hasSeveralIds: boolean
  readonly topic: string | null
  /** The transactional id of a fenced producer, if all events had the same one. */
  readonly transactionalId: string | null
  /** The group for which the requests failed, if all events had the same one. */
  readonly groupId?: string | undefined
  /** The API of the latest event. */
  readonly api?: string | undefined
  /** The failures without a success in between. Set for a request that is sent too rarely to show in `counts`. */
  readonly run?: { readonly failures: number; readonly seconds: number } | undefined
  /** For `lookups`: the hash of the client's ClientContact. */
  readonly clientHash?: number | undefined
  /** The number of intervals since the first event, which may be older than `counts`. */
  readonly intervals?: number | undefined
  readonly slow?: SlowRequests | undefined
  /** For the latest event: the limit that was hit or, failing that, the broker's error message. */
  readonly limit?: ClientLimit | undefined
  readonly message?: string | undefined
  /** The permission that the ACLs denied. `name` is that of a topic, a group or a transactional id. */
  readonly denial?: { readonly operation: string; readonly type: string; readonly name: string } | undefined
  /** The failed requests since the first event. `name` has the API and the error. */
  readonly errors?: readonly { readonly name: string; readonly count: number }[] | undefined
  /** The number of intervals since the client last succeeded with this API. Null if it has not; absent if unknown. */
  readonly successIntervals?: number | null | undefined
  /** The error name or the reason of the latest event. It contains no record data and no resource name. */
  readonly detail: string
  readonly broker: number
  readonly counts: IntervalCounts
}

/** The most frequent key of a busy partition. Keys are user data, so this has the offset of a record with that key. */
export interface FrequentKey {
  readonly partition: number
  readonly offset: number
  readonly partitionCount: number
  readonly producer: ClientIdentity
  /** The estimated number of records with this key. */
  readonly records: IntervalCounts
}

/** The records that one broker has appended to a topic. */
export interface TopicWrites {
  readonly topic: string
  readonly broker: number
  readonly records: IntervalCounts
  readonly frequentKey: FrequentKey | null
}

/** How often a leader found a slow write waiting because of one broker. */
export interface CommitWait {
  readonly broker: number
  /** `disk`: the leader's own fsync was late. `links`: all its followers were late, which points to the leader. */
  readonly role: 'follower' | 'disk' | 'links'
  readonly samples: number
}

/** What one broker knows of a client. A hash stands for the client id and user, to keep the list small. */
export interface ClientContact {
  readonly hash: number
  /** The intervals since the client last used this broker as a leader or coordinator. Null if it never has. */
  readonly unservedIntervals: number | null
  /** The number of intervals in which it was connected to this broker. */
  readonly activeIntervals: number
  readonly connections: number
  readonly role: 'producer' | 'consumer' | null
}

/** What one broker contributes to the comparison with its peers. */
export interface BrokerReach {
  readonly id: number
  /** Null if there are too many clients to tell. */
  readonly contacts: readonly ClientContact[] | null
  /** Why the broker could not connect to its own advertised address, as a sentence. Null once a client has used it. */
  readonly advertisedProblem: string | null
  /** The slow writes that it has sampled as a leader in the last 30 s, and the brokers for which they waited. */
  readonly commitSamples: number
  readonly commitWaits: readonly CommitWait[]
}

export interface ClientsFacts {
  /** Sorted by produced and fetched bytes, then by requests, the busiest first. */
  readonly clients: readonly ClientUsage[]
  readonly symptoms: readonly ClientSymptom[]
  /** Empty unless every live broker has reported, because a key's share of its topic is unknown otherwise. */
  readonly writes: readonly TopicWrites[]
  /** Lacks the brokers of earlier releases. */
  readonly brokers?: readonly BrokerReach[]
  /** The brokers of earlier releases, which count only some symptoms. */
  readonly outdatedBrokers?: readonly number[]
  /** The brokers on which client accounting is disabled. */
  readonly unmeasuredBrokers: readonly number[]
  /** The lists are empty because the caller may not describe the cluster. */
  readonly isHidden: boolean
}
