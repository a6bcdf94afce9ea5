// Defines the 44 core metrics, whose names and types never change.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

// Queries divide these metrics by each other and alert on a bare rate(), so they exist from the first scrape and have
// no labels. The exception is the consumer lag, which is labelled by group. Six gauges end in `_total`, against
// Prometheus convention; broker.ts defines equivalents without the suffix.

const core = { stability: 'seed' } as const
const cluster = { stability: 'seed', scope: 'cluster' } as const
const owner = { stability: 'seed', scope: 'owner' } as const
const latency = { stability: 'seed', buckets: 'seedSeconds' } as const

export const totalMetrics = {
  ...ownedBy('broker', {
    brokerUptime: gauge('streambus_broker_uptime_seconds', "Seconds since the broker's startup began.", core),
    brokerStatus: gauge('streambus_broker_status', 'Broker status: 0 stopped, 1 starting, 2 running, 3 stopping.', core)
  }),
  ...ownedBy('connections', {
    brokerConnections: gauge(
      'streambus_broker_connections',
      'Open client connections, excluding those of other brokers.',
      core
    )
  }),
  ...ownedBy('broker', {
    brokerActiveRequests: gauge(
      'streambus_broker_active_requests',
      'Client requests without a response yet, including long polls and rebalance waits.',
      core
    )
  }),
  ...ownedBy('partitions', {
    messagesProduced: counter('streambus_messages_produced_total', 'Records accepted from producers.', core),
    messagesConsumed: counter(
      'streambus_messages_consumed_total',
      'Records sent to consumers, excluding replication.',
      core
    )
  }),
  ...ownedBy('log', {
    messagesStored: counter(
      'streambus_messages_stored_total',
      'Records appended to the logs on this broker, including follower replicas and the metadata log.',
      core
    )
  }),
  ...ownedBy('partitions', {
    bytesProduced: counter('streambus_bytes_produced_total', 'Batch bytes accepted from producers, as received.', core),
    bytesConsumed: counter(
      'streambus_bytes_consumed_total',
      'Batch bytes sent to consumers, excluding replication.',
      core
    )
  }),
  ...ownedBy('log', {
    bytesStored: counter(
      'streambus_bytes_stored_total',
      'Batch bytes appended to the logs on this broker, including follower replicas and the metadata log.',
      core
    )
  }),
  ...ownedBy('broker', {
    topicsTotal: gauge(
      'streambus_topics_total',
      'Topics in the cluster, including internal topics. Same as streambus_topics.',
      cluster
    ),
    partitionsTotal: gauge(
      'streambus_partitions_total',
      'Partitions in the cluster. Same as streambus_partitions.',
      cluster
    ),
    replicasTotal: gauge(
      'streambus_replicas_total',
      'Replica assignments in the cluster. Same as streambus_replicas.',
      cluster
    )
  }),
  ...ownedBy('requests', {
    produceLatency: histogram(
      'streambus_produce_latency_seconds',
      'Time from reading a produce request until its response is ready, including the wait for acks.',
      latency
    ),
    consumeLatency: histogram(
      'streambus_consume_latency_seconds',
      "Time to serve a consumer's fetch request, excluding the long poll.",
      latency
    )
  }),
  ...ownedBy('replication', {
    replicationLatency: histogram(
      'streambus_replication_latency_seconds',
      'Time from the append on the leader until a follower has confirmed the batch.',
      latency
    )
  }),
  ...ownedBy('partitions', {
    commitLatency: histogram(
      'streambus_commit_latency_seconds',
      'Time from the append on the leader until the high watermark passes the batch.',
      latency
    )
  }),
  ...ownedBy('lag', {
    consumerGroupsTotal: gauge(
      'streambus_consumer_groups_total',
      'Consumer groups that this broker coordinates. Same as sum(streambus_consumer_groups).',
      owner
    ),
    consumerGroupMembersTotal: gauge(
      'streambus_consumer_group_members_total',
      'Members of the groups that this broker coordinates. Same as sum(streambus_consumer_group_members).',
      owner
    ),
    consumerGroupLag: gauge(
      'streambus_consumer_group_lag',
      'Consumer lag in records. Excludes transaction markers and aborted records. group="" while there is no group.',
      { ...owner, labels: ['group'], cardinality: 'G', whenEmpty: [''] }
    )
  }),
  ...ownedBy('transactions', {
    transactionsActive: gauge('streambus_transactions_active', 'Transactions ongoing or being completed.', owner),
    transactionsCommitted: counter('streambus_transactions_committed_total', 'Transactions committed.', owner),
    transactionsAborted: counter(
      'streambus_transactions_aborted_total',
      'Transactions aborted, for any reason.',
      owner
    ),
    transactionDuration: histogram(
      'streambus_transaction_duration_seconds',
      'Time from adding the first partition to a transaction until the transaction is complete.',
      { ...latency, scope: 'owner' }
    )
  }),
  ...ownedBy('broker', {
    storageUsed: gauge(
      'streambus_storage_used_bytes',
      'Bytes of segments, indexes and the metadata log on this broker.',
      core
    ),
    storageAvailable: gauge(
      'streambus_storage_available_bytes',
      'Disk space available to the broker. A file system that several log directories share counts once.',
      core
    ),
    segmentsTotal: gauge(
      'streambus_segments_total',
      'Log segments of the replicas on this broker. Same as streambus_segments.',
      core
    )
  }),
  ...ownedBy('cleaner', {
    compactions: counter('streambus_compactions_total', 'Completed compaction rounds.', core)
  }),
  ...ownedBy('connections', {
    networkBytesIn: counter(
      'streambus_network_bytes_in_total',
      'Bytes read from client connections, excluding replication.',
      core
    ),
    networkBytesOut: counter(
      'streambus_network_bytes_out_total',
      'Bytes written to client connections, excluding replication. A response counts once it is written in full.',
      core
    ),
    networkRequests: counter(
      'streambus_network_requests_total',
      'Requests read from client connections, excluding replication.',
      core
    ),
    networkErrors: counter(
      'streambus_network_errors_total',
      'Connection resets, framing and parse errors, timeouts and write errors. Excludes Kafka error codes and clean closes.',
      core
    )
  }),
  ...ownedBy('authentication', {
    authenticationAttempts: counter(
      'streambus_authentication_attempts_total',
      'Completed authentication attempts.',
      core
    ),
    authenticationFailures: counter('streambus_authentication_failures_total', 'Failed authentication attempts.', core)
  }),
  ...ownedBy('authorization', {
    authorizationChecks: counter(
      'streambus_authorization_checks_total',
      'Authorization decisions, including cached ones.',
      core
    ),
    authorizationDenials: counter(
      'streambus_authorization_denials_total',
      'Authorization decisions that denied access.',
      core
    )
  }),
  ...ownedBy('audit', {
    auditEventsLogged: counter('streambus_audit_events_logged_total', 'Audit events written to their sink.', core)
  }),
  ...ownedBy('broker', {
    clusterSize: gauge('streambus_cluster_size', 'Registered brokers, including fenced ones.', cluster),
    clusterLeader: gauge('streambus_cluster_leader', '1 on the active controller, 0 elsewhere.', core),
    raftTerm: gauge('streambus_raft_term', 'Term of the metadata quorum as this broker knows it.', core),
    raftCommitIndex: gauge(
      'streambus_raft_commit_index',
      'Commit index of the metadata log as this broker knows it.',
      core
    )
  }),
  ...ownedBy('schemas', {
    schemasRegistered: counter('streambus_schemas_registered_total', 'Schema ids assigned.', owner),
    schemaValidations: counter('streambus_schema_validations_total', 'Schema compatibility and id checks.', core),
    schemaValidationErrors: counter('streambus_schema_validation_errors_total', 'Schema checks that failed.', core)
  })
}
