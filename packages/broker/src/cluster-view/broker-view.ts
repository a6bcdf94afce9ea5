// Read-only access to one broker's own state, for its metrics and health checks. ClusterView covers all brokers.
import type { DiskSpace } from '@streambus/base'
import type { GroupDescription } from '../coordinator/group/describe.ts'
import type { TimelineEvent } from '../coordinator/group/timeline.ts'
import type { HangingTransaction } from '../coordinator/transaction/hanging.ts'
import type { Transaction } from '../coordinator/transaction/transaction.ts'
import type { PartitionId } from '../partition-access/backlog/backlog.ts'
import type { GroupLagView } from './lag/lag-view.ts'
import type { QueueDetails, QueueView } from './queues/queue-view.ts'
import type { RemoteLogView, RemoteView } from './remote-view.ts'

export type BrokerStatus = 'stopped' | 'starting' | 'running' | 'stopping'

export interface ListenerView {
  readonly name: string
  /** The bound address. */
  readonly host: string
  readonly port: number
  readonly isListening: boolean
  /** It serves followers, not clients. Default: false. */
  readonly isInterBroker?: boolean
  readonly connections: number
  readonly connectionsMax: number
}

/** A listening socket of the broker. */
export interface OpenPort {
  readonly name: string
  readonly host: string
  readonly port: number
  /** `TLS` or `none`. */
  readonly encryption: string
  /** What every client has to present, or `none`. */
  readonly authentication: string
}

export interface LogView {
  readonly logStartOffset: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly endOffset: number
  /** Wall time of the last produced batch since the broker started; 0: there was none. */
  readonly lastAppendMs: number
  readonly sizeBytes: number
  readonly segments: number
  /** Only if the partition is tiered. `sizeBytes` and `segments` cover the local log. */
  readonly remote?: RemoteLogView
}

export interface PartitionView {
  readonly index: number
  /** −1: none. */
  readonly leader: number
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** The replica on this broker; null when there is none or its log is offline. */
  readonly local: LogView | null
}

export interface TopicView {
  readonly name: string
  readonly id: string
  readonly isInternal: boolean
  /** The topic's own settings, without the broker's defaults. */
  readonly configs: ReadonlyMap<string, string>
  readonly partitions: readonly PartitionView[]
}

export interface LogDirectoryView {
  readonly path: string
  /** It had no data before this start. Default: false. */
  readonly isNew?: boolean
  /** Bytes of data files in it, and of index files as `measureFiles` has last seen them. */
  readonly usedBytes: number
  /** Null when the filesystem does not answer. */
  readonly space: DiskSpace | null
  /** Why the directory cannot be used; null when it can. */
  readonly error: string | null
  /** Why producers are refused, or fail, and what the operator should look at; null when there is nothing. */
  readonly refusal: string | null
  readonly warning: string | null
  /** A sync is overdue: whoever writes there may have to wait for as long. */
  readonly isStalled: boolean
}

/** The check of the logs in a directory after an unclean stop. Of each log the last segment is checked. */
export interface RecoveryView {
  readonly path: string
  readonly segments: number
  readonly bytes: number
  readonly checkedSegments: number
  readonly checkedBytes: number
}

/** A partition of this broker that exists and whose log cannot be used. */
export interface OfflinePartition {
  readonly topic: string
  readonly index: number
}

export interface ClusterSummary {
  readonly clusterId: string
  /** Who leads the metadata; −1: none is known. */
  readonly controllerId: number
  readonly brokers: readonly {
    readonly id: number
    readonly host: string
    readonly port: number
    readonly rack: string | null
    readonly isFenced: boolean
  }[]
  /** Term and committed index of the metadata quorum. */
  readonly term: number
  readonly commitIndex: number
}

/** This broker's part in the quorum of the metadata. */
export interface QuorumView {
  readonly state: 'leader' | 'follower' | 'candidate' | 'observer' | 'unattached'
  readonly voters: number
  /** Heard of lately, this broker included. */
  readonly votersReachable: number
  /** Of the last entry in the log, and of the last that is applied; −1: there is none. */
  readonly lastIndex: number
  readonly appliedIndex: number
  readonly entries: number
  readonly sizeBytes: number
  /** Batches of entries that are not committed yet. */
  readonly pending: number
  /** How long the oldest entry that is committed and not applied has been so; 0: there is none. */
  readonly lagMs: number
}

