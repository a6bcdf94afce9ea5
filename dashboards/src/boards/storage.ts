// The Storage dashboard: disks, syncs, segments, retention and compaction.
import { catalogue as m } from '@streambus/metrics'
import type { Board } from '../board.ts'
import {
  countRate,
  gauge,
  inUnit,
  max,
  mean,
  min,
  nonZero,
  observed,
  promql,
  quantile,
  rate,
  sum,
  total
} from '../expr.ts'
import { collapsed, section } from '../layout.ts'
import { to } from '../links.ts'
import { bars, stat, table, timeseries } from '../panels.ts'
import { YES_NO } from '../thresholds.ts'
import { diskShare, meanInRange, offlinePartitions, percentiles, timeToFull, worst } from './shared.ts'

const now = section(null, [
  stat('Used', { queries: [{ expr: sum(gauge(m.storageUsed)) }], limits: 'plain', sparkline: true }),
  stat('Available', { queries: [{ expr: sum(gauge(m.storageAvailable)) }], limits: 'plain', sparkline: true }),
  stat('Fullest Broker', {
    description: 'Usage of the fullest log directory filesystem, including files of other programs.',
    queries: [{ expr: worst(diskShare) }],
    limits: { warn: 0.8, bad: 0.9 }
  }),
  stat('Full In', {
    description: 'Time until the first disk is full, at the growth rate of the last six hours.',
    queries: [{ expr: min(timeToFull('6h')) }],
    limits: { warn: 7 * 86_400, bad: 86_400, isFloor: true },
    links: to('streambus-capacity')
  }),
  stat('Oldest Unflushed', {
    description:
      'Age of the oldest record awaiting fsync. Such records are not acknowledged with acks=all, unless flush.policy is os.',
    queries: [{ expr: max(gauge(m.unflushedOldest)) }],
    limits: { warn: 10, bad: 60 },
    sparkline: true
  }),
  stat('Directories Offline', { queries: [{ expr: total(m.logDirectoryOffline) }], unit: 'none', limits: { bad: 1 } }),
  stat('Partitions Offline', { queries: [{ expr: offlinePartitions }], unit: 'none', limits: { bad: 1 } }),
  stat('Disk Errors', {
    description: 'I/O errors per second. A failed fsync halts the broker.',
    queries: [{ expr: sum(rate(m.storageErrors)) }],
    unit: 'cps',
    limits: { bad: 0.0001 },
    noValue: '0'
  })
])

const perDirectory = ['instance', 'log_dir'] as const

const directories = section('Log directories', [
  bars('Filesystems', {
    description: 'Filesystem usage, including files of other programs.',
    queries: [{ expr: diskShare, legend: '{{instance}} {{log_dir}}' }],
    limits: { warn: 0.8, bad: 0.9 },
    max: 1,
    width: 6
  }),
  timeseries('Used by the Broker', { queries: [{ expr: sum(gauge(m.logDirectoryUsed), perDirectory) }], width: 6 }),
  timeseries('Free', { queries: [{ expr: sum(gauge(m.logDirectoryFree), perDirectory) }], width: 6 }),
  timeseries('Inodes in Use', {
    description: 'Each segment uses several inodes. Filesystems that allocate inodes dynamically have no line.',
    queries: [
      {
        expr: inUnit(
          'percentunit',
          promql(
            gauge(m.logDirectoryFreeInodes)
          )`1 - ${gauge(m.logDirectoryFreeInodes)} / (${gauge(m.logDirectoryInodes)} > 0)`
        ),
        legend: '{{instance}} {{log_dir}}'
      }
    ],
    max: 1,
    noValue: 'dynamic',
    width: 6
  }),
  table('Directory State', {
    queries: [
      { expr: max(gauge(m.logDirectoryOffline), perDirectory) },
      { expr: max(gauge(m.logDirectorySpaceLow), perDirectory) },
      { expr: max(gauge(m.logDirectoryRefusing), perDirectory) },
      { expr: max(gauge(m.logDirectorySyncRunning), perDirectory) }
    ],
    unit: 'none',
    columns: {
      instance: 'Broker',
      log_dir: 'Directory',
      'Value #A': 'Offline',
      'Value #B': 'Space low',
      'Value #C': 'Rejects writes',
      'Value #D': 'Running fsync'
    },
    overrides: [
      ...['Offline', 'Space low', 'Rejects writes'].map(options => ({
        matcher: { id: 'byName', options } as const,
        properties: [
          { id: 'mappings', value: [YES_NO] },
          { id: 'custom.cellOptions', value: { type: 'color-text' } }
        ]
      })),
      { matcher: { id: 'byName', options: 'Running fsync' }, properties: [{ id: 'unit', value: 's' }] }
    ],
    height: 6
  }),
  timeseries('Rejected Writes', {
    description:
      '1 while writes are rejected. stall: an fsync hangs. space: free space is below the limit. full: the disk is full.',
    queries: [{ expr: max(gauge(m.logDirectoryRefusing), ['reason']) }],
    unit: 'none',
    width: 6,
    height: 6
  }),
  timeseries('Stalls', {
    queries: [{ expr: sum(rate(m.logDirectoryStalls), perDirectory) }],
    unit: 'cps',
    width: 6,
    height: 6
  })
])

