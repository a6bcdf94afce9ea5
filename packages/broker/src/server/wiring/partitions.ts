// Creates the set of this broker's replicas.
import type { Peers } from '../../cluster/peers.ts'
import { bindOffline } from '../../observability/metrics/storage.ts'
import type { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import type { LogChecks } from '../../replica/log-dirs/recovery/log-checks.ts'
import { PartitionSet, type PartitionSetOptions } from '../../replica/replica-manager.ts'
import type { ClaimedDirectories } from '../startup/open-directories.ts'
import type { BrokerContext } from './context.ts'
import type { Monitoring } from './monitoring.ts'

export interface PartitionsOptions
  extends BrokerContext,
    Monitoring,
    Required<Pick<PartitionSetOptions, 'directories' | 'logProbe' | 'settingsOf' | 'onDeletable' | 'remoteTier'>> {
  readonly claimed: ClaimedDirectories
  readonly peers: Peers
  readonly diskWatch: DiskWatch
  readonly logChecks: LogChecks
}

export function createPartitions(options: PartitionsOptions): PartitionSet {
  const { config, disk, prng, log, onFatal, openFiles, directories, logProbe, settingsOf, onDeletable } = options
  const { claimed, peers, diskWatch, logChecks } = options
  return new PartitionSet({
    disk,
    syncsLater: true,
    clock: peers.logClock,
    nodeId: config.values['node.id'],
    directories,
    idOf: ({ path }) => claimed.directoryIds.get(path) ?? '',
    lostIds: new Set([...config.values['log.dirs.lost'], ...claimed.formerIds]),
    unmountedIds: claimed.unmountedIds,
    stateOf: directory => diskWatch.stateOf(directory),
    buffers: options.fetchPool,
    openFiles,
    probe: options.instruments.partitions,
    logProbe,
    settingsOf,
    onFatal,
    jitterShare: () => prng.u32() / 2 ** 32,
    onOffline: bindOffline(options.metrics, log),
    ...(peers.replication !== null && { replication: peers.replication }),
    onDeletable,
    remoteTier: options.remoteTier,
    checkedLog: directory => logChecks.take(directory),
    onRemoteRestart: ({ topic, index: partition, remote }, logEndOffset) =>
      log.warn('the leader lacks uploaded records, so it discards its log and continues at the end of its remote log', {
        event: 'remote_log_continued',
        topic,
        partition,
        log_end_offset: logEndOffset,
        offset: remote?.endOffset
      }),
    onDivergedSaved: ({ topic, index: partition }, fromOffset, directory) => {
      const message =
        'after an unclean election the leader discards records that its remote log may lack, and has saved a copy: delete the directory when you no longer need it'
      log.warn(message, { event: 'records_quarantined', topic, partition, from_offset: fromOffset, directory })
    },
    onStray: directory =>
      log.warn('a directory was quarantined: it may hold the only copy of its records', {
        event: 'stray_directory',
        directory
      })
  })
}
