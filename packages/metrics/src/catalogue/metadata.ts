// Defines the metrics of the controller and the metadata quorum.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

// The `group` label is the Raft group, which is always "metadata".

const cluster = { scope: 'cluster' } as const
const event = { labels: ['event'], buckets: 'requestSeconds' } as const
const quorum = { labels: ['group'] } as const
const quorumTime = { ...quorum, buckets: 'diskSeconds' } as const
const snapshot = { labels: ['group', 'op'], whenEmpty: ['metadata', 'write'] } as const
const peer = { labels: ['group', 'peer'], whenEmpty: ['metadata', ''] } as const

export const metadataMetrics = {
  ...ownedBy('metadata', {
    brokers: gauge('streambus_brokers', 'Registered brokers by state: active or fenced.', {
      ...cluster,
      labels: ['state']
    }),
    metadataOffset: gauge(
      'streambus_metadata_offset',
      'Index of the last metadata log entry that this broker has applied.'
    ),
    metadataLagRecords: gauge(
      'streambus_metadata_lag_records',
      'Committed metadata log entries that this broker has not applied yet.'
    ),
    metadataLagSeconds: gauge(
      'streambus_metadata_lag_seconds',
      'Time for which this broker has been applying committed metadata without catching up; 0 when it is caught up.'
    ),
    controllerQueueSize: gauge('streambus_controller_queue_size', "Commands waiting in the controller's queue."),
    controllerEventQueue: histogram(
      'streambus_controller_event_queue_seconds',
      "Time that commands waited in the controller's queue.",
      event
    ),
    controllerEventProcessing: histogram(
      'streambus_controller_event_processing_seconds',
      'Time for the controller to process a command, including commit and apply.',
      event
    ),
    metadataErrors: counter(
      'streambus_metadata_errors_total',
      'Controller commands that failed because their records could not be written.'
    ),
    raftState: gauge('streambus_raft_state', "1 for this broker's role in the metadata quorum, 0 for the others.", {
      labels: ['group', 'state']
    }),
    raftLeaderId: gauge(
      'streambus_raft_leader_id',
      'Id of the active controller as this broker knows it; -1 if it knows none.',
      quorum
    ),
    raftVoters: gauge('streambus_raft_voters', 'Voters in the metadata quorum.', { ...quorum, ...cluster }),
    raftVotersReachable: gauge(
      'streambus_raft_voters_reachable',
      'Voters that have contacted this broker within the session timeout, including itself if it is a voter.',
      quorum
    ),
    raftLastIndex: gauge('streambus_raft_last_index', "Index of the last entry in this broker's metadata log.", quorum),
    raftAppliedIndex: gauge('streambus_raft_applied_index', 'Index of the last applied entry.', quorum),
    raftUncommitted: gauge('streambus_raft_uncommitted_entries', 'Entries appended but not yet committed.', quorum),
    raftUnapplied: gauge('streambus_raft_unapplied_entries', 'Entries committed but not yet applied.', quorum),
    raftLogEntries: gauge('streambus_raft_log_entries', 'Entries in the metadata log since the last snapshot.', quorum),
    raftLogSize: gauge('streambus_raft_log_size_bytes', 'Size of the metadata log.', quorum),
    raftProposals: counter('streambus_raft_proposals_total', 'Raft proposals by result: committed or failed.', {
      labels: ['group', 'result']
    }),
    raftProposalsPending: gauge(
      'streambus_raft_proposals_pending',
      'Raft proposals that are not committed yet.',
      quorum
    ),
    raftAppend: histogram('streambus_raft_append_seconds', 'Time to append entries to the metadata log.', quorumTime),
    raftFsync: histogram('streambus_raft_fsync_seconds', 'Duration of an fsync of the metadata log.', quorumTime),
    raftCommit: histogram('streambus_raft_commit_seconds', 'Time from a proposal to its commit.', quorumTime),
    raftElections: counter(
      'streambus_raft_elections_total',
      'Elections in which this broker was a candidate, by result: won, lost or timeout.',
      {
        labels: ['group', 'result'],
        whenEmpty: ['metadata', 'won']
      }
    ),
    raftSnapshots: counter(
      'streambus_raft_snapshots_total',
      'Metadata snapshots written, sent to another broker or loaded (op: write, send, load).',
      snapshot
    ),
    raftSnapshotDuration: histogram(
      'streambus_raft_snapshot_seconds',
      'Time to write, send or load a metadata snapshot.',
      { ...snapshot, buckets: 'longSeconds' }
    ),
    raftSnapshotSize: gauge('streambus_raft_snapshot_size_bytes', 'Size of the latest metadata snapshot.', snapshot),
    raftApply: histogram(
      'streambus_raft_apply_seconds',
      'Time to apply one committed batch of metadata records.',
      quorumTime
    )
  }),
  ...ownedBy('elections', {
    raftLeaderChanges: counter(
      'streambus_raft_leader_changes_total',
      'Controller elections that this broker has seen, except the first since its startup.',
      {
        ...quorum,
        whenEmpty: ['metadata']
      }
    ),
    raftElectionDuration: histogram(
      'streambus_raft_election_seconds',
      'Time for which this broker knew no active controller before an election ended.',
      { ...quorum, whenEmpty: ['metadata'], buckets: 'longSeconds' }
    )
  }),
  ...ownedBy('replication', {
    raftPeerLag: gauge(
      'streambus_raft_peer_lag_entries',
      'Entries by which a voter or observer is behind. Reported by the active controller.',
      peer
    ),
    raftPeerContact: gauge(
      'streambus_raft_peer_last_contact_seconds',
      "Time since the active controller's last contact with a voter or observer.",
      peer
    ),
    raftPeerRoundTrip: histogram(
      'streambus_raft_peer_rtt_seconds',
      "Round-trip time of the active controller's heartbeats.",
      { ...peer, buckets: 'diskSeconds' }
    ),
    raftHeartbeatFailures: counter(
      'streambus_raft_heartbeat_failures_total',
      'Heartbeats of the active controller that had no response when the next one was sent.',
      peer
    ),
    raftMessages: counter('streambus_raft_messages_total', 'Raft messages sent (out) and received (in), by type.', {
      labels: ['group', 'type', 'direction'],
      whenEmpty: ['metadata', 'fetch', 'in']
    })
  })
}
