// Creates the disk monitors and the startup log checks of the log directories.
import type { LogConfig, LogDirectory, LogProbe } from '@streambus/storage-log'
import { diskLimits } from '../../config/disk-limits.ts'
import { topicSettings } from '../../config/topic.ts'
import type { MetadataQuorum } from '../../controller/quorum/metadata-quorum.ts'
import type { TopicImage } from '../../metadata/image.ts'
import { bindDisks } from '../../observability/metrics/storage.ts'
import { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import { LogChecks } from '../../replica/log-dirs/recovery/log-checks.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'
import type { ClaimedDirectories } from '../startup/open-directories.ts'
import type { BrokerContext } from './context.ts'
import type { Monitoring } from './monitoring.ts'

interface LogDirsOptions extends BrokerContext, Monitoring {
  readonly directories: readonly LogDirectory[]
}

export interface DiskWatchSources extends LogDirsOptions {
  readonly claimed: ClaimedDirectories
  readonly quorum: MetadataQuorum
  readonly partitions: () => PartitionSet
}

export function createDiskWatch(options: DiskWatchSources): DiskWatch {
  const { disk, clock, log, metrics, repeated, directories, claimed, quorum, diskProbe, partitions } = options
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
    limits: () => diskLimits(options.settings()),
    probe: bindDisks(metrics, { log: log.named('disk'), repeated }, paths),
    onStuck: options.onFatal
  })
}

export function createLogChecks(options: LogDirsOptions & { readonly logProbe: LogProbe }): LogChecks {
  const { disk, clock, directories, logChecker: checker = null, logProbe: probe, settings, view } = options
  const configOf = (topic: TopicImage): LogConfig => topicSettings(topic.configs, settings()).log
  const checks = new LogChecks({ disk, clock, directories, checker, probe, configOf })
  view.recovering(() => checks.progress())
  return checks
}
