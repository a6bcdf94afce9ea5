// Defines a scenario: an incident or a healthy workload, with its topics, clients and expected finding.
import type { ConsumerConfig, KafkaConfig, ProducerConfig, ProducerRecord } from 'kafkajs'

type Settings = Readonly<Record<string, string | number | boolean>>

export interface TopicSpec {
  /** Default: 2. */
  readonly partitions?: number
  /** Default: 1, 2 or 3, derived from the topic's name. */
  readonly replicationFactor?: number
  /** The broker ids of each partition, instead of the two fields above. */
  readonly replicas?: readonly number[][]
  readonly config?: Settings
  /** The records that exist before the clients start, and the age of their timestamps. */
  readonly backlog?: { readonly records: number; readonly ageSeconds?: number }
}

/** Seconds since the start of the scenario, or the first occurrence of an event such as `reader.committed`. */
export type Moment = number | string

interface CommonSpec {
  /** Default: `['events']`. */
  readonly topics?: readonly string[]
  readonly startAt?: Moment
  /** When the client closes gracefully. */
  readonly stopAt?: Moment
  /** Authenticates on the SASL listener. Other clients are the super user ANONYMOUS. */
  readonly login?: Login
  /** A fatal error ends the client, which starts again after 5 s, as under a supervisor. */
  readonly isSupervised?: boolean
  /** Reports the event `latency`, whose count is the milliseconds until a record was acknowledged or consumed. */
  readonly reportsLatency?: boolean
  /** Lowers the priority of a client that has its own process by this much. */
  readonly niceness?: number
}

export interface Login {
  readonly user: string
  readonly password: string
  /** Default: SCRAM-SHA-256. */
  readonly mechanism?: string
}

/** The options of the `Kafka` object. */
export type KafkajsClient = Pick<KafkaConfig, 'ssl' | 'requestTimeout' | 'authenticationTimeout'>

interface ProducerSpec extends CommonSpec {
  /** The time between two sends. Default: 1. */
  readonly everySeconds?: number
  /** The records per send and topic. Default: 10. */
  readonly records?: number
  /** The size of each value. Default: 20. */
  readonly bytes?: number
  /** The key of every record, or null for none. Default: a new key for each record. */
  readonly key?: string | null
  /** Makes each send a transaction, which commits after `openSeconds` (default: 0). */
  readonly transaction?: { readonly id: string; readonly openSeconds?: number }
}

interface ConsumerSpec extends CommonSpec {
  /** Default: `group`. A group without offsets starts at the earliest record. */
  readonly group?: string
}

export interface KafkajsProducer extends ProducerSpec {
  readonly type: 'kafkajs-producer'
  readonly client?: KafkajsClient
  readonly config?: ProducerConfig
  readonly send?: Pick<ProducerRecord, 'acks' | 'timeout' | 'compression'>
  /** Creates a producer for each send, and then closes it or leaves it connected. */
  readonly perSend?: 'close' | 'leak'
}

export interface KafkajsConsumer extends ConsumerSpec {
  readonly type: 'kafkajs-consumer'
  readonly client?: KafkajsClient
  readonly config?: Partial<ConsumerConfig>
  readonly autoCommit?: boolean
  /** The handler throws for every record from this offset on. */
  readonly failFromOffset?: number
}

export interface PlatformaticConsumer extends ConsumerSpec {
  readonly type: 'platformatic-consumer'
  /** The options of the `Consumer`, and those of its `consume()`. */
  readonly config?: Readonly<Record<string, unknown>>
  readonly consume?: Readonly<Record<string, unknown>>
}

interface LibrdkafkaProducer extends ProducerSpec {
  readonly type: 'librdkafka-producer'
  readonly config?: Settings
}

