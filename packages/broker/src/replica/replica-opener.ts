// Opens replicas in their log directories, and chooses the directory for new ones.

import type { Clock, DiskError } from '@streambus/base'
import { afterTurn, sleep } from '@streambus/base/scheduling'
import {
  type CheckedLog,
  Log,
  type LogDirectory,
  type LogOptions,
  type LogProbe,
  type OpenFiles,
  type ReadBufferPool
} from '@streambus/storage-log'
import type { TopicSettings } from '../config/topic.ts'
import type { DirectoryAssignment, PartitionImage, Placement, TopicImage } from '../metadata/image.ts'
import type { TopicEntry } from './held-partition.ts'
import type { DirectoryState } from './log-dirs/directory-state.ts'
import { writeTopicId } from './partition-files.ts'
import {
  type Deletions,
  type PartitionHome,
  PartitionHomes,
  type PartitionHomesOptions,
  PartitionMissing,
  refuseIfLost,
  refuseIfMoved
} from './partition-home.ts'
import type { RemoteTier } from './remote-tier.ts'
import { Replica, type ReplicaOptions } from './replica.ts'

export interface ReplicaOpenerOptions extends PartitionHomesOptions {
  readonly clock: Clock
  readonly nodeId: number
  /** The ids of log directories whose disks are not mounted. Default: none. */
  readonly unmountedIds?: ReadonlySet<string>
  /** The disk monitors' state of a directory; always the same object. */
  readonly stateOf: (directory: LogDirectory) => DirectoryState
  /** Read buffers. A fetch returns its buffer once it is written to the socket. */
  readonly buffers: ReadBufferPool
  /** The segment files of all partitions. */
  readonly openFiles: OpenFiles
  readonly logProbe: LogProbe
  /** A disk error after which the process must exit without another acknowledgement. */
  readonly onFatal: (error: DiskError) => void
  /** A random number from 0 to 1, drawn per log, that spreads time-based segment rolls. */
  readonly jitterShare: () => number
  /** The caller awaits `lateSyncs`. Default: a log is fsynced before it is open. */
  readonly syncsLater?: boolean
  /** Retention may have new segments to delete. Default: the next retention check finds them. */
  readonly onDeletable?: (replica: Replica) => void
  /** Returns the reader for remote segments; undefined if this broker has no object store. */
  readonly remoteTier?: () => RemoteTier | undefined
  /** The result of the startup check of the log in a directory, or null. Rethrows the check's error. */
  readonly checkedLog?: (directory: string) => CheckedLog | null
}

/** See `onTruncationFailed` in LogOptions. */
type TruncationListener = (topic: string, index: number, error: Error) => void

export class ReplicaOpener {
  /** The fsyncs of logs that were recovered after a crash. */
  readonly lateSyncs: LateSyncs
  readonly #options: ReplicaOpenerOptions
  readonly #homes: PartitionHomes
  readonly #onTruncationFailed: TruncationListener
  readonly #byDirectory: ReadonlyMap<LogDirectory, Set<Replica>>
  readonly #assignments: DirectoryAssignment[] = []
  /** The directories of logs that this process has closed uncleanly, and opens again. */
  readonly #unclean = new Set<string>()
  #isSyncingNow = false

  constructor(options: ReplicaOpenerOptions, deletions: Deletions, onTruncationFailed: TruncationListener) {
    const { directories, openFiles } = options
    this.#options = options
    this.#onTruncationFailed = onTruncationFailed
    this.lateSyncs = new LateSyncs(options.clock)
    this.#homes = new PartitionHomes(options, deletions)
    this.#byDirectory = new Map(directories.map(directory => [directory, new Set()]))
    for (const { journal } of directories) {
      journal.limitTo(openFiles.max / 2 / directories.length)
      journal.batchWith(write => afterTurn(options.clock, write))
    }
  }

