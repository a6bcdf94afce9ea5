// Defines the metrics of partition logs and their files.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'


const seconds = { unit: 'seconds' } as const
const bytes = { unit: 'bytes' } as const
const disk = { ...seconds, buckets: 'diskSeconds' } as const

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
      'Bytes read from logs, for consumers, followers and the broker itself.',
      bytes
    ),
    segmentRolls: counter('streambus_segment_rolls_total', 'Segments rolled.'),
    segmentsDeleted: counter('streambus_segments_deleted_total', 'Segments deleted by retention or DeleteRecords.'),
    deletedBytes: counter('streambus_deleted_bytes_total', 'Bytes of deleted segments.', bytes),
    indexRebuilds: counter(
      'streambus_index_rebuilds_total',
      'Indexes rebuilt because a file was missing (missing) or did not match its segment (wrong).',
      { labels: ['reason'] }
    ),
    recoveries: counter('streambus_log_recoveries_total', 'Logs recovered after an unclean shutdown.'),
    recoveryDuration: histogram(
      'streambus_log_recovery_seconds',
      'Time to open one log, including recovery after an unclean shutdown.',
      { ...seconds, labels: ['log_dir'], buckets: 'longSeconds' }
    ),
    recoveryScannedBytes: counter(
      'streambus_log_recovery_scanned_bytes_total',
      'Bytes scanned by log recovery.',
      bytes
    ),
    recoveryCutBytes: counter(
      'streambus_log_recovery_truncated_bytes_total',
      'Bytes of torn writes that log recovery truncated.',
      bytes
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
      'Age of the oldest record that is not yet fsynced.',
      seconds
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