interface LibrdkafkaConsumer extends ConsumerSpec {
  readonly type: 'librdkafka-consumer'
  readonly config?: Settings
  /** Calls `assign()` with all partitions, from their first records, instead of joining the group. */
  readonly assign?: boolean
  /** The processing time of each record. */
  readonly recordMs?: number
  /** Pauses these partitions (default: all), and keeps polling. */
  readonly pause?: { readonly at: Moment; readonly partitions?: readonly number[] }
  /** Fails on this offset of partition 0, and seeks back to it each time. */
  readonly retryOffset?: number
  /** The application chooses the offset to commit: that of the last processed record, or the next one. */
  readonly commitOffset?: 'last' | 'next'
  /** At `stopAt`, the process exits at once, and sends no LeaveGroup request. */
  readonly exitsWithoutClosing?: boolean
}

interface KafkaPythonConsumer extends ConsumerSpec {
  readonly type: 'kafka-python-consumer'
  readonly config?: Settings
}

export type ClientSpec =
  | KafkajsProducer
  | KafkajsConsumer
  | PlatformaticConsumer
  | LibrdkafkaProducer
  | LibrdkafkaConsumer
  | KafkaPythonConsumer

export interface Expectation {
  /** The event whose first occurrence is the start of the symptom, such as `reader.crashed`. */
  readonly symptom: string
  /** How long the symptom cannot be told from a healthy workload. The deadline starts that much later. Default: 0. */
  readonly establishedAfterSeconds?: number
  /**
   * The true cause. List several only if each is a correct description. Without `cause` and `subject`, any incident of
   * the scenario counts, and the deadline is longer.
   */
  readonly cause?: string | readonly string[]
  /** `kind:name`, such as `group:group`, `client:writer` or `broker:2`, or `cluster`. Of a list, any one will do. */
  readonly subject?: string | readonly string[]
  /** A consequence that brokers can see before the true cause. It may be first until that is named. */
  readonly precededBy?: Required<Pick<Expectation, 'cause' | 'subject'>>
  /** The mistake has done no harm yet, so it must be a hint, and there must be neither a finding nor a page. */
  readonly isHint?: boolean
  /** Records cannot be read or written, so there must be a page. */
  readonly unavailable?: boolean
  /** The incident ends during the run, so its finding may disappear. */
  readonly transient?: boolean
  /** The alerts that this incident may cause on the shared cluster, although no label names the scenario. */
  readonly alerts?: readonly string[]
}

export interface ClusterSpec {
  /** Default: 5, which the faults require. */
  readonly brokers?: number
  readonly config?: Settings
  /** The faults that the script injects, if they need root and preparation. */
  readonly faults?: readonly ('network' | 'full-disk' | 'slow-disk')[]
}

/** Counts the events with this name. `writer.error` also counts `writer.error.MESSAGE_TOO_LARGE`. */
interface EventCounts {
  readonly total: (event: string) => number
  /** Counts only the last 30 s of the run. */
  readonly recent: (event: string) => number
}

/** `S` is the `Stage`, which imports this file. Scenario files use the type `Scenario` of stage.ts. */
export interface ScenarioOf<S> {
  readonly name: string
  /** The public report that the scenario is modeled on. */
  readonly source: string
  readonly summary: string
  /** Requests a dedicated cluster, which any broker fault needs. Default: the shared cluster. */
  readonly cluster?: ClusterSpec
  /** Default: `{ events: {} }`. */
  readonly topics?: Readonly<Record<string, TopicSpec>>
  /** The clients by client id. */
  readonly clients: Readonly<Record<string, ClientSpec>>
  /** Runs concurrently with the clients. */
  readonly script?: (stage: S) => Promise<unknown>
  /** Whether the clients' events show that the symptom or workload occurred. */
  readonly proof: (counts: EventCounts) => boolean
  /** Absent for a healthy workload. */
  readonly expect?: Expectation
  /** The warnings that a healthy workload may fire, if they end within a minute and before the run's last 30 s. */
  readonly transientAlerts?: readonly string[]
  /** The alerts of severity `info` that describe this healthy workload. */
  readonly infoAlerts?: readonly string[]
}

/** The name on the cluster of a scenario's topic, group, client id, user or transactional id. */
export function prefixed(scenario: { readonly name: string }, name: string): string {
  return `${scenario.name}.${name}`
}