  /** Throws LogCorrupt, PartitionMissing or DiskError. */
  open(
    { image: topic, probe }: TopicEntry,
    image: PartitionImage,
    settings: TopicSettings,
    options: Pick<ReplicaOptions, 'remote' | 'onDamaged'>
  ): Replica {
    const { disk, clock } = this.#options
    const { index } = image
    const { directory: home, exists, hasTopicId } = this.#findHome(topic, image)
    const directory = home.partitionPath(topic.name, index)
    if (!exists) refuseIfLost(directory, image, this.#options.nodeId)
    if (!exists && image.replicas.length === 1) refuseIfMoved(disk, directory, topic.id)
    if (!exists) home.forgetCheckpoints([{ topic: topic.name, partition: index }])
    const checked = this.#options.checkedLog?.(directory)
    const log = Log.open({
      ...this.#logOptions(home, topic.name, index, settings),
      ...home.checkpointOf(topic.name, index),
      ...(checked == null
        ? { cleanStart: home.cleanStart && !this.#unclean.has(directory) }
        : { ...checked, cleanStart: true })
    })
    this.#unclean.delete(directory)
    this.lateSyncs.add(log)
    dropStaleCleanerCheckpoint(home, topic.name, index, log)
    if (!hasTopicId) writeTopicId(disk, directory, topic.id)
    if (image.replicas.length === 1) home.soleReplicas.add({ topicId: topic.id, index })
    const replica: Replica = new Replica({
      topic: topic.name,
      topicId: topic.id,
      index,
      log,
      settings,
      disk,
      clock,
      probe,
      directory: this.#options.stateOf(home),
      ...(image.replicas.length > 1 && { committedOffset: home.highWatermarkOf(topic.name, index) }),
      onDeletable: () => this.#options.onDeletable?.(replica),
      ...options,
      tier: this.#options.remoteTier?.()
    })
    this.#byDirectory.get(home)?.add(replica)
    return replica
  }

  /**
   * Makes `open` fsync the log synchronously. After startup no caller awaits `lateSyncs`, and a sole replica serves all
   * that it has recovered.
   */
  syncingNow<T>(open: () => T): T {
    this.#isSyncingNow = true
    try {
      return open()
    } finally {
      this.#isSyncingNow = false
    }
  }

  /** The next `open` of this closed replica recovers its log as after a crash. */
  requireRecovery({ log }: Replica): void {
    this.#unclean.add(log.directory)
  }

  /** Opens the files of the replica's closed log in `home`. Throws LogCorrupt or DiskError. */
  reopen({ topic, index, log, settings }: Replica, home: LogDirectory, cleanStart: boolean): Log {
    return log.reopen({
      ...this.#logOptions(home, topic, index, settings),
      ...home.checkpointOf(topic, index),
      cleanStart
    })
  }

  /** The replica continues with the result of `reopen`. */
  adopt(replica: Replica, home: LogDirectory, log: Log): void {
    this.forget(replica)
    this.#byDirectory.get(home)?.add(replica)
    replica.continueIn(log, this.#options.stateOf(home))
  }

  /** The log directory that holds `replica`; undefined if the replica is closed. */
  homeOf(replica: Replica): LogDirectory | undefined {
    return this.#options.directories.find(directory => this.#byDirectory.get(directory)?.has(replica))
  }

  /** Called when a replica is closed. */
  forget(replica: Replica): void {
    for (const replicas of this.#byDirectory.values()) replicas.delete(replica)
  }

  in(directory: LogDirectory): Iterable<Replica> {
    return this.#byDirectory.get(directory) ?? []
  }

  /** Reports the directory of an open replica again. The metadata forgets it when the replica is removed and added. */
  reportHome(replica: Replica): void {
    const home = this.homeOf(replica)
    const { topicId, index } = replica
    if (home !== undefined) this.#assignments.push({ topicId, index, directoryId: this.#options.idOf(home) })
  }

  /** The metadata places the replica in a log directory that is missing, and not merely unmounted. */
  isHomeLost({ replicas, directories }: PartitionImage): boolean {
    const { nodeId, idOf } = this.#options
    const known = directories?.[replicas.indexOf(nodeId)] ?? ''
    if (known === '' || this.#options.unmountedIds?.has(known) === true) return false
    return !this.#options.directories.some(directory => idOf(directory) === known)
  }

  /** The replicas, since the last call, that are not in the directory that the metadata assigns to them. */
  takeAssignments(): readonly DirectoryAssignment[] {
    return this.#assignments.splice(0)
  }

  /** Places each new partition in the writable directory with the fewest replicas. */
  placement(): Placement {
    const { directories, idOf, nodeId, stateOf } = this.#options
    const counts = new Map(directories.map(directory => [directory, this.#byDirectory.get(directory)?.size ?? 0]))
    return node => {
      if (node !== nodeId) return ''
      const open = directories.filter(directory => stateOf(directory).refusal === null)
      const candidates = open.length > 0 ? open : directories
      const count = (directory: LogDirectory): number => counts.get(directory) ?? 0
      const chosen = candidates.reduce((least, next) => (count(next) < count(least) ? next : least))
      counts.set(chosen, count(chosen) + 1)
      return idOf(chosen)
    }
  }

  #logOptions(
    home: LogDirectory,
    topic: string,
    index: number,
    settings: TopicSettings
  ): Omit<LogOptions, 'cleanStart'> {
    const { disk, clock, buffers, logProbe, openFiles, onFatal } = this.#options
    return {
      disk,
      directory: home.partitionPath(topic, index),
      config: settings.log,
      clock,
      probe: logProbe,
      buffers,
      jitterShare: this.#options.jitterShare(),
      syncsLater: this.#options.syncsLater === true && !this.#isSyncingNow,
      openFiles,
      journal: home.journal,
      lowerRecoveryPoint: offset => home.lowerCheckpoints(topic, index, offset),
      makeRoom: () => this.#options.stateOf(home).releaseBallast(),
      onTruncationFailed: error => this.#onTruncationFailed(topic, index, error),
      onFatal
    }
  }

  /** The directory that holds the partition, or the one to create it in. Throws PartitionMissing or DiskError. */
  #findHome(topic: TopicImage, partition: PartitionImage): PartitionHome {
    const { index, replicas, directories } = partition
    const { nodeId, idOf } = this.#options
    const known = directories?.[replicas.indexOf(nodeId)]
    const found = this.#homes.find(topic, index, known)
    if (found === null && known === '') this.#refuseIfUnmounted(topic, partition)
    const home = found ?? { directory: this.#directoryForNew(), exists: false, hasTopicId: false }
    const directoryId = idOf(home.directory)
    if (directoryId !== known) this.#assignments.push({ topicId: topic.id, index, directoryId })
    return home
  }

  /**
   * When a broker registers without a log directory, the controller removes that directory's replicas from the ISR and
   * clears their directory ids. New replicas have no id either, but they are in the ISR or ELR, or are being added.
   */
  #refuseIfUnmounted({ name }: TopicImage, { index, isr, eligible = [], adding = [] }: PartitionImage): void {
    const { nodeId, unmountedIds = [] } = this.#options
    const ids = [...unmountedIds].join(',')
    if (ids === '' || [...isr, ...eligible, ...adding].includes(nodeId)) return
    const remedy = `if it is permanently lost, set log.dirs.lost=${ids} to resync its replicas`
    throw new PartitionMissing(`${name}-${index} may be on a disk that is not mounted: mount it and restart; ${remedy}`)
  }

  #directoryForNew(): LogDirectory {
    const id = this.placement()(this.#options.nodeId)
    return this.#options.directories.find(directory => this.#options.idOf(directory) === id) as LogDirectory
  }
}

/**
 * The cleaner never compacts the active segment, so a checkpoint above its base offset describes files that were lost
 * or replaced. A segment that an operator has restored may not be compacted either. With the checkpoint, the cleaner
 * would drop tombstones and keep the values that they delete. Throws DiskError.
 */
function dropStaleCleanerCheckpoint(home: LogDirectory, topic: string, index: number, log: Log): void {
  const compactedOffsetMax = log.mayHaveRestoredSegments ? 0 : log.activeSegment.baseOffset
  if (home.firstDirtyOffsetOf(topic, index) <= compactedOffsetMax) return
  home.saveFirstDirtyOffset(topic, index, null)
}

const POLL_MS = 2

type SyncedLog = Pick<Log, 'durableEndOffset' | 'logEndOffset' | 'requestSync'>

/** Runs the fsyncs of crash recovery concurrently instead of one log at a time. */
export class LateSyncs {
  readonly #clock: Pick<Clock, 'after'>
  readonly #logs = new Set<SyncedLog>()

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock
  }

  /** Starts the log's fsync, if it needs one. */
  add(log: SyncedLog): void {
    if (log.durableEndOffset >= log.logEndOffset) return
    log.requestSync()
    this.#logs.add(log)
  }

  /** Resolves when all logs are durable. A failed fsync is fatal. */
  async over(): Promise<void> {
    for (;;) {
      for (const log of this.#logs) if (log.durableEndOffset >= log.logEndOffset) this.#logs.delete(log)
      if (this.#logs.size === 0) return
      await sleep(this.#clock, POLL_MS)
    }
  }
}
