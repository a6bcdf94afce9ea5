// Creates this broker's replicas, its disk monitors, log recovery, retention and compaction.
import { isOutOfDescriptors, type LogConfig, type LogDirectory, type LogReporter } from '@streambus/storage-log'
import { diskLimits } from '../../config/settings/disk.ts'
import { topicSettings } from '../../config/topic.ts'
import { CleanupPauses } from '../../controller/cleanup-pauses.ts'
import type { DiskProbe } from '../../http/disk-probe.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { Instruments } from '../../observability/instruments.ts'
import { quarantineLines, replicaMoveLines } from '../../observability/logs/replication.ts'
import {
  bindCleaner,
  bindDisks,
  bindLog,
  bindOffline,
  bindPurgeHolds,
  bindRetentionClock,
  reportOutOfDescriptors
} from '../../observability/metrics/storage.ts'
import { Housekeeping } from '../../replica/housekeeping.ts'
import { LogCleaner } from '../../replica/log-dirs/cleaner/cleaner.ts'
import { WorkerRunner } from '../../replica/log-dirs/cleaner/worker-runner.ts'
import { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import { LossWatch } from '../../replica/log-dirs/loss-watch.ts'
import { LogChecks } from '../../replica/log-dirs/recovery/log-checks.ts'
import { spareBytesIn } from '../../replica/log-dirs/space-watch.ts'
import { type LogMaintenance, logMaintenance } from '../../replica/log-maintenance.ts'
import { ReplicaManager, type ReplicaManagerOptions } from '../../replica/replica-manager.ts'
import { ReplicaMover } from '../../replica/replica-mover.ts'
import { RetentionClock } from '../../replica/retention-clock.ts'
import { readClockCheckpoint } from '../../replica/retention-clock-file.ts'
import type { BrokerContext } from './context.ts'
import type { Needs } from './running.ts'

interface DiskWatchNeeds extends Needs<'claimed' | 'directories' | 'quorum'> {
  readonly diskProbe: DiskProbe
  readonly partitions: () => ReplicaManager
}

export function createDiskWatch(context: BrokerContext, needs: DiskWatchNeeds): DiskWatch {
  const { disk, clock, log, metrics, repeated, tasks } = context
  const { directories, claimed, quorum, diskProbe, partitions } = needs
  const paths = directories.map(({ path }) => path)
  return new DiskWatch({
    disk,
    clock,
    tasks,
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
    losses: new LossWatch({
      disk,
      home: claimed.home,
      metadataLog: () => quorum.files,
      createWorklist: () => partitions().worklist(),
      testWriteError: path => diskProbe.lastError(path)
    }),
    onStuck: context.onFatal
  })
}

export function createLogChecks(
  context: BrokerContext,
  directories: readonly LogDirectory[],
  reporter: LogReporter
): LogChecks {
  const { disk, clock, settings } = context
  const { logChecker: checker = null } = context.options
  const configOf = (topic: TopicImage): LogConfig => topicSettings(topic.configs, settings()).log
  return new LogChecks({ disk, clock, directories, checker, reporter, configOf })
}

type PartitionsNeeds = Needs<'claimed' | 'directories' | 'peers' | 'diskWatch' | 'logChecks' | 'settingsOf'> &
  Required<Pick<ReplicaManagerOptions, 'reporter' | 'logReporter' | 'onDeletable' | 'remoteTier'>>

export function createPartitions(context: BrokerContext, needs: PartitionsNeeds): ReplicaManager {
  const { config, disk, prng, log, onFatal, openFiles } = context
  const { claimed, directories, peers, diskWatch, logChecks, settingsOf, reporter, logReporter, onDeletable } = needs
  return new ReplicaManager({
    disk,
    syncsLater: true,
    clock: peers.logClock,
    nodeId: context.nodeId,
    directories,
    idOf: ({ path }) => claimed.directoryIds.get(path) ?? '',
    lostIds: new Set([...config.values['log.dirs.lost'], ...claimed.formerIds]),
    unmountedIds: claimed.unmountedIds,
    hasOfflineLogDir: claimed.failedDirectories.length > 0,
    stateOf: directory => diskWatch.stateOf(directory),
    buffers: context.fetchPool,
    openFiles,
    reporter,
    logReporter,
    settingsOf,
    onFatal,
    jitterShare: () => prng.u32() / 2 ** 32,
    onOffline: bindOffline(context.metrics, log),
    ...(peers.replication !== null && { replication: peers.replication }),
    onDeletable,
    remoteTier: needs.remoteTier,
    checkedLog: directory => logChecks.take(directory),
    ...quarantineLines(log)
  })
}

export function createReplicaMover(
  context: BrokerContext,
  needs: Needs<'claimed' | 'directories' | 'controller' | 'partitions' | 'diskWatch'>
): ReplicaMover {
  const { nodeId, disk, clock, log, settings, onFatal } = context
  const { claimed, directories, controller, partitions, diskWatch } = needs
  return new ReplicaMover({
    nodeId,
    disk,
    clock,
    onFatal,
    directories,
    partitions,
    image: controller.image,
    idOf: ({ path }) => claimed.directoryIds.get(path) ?? '',
    stateOf: directory => diskWatch.stateOf(directory),
    assign: assignment => controller.assignDirectories(nodeId, [assignment]),
    bytesPerSecond: () => settings()['replica.alter.log.dirs.io.max.bytes.per.second'],
    refuseBytes: () => settings()['log.dir.free.refuse.bytes'],
    onEnded: replicaMoveLines(log)
  })
}

type MaintenanceNeeds = Needs<
  'directories' | 'partitions' | 'diskWatch' | 'peers' | 'remote' | 'controller' | 'isActiveController'
>

export function createLogMaintenance(context: BrokerContext, needs: MaintenanceNeeds): LogMaintenance {
  const { clock, tasks } = context
  const { controller, isActiveController } = needs
  const retentionClock = openRetentionClock(context, needs)
  const housekeeping = openHousekeeping(context, needs, retentionClock)
  const cleaner = openCleaner(context, needs, retentionClock)
  bindPurgeHolds(context.metrics, () => needs.partitions.leaderships())
  const pauses = new CleanupPauses({
    clock,
    tasks,
    controller,
    isActiveController,
    retentionNowMs: () => retentionClock.nowMs()
  })
  const uploader = needs.remote?.uploader ?? null
  return logMaintenance({ retentionClock, housekeeping, cleaner }, uploader, context.settings, pauses)
}

function openRetentionClock(context: BrokerContext, needs: MaintenanceNeeds): RetentionClock {
  const { clock, disk, log, metrics, settings } = context
  const { directories, peers } = needs
  const paths = directories.map(({ path }) => path)
  return new RetentionClock({
    clock,
    agreedMs: peers.retentionTimeMs,
    clusterUptimeMs: peers.uptimeMs,
    limits: () => ({
      jumpMs: settings()['log.retention.clock.jump.ms'],
      confirmMs: settings()['log.retention.clock.patience.ms']
    }),
    checkpoint: readClockCheckpoint(disk, paths),
    reporter: bindRetentionClock(metrics, log.named('retention'))
  })
}

function openHousekeeping(
  context: BrokerContext,
  needs: MaintenanceNeeds,
  retentionClock: RetentionClock
): Housekeeping {
  const { disk, clock, log, repeated, settings, onFatal, tasks } = context
  const { directories, partitions, diskWatch } = needs
  return new Housekeeping({
    disk,
    clock,
    tasks,
    onFatal,
    directories,
    partitions,
    retentionClock,
    retentionCheckMs: () => settings()['log.retention.check.interval.ms'],
    checkpointMs: () => settings()['log.flush.offset.checkpoint.interval.ms'],
    isStalled: directory => diskWatch.stateOf(directory).isStalled,
    onShortage: error => {
      if (isOutOfDescriptors(error)) return reportOutOfDescriptors(error, log, repeated)
      const message = 'the disk is too full for background work, which will be retried'
      const fields = { event: 'disk_full', err: error }
      repeated.remind(`shortage ${error.path}`, { log, level: 'warn', message, fields })
    }
  })
}

function openCleaner(context: BrokerContext, needs: MaintenanceNeeds, retentionClock: RetentionClock): LogCleaner {
  const { clock, prng, log, metrics, settings, onFatal, tasks } = context
  const { directories, partitions, diskWatch } = needs
  return new LogCleaner({
    clock,
    tasks,
    prng,
    onFatal,
    directories,
    partitions,
    isStalled: directory => diskWatch.stateOf(directory).isStalled,
    isOutOfSpace: directory => diskWatch.stateOf(directory).isOutOfSpace,
    spareBytes: directory => spareBytesIn(context.disk, directory),
    runner: context.options.compaction ?? new WorkerRunner(),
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

export function createLogReporter(
  { metrics, log, repeated }: BrokerContext,
  directories: readonly LogDirectory[],
  instruments: Instruments
): LogReporter {
  const reporter = instruments.logs(bindLog(metrics, log.named('log'), repeated))
  for (const { ignored } of directories) for (const file of ignored) reporter.fileIgnored(file)
  return reporter
}
