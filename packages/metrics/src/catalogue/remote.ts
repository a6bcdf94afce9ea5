// Defines the metrics of the object store: tiered storage and the continuous backup.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

// An unlabelled metric is always served, so each of these has a label: a cluster without an object store then has no
// series. `backend` is `s3` or `file`.

const backend = { labels: ['backend'] } as const
const fromLeaders = { labels: ['topic'], scope: 'owner', cardinality: 'T' } as const

export const remoteMetrics = {
  ...ownedBy('remoteState', {
    remoteStoreUsable: gauge(
      'streambus_remote_store_usable',
      '1 if the last check of the object store succeeded. Backend "none": the cluster has a store, but this broker lacks remote.storage.url.',
      backend
    )
  }),
  ...ownedBy('remoteTopics', {
    remoteUploadLagBytes: gauge(
      'streambus_remote_upload_lag_bytes',
      'Bytes that are due for upload and not committed, in the partitions that this broker leads.',
      fromLeaders
    ),
    remoteUploadLagSeconds: gauge(
      'streambus_remote_upload_lag_seconds',
      'Longest time that data has been due for upload, in the partitions that this broker leads.',
      fromLeaders
    ),
    remoteSize: gauge(
      'streambus_remote_size_bytes',
      'Remote segment bytes of the partitions that this broker leads.',
      fromLeaders
    ),
    remoteSegments: gauge(
      'streambus_remote_segments',
      'Remote segments of the partitions that this broker leads.',
      fromLeaders
    ),
    remoteOriginSegments: gauge(
      'streambus_remote_origin_segments',
      'Remote segments that are still only in the prefix that the cluster was restored from.',
      fromLeaders
    )
  }),
  ...ownedBy('remoteState', {
    remoteCacheSize: gauge(
      'streambus_remote_cache_size_bytes',
      'Memory used by the cache of remote segments.',
      backend
    ),
    backupLastCut: gauge(
      'streambus_backup_last_cut_timestamp_seconds',
      'Time of the last restorable cut; 0 if there is none. Absent while the continuous backup is off.',
      { ...backend, scope: 'cluster' }
    ),
    backupInterval: gauge(
      'streambus_backup_interval_seconds',
      'The setting remote.backup.interval.ms. Absent while the continuous backup is off.',
      { ...backend, scope: 'cluster' }
    )
  }),
  ...ownedBy('remote', {
    remoteRequests: counter(
      'streambus_remote_requests_total',
      'Object store requests, retries included, by operation (put, get, list, delete) and outcome.',
      { labels: ['operation', 'outcome'] }
    ),
    remoteRequestDuration: histogram('streambus_remote_request_seconds', 'Duration of object store requests.', {
      labels: ['operation'],
      buckets: 'requestSeconds'
    }),
    remoteRequestBytes: counter('streambus_remote_request_bytes_total', 'Payload of object store requests.', {
      labels: ['operation']
    }),
    remoteUploadedBytes: counter(
      'streambus_remote_uploaded_bytes_total',
      'Bytes uploaded and committed, by kind: segment (counted by the leader) or cut (by the active controller).',
      { labels: ['kind'] }
    ),
    remoteFailures: counter(
      'streambus_remote_failures_total',
      'Tasks that failed after their retries: upload, download, cut or collect.',
      { labels: ['task'] }
    ),
    remoteCorruptions: counter(
      'streambus_remote_corruptions_total',
      'Reads of an object that failed its checksum (corrupt) or is missing (not-found).',
      { labels: ['reason'] }
    ),
    remoteCacheReads: counter(
      'streambus_remote_cache_reads_total',
      'Lookups in the cache of remote segments, by result: hit or miss.',
      { labels: ['result'] }
    ),
    remoteCollectedObjects: counter(
      'streambus_remote_collected_objects_total',
      'Unreferenced objects that this broker deleted as the active controller.',
      backend
    ),
    remoteCollectedBytes: counter('streambus_remote_collected_bytes_total', 'Size of the collected objects.', backend),
    backupCutDuration: histogram(
      'streambus_backup_cut_seconds',
      'Duration of the cuts that this broker completed as the active controller.',
      { ...backend, buckets: 'longSeconds' }
    )
  })
}
