// Read-only access to one broker's own state, for its metrics and health checks. ClusterView covers all brokers.

import type { DiskSpace } from '@streambus/base'
import type {
  BrokerFacts,
  ClusterSummary,
  DirectoryFacts,
  ListenerFacts,
  LogFacts,
  PartitionFacts,
  QuorumFacts,
  TopicFacts
} from '@streambus/console'
import type { ProbeFacts } from '@streambus/diagnosis'
import type { ExceptionRange } from '@streambus/diagnosis/fates'
import type { BalanceSettings } from '../controller/balance/settings.ts'
import type { BalanceStatus } from '../controller/balance/status.ts'
import type { GroupDescription } from '../coordinator/group/describe.ts'
import type { TimelineEvent } from '../coordinator/group/timeline.ts'
import type { HangingTransaction } from '../coordinator/transaction/hanging.ts'
import type { Transaction } from '../coordinator/transaction/transaction.ts'
import type { PartitionId } from '../partition-access/backlog/backlog.ts'
import type { FateLookup, FateQuery } from './fates/reader-fates.ts'
import type { GroupLagView } from './lag/lag-view.ts'
import type { QueueDetails, QueueView } from './queues/queue-view.ts'
import type { RemoteLogView, RemoteView } from './remote-view.ts'

export type BrokerStatus = 'stopped' | 'starting' | 'running' | 'stopping'

export interface ListenerView extends ListenerFacts {
  /** The listener serves followers, not clients. Default: false. */
  readonly isInterBroker?: boolean
}

/** A listening socket of the broker. */
export interface OpenPort {
  readonly name: string
  readonly host: string
  readonly port: number
  /** `TLS` or `none`. */
  readonly encryption: string
  /** The credentials that clients must present, or `none`. */
  readonly authentication: string
}

export interface LogView extends LogFacts {
  readonly endOffset: number
  readonly segments: number
  /** The remote log of a tiered partition. `sizeBytes` and `segments` cover only the local log. */
  readonly remote?: RemoteLogView
}

export interface PartitionView extends PartitionFacts {
  readonly leaderEpoch: number
  /** The replica on this broker; null when there is none or its log is offline. */
  readonly local: LogView | null
}

export interface TopicView extends TopicFacts {
  readonly id: string
  readonly partitions: readonly PartitionView[]
}

export interface LogDirectoryView extends DirectoryFacts {
  /** The directory was empty when the broker started. Default: false. */
  readonly isNew?: boolean
  /** Null if the file system's free space cannot be read. */
  readonly space: DiskSpace | null
  /** An fsync is overdue, so another write to this directory may block. */
  readonly isStalled: boolean
}

/** The progress of log recovery in one directory after an unclean shutdown. Each log's last segment is checked. */
export interface RecoveryView {
  readonly path: string
  readonly segments: number
  readonly bytes: number
  readonly checkedSegments: number
  readonly checkedBytes: number
}

/** A partition whose log on this broker is offline. */
export interface OfflinePartition {
  readonly topic: string
  readonly index: number
}

export type { ClusterSummary }

/** This broker's state in the metadata quorum. */
export interface QuorumView extends QuorumFacts {
  readonly state: 'leader' | 'follower' | 'candidate' | 'observer' | 'unattached'
  /** The number of proposed metadata changes that Raft has not committed yet. */
  readonly pending: number
}

/** This broker's partition counts, according to the metadata. */
export interface ReplicaCounts {
  /** The partitions that this broker leads. The ISR counts below cover only those. */
  readonly led: number
  /**
   * Counts the partitions that this broker leads with an offline log. The active controller also counts the leaderless
   * partitions; without an active controller, every broker counts them.
   */
  readonly offline: number
  /** Local replicas that are online but have corrupt records. */
  readonly corrupt: number
  readonly underReplicated: number
  readonly underMinIsr: number
  /** Replicated partitions whose ISR size equals min.insync.replicas. */
  readonly atMinIsr: number
  /** The partitions whose preferred leader is this broker, and how many of them it leads. */
  readonly preferred: number
  readonly preferredLed: number
  /** The number of partitions in which this broker is a follower outside the ISR. */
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
  /** The group's events, oldest first. */
  readonly events: readonly TimelineEvent[]
}

export interface GroupView extends GroupDetails {
  readonly lag: GroupLagView
  readonly exceptions?: readonly ExceptionRange[] | undefined
}

