// The facts that `doctor` collects about a cluster. A probe is one query for a fact, with a timeout.

import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/wait'
import type { Address } from '@streambus/wire-client'
import type { AdminClients } from '../monitoring/clients.ts'
import type { AdminDiagnosis } from '../monitoring/diagnosis.ts'
import type { ScrapeInterval } from '../monitoring/metrics.ts'
import type { MirrorInventory } from '../requests/mirror-inventory.ts'
import type { MirrorStatus } from '../requests/mirror-status.ts'

// The input of the checks, as observed from the operator's machine.

export interface DoctorFacts {
  /** Every address of --bootstrap. */
  readonly bootstrap: readonly KafkaPort[]
  /** The cluster metadata; null if no bootstrap address responds. */
  readonly metadata: Attempt<ClusterFacts> | null
  /** Every broker in the metadata, probed at its advertised address. */
  readonly brokers: readonly BrokerFacts[]
  /** The data from the admin port; null if there is no admin port. */
  readonly admin: AdminFacts | null
  /** Why there is no admin port. The text completes a sentence that begins with 'the admin port'. */
  readonly adminMissing?: string | null
  /** How to reach the admin port, if the broker has one that could not be used. */
  readonly adminRemedy?: string | undefined
  /** The broker's configuration file; null without --config. */
  readonly file: FileFacts | null
}

export interface MirrorFacts {
  readonly inventory: MirrorInventory
  readonly statuses: readonly MirrorStatus[]
}

/** An address, and the result of connecting and sending ApiVersions. */
export interface KafkaPort {
  readonly address: Address
  /** Milliseconds from connecting to the response. */
  readonly latency: Attempt<number>
  /** The port did not respond to Kafka requests, but completes a TLS handshake. */
  readonly isTls: boolean
}

export interface ClusterFacts {
  readonly clusterId: string | null
  readonly brokers: readonly { readonly id: number; readonly address: Address; readonly isFenced?: boolean }[]
  readonly partitions: readonly PartitionFacts[]
  /** Non-internal topics with setting overrides. */
  readonly topics: Attempt<readonly TopicFacts[]>
  /** The value is null if the user lacks Describe on the cluster. */
  readonly mirrors?: Attempt<MirrorFacts | null>
  /** The hidden topics of unfinished restores. Undefined if the broker did not list them. */
  readonly restoringTopics?: readonly string[] | undefined
}

export interface TopicFacts {
  readonly name: string
  readonly replicas: number
  /** The topic's config overrides, limited to the settings that `doctor` checks. */
  readonly settings: Settings
}

export interface PartitionFacts {
  /** The topic and partition, such as 'orders-0'. */
  readonly name: string
  /** The leader's broker id; −1 if there is no leader. */
  readonly leaderId: number
  readonly replicas: number
  readonly inSync: number
}

export interface BrokerFacts extends KafkaPort {
  readonly id: number
  /** The broker is fenced. Default: false. */
  readonly isFenced?: boolean
  /** The cluster and broker ids reported at this address; null if it is unreachable. */
  readonly identity: Attempt<{ readonly clusterId: string | null; readonly ids: readonly number[] }> | null
  /** Effective values by name, without sensitive or unset ones; an error if a different broker responds. */
  readonly settings: Attempt<Settings> | null
  readonly logDirectories: Attempt<readonly LogDirectoryFacts[]> | null
}

export type Settings = ReadonlyMap<string, string>

export interface LogDirectoryFacts {
  readonly path: string
  /** Kafka's error name; null if there is no error. */
  readonly error: string | null
  /** The size of the filesystem; −1 if unknown. */
  readonly totalBytes: number
  readonly usableBytes: number
}

export interface AdminFacts {
  /** The clients of the last minutes. The value is null if the broker does not list them. */
  readonly clients?: Attempt<AdminClients | null>
  readonly address: Address
  readonly health: Attempt<HealthFacts>
  /** The broker's open ports; missing or empty if the broker does not list them. */
  readonly ports?: Attempt<readonly PortFacts[]>
  /** Two consecutive scrapes of the broker's metrics. */
  readonly metrics: Attempt<ScrapeInterval>
  /** The value is null for a release without the diagnosis. */
  readonly diagnosis?: Attempt<AdminDiagnosis | null>
  /** Read only from such a release. The value is null if it cannot list all groups; its metrics are then checked. */
  readonly groups?: Attempt<GroupFacts | null>
  /** The object store's status. The value is null if the cluster has no store, or runs an older release. */
  readonly remote?: Attempt<RemoteFacts | null>
}

export interface RemoteFacts {
  /** The object store's URL; null if the ACLs hide it. */
  readonly url: string | null
  /** The number of remote segments. */
  readonly segments?: number
  readonly brokers: readonly {
    readonly id: number
    readonly state: string
    readonly problem: string | null
    /** Present if the broker has found that the bucket is versioned. */
    readonly versioning?: { readonly lifecycle: string; readonly days: number | null }
  }[]
  readonly missingBrokers: readonly number[]
}

export interface GroupFacts {
  /** The lag and status of each group; null if unknown. */
  readonly groups: readonly { readonly group: string; readonly lag: number | null; readonly status: string | null }[]
  /** Time until retention may delete unread records, at least for the groups at risk. */
  readonly headrooms: readonly { readonly group: string; readonly topic?: string; readonly seconds: number }[]
  readonly missingBrokers: readonly number[]
}

export interface PortFacts extends Address {
  readonly name: string
  /** Encryption and authentication are `none` if disabled. */
  readonly encryption: string
  readonly authentication: string
}

export interface HealthFacts {
  readonly status: string
  /** The broker's time in RFC 3339, to the second; '' if it is not reported. */
  readonly timestamp: string
  /** The local wall clock before the request and after the response. */
  readonly sentMs: number
  readonly receivedMs: number
  /** Log directories that had no data before the broker started. */
  readonly newLogDirs?: readonly string[]
  readonly checks: readonly { readonly name: string; readonly status: string; readonly message: string }[]
}

/** The part of a broker's parsed configuration that the checks read. */
export interface Config {
  readonly values: { readonly 'node.id': number }
  /** Has an entry for each setting that the file sets. */
  readonly sources: ReadonlyMap<string, unknown>
}

export interface FileFacts {
  readonly path: string
  readonly config: Attempt<Config>
}

/** The result of one probe, or its error. Null in place of an attempt means that the probe was not run. */
export type Attempt<T> = { readonly value: T; readonly error: null } | { readonly value: null; readonly error: Error }

/** Runs a probe and returns its result or error. Times out after `limitMs`, and never rejects. */
export async function attempt<T>(
  probeName: string,
  run: () => Promise<T>,
  { clock, limitMs }: { readonly clock: Clock; readonly limitMs: number }
): Promise<Attempt<T>> {
  const timeOut = (): never => {
    throw new Error(`${probeName}: timed out after ${limitMs} ms`)
  }
  try {
    return { value: await waitAtMost(clock, limitMs, run(), timeOut), error: null }
  } catch (error) {
    return { value: null, error: error instanceof Error ? error : new Error(String(error)) }
  }
}
