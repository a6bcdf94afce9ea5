// Defines the metrics of replicas, and of replication between brokers.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const peer = { labels: ['peer'], whenEmpty: [''] } as const

export const replicationMetrics = {
  ...ownedBy('replicas', {
    underReplicated: gauge(
      'streambus_under_replicated_partitions',
      'Partitions led by this broker whose ISR is smaller than their replica set.'
    ),
    underMinIsr: gauge(
      'streambus_under_min_isr_partitions',
      'Partitions led by this broker whose ISR is smaller than min.insync.replicas.'
    ),
    atMinIsr: gauge(
      'streambus_at_min_isr_partitions',
      'Replicated partitions led by this broker whose ISR equals min.insync.replicas.'
    ),
    offlinePartitions: gauge(
      'streambus_offline_partitions',
      'Partitions that cannot be read or written. A leader counts those with a corrupt or missing log; the active controller counts those without a leader. Without a controller, every broker counts the latter, and those whose leader has exited.'
    ),
    offlineReplicas: gauge('streambus_offline_replicas', 'Replicas on this broker whose log is missing or corrupt.'),
    leaderPartitions: gauge('streambus_leader_partitions', 'Partitions led by this broker, excluding offline ones.'),
    preferredLeaderImbalance: gauge(
      'streambus_preferred_leader_imbalance_ratio',
      'Fraction of the partitions with this broker as preferred leader that it does not lead, 0 to 1.'
    )
  }),
  ...ownedBy('elections', {
    leaderElections: counter(
      'streambus_leader_elections_total',
      'Partition leader elections made by this broker as the active controller, by type.',
      { labels: ['type'], whenEmpty: ['clean'] }
    ),
    leaderElectionDuration: histogram(
      'streambus_leader_election_seconds',
      'Failover time of a partition: from the last contact with the old leader until the election of the new one.',
      { buckets: 'longSeconds' }
    )
  }),
  ...ownedBy('replication', {
    isrShrinks: counter(
      'streambus_isr_shrinks_total',
      'Followers removed from the ISR of a partition while this broker led it.'
    ),
    isrExpands: counter(
      'streambus_isr_expands_total',
      'Followers added to the ISR of a partition while this broker led it.'
    ),
    isrUpdateFailures: counter(
      'streambus_isr_update_failures_total',
      'ISR changes that the controller rejected or did not respond to.'
    ),
    replicaPushStreams: gauge(
      'streambus_replica_push_streams',
      'Partitions whose batches this leader pushes to each follower (peer). The follower fetches the others.',
      peer
    ),
    replicaMaxLagMessages: gauge(
      'streambus_replica_max_lag_messages',
      'Largest lag in records of each follower (peer), over the partitions led by this broker.',
      peer
    ),
    replicaMaxLagSeconds: gauge(
      'streambus_replica_max_lag_seconds',
      'Longest time for which each follower (peer) has been behind, over the partitions led by this broker.',
      peer
    ),
    replicaFetchFailures: counter(
      'streambus_replica_fetch_failures_total',
      'Failed fetches from a leader (peer), by error.',
      {
        labels: ['peer', 'error'],
        whenEmpty: ['', '']
      }
    ),
    replicationBytesIn: counter('streambus_replication_bytes_in_total', 'Batch bytes fetched from leaders.'),
    replicationBytesOut: counter('streambus_replication_bytes_out_total', 'Batch bytes sent to followers.'),
    logTruncations: counter(
      'streambus_log_truncations_total',
      "Times that a follower truncated a log that had diverged from the leader's."
    ),
    scrubBytes: counter('streambus_scrub_bytes_total', 'Bytes of replicated logs that the scrubber has verified.'),
    scrubProgress: gauge(
      'streambus_scrub_progress_ratio',
      "Completed fraction of the scrubber's current pass, 0 to 1."
    ),
    scrubOverdue: gauge(
      'streambus_scrub_overdue_seconds',
      "Time by which the scrubber's current pass has exceeded log.scrub.interval.ms."
    ),
    balanceState: gauge(
      'streambus_balance_state',
      "1 for the state of the cluster's automatic balancing (balanced, moving, waiting or paused), 0 for the others.",
      { labels: ['state'] }
    ),
    balanceRemaining: gauge(
      'streambus_balance_remaining_reassignments',
      'Reassignments that balancing has planned or started, and not completed, in the whole cluster.'
    ),
    reassigningPartitions: gauge(
      'streambus_reassigning_partitions',
      'Partitions led by this broker with a reassignment in progress.'
    ),
    reassignmentBytesIn: counter(
      'streambus_reassignment_bytes_in_total',
      'Batch bytes fetched for replicas being reassigned to this broker; part of streambus_replication_bytes_in_total.'
    ),
    reassignmentBytesOut: counter(
      'streambus_reassignment_bytes_out_total',
      'Batch bytes sent to replicas that a reassignment is adding; part of streambus_replication_bytes_out_total.'
    )
  })
}
