// The brokers, partitions, groups and transactions of the whole cluster, the same from any broker.
import type { HangingTransaction } from '../coordinator/transaction/hanging.ts'
import type { GroupDetails, GroupView, LogView, PartitionView, TopicView, TransactionView } from './broker-view.ts'
import type { GroupLagView } from './lag/lag-view.ts'
import type { QueueDetails, QueueView } from './queues/queue-view.ts'
import type { RemoteStatus } from './remote-status.ts'
import type { BrokerReport } from './view-services.ts'

/** A result is complete only if `missingBrokers` is empty. */
export interface Gathered<T> {
  readonly value: T
  /** Brokers whose part is missing, because they are down, too slow or still loading it. Sorted. */
  readonly missingBrokers: readonly number[]
}

export interface ClusterPartition extends PartitionView {
  /** The leader's log. Null: the partition is offline, or its leader is missing. */
  readonly log: LogView | null
}

export interface ClusterTopic extends TopicView {
  readonly partitions: readonly ClusterPartition[]
}

export interface ClusterTransactions {
  readonly all: readonly TransactionView[]
  readonly hanging: readonly HangingTransaction[]
}

/** Each method queries the brokers that own the data. No method rejects because a broker is missing. */
export interface ClusterView {
  /** Sorted by id; the lag is at most a few seconds old. */
  groups(): Promise<Gathered<readonly GroupLagView[]>>
  /** Null with missing brokers: the coordinator is unavailable. Null without: there is no such group. */
  group(groupId: string): Promise<Gathered<GroupView | null>>
  /** Like `group`, but without the lag, which is expensive to compute. */
  groupDetails(groupId: string): Promise<Gathered<GroupDetails | null>>
  /** The share groups, which `groups` omits. Sorted by id. */
  queues(): Promise<Gathered<readonly QueueView[]>>
  /** A null value has the same meaning as for `group`. */
  queue(groupId: string): Promise<Gathered<QueueDetails | null>>
  /** Names of topics that do not exist are skipped. */
  topics(names: readonly string[]): Promise<Gathered<readonly ClusterTopic[]>>
  /** Sorted by transactional id. */
  transactions(): Promise<Gathered<ClusterTransactions>>
  /** Sorted by id. Fenced brokers are missing. */
  brokers(options: { readonly withChecks: boolean }): Promise<Gathered<readonly BrokerReport[]>>
  /** Null: tiered storage and the continuous backup are off. */
  remoteStorage(): Promise<Gathered<RemoteStatus | null>>
}
