// What a broker tells the active controller about itself while some broker has a finding.
import type { ClientIdentity } from './finding.ts'

/** Means over the last few seconds. A value is null if it was not measured. */
export type Vitals = Readonly<
  Record<
    'requestsPerSecond' | 'bytesInPerSecond' | 'bytesOutPerSecond' | 'connections' | 'fsyncMs' | 'loopDelayMs',
    number | null
  >
>

export interface Contributor {
  /** A client id, the pattern of several client ids, or a host. */
  readonly name: string
  /** The client with the largest part of the amount. */
  readonly client: ClientIdentity
  readonly amount: number
}

/** The largest first. */
export interface Contributors {
  /** Per second. */
  readonly requests: readonly Contributor[]
  readonly bytes: readonly Contributor[]
  /** The open connections, by client and by host. */
  readonly connections: readonly Contributor[]
  readonly hosts: readonly Contributor[]
  /** For the busiest topics, the client that has written the most bytes. */
  readonly producers: readonly (Contributor & { readonly topic: string })[]
}

/** The replicas of one topic in one log directory. */
export interface StoredTopic {
  readonly topic: string
  readonly bytes: number
  /** The growth since the time of `BrokerFacts.past`; null if that is null. */
  readonly grownBytes: number | null
  /** The limits of the local log; −1 if there is none. */
  readonly retentionMs: number
  readonly retentionBytes: number
  readonly isCompacted: boolean
}

export interface BrokerFacts {
  readonly uptimeMs: number
  readonly vitals: Vitals
  /** The vitals of up to FAILURE_WINDOW_MS ago. */
  readonly past: { readonly ageMs: number; readonly vitals: Vitals } | null
  /** The event and the error code of the latest error in its log. The message is omitted, as it may name any topic. */
  readonly lastError: { readonly ageMs: number; readonly name: string } | null
  /** The largest topics of the log directory with the least free space, and the one that has grown most. */
  readonly topics: readonly StoredTopic[]
  /** Null if client accounting is disabled. */
  readonly contributors: Contributors | null
}
