// Defines the metrics of single topics and partitions.
import { counter, gauge, ownedBy } from '../definition.ts'

// Per-topic and per-partition series. Those beyond the limits are aggregated under `__other__`.

const topic = { labels: ['topic'], cardinality: 'T' } as const
const partition = { labels: ['topic', 'partition'], cardinality: 'P' } as const
const fromMetadata = { ...partition, scope: 'cluster' } as const
const fromLeader = { ...partition, scope: 'owner' } as const

export const topicMetrics = {
  ...ownedBy('topics', {
    topicMessagesIn: counter('streambus_topic_messages_in_total', 'Records accepted from producers.', topic),
    topicBytesIn: counter('streambus_topic_bytes_in_total', 'Batch bytes accepted from producers.', topic),
    topicMessagesOut: counter('streambus_topic_messages_out_total', 'Records sent to consumers.', topic),
    topicBytesOut: counter('streambus_topic_bytes_out_total', 'Batch bytes sent to consumers.', topic),
    topicProduceRequests: counter(
      'streambus_topic_produce_requests_total',
      'Partitions in produce requests, accepted or rejected.',
      topic
    ),
    topicFetchRequests: counter(
      'streambus_topic_fetch_requests_total',
      'Partitions in consumer fetch responses, with or without records.',
      topic
    ),
    topicErrors: counter('streambus_topic_errors_total', "Error codes returned for a topic's partitions.", {
      labels: ['topic', 'api', 'error'],
      cardinality: 'T',
      whenEmpty: ['', '', '']
    }),
    topicBytesRejected: counter('streambus_topic_bytes_rejected_total', 'Batch bytes rejected, by error.', {
      labels: ['topic', 'reason'],
      cardinality: 'T',
      whenEmpty: ['', '']
    })
  }),
  ...ownedBy('topicState', {
    topicPartitions: gauge('streambus_topic_partitions', 'Partitions of a topic.', { ...topic, scope: 'cluster' }),
    topicSize: gauge(
      'streambus_topic_size_bytes',
      "Size of a topic's replicas on this broker, leaders and followers.",
      topic
    ),
    topicReplicationFactor: gauge(
      'streambus_topic_replication_factor',
      'Replication factor of a topic, taken from its first partition.',
      {
        ...topic,
        scope: 'cluster'
      }
    ),
    topicLastAppend: gauge(
      'streambus_topic_last_append_timestamp_seconds',
      'Unix time at which this broker last accepted a batch for a topic from a producer; 0 if it has not since its startup.',
      topic
    ),
    partitionStartOffset: gauge(
      'streambus_partition_start_offset',
      'Log start offset of the replica on this broker.',
      partition
    ),
    partitionHighWatermark: gauge(
      'streambus_partition_high_watermark',
      'High watermark of the replica on this broker: the offset up to which consumers can read.',
      partition
    ),
    partitionLastStableOffset: gauge(
      'streambus_partition_last_stable_offset',
      'Last stable offset (LSO) of the replica on this broker: the offset up to which read_committed consumers can read.',
      partition
    ),
    partitionEndOffset: gauge(
      'streambus_partition_end_offset',
      'Log end offset of the replica on this broker.',
      partition
    ),
    partitionSize: gauge('streambus_partition_size_bytes', 'Size of the replica on this broker.', partition),
    partitionSegments: gauge('streambus_partition_segments', 'Log segments of the replica on this broker.', partition),
    partitionLeaderEpoch: gauge('streambus_partition_leader_epoch', 'Leader epoch of a partition.', fromMetadata),
    partitionIsLeader: gauge('streambus_partition_is_leader', "1 on the partition's leader, 0 elsewhere.", fromLeader),
    partitionInSync: gauge('streambus_partition_in_sync_replicas', "Size of a partition's ISR.", fromMetadata),
    partitionUnderReplicated: gauge(
      'streambus_partition_under_replicated',
      '1 on the leader of an under-replicated partition, 0 elsewhere.',
      fromLeader
    ),
    partitionLsoLag: gauge(
      'streambus_partition_lso_lag',
      'Offsets between the last stable offset and the high watermark, held back by an open transaction. 0 on followers.',
      fromLeader
    )
  })
}
