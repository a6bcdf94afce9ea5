// What the gateway needs from the broker that hosts it.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Clock } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import type { RecordError } from '@streambus/protocol/records'

export type { IncomingMessage, ServerResponse }

/** A failed read or write of a partition. */
export interface Failure extends Error {
  readonly errorName: ErrorName
  /** The write may have taken effect, or may still take effect. */
  readonly isUncertain: boolean
}

export type Outcome<T> = T | Failure

export interface Topic {
  readonly name: string
  readonly id: string
  readonly partitionCount: number
  readonly batchBytesMax: number
  /** −1 if records do not expire. */
  readonly retentionMs: number
  hasLeader(partition: number): boolean
}

/** Whose ACLs and quotas apply to a request. */
export interface Identity {
  readonly principal: string
  readonly host: string
  /** The wall time at which the credential expires, or null if it does not. */
  readonly expiresMs: number | null
  /**
   * Identifies the password of the login, equally on all brokers. Empty for an anonymous caller. Absent for a token, a
   * certificate, and a URL that an earlier release has signed.
   */
  readonly passwordId?: string | undefined
}

export interface CallRequest {
  readonly identity: Identity
  readonly clientId: string
  readonly operation: 'READ' | 'WRITE'
  readonly topic: string
}

/** One request's access to one topic, under the broker's ACLs, quotas and client accounting. */
export interface Call {
  /** Counts and audits the decision. */
  isAllowed(): boolean
  /** Like `isAllowed`, but reports only a denial. */
  isStillAllowed(): boolean
  /** Creates the topic if the broker and the ACLs allow that for a producer. Resolves with null if it exists now. */
  createTopic(): Promise<ErrorName | null>
  /** Charges bytes and handling time to the quotas. Returns how long the client must wait. */
  charge(bytes: number, busyMs: number): number
  stored(partition: number, batch: Buffer, baseOffset: number): void
  sent(bytes: number): void
  /** Call exactly once. */
  end(error: ErrorName | null): void
}

export interface PartitionName {
  readonly topic: string
  readonly partition: number
}

/** A reader's next offset in a partition, and the leader epoch in which it got there. −1 is unknown. */
export interface Place {
  readonly partition: number
  offset: number
  leaderEpoch: number
}

export interface LogState {
  readonly topicId: string
  readonly leaderEpoch: number
  readonly logStartOffset: number
  readonly lastStableOffset: number
}

export interface Batches extends LogState {
  readonly batches: Uint8Array
  readonly nextOffset: number
  /** The transactions among `batches` that are aborted, or open if `abortedAt` is null. */
  readonly uncommitted: readonly {
    readonly producerId: number
    readonly firstOffset: number
    readonly abortedAt: number | null
  }[]
}

/** If a batch has known idempotency keys, nothing is appended, and `duplicates` has the offsets of the originals. */
export interface AppendedOnce {
  readonly baseOffset: number
  readonly duplicates: readonly { readonly batchIndex: number; readonly offset: number }[]
}

/** The partitions of the whole cluster. Every method retries across a failover, and checks no ACL. */
export interface Partitions {
  /** Resolves with the base offset, once the batch is committed. */
  append(request: PartitionName & { readonly batch: Buffer }): Promise<Outcome<number>>
  appendOnce(request: PartitionName & { readonly batch: Buffer }): Promise<Outcome<AppendedOnce>>
  /** Validates a batch as its leader would, and stores nothing. */
  check(topic: string, batch: Buffer): Promise<(Failure & { readonly recordErrors: readonly RecordError[] }) | null>
  /** The number of partitions over which idempotency keys are hashed. It stays when partitions are added. */
  idPartitionCount(topic: Topic): Promise<Outcome<number>>
  read(request: PartitionName & { fromOffset: number; isReadCommitted: boolean }): Promise<Outcome<Batches>>
  /**
   * The state of each partition, as soon as it has records beyond its place, or after `waitMs`. OFFSET_OUT_OF_RANGE
   * means that the log does not continue from that place.
   */
  follow(request: { topic: string; places: readonly Place[]; waitMs: number }): Promise<readonly Outcome<LogState>[]>
}

/** Its methods must not throw. */
export interface GatewayReporter {
  /** `route` is a path pattern, or `unmatched`. */
  responded(method: string, route: string, status: number, durationMs: number): void
  transferred(direction: 'in' | 'out', recordCount: number): void
  /** A request was denied before it had a principal. */
  denied(request: IncomingMessage, mechanism: string, reason: string): void
  readersChanged(count: number): void
  slowReaderDisconnected(): void
  /** A bug has failed a request. */
  failed(error: unknown): void
}

export interface GatewayHost {
  /** Its wall time is that of the cluster. */
  readonly clock: Clock
  readonly version: string
  readonly partitions: Partitions
  readonly reporter: GatewayReporter
  /** Why this broker serves no client now, or null if it does. */
  unavailableReason(): string | null
  /** Whether this broker has lost contact with the controller, so that another one may have newer records. */
  isIsolated(): boolean
  /** Waits for the latest metadata. False if no controller confirms it. */
  isUpToDate(): Promise<boolean>
  topic(name: string): Topic | undefined
  isLoginRequired(): boolean
  /** Null if the login is missing or wrong, which the host has then reported. `busy` if too many wait for a check. */
  logIn(request: IncomingMessage): Identity | Promise<Identity | 'busy' | null>
  /** False once the identity's user is deleted or has another password. Called before each write. Default: true. */
  canStillLogIn?(identity: Identity): boolean
  call(request: CallRequest): Call
  /** The origins of the web pages that may use the gateway. */
  allowedOrigins(): readonly string[]
  /** The host names under which the broker knows itself. */
  readonly ownHosts: readonly string[]
  /** The keys of signed URLs, which all brokers share. The first one signs. */
  signingKeys(): readonly string[]
  /** Stores a random signing key, unless the cluster has one. Resolves with the problem, or null. */
  createSigningKey(): Promise<string | null>
}
