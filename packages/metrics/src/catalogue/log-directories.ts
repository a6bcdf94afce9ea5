// Defines the metrics of log directories and of the retention clock.
import { counter, gauge, ownedBy } from '../definition.ts'

const directory = { labels: ['log_dir'] } as const
const directoryBytes = { ...directory, unit: 'bytes' } as const

export const logDirectoryMetrics = {
  ...ownedBy('broker', {
    recoveryRemaining: gauge(
      'streambus_log_recovery_remaining_segments',
      'Segments that log recovery still has to check after an unclean shutdown; 0 at other times.',
      directory
    ),
    logDirectoryTotal: gauge('streambus_log_dir_total_bytes', "Size of a log directory's file system.", directoryBytes),
    logDirectoryFree: gauge(
      'streambus_log_dir_free_bytes',
      "Bytes available to the broker on a log directory's file system.",
      directoryBytes
    ),
    logDirectoryUsed: gauge(
      'streambus_log_dir_used_bytes',
      'Bytes of segments, indexes and the metadata log in a log directory.',
      directoryBytes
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
      { ...directory, unit: 'seconds' }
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
      'How far the retention clock is behind the wall clock, because a forward step is not trusted yet or because of clock skew between brokers.',
      { unit: 'seconds' }
    )
  })
}
