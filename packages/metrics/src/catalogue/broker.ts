// Defines the metrics of a broker's identity, life cycle and health, and of the metrics system itself.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const cluster = { scope: 'cluster' } as const

export const brokerMetrics = {
  ...ownedBy('broker', {
    topics: gauge('streambus_topics', 'Topics in the cluster, including internal topics.', cluster),
    partitions: gauge('streambus_partitions', 'Partitions in the cluster.', cluster),
    replicas: gauge('streambus_replicas', 'Replica assignments in the cluster.', cluster),
    topicsPendingDeletion: gauge(
      'streambus_topics_pending_deletion',
      'Deleted topics that still have files on this broker.'
    ),
    replicasPendingDeletion: gauge(
      'streambus_replicas_pending_deletion',
      'Replicas of deleted topics that still have files on this broker.'
    ),
    segments: gauge('streambus_segments', 'Log segments of the replicas on this broker.'),
    buildInfo: gauge(
      'streambus_build_info',
      'Always 1; the labels identify the build. revision is the Git commit, if known.',
      {
        labels: ['version', 'revision', 'node_version', 'environment']
      }
    ),
    brokerInfo: gauge('streambus_broker_info', 'Always 1; the labels identify the broker.', {
      labels: ['broker_id', 'cluster_id', 'rack', 'roles']
    }),
    startTimestamp: gauge('streambus_start_timestamp_seconds', "Unix time at which the broker's startup began."),
    brokerState: gauge('streambus_broker_state', "1 for the broker's current state, 0 for the others.", {
      labels: ['state']
    }),
    shutdownInProgress: gauge('streambus_shutdown_in_progress', '1 during a graceful shutdown, 0 otherwise.'),
    activeController: gauge('streambus_active_controller', '1 on the active controller, 0 elsewhere.')
  }),
  ...ownedBy('health', {
    ready: gauge('streambus_ready', '1 while /ready returns 200, 0 otherwise.'),
    healthCheckStatus: gauge(
      'streambus_health_check_status',
      'Latest result of a health check: 1 ok, 0.5 warning or degraded, 0 error.',
      { labels: ['check'] }
    ),
    healthCheckDuration: histogram('streambus_health_check_seconds', 'Duration of a health check.', {
      labels: ['check'],
      buckets: 'requestSeconds'
    })
  }),
  ...ownedBy('limits', {
    configValue: gauge('streambus_config_value', 'Current value of the settings that alerts use as limits.', {
      labels: ['key']
    }),
    bufferPool: gauge(
      'streambus_buffer_pool_bytes',
      'Memory of pooled buffers: in use by requests and responses (taken), or free (idle).',
      { labels: ['state'] }
    )
  }),
  ...ownedBy('self', {
    metricsSeries: gauge('streambus_metrics_series', 'Series in this scrape.'),
    metricsSeriesDropped: counter(
      'streambus_metrics_series_dropped_total',
      'Times that a label value was aggregated into __other__ because a series limit was reached.',
      { labels: ['family'], whenEmpty: [''] }
    ),
    metricsRender: histogram(
      'streambus_metrics_render_seconds',
      'Time to render one scrape, by format. Scrapes served from the cache (metrics.cache.ms) are not counted.',
      { labels: ['format'], buckets: 'requestSeconds' }
    )
  })
}
