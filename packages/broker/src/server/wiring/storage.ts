// Creates this broker's replicas, its disk monitors, log recovery, retention and compaction.
import type { LogConfig, LogReporter } from '@streambus/storage-log'
import { diskLimits } from '../../config/settings/disk.ts'
import { topicSettings } from '../../config/topic.ts'
import { CleanupPauses } from '../../controller/cleanup-pauses.ts'
import type { TopicImage } from '../../metadata/image.ts'
import { quarantineLines, replicaMoveLines } from '../../observability/logs/replication.ts'
import {
  bindCleaner,
  bindDisks,
  bindLog,
  bindOffline,
  bindPurgeHolds,
  bindRetentionClock
} from '../../observability/metrics/storage.ts'
import { Housekeeping } from '../../replica/housekeeping.ts'
import { LogCleaner } from '../../replica/log-dirs/cleaner/cleaner.ts'
import { WorkerRunner } from '../../replica/log-dirs/cleaner/worker-runner.ts'
import { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import { LogChecks } from '../../replica/log-dirs/recovery/log-checks.ts'
import { spareBytesIn } from '../../replica/log-dirs/space-watch.ts'
import { type LogMaintenance, logMaintenance } from '../../replica/log-maintenance.ts'
import { ReplicaManager, type ReplicaManagerOptions } from '../../replica/replica-manager.ts'
import { ReplicaMover } from '../../replica/replica-mover.ts'
import { RetentionClock, readTrustedTime } from '../../replica/retention-clock.ts'
import type { ContextWith, StorageContext } from './context.ts'

export function createDiskWatch(context: ContextWith<'quorum'>, partitions: () => ReplicaManager): DiskWatch {
  const { disk, clock, log, metrics, repeated, directories, claimed, quorum, diskProbe } = context
  const paths = directories.map(({ path }) => path)
  return new DiskWatch({
    disk,
    clock,
    directories,
    syncRunningMs: (directory, nowMs) =>
      Math.max(
        claimed.home.logDirectory === directory.path ? (quorum.files?.syncRunningMs(nowMs) ?? 0) : 0,
        diskProbe.runningMs(directory.path, nowMs),
        partitions().syncRunningMs(directory, nowMs)
      ),
    limits: () => diskLimits(context.settings()),
    reporter: bindDisks(metrics, { log: log.named('disk'), repeated }, paths),
    retained: {
      exist: () => !partitions().retained.isEmpty,
      isErasing: () => partitions().pendingDeletion.replicas > 0,
      evict: (directory, isUrgent) => partitions().evictRetained(directory, isUrgent)
    },
    onStuck: context.onFatal
  })
}

export function createLogChecks(context: StorageContext, reporter: LogReporter): LogChecks {
  const { disk, clock, directories, logChecker: checker = null, settings, view } = context
  const configOf = (topic: TopicImage): LogConfig => topicSettings(topic.configs, settings()).log
  const checks = new LogChecks({ disk, clock, directories, checker, reporter, configOf })
  view.setRecoverySource(() => checks.progress())
  return checks
}

export function createPartitions(
  context: ContextWith<'peers' | 'diskWatch' | 'logChecks' | 'settingsOf'> &
    Required<Pick<ReplicaManagerOptions, 'logReporter' | 'onDeletable' | 'remoteTier'>>
): ReplicaManager {
  const { config, disk, prng, log, onFatal, openFiles, directories, logReporter, settingsOf, onDeletable } = context
  const { claimed, peers, diskWatch, logChecks } = context
  return new ReplicaManager({
    disk,
    syncsLater: true,
    clock: peers.logClock,
    nodeId: context.nodeId,
    directories,
    idOf: ({ path }) => claimed.directoryIds.get(path) ?? '',
    lostIds: new Set([...config.values['log.dirs.lost'], ...claimed.formerIds]),
    unmountedIds: claimed.unmountedIds,
    stateOf: directory => diskWatch.stateOf(directory),
    buffers: context.fetchPool,
    openFiles,
    reporter: context.instruments.partitions,
    logReporter,
    settingsOf,
    onFatal,
    jitterShare: () => prng.u32() / 2 ** 32,
    onOffline: bindOffline(context.metrics, log),
    ...(peers.replication !== null && { replication: peers.replication }),
    onDeletable,
    remoteTier: context.remoteTier,
    checkedLog: directory => logChecks.take(directory),
    ...quarantineLines(log)
  })
}

export function createReplicaMover(context: ContextWith<'controller' | 'partitions' | 'diskWatch'>): ReplicaMover {
  const { nodeId, log, settings, claimed, controller, diskWatch } = context
  return new ReplicaMover({
    ...context,
    image: controller.image,
    idOf: ({ path }) => claimed.directoryIds.get(path) ?? '',
    stateOf: directory => diskWatch.stateOf(directory),
    assign: assignment => controller.assignDirectories(nodeId, [assignment]),
    bytesPerSecond: () => settings()['replica.alter.log.dirs.io.max.bytes.per.second'],
    refuseBytes: () => settings()['log.dir.free.refuse.bytes'],
    onEnded: replicaMoveLines(log)
  })
}

type MaintenanceContext = ContextWith<
  'partitions' | 'diskWatch' | 'peers' | 'remote' | 'controller' | 'isActiveController'
>

export function createLogMaintenance(context: MaintenanceContext): LogMaintenance {
  const retentionClock = openRetentionClock(context)
  const housekeeping = openHousekeeping(context, retentionClock)
  const cleaner = openCleaner(context, retentionClock)
  bindPurgeHolds(context.metrics, () => context.partitions.leaderships())
  const pauses = new CleanupPauses({ ...context, retentionNowMs: () => retentionClock.nowMs() })
  const uploader = context.remote?.uploader ?? null
  return logMaintenance({ retentionClock, housekeeping, cleaner }, uploader, context.settings, pauses)
}

function openRetentionClock(context: MaintenanceContext): RetentionClock {
  const { clock, disk, log, metrics, settings, directories, peers } = context
  const paths = directories.map(({ path }) => path)
  return new RetentionClock({
    clock,
    agreedMs: peers.retentionTimeMs,
    limits: () => ({
      jumpMs: settings()['log.retention.clock.jump.ms'],
      confirmMs: settings()['log.retention.clock.patience.ms']
    }),
    lastTrustedMs: readTrustedTime(disk, paths),
    reporter: bindRetentionClock(metrics, log.named('retention'))
  })
}

function openHousekeeping(context: MaintenanceContext, retentionClock: RetentionClock): Housekeeping {
  const { log, repeated, settings, diskWatch } = context
  return new Housekeeping({
    ...context,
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

function openCleaner(context: MaintenanceContext, retentionClock: RetentionClock): LogCleaner {
  const { clock, log, metrics, settings, diskWatch } = context
  return new LogCleaner({
    ...context,
    isStalled: directory => diskWatch.stateOf(directory).isStalled,
    isOutOfSpace: directory => diskWatch.stateOf(directory).isOutOfSpace,
    spareBytes: directory => spareBytesIn(context.disk, directory),
    runner: context.compaction ?? new WorkerRunner(),
    ageNowMs: () => retentionClock.nowMs(),
    settings: () => ({
      backoffMs: settings()['log.cleaner.backoff.ms'],
      dedupeBufferBytes: settings()['log.cleaner.dedupe.buffer.size'],
      ioBufferBytes: settings()['log.cleaner.io.buffer.size'],
      bytesPerSecond: settings()['log.cleaner.io.max.bytes.per.second']
    }),
    reporter: bindCleaner(metrics, log.named('cleaner'), clock)
  })
}

export function createLogReporter({ instruments, metrics, log, repeated, directories }: StorageContext): LogReporter {
  const reporter = instruments.logs(bindLog(metrics, log.named('log'), repeated))
  for (const { ignored } of directories) for (const file of ignored) reporter.fileIgnored(file)
  return reporter
}