export type TransactionView = Pick<
  Transaction,
  | 'transactionalId'
  | 'state'
  | 'producerId'
  | 'producerEpoch'
  | 'timeoutMs'
  | 'partitions'
  | 'startedMs'
  | 'updatedMs'
  | 'timedOutMs'
>

/** Counts the __consumer_offsets partitions (shards) that this broker coordinates. */
export interface CoordinatorView {
  readonly shards: number
  readonly loading: number
  /** The number of partitions whose log is unreadable, so that their groups are unavailable. */
  readonly failed: number
}

/** Totals that are cheap to compute. */
export interface BrokerCounts {
  readonly topics: number
  readonly partitions: number
  readonly replicas: number
  /** Segments of the logs on this broker. */
  readonly segments: number
  /** Decoded requests whose response has not been written to the socket. */
  readonly pendingRequests: number
  /** Deleted topics and replicas that still have files on this broker. */
  readonly pendingDeletion: { readonly topics: number; readonly replicas: number }
}

/**
 * The read-only state of a broker, for metrics, health checks and the admin API. Methods return current values, work
 * during startup and never throw. Expensive methods are asynchronous and time-sliced.
 */
export interface BrokerView extends BrokerFacts {
  /** The results of the end-to-end probe. Null without `probe.enabled`. */
  readonly probe: () => ProbeFacts | null
  readonly rack: string | null
  /** The process roles, separated by commas: `broker`, `controller`. */
  readonly roles: string
  /** Wall clock and monotonic time at which the broker began to start. */
  readonly startedWallMs: number
  readonly startedMonotonicMs: number
  status(): BrokerStatus
  counts(): BrokerCounts
  listeners(): readonly ListenerView[]
  logDirectories(): readonly LogDirectoryView[]
  /** The recovery progress of each log directory. Empty if no log needed recovery. */
  recovery(): readonly RecoveryView[]
  /** Updates the sizes of the index files that were written since the last call. Time-sliced. */
  measureFiles(): Promise<void>
  /** For periodic work: `replicas`, and the `usedBytes` of each log directory by its path, computed in time slices. */
  storageTotals?(): Promise<StorageTotals>
  offlinePartitions(): readonly OfflinePartition[]
  /** Null until the metadata is loaded. */
  balance?(settings: BalanceSettings): BalanceStatus | null
  quorum(): QuorumView
  replicas(): ReplicaCounts
  partitionHealth(): PartitionHealth
  /** The object store's state; null if neither this broker nor the cluster has an object store. */
  remote(): RemoteView | null
  topic(name: string): TopicView | null
  /** Null unless this broker leads the partition. */
  leaderLog(id: PartitionId): LogView | null
  /** The partitions of __consumer_offsets and __transaction_state that this broker has loaded as coordinator. */
  loadedShards(): { readonly groups: readonly number[]; readonly transactions: readonly number[] }
  /** Whether this broker has loaded the group's __consumer_offsets partition. The group need not exist. */
  coordinatesGroup(groupId: string): boolean
  /** The consumer groups that are coordinated here and loaded. */
  groups(): Promise<readonly GroupLagView[]>
  /** Like `groups`, for periodic work: a group that has not changed may be measured only once a minute. */
  recentGroups?(): Promise<readonly GroupLagView[]>
  group(groupId: string): Promise<GroupView | null>
  groupDetails(groupId: string): Promise<GroupDetails | null>
  /** The group's events that this broker recorded, even if it no longer coordinates the group. */
  groupEvents(groupId: string): readonly TimelineEvent[]
  /** The share groups that are coordinated here and loaded. */
  queues(): Promise<readonly QueueView[]>
  queue(groupId: string): Promise<QueueDetails | null>
  /** The fates of records for the groups and queues that are coordinated here. */
  fates(query: FateQuery): Promise<FateLookup>
  committedOffsets(): number
  coordinator(): CoordinatorView
  /** The transactional ids that are coordinated here and loaded. */
  transactions(): Iterable<TransactionView>
  /** Transactions that are open in a partition here and that no coordinator knows. */
  hangingTransactions(): readonly HangingTransaction[]
}

export function clientListeners<T extends { readonly isInterBroker?: boolean }>(listeners: readonly T[]): T[] {
  return listeners.filter(({ isInterBroker = false }) => !isInterBroker)
}

export interface StorageTotals {
  readonly replicas: ReplicaCounts
  readonly usedBytes: ReadonlyMap<string, number>
}