const speed = section('I/O', [
  timeseries('Append', {
    description: 'Time to write a batch to the page cache, on the event loop.',
    queries: percentiles(m.logAppend),
    width: 6
  }),
  timeseries('Read', { queries: percentiles(m.logRead), width: 6 }),
  timeseries('Flush', {
    description:
      'Time of one group commit: the fsync of a segment or of the journal. Writes with acks=all wait for it.',
    queries: percentiles(m.logFlush),
    limits: { warn: 0.25 },
    width: 6
  }),
  timeseries('P99 Disk Operation Duration', {
    description: 'These operations block the event loop.',
    queries: [{ expr: observed(quantile(0.99, m.storageIo, { by: ['op'] })) }],
    noValue: 'none',
    width: 6
  }),
  timeseries('Flushes', {
    queries: [{ expr: sum(rate(m.logFlushes), ['trigger']) }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Unflushed Records', {
    queries: [{ expr: total(m.unflushedMessages, { by: ['instance'] }) }],
    width: 6
  }),
  timeseries('Fsyncs in Flight', {
    description:
      'Running or queued in the thread pool. A constant value of UV_THREADPOOL_SIZE or more means that the disk is slow.',
    queries: [{ expr: total(m.storageInFlight, { by: ['instance'] }) }],
    unit: 'none',
    width: 6
  }),
  timeseries('Disk Operations', {
    queries: [{ expr: sum(countRate(m.storageIo), ['op']) }],
    unit: 'ops',
    width: 6
  }),
  timeseries('Read and Written', {
    description: 'logs: bytes read from and written to logs, mostly through the page cache. disk: physical I/O.',
    queries: [
      { expr: sum(rate(m.logReadBytes)), legend: 'logs read' },
      { expr: sum(rate(m.bytesStored)), legend: 'logs written' },
      { expr: sum(rate(m.processIo), ['direction']), legend: 'disk {{direction}}' }
    ],
    width: 6
  })
])

const segments = section('Segments and retention', [
  timeseries('Segments', {
    queries: [
      { expr: total(m.segments), legend: 'segments' },
      { expr: total(m.openSegmentFiles), legend: 'open files' }
    ],
    width: 6
  }),
  timeseries('Rolled and Deleted', {
    queries: [
      { expr: sum(rate(m.segmentRolls)), legend: 'rolled' },
      { expr: sum(rate(m.segmentsDeleted)), legend: 'deleted' }
    ],
    unit: 'cps',
    width: 6
  }),
  timeseries('Written and Deleted Bytes', {
    description: 'Disk usage is stable when both rates are equal.',
    queries: [
      { expr: sum(rate(m.bytesStored)), legend: 'written' },
      { expr: sum(rate(m.deletedBytes)), legend: 'deleted' }
    ],
    width: 6
  }),
  timeseries('Retention Clock Lag', {
    description: 'How far the retention clock trails the wall clock after a clock jump or with clock skew.',
    queries: [{ expr: max(gauge(m.retentionClockBehind)), legend: 'behind' }],
    width: 6
  })
])

const compaction = section('Compaction', [
  timeseries('Backlog', {
    description: 'Bytes awaiting compaction. Growth without a successful round means that compaction is stuck.',
    queries: [{ expr: total(m.compactionBacklog, { by: ['instance'] }) }],
    width: 6
  }),
  timeseries('Max Dirty Ratio', {
    queries: [{ expr: max(gauge(m.compactionMaxDirtyRatio), ['instance']) }],
    unit: 'percentunit',
    max: 1,
    width: 6
  }),
  timeseries('Bytes', { queries: [{ expr: sum(rate(m.compactionBytes), ['stage']) }], width: 6 }),
  timeseries('Records Removed', {
    queries: [{ expr: sum(rate(m.compactionRecordsRemoved), ['reason']) }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Round Duration', {
    description: 'Mean of the rounds that ended in the last ten minutes.',
    queries: [{ expr: mean(m.compactionDuration, { range: '10m' }), legend: 'mean' }],
    noValue: 'no round',
    width: 6,
    height: 5
  }),
  timeseries('Rounds', {
    queries: [
      { expr: sum(rate(m.compactions)), legend: 'done' },
      { expr: sum(rate(m.compactionFailures)), legend: 'failed' }
    ],
    unit: 'cps',
    width: 6,
    height: 5
  }),
  stat('Last Success', {
    description:
      'Longest time on any broker since its last successful round or its start. An idle cleaner runs no rounds.',
    queries: [{ expr: sinceCompaction() }],
    limits: 'plain',
    width: 4,
    height: 5
  }),
  stat('In Progress', {
    queries: [{ expr: total(m.compactionInProgress) }],
    unit: 'none',
    limits: 'plain',
    width: 4,
    height: 5
  }),
  stat('Uncleanable', {
    queries: [{ expr: total(m.compactionUncleanable) }],
    unit: 'none',
    limits: { bad: 1 },
    width: 4,
    height: 5
  }),
  timeseries('Tombstones Held for Replicas', {
    description: 'How long each follower has kept compaction from removing tombstones and transaction markers.',
    queries: [{ expr: max(gauge(m.compactionPurgeHeld), ['peer']), legend: 'broker {{peer}}' }],
    width: 24,
    height: 5
  })
])

function sinceCompaction() {
  const last = min(gauge(m.compactionLastSuccess))
  return inUnit('s', promql(last)`time() - ${last}`)
}

const recovery = collapsed('Recovery and corruption', [
  timeseries('Corruption', {
    queries: [{ expr: nonZero(sum(rate(m.logCorruptions), ['reason'])) }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Disk Errors', {
    queries: [{ expr: nonZero(sum(rate(m.storageErrors), ['op', 'code'])) }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Ranges Offline and Indexes Rebuilt', {
    queries: [
      { expr: sum(rate(m.rangesOffline)), legend: 'ranges offline' },
      { expr: sum(rate(m.indexRebuilds), ['reason']), legend: 'indexes rebuilt: {{reason}}' },
      { expr: sum(rate(m.recoveryTailsKept)), legend: 'tails kept' }
    ],
    unit: 'cps',
    width: 6
  }),
  timeseries('Clock Jumps', {
    queries: [{ expr: nonZero(sum(rate(m.retentionClockSteps), ['direction'])) }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Recovery', {
    description: 'Logs recovered after an unclean shutdown.',
    queries: [{ expr: sum(rate(m.recoveries)), legend: 'logs' }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Segments to Recover', {
    description: 'Segments that a running log recovery has yet to scan.',
    queries: [{ expr: total(m.recoveryRemaining), legend: 'segments' }],
    width: 6
  }),
  timeseries('Recovery Bytes', {
    queries: [
      { expr: sum(rate(m.recoveryScannedBytes)), legend: 'scanned' },
      { expr: sum(rate(m.recoveryCutBytes)), legend: 'truncated' }
    ],
    width: 6
  }),
  stat('Recovery Time per Log', {
    description: 'Mean over the time range.',
    queries: [{ expr: meanInRange(m.recoveryDuration) }],
    limits: 'plain',
    width: 6,
    height: 8
  })
])

export const storage: Board = {
  uid: 'streambus-storage',
  description: 'Disk usage, fsync latency, retention, compaction, recovery and corruption.',
  variables: [],
  sections: [now, directories, speed, segments, compaction, recovery]
}
