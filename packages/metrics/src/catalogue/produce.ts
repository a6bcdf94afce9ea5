// Defines the metrics of batches that producers send and consumers fetch.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

export const produceMetrics = {
  ...ownedBy('partitions', {
    produceBatchBytes: histogram('streambus_produce_batch_bytes', 'Size of accepted batches, as received.', {
      buckets: 'sizeBytes'
    }),
    produceBatchRecords: histogram('streambus_produce_batch_records', 'Records per accepted batch.', {
      buckets: 'count'
    }),
    produceAcks: counter('streambus_produce_acks_total', 'Produce requests by their acks setting.', {
      labels: ['acks']
    }),
    produceBatches: counter('streambus_produce_batches_total', 'Accepted batches by compression codec, as received.', {
      labels: ['codec']
    }),
    batchesRecompressed: counter(
      'streambus_produce_batches_recompressed_total',
      "Batches recompressed because the topic's compression.type requires another codec."
    ),
    invalidRecords: counter('streambus_invalid_records_total', 'Batches rejected by validation, by reason.', {
      labels: ['reason']
    }),
    producerDuplicates: counter(
      'streambus_producer_duplicates_total',
      'Duplicate batches of idempotent producers, acknowledged without a second append.'
    ),
    producerOutOfOrder: counter(
      'streambus_producer_out_of_order_total',
      'Batches of idempotent producers rejected with OUT_OF_ORDER_SEQUENCE_NUMBER.'
    ),
    producersFenced: counter(
      'streambus_producer_fenced_total',
      'Batches rejected because their producer was fenced by a newer epoch.'
    ),
    fetches: counter(
      'streambus_fetches_total',
      'Consumer fetch responses: with records in a fetch session (session) or outside one (sessionless), or without records (empty).',
      { labels: ['kind'] }
    ),
    endToEndLatency: histogram(
      'streambus_end_to_end_latency_seconds',
      "Age of the records sent to consumers: delivery time minus the maximum timestamp of each partition's first batch in a response.",
      { buckets: 'longSeconds' }
    )
  }),
  ...ownedBy('fetchSessions', {
    fetchSessions: gauge('streambus_fetch_sessions', "Consumers' incremental fetch sessions in the cache."),
    fetchSessionPartitions: gauge('streambus_fetch_session_partitions', "Partitions in consumers' fetch sessions."),
    fetchSessionEvictions: counter(
      'streambus_fetch_session_evictions_total',
      'Fetch sessions that the broker removed: idle for ten minutes (expired), for lack of room (cache_full), or because their connection opened too many (connection_limit).',
      { labels: ['reason'] }
    ),
    fetchSessionRejections: counter(
      'streambus_fetch_session_rejections_total',
      'Fetch requests that asked for a session and were served without one, because the cache was full.'
    )
  }),
  ...ownedBy('logState', {
    producerIds: gauge(
      'streambus_producer_ids',
      'Producer ids in the idempotence state, summed over the replicas on this broker.'
    )
  }),
  ...ownedBy('log', {
    producerExpirations: counter(
      'streambus_producer_id_expirations_total',
      'Producer ids that expired from a replica after producer.id.expiration.ms.'
    )
  })
}
