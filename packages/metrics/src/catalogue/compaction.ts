// Defines the metrics of log compaction.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'


const seconds = { unit: 'seconds' } as const
const bytes = { unit: 'bytes' } as const

export const compactionMetrics = ownedBy('cleaner', {
  compactionDuration: histogram('streambus_compaction_seconds', 'Duration of one compaction round of one log.', {
    ...seconds,
    buckets: 'longSeconds'
  }),
  compactionBytes: counter('streambus_compaction_bytes_total', 'Bytes read, written and reclaimed by compaction.', {
    ...bytes,
    labels: ['stage']
  }),
  compactionRecordsRemoved: counter(
    'streambus_compaction_records_removed_total',
    'Records removed by compaction: superseded by a later record, tombstones, records of aborted transactions, transaction markers, and records without a key.',
    { labels: ['reason'] }
  ),
  compactionFailures: counter('streambus_compaction_failures_total', 'Failed compaction rounds.'),
  compactionUncleanable: gauge(
    'streambus_compaction_uncleanable_partitions',
    'Uncleanable partitions, whose compaction has failed and is retried at growing intervals.'
  ),
  compactionMaxDirtyRatio: gauge(
    'streambus_compaction_max_dirty_ratio',
    'Highest dirty ratio of any compacted log, 0 to 1.'
  ),
  compactionBacklog: gauge(
    'streambus_compaction_backlog_bytes',
    'Dirty bytes in logs that are due for compaction; updated between rounds.',
    bytes
  ),
  compactionPurgeHeld: gauge(
    'streambus_compaction_purge_held_seconds',
    'Longest time for which each follower (peer) has kept compaction from removing tombstones and transaction markers, over the compacted partitions led by this broker.',
    { ...seconds, labels: ['peer'], whenEmpty: [''] }
  ),
  compactionInProgress: gauge('streambus_compaction_in_progress', '1 while a log is being compacted.'),
  compactionLastSuccess: gauge(
    'streambus_compaction_last_success_timestamp_seconds',
    "Unix time of the last successful compaction round; the broker's start time before the first.",
    seconds
  )
})
