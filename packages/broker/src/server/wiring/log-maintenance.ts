// Creates the periodic log maintenance: retention, checkpoints and compaction.
import type { Clock, Disk, DiskError, Prng } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { LogDirectory } from '@streambus/storage-log'
import type { Peers } from '../../cluster/peers.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { Log } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import { bindCleaner, bindPurgeHolds, bindRetentionClock } from '../../observability/metrics/storage.ts'
import { Housekeeping } from '../../replica/housekeeping.ts'
import { LogCleaner } from '../../replica/log-dirs/cleaner/cleaner.ts'
import type { CompactionRunner } from '../../replica/log-dirs/cleaner/runner.ts'
import { WorkerRunner } from '../../replica/log-dirs/cleaner/worker-runner.ts'
import type { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import { spareBytesIn } from '../../replica/log-dirs/free-space.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'
import { RetentionClock } from '../../replica/retention-clock.ts'
import { readTrustedTime } from '../../replica/trusted-time-file.ts'

export interface LogMaintenanceOptions {
  readonly clock: Clock
  readonly disk: Disk
  readonly prng: Prng
  readonly log: Log
  readonly metrics: BrokerMetrics
  readonly repeated: RepeatedLines
  /** The effective settings. */
  readonly settings: () => ConfigValues
  readonly directories: readonly LogDirectory[]
  readonly partitions: PartitionSet
  readonly diskWatch: DiskWatch
  readonly peers: Pick<Peers, 'agedMs'>
  readonly remote: { readonly uploader: { catchUp(): Promise<void> } } | null
  /** Where compaction runs. Default: a worker thread, which can only access the real disk. */
  readonly compaction?: CompactionRunner
  readonly onFatal: (error: DiskError) => void
}

export interface LogMaintenance {
  /** The clock by which records age. */
  readonly retentionClock: RetentionClock
  readonly housekeeping: Housekeeping
  readonly cleaner: LogCleaner
  /** Call once, after the partitions have been opened. */
  start(): void
  /** For tests that advance the clock: resolves when retention and compaction have run on every replica. */
  catchUp(): Promise<void>
  /** Resolves when the running work has finished. */
  stop(): Promise<void>
}

export function createLogMaintenance(options: LogMaintenanceOptions): LogMaintenance {
  const { settings } = options
  const retentionClock = openRetentionClock(options)
  const housekeeping = openHousekeeping(options, retentionClock)
  const cleaner = openCleaner(options, retentionClock)
  bindPurgeHolds(options.metrics, () => options.partitions.leaderships())
  return {
    retentionClock,
    housekeeping,
    cleaner,
    start() {
      // Clock jumps are measured from this first reading.
      retentionClock.nowMs()
      housekeeping.start()
      housekeeping.checkpointRecovered()
      if (settings()['log.cleaner.enable']) cleaner.start()
    },
    async catchUp() {
      await housekeeping.catchUp()
      if (options.remote !== null) {
        await options.remote.uploader.catchUp()
        await housekeeping.catchUp()
      }
      if (settings()['log.cleaner.enable']) await cleaner.catchUp()
    },
    async stop() {
      housekeeping.stop()
      await cleaner.stop()
    }
  }
}

function openRetentionClock(options: LogMaintenanceOptions): RetentionClock {
  const { clock, disk, log, metrics, settings, directories, peers } = options
  const paths = directories.map(({ path }) => path)
  return new RetentionClock({
    clock,
    agreedMs: peers.agedMs,
    limits: () => ({
      jumpMs: settings()['log.retention.clock.jump.ms'],
      patienceMs: settings()['log.retention.clock.patience.ms']
    }),
    lastTrustedMs: readTrustedTime(disk, paths),
    probe: bindRetentionClock(metrics, log.named('retention'))
  })
}

function openHousekeeping(options: LogMaintenanceOptions, retentionClock: RetentionClock): Housekeeping {
  const { log, repeated, settings, diskWatch } = options
  return new Housekeeping({
    ...options,
    retentionClock,
    retentionCheckMs: () => settings()['log.retention.check.interval.ms'],
    checkpointMs: () => settings()['log.flush.offset.checkpoint.interval.ms'],
    isStalled: directory => diskWatch.stateOf(directory).isStalled,
    onShortage: error => {
      const message = 'the disk is too full for background work, which will be retried'
      const fields = { event: 'disk_full', err: error }
      repeated.remind(`shortage ${error.path}`, { log, level: 'warn', message, fields })
    }
  })
}

function openCleaner(options: LogMaintenanceOptions, retentionClock: RetentionClock): LogCleaner {
  const { clock, log, metrics, settings, diskWatch } = options
  return new LogCleaner({
    ...options,
    isStalled: directory => diskWatch.stateOf(directory).isStalled,
    isOutOfSpace: directory => diskWatch.stateOf(directory).isOutOfSpace,
    spareBytes: directory => spareBytesIn(options.disk, directory),
    runner: options.compaction ?? new WorkerRunner(),
    ageNowMs: () => retentionClock.nowMs(),
    settings: () => ({
      backoffMs: settings()['log.cleaner.backoff.ms'],
      dedupeBufferBytes: settings()['log.cleaner.dedupe.buffer.size'],
      ioBufferBytes: settings()['log.cleaner.io.buffer.size'],
      bytesPerSecond: settings()['log.cleaner.io.max.bytes.per.second']
    }),
    probe: bindCleaner(metrics, log.named('cleaner'), clock)
  })
}
