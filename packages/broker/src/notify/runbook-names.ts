// The runbook to which a notification links. docs/DIAGNOSIS.md shows the same in its tables of causes.
import type { Cause } from '@streambus/diagnosis'

const CAUSES_BY_RUNBOOK: Readonly<Record<string, readonly Cause[]>> = {
  BackupStale: ['backup-overdue'],
  BrokerDown: ['broker-down'],
  BrokerFlapping: ['broker-restarting'],
  CompactionFailing: ['compaction-failing'],
  ConnectionsNearLimit: ['connections-exhausted'],
  ConsumerDataLossRisk: ['retention-risk'],
  ConsumerGroupEmptyWithLag: ['consumer-stopped'],
  ConsumerGroupStalled: ['consumer-crash-loop', 'consumer-stuck', 'consumer-not-fetching', 'consumer-not-committing'],
  ConsumerLagUnknown: ['lag-unknown'],
  ConsumerRecordsLost: ['records-lost'],
  EventLoopBlocked: ['broker-unresponsive', 'broker-overloaded'],
  FlushSlow: ['disk-slow'],
  HangingTransaction: ['transaction-hanging'],
  HeapNearLimit: ['memory-low'],
  HighConsumerLag: ['consumer-slow', 'consumer-unbalanced', 'hot-partition'],
  HighProduceLatency: ['broker-slow'],
  LogCorruption: ['replica-corrupt'],
  LogDirOffline: ['disk-failed'],
  LongRunningTransaction: ['consumer-blocked', 'transaction-open'],
  MetadataVersionUnsafe: ['metadata-version-unsafe'],
  NoActiveController: ['quorum-lost'],
  OfflinePartitions: ['partitions-offline'],
  PartitionsUnderMinIsr: ['under-min-isr'],
  QueueDeadLettersRising: ['queue-jobs-failing', 'queue-jobs-dead'],
  QueueJobsDeleted: ['queue-jobs-deleted'],
  QueueJobsOld: ['queue-stalled'],
  QueueRetentionRisk: ['queue-retention-risk'],
  QueueWithoutWorkers: ['queue-no-workers'],
  RebalanceStorm: ['consumer-poll-timeout', 'rebalance-loop', 'rebalance-stuck'],
  RemoteObjectCorrupt: ['tiered-records-unreadable'],
  RemoteStoreUnavailable: ['remote-store-unavailable'],
  ReplicaLagHigh: ['replica-lagging', 'reassignment-stalled'],
  RetentionClockBehind: ['clock-skew'],
  StorageCritical: ['disk-filling'],
  TransactionAbortRateHigh: ['transaction-timeout'],
  UncleanLeaderElection: ['unclean-election'],
  UnderReplicatedPartitions: ['under-replicated'],
  WritesRefused: ['disk-full']
}

/** The name of a file in docs/runbooks. The general runbook covers the causes that have none of their own. */
export function runbookOf(cause: string): string {
  const own = Object.entries(CAUSES_BY_RUNBOOK).find(([, causes]) => causes.some(each => each === cause))
  return own?.[0] ?? 'Incident'
}