/** How the replicas of all partitions stand for this broker, by the metadata. */
export interface ReplicaCounts {
  /** Partitions that this broker leads; of those, with fewer replicas in sync than there are or than they need. */
  readonly led: number
  /**
   * Partitions led here whose log is unusable, plus those without a leader. The active controller counts the latter;
   * while there is none, every broker does.
   */
  readonly offline: number
  /** Replicas here that can be read, but for some damaged records. */
  readonly damaged: number
  readonly underReplicated: number
  readonly underMinIsr: number
  /** Replicated, and just enough of them in sync. */
  readonly atMinIsr: number
  /** Partitions that name this broker first; how many of them it leads. */
  readonly preferred: number
  readonly preferredLed: number
  /** Partitions of which this broker has a replica that is not in sync, and that somebody else leads. */
  readonly behind: number
  /** The brokers with a replica outside the ISR, apart from offline partitions and replicas that are being added. */
  readonly laggingBrokers: ReadonlySet<number>
}

/** Partition counts of the whole cluster, according to this broker's metadata. */
export interface PartitionHealth {
  readonly total: number
  readonly offline: number
  readonly underMinIsr: number
  readonly underReplicated: number
}

export interface GroupDetails {
  readonly description: GroupDescription
  /** Oldest first. */
  readonly events: readonly TimelineEvent[]
}

export interface GroupView extends GroupDetails {
  readonly lag: GroupLagView
}

export type TransactionView = Pick<
  Transaction,
  'transactionalId' | 'state' | 'producerId' | 'producerEpoch' | 'timeoutMs' | 'partitions' | 'startedMs' | 'updatedMs'
>

/** What this broker coordinates of the groups: partitions of their internal topic. */
export interface CoordinatorView {
  readonly shards: number
  readonly loading: number
  /** Their log cannot be read: the groups in them are not served. */
  readonly failed: number
}

/** Numbers that the broker can give without building a list. */
export interface BrokerCounts {
  readonly topics: number
  readonly partitions: number
  readonly replicas: number
  /** Segments of the logs on this broker. */
  readonly segments: number
  /** Requests decoded whose answer has not been handed to the socket. */
  readonly pendingRequests: number
  /** Of deleted topics, what has files here still. */
  readonly pendingDeletion: { readonly topics: number; readonly replicas: number }
}

/**
 * What metrics, health checks and the admin API may see of a running broker. Read only; every call answers for the
 * moment of the call, from `starting` on. Must not throw. What takes long is computed in turns, and is a promise.
 */
export interface BrokerView {
  readonly brokerId: number
  readonly rack: string | null
  readonly version: string
  /** The commit of Git that runs; '' where it is not known. */
  readonly revision: string
  readonly environment: string
  /** Comma separated: `broker`, `controller`. */
  readonly roles: string
  /** Wall clock and monotonic time at which the broker began to start. */
  readonly startedWallMs: number
  readonly startedMonotonicMs: number
  status(): BrokerStatus
  counts(): BrokerCounts
  listeners(): readonly ListenerView[]
  logDirectories(): readonly LogDirectoryView[]
  /** By log directory; of a start that had nothing to check, nothing. */
  recovery(): readonly RecoveryView[]
  /** Looks at index files that were written since, in turns. */
  measureFiles(): Promise<void>
  offlinePartitions(): readonly OfflinePartition[]
  cluster(): ClusterSummary
  quorum(): QuorumView
  replicas(): ReplicaCounts
  partitionHealth(): PartitionHealth
  /** Null if neither this broker nor the cluster has an object store. */
  remote(): RemoteView | null
  /** Sorted by name. */
  topicNames(): readonly string[]
  topic(name: string): TopicView | null
  /** Null unless this broker leads the partition. */
  leaderLog(id: PartitionId): LogView | null
  /** The partitions of the two internal topics that the coordinators here have loaded. */
  loadedShards(): { readonly groups: readonly number[]; readonly transactions: readonly number[] }
  /** Whether the shard that the group belongs to is loaded here. The group need not exist. */
  coordinatesGroup(groupId: string): boolean
  /** The consumer groups that are coordinated here and loaded. */
  groups(): Promise<readonly GroupLagView[]>
  group(groupId: string): Promise<GroupView | null>
  groupDetails(groupId: string): Promise<GroupDetails | null>
  /** Also of a group that this broker no longer coordinates. */
  groupEvents(groupId: string): readonly TimelineEvent[]
  /** The share groups that are coordinated here and loaded. */
  queues(): Promise<readonly QueueView[]>
  queue(groupId: string): Promise<QueueDetails | null>
  committedOffsets(): number
  coordinator(): CoordinatorView
  /** The transactional ids that are coordinated here and loaded. */
  transactions(): Iterable<TransactionView>
  /** Transactions that are open in a partition here and that no coordinator knows. */
  hangingTransactions(): readonly HangingTransaction[]
}
