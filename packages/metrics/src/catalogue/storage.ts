// Defines the metrics of partition logs, log directories, compaction, and wall-clock jumps that affect retention.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const disk = { buckets: 'diskSeconds' } as const

export const storageMetrics = {
  ...ownedBy('log', {
    logAppend: histogram('streambus_log_append_seconds', 'Time to write one batch to the page cache.', disk),
    logRead: histogram('streambus_log_read_seconds', 'Duration of a log read, including the index lookup.', disk),
    logFlush: histogram(
      'streambus_log_flush_seconds',
      'Duration of a group commit: the fsync of a segment, or of the journal that several logs share.',
      disk
    ),
    logFlushes: counter(
      'streambus_log_flushes_total',
      'Group commits by trigger: an append that waits for the fsync (append), or flush.messages, flush.ms or the limit of unflushed bytes (limit).',
      { labels: ['trigger'] }
    ),
    logReadBytes: counter(
      'streambus_log_read_bytes_total',
      'Bytes read from logs, for consumers, followers and the broker itself.'
    ),
    segmentRolls: counter('streambus_segment_rolls_total', 'Segments rolled.'),
    segmentsDeleted: counter('streambus_segments_deleted_total', 'Segments deleted by retention or DeleteRecords.'),
    deletedBytes: counter('streambus_deleted_bytes_total', 'Bytes of deleted segments.'),
    indexRebuilds: counter(
      'streambus_index_rebuilds_total',
      'Indexes rebuilt because a file was missing (missing) or did not match its segment (wrong).',
      { labels: ['reason'] }
    ),
    recoveries: counter('streambus_log_recoveries_total', 'Logs recovered after an unclean shutdown.'),
    recoveryDuration: histogram(
      'streambus_log_recovery_seconds',
      'Time to open one log, including recovery after an unclean shutdown.',
      { labels: ['log_dir'], buckets: 'longSeconds' }
    ),
    recoveryScannedBytes: counter('streambus_log_recovery_scanned_bytes_total', 'Bytes scanned by log recovery.'),
    recoveryCutBytes: counter(
      'streambus_log_recovery_truncated_bytes_total',
      'Bytes of torn writes that log recovery truncated.'
    ),
    recoveryTailsKept: counter(
      'streambus_log_recovery_tails_kept_total',
      'Log tails with unflushed batches after a gap, which recovery truncated and saved in .torn files.'
    ),
    rangesOffline: counter(
      'streambus_log_ranges_offline_total',
      'Offset ranges taken offline because they could not be read.'
    ),
    logCorruptions: counter(
      'streambus_log_corruptions_total',
      'Corruption found: a partition taken offline (partition), unreadable records (range), missing records (hole), or an ignored checkpoint or other small file (small_file).',
      { labels: ['reason'] }
    )
  }),
  ...ownedBy('logState', {
    unflushedMessages: gauge(
      'streambus_log_unflushed_messages',
      'Records written but not yet fsynced, which a power loss may destroy. None is acknowledged with acks=all, unless flush.policy is os.'
    ),
    unflushedOldest: gauge(
      'streambus_log_unflushed_oldest_seconds',
      'Age of the oldest record that is not yet fsynced.'
    ),
    openSegmentFiles: gauge('streambus_open_segment_files', 'Open segment files.')
  }),
  ...ownedBy('io', {
    storageIo: histogram(
      'streambus_storage_io_seconds',
      'Duration of blocking disk operations on the event loop: open, rename, unlink, sync, sync_directory.',
      { ...disk, labels: ['op'] }
    ),
    storageInFlight: gauge(
      'streambus_storage_io_in_flight',
      'Fsyncs running in the libuv thread pool or queued for it.',
      { labels: ['op'] }
    ),
    storageErrors: counter('streambus_storage_errors_total', 'Failed disk operations, by operation and error code.', {
      labels: ['op', 'code']
    })
  })
}

const directory = { labels: ['log_dir'] } as const

export const logDirectoryMetrics = {
  ...ownedBy('broker', {
    recoveryRemaining: gauge(
      'streambus_log_recovery_remaining_segments',
      'Segments that log recovery still has to check after an unclean shutdown; 0 at other times.',
      directory
    ),
    logDirectoryTotal: gauge('streambus_log_dir_total_bytes', "Size of a log directory's file system.", directory),
    logDirectoryFree: gauge(
      'streambus_log_dir_free_bytes',
      "Bytes available to the broker on a log directory's file system.",
      directory
    ),
    logDirectoryUsed: gauge(
      'streambus_log_dir_used_bytes',
      'Bytes of segments, indexes and the metadata log in a log directory.',
      directory
    ),
    logDirectoryInodes: gauge(
      'streambus_log_dir_total_inodes',
      "Inodes of a log directory's file system; absent if it allocates them dynamically.",
      directory
    ),
    logDirectoryFreeInodes: gauge(
      'streambus_log_dir_free_inodes',
      "Free inodes on a log directory's file system.",
      directory
    ),
    logDirectoryOffline: gauge('streambus_log_dir_offline', '1 while a log directory is offline.', directory)
  }),
  ...ownedBy('disks', {
    logDirectoryStalls: counter(
      'streambus_log_dir_stalls_total',
      'Times that an fsync in a log directory exceeded log.dir.stall.warn.ms.',
      directory
    ),
    logDirectorySyncRunning: gauge(
      'streambus_log_dir_sync_running_seconds',
      'Age of the oldest fsync in flight; sampled once a second.',
      directory
    ),
    logDirectorySpaceLow: gauge(
      'streambus_log_dir_space_low',
      '1 while free disk space is below the warning threshold.',
      directory
    ),
    logDirectoryRefusing: gauge(
      'streambus_log_dir_writes_refused',
      '1 while produce requests are rejected: an fsync is stalled (stall), free space is below the minimum (space), or a write failed with a full disk or the disk reserve is in use (full).',
      { labels: ['log_dir', 'reason'] }
    )
  }),
  ...ownedBy('clock', {
    retentionClockSteps: counter(
      'streambus_retention_clock_steps_total',
      'Large steps of the wall clock: forward, backward, or forward while the broker was down (off).',
      { labels: ['direction'] }
    ),
    retentionClockBehind: gauge(
      'streambus_retention_clock_behind_seconds',
      'How far the retention clock is behind the wall clock, because a forward step is not trusted yet or because of clock skew between brokers.'
    )
  })
}

export const compactionMetrics = ownedBy('cleaner', {
  compactionDuration: histogram('streambus_compaction_seconds', 'Duration of one compaction round of one log.', {
    buckets: 'longSeconds'
  }),
  compactionBytes: counter('streambus_compaction_bytes_total', 'Bytes read, written and reclaimed by compaction.', {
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
    'Dirty bytes in logs that are due for compaction; updated between rounds.'
  ),
  compactionPurgeHeld: gauge(
    'streambus_compaction_purge_held_seconds',
    'Longest time for which each follower (peer) has kept compaction from removing tombstones and transaction markers, over the compacted partitions led by this broker.',
    { labels: ['peer'], whenEmpty: [''] }
  ),
  compactionInProgress: gauge('streambus_compaction_in_progress', '1 while a log is being compacted.'),
  compactionLastSuccess: gauge(
    'streambus_compaction_last_success_timestamp_seconds',
    "Unix time of the last successful compaction round; the broker's start time before the first."
  )
})
