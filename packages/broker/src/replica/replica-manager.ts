// All replicas on this broker: looks them up, and passes metadata changes on to the parts that apply them.

import { DiskError, runBlocking } from '@streambus/base'
import { findLastBatch, type LogDirectory } from '@streambus/storage-log'
import { isHidden } from '../metadata/hidden-topics.ts'
import type { DirectoryAssignment, MetadataImage, Placement } from '../metadata/image.ts'
import type { LogReport } from '../rpc/log-report.ts'
import { ActiveReplicas, type Worklist } from './active-replicas.ts'
import { withBlockingWaits } from './apply-steps.ts'
import type { NotLeaderError } from './commit-queue.ts'
import { DeltaRunner } from './delta-runner.ts'
import { type CorruptPartition, FaultyReplicas } from './faulty-replicas.ts'
import { FollowerReader } from './follower-reader.ts'
import { leaderIn, type ReplicationHost, type TopicEntry } from './hosted-partition.ts'
import type { Leadership } from './leadership.ts'
import { OFFLINE_REPORT, reportReplica, reportUnreadable } from './log-report.ts'
import { pendingRewind } from './mirrored/rewinds.ts'
import type { DeletedTopicHandler } from './partition-locator.ts'
import type { Replica } from './replica.ts'
import { ReplicaLifecycle, type ReplicaLifecycleOptions } from './replica-lifecycle.ts'
import { type RecoverySyncs, ReplicaOpener } from './replica-opener.ts'
import { ReplicaRemover } from './replica-remover.ts'
import { isNeeded, RetainedReplicas } from './retained-replicas.ts'
import { type DirectorySwitch, switchDirectory } from './switch-directory.ts'
import { TopicApplier } from './topic-applier.ts'

export type { ReplicationHost }

export type ReplicaManagerOptions = ReplicaLifecycleOptions

export class ReplicaManager {
  /** The fsyncs of logs that were recovered after a crash. */
  readonly recoverySyncs: RecoverySyncs
  readonly retained: RetainedReplicas
  /** Called when partitions may have come online without a metadata change. */
  onReopened: (() => void) | null = null
  readonly #options: ReplicaManagerOptions
  readonly #topicsByName = new Map<string, TopicEntry>()
  readonly #topicsById = new Map<string, TopicEntry>()
  /** The leaderships on which requests are waiting, or recently were. */
  readonly #leadersWithWaiters = new Set<Leadership>()
  /** Topics that set `flush.ms`. */
  readonly #topicsWithFlushMs = new Set<TopicEntry>()
  readonly #faulty: FaultyReplicas
  readonly #active: ActiveReplicas<Replica>
  /** The replicas that may have an fsync in flight. */
  readonly #syncing: Worklist<Replica>
  readonly #opener: ReplicaOpener
  readonly #remover: ReplicaRemover
  readonly #lifecycle: ReplicaLifecycle
  readonly #applier: TopicApplier
  readonly #deltaRunner = new DeltaRunner()
  #image: MetadataImage | null = null
  #isClosed = false

  constructor(options: ReplicaManagerOptions) {
    this.#options = options
    this.#faulty = new FaultyReplicas(options, this.#topicsById)
    this.#active = new ActiveReplicas(options.clock, () => this.all())
    this.#syncing = this.worklist()
    this.#remover = new ReplicaRemover(options)
    this.retained = new RetainedReplicas(options, this.#remover, ({ logDir, topic, partition }) => {
      return this.find(topic, partition)?.log.directory === logDir.partitionPath(topic, partition)
    })
    const deletions: DeletedTopicHandler = {
      wasDeleted: topicId => this.#image?.wasDeleted(topicId) === true,
      isNeeded: topicId => this.#image !== null && isNeeded(this.#image, topicId),
      onDeleted: (path, topicId) => this.#remover.deleteLater(path, topicId)
    }
    this.#opener = new ReplicaOpener(options, deletions, (...failure) => this.#lifecycle.takeOffline(...failure))
    this.recoverySyncs = this.#opener.recoverySyncs
    this.#lifecycle = new ReplicaLifecycle(options, {
      topicsByName: this.#topicsByName,
      topicsById: this.#topicsById,
      topicsWithFlushMs: this.#topicsWithFlushMs,
      leadersWithWaiters: this.#leadersWithWaiters,
      faulty: this.#faulty,
      active: this.#active,
      opener: this.#opener,
      remover: this.#remover,
      retained: this.retained,
      image: () => this.#image,
      isClosed: () => this.#isClosed
    })
    this.#applier = new TopicApplier(options, {
      topicsByName: this.#topicsByName,
      topicsById: this.#topicsById,
      opener: this.#opener,
      remover: this.#remover,
      retained: this.retained,
      isClosed: () => this.#isClosed,
      hasCorruptReplica: topic => topic.partitions.some(p => this.#lifecycle.isCorrupt(topic, p)),
      update: topic => this.#lifecycle.update(topic),
      deleteTopic: (entry, isRetained) => this.#lifecycle.deleteTopic(entry, isRetained)
    })
  }

  find(topic: string, index: number): Replica | undefined {
    return this.#topicsByName.get(topic)?.partitions[index]?.replica
  }

  /**
   * The partition's leadership, or the error if this broker is not its leader. `epoch`: the leader epoch that the
   * client knows (KIP-320); −1 skips the check.
   */
  leader(topic: string, index: number, epoch = -1): Leadership | NotLeaderError {
    const entry = this.#topicsByName.get(topic)
    return entry === undefined || isHidden(entry.image) ? 'UNKNOWN_TOPIC_OR_PARTITION' : leaderIn(entry, index, epoch)
  }

  /** Unlike `leader`, also finds the partitions of hidden topics. */
  leaderById(topicId: string, index: number, epoch = -1): Leadership | NotLeaderError {
    const entry = this.#topicsById.get(topicId)
    return entry === undefined ? 'UNKNOWN_TOPIC_ID' : leaderIn(entry, index, epoch)
  }

  nameOf(topicId: string): string | undefined {
    return this.#topicsById.get(topicId)?.name
  }

  /** The local follower of a partition, for consumers that fetch from the nearest replica. */
  followerReader(topic: string, index: number, epoch = -1): FollowerReader | NotLeaderError {
    const hosted = this.#topicsByName.get(topic)?.partitions[index]
    if (hosted == null || hosted.followedEpoch < 0) return 'NOT_LEADER_OR_FOLLOWER'
    if (epoch >= 0 && epoch < hosted.followedEpoch) return 'FENCED_LEADER_EPOCH'
    if (epoch > hosted.followedEpoch) return 'UNKNOWN_LEADER_EPOCH'
    hosted.followerReader ??= new FollowerReader(hosted.replica)
    return hosted.followerReader
  }

  /** The partition exists and its log cannot be used. */
  isOffline(topic: string, index: number): boolean {
    return this.#topicsByName.get(topic)?.partitions[index] === null
  }

  /** The partition is not open here but still needs its files: it is offline, or its topic can be undeleted. */
  awaitsFiles(topicId: string, index: number): boolean {
    const hosted = this.#topicsById.get(topicId)?.partitions[index]
    const topic = this.#image?.topicById(topicId) ?? this.#image?.retained.byId(topicId)?.topic
    return hosted == null && topic?.partitions[index]?.replicas.includes(this.#options.nodeId) === true
  }

  *all(): IterableIterator<Replica> {
    for (const { partitions } of this.#topicsByName.values()) {
      for (const hosted of partitions) if (hosted != null) yield hosted.replica
    }
  }

  *leaderships(): IterableIterator<Leadership> {
    for (const { partitions } of this.#topicsByName.values()) {
      for (const hosted of partitions) if (hosted != null && hosted.leadership !== null) yield hosted.leadership
    }
  }

  /** A new worklist for a periodic check, which then need not visit idle replicas. */
  worklist(onClosed?: (replica: Replica) => void): Worklist<Replica> {
    return this.#active.worklist(onClosed)
  }

  /** The partitions that may have a batch that is not yet committed. */
  get leadershipsWithWaiters(): Iterable<Leadership> {
    return this.#leadersWithWaiters
  }

  /** Called a few times a second. Fails the waiters that have timed out. */
  expireWaits(nowMs: number): void {
    for (const leadership of this.#leadersWithWaiters) {
      leadership.expireWaits(nowMs)
      if (!leadership.hasWaiters) this.#leadersWithWaiters.delete(leadership)
    }
  }

  /** Called a few times a second. Fsyncs the logs whose `flush.ms` has passed. */
  flushIfDue(): void {
    for (const { partitions } of this.#topicsWithFlushMs) {
      for (const hosted of partitions) if (hosted != null) hosted.replica.log.flushIfDue()
    }
  }

  /** Partitions that exist and whose log cannot be used. */
  *offline(): IterableIterator<{ topic: string; index: number }> {
    for (const { entry, index } of this.#faulty.offline()) yield { topic: entry.name, index }
  }

  offlineLeaders(): Pick<CorruptPartition, 'topicId' | 'image'>[] {
    return this.#faulty.offlineLeaders()
  }

  /** Replicated partitions whose local log is corrupt. */
  corruptPartitions(): IterableIterator<CorruptPartition> {
    return this.#faulty.corrupt()
  }

  /**
   * Describes a log for a leader election. Null unless the partition is leaderless, because otherwise the log can
   * change.
   */
  describeLog(topicId: string, index: number): LogReport | null {
    const entry = this.#topicsById.get(topicId)
    const hosted = entry?.partitions[index]
    const image = entry?.image.partitions[index]
    if (entry === undefined || image?.leader !== -1 || hosted === undefined) return null
    if (hosted !== null && pendingRewind(hosted, entry.image, this.#options.nodeId) !== null) return null
    if (hosted !== null && this.#opener.mayHaveOfflineCopy(hosted.replica, image)) return OFFLINE_REPORT
    if (hosted !== null)
      return hosted.leadership === null && hosted.followedEpoch < 0 ? reportReplica(hosted.replica) : null
    const corruptLog = this.#faulty.corruptLog(topicId, index)
    if (corruptLog === undefined)
      return this.#opener.isLogDirLost(image) ? { ...OFFLINE_REPORT, isDirectoryLost: true } : OFFLINE_REPORT
    try {
      const [path] = this.#remover.pathsOf(entry, index)
      return (corruptLog.report ??= reportUnreadable(
        path === undefined ? null : findLastBatch(this.#options.disk, path)
      ))
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      return OFFLINE_REPORT
    }
  }

  /** Resets the corrupt replicas that can no longer be elected, without waiting for another metadata change. */
  resetCorruptReplicas(): void {
    for (const { topicId, image, step } of this.corruptPartitions()) {
      if (step === 'replace') this.#lifecycle.resetReplica(this.#topicsById.get(topicId) as TopicEntry, image)
    }
  }

  /** Takes the replicas that cannot open a segment offline, until `retryOffline` can open all their segments. */
  closeUnopenableReplicas(): void {
    for (const [{ topic, index }, error] of this.#faulty.unopenable()) this.#lifecycle.takeOffline(topic, index, error)
  }

  in(directory: LogDirectory): Iterable<Replica> {
    return this.#opener.in(directory)
  }

  /** The log directory that holds `replica`; undefined if the replica is closed. */
  logDirOf(replica: Replica): LogDirectory | undefined {
    return this.#opener.logDirOf(replica)
  }

  switchDirectory(move: DirectorySwitch): ReturnType<typeof switchDirectory> {
    const onOffline = (error: Error): void => this.#lifecycle.takeOffline(move.replica.topic, move.replica.index, error)
    return switchDirectory(move, { onOffline, disk: this.#options.disk, opener: this.#opener, remover: this.#remover })
  }

  /** Renames a directory without an fsync, and deletes it in the background. Throws DiskError. */
  deleteDirectory(path: string, topicId: string): void {
    const deletedPath = this.#remover.setAside(path, topicId, 'deleted')
    if (deletedPath !== null) this.#remover.deleteLater(deletedPath, topicId)
  }

  /** A log directory rejects writes for lack of disk space. */
  get isOutOfSpace(): boolean {
    const { directories, stateOf } = this.#options
    return directories.some(directory => stateOf(directory).isOutOfSpace)
  }

  get hasStalledDirectory(): boolean {
    const { directories, stateOf } = this.#options
    return directories.some(directory => stateOf(directory).isStalled)
  }

  /** Deleted topics and replicas that still have files on this broker. */
  get pendingDeletion(): { readonly topics: number; readonly replicas: number } {
    return this.#remover.pending
  }

  /** The duration of the oldest pending fsync in `directory`; 0 if there is none. */
  syncRunningMs(directory: LogDirectory, nowMs: number): number {
    let longestMs = 0
    for (const replica of this.#syncing) {
      const { log } = replica
      if (!log.isSyncing) this.#syncing.settle(replica)
      else if (this.logDirOf(replica) === directory) longestMs = Math.max(longestMs, log.syncRunningMs(nowMs))
    }
    return longestMs
  }

  /** Applies a metadata change, time-sliced and without blocking fsyncs. Null if it completed synchronously. */
  applyDelta(image: MetadataImage, topics: ReadonlySet<string>, clock = this.#options.clock): Promise<void> | null {
    this.#image = image
    const onError = (error: unknown): void => {
      if (!(error instanceof DiskError)) throw error
      this.#options.onFatal(error)
    }
    return this.#deltaRunner.run(clock, this.#applier.applyDelta(image, topics))?.catch(onError) ?? null
  }

  /**
   * Applies the leader and ISR changes of `topics` ahead of an unfinished `applyDelta`, which may be creating or
   * deleting a large topic, and then calls `onApplied`. The next `applyDelta` must still include `topics`.
   */
  applyRolesEarly(image: MetadataImage, topics: Iterable<string>, onApplied: () => void): void {
    this.#deltaRunner.overtake(this.#applier.applyRoles(image, topics), () => this.#isClosed || onApplied())
  }

  /** Opens, deletes and reconfigures the replicas of `topics` to match `image`. */
  apply(image: MetadataImage, topics: Iterable<string>): void {
    runBlocking(this.applySteps(image, topics))
  }

  /**
   * Like `apply`, but yields after each partition. Calls must not overlap, and `close` ends the iteration. `find` does
   * not return partitions that are not open yet.
   */
  *applySteps(image: MetadataImage, topics: Iterable<string>): Generator<void, void> {
    this.#image = image
    yield* withBlockingWaits(this.#applier.applyTopics(image, topics))
  }

  /** See `RetainedReplicas.evict`. */
  evictRetained(directory: LogDirectory, isUrgent: boolean): Iterable<number> {
    return this.#image === null ? [] : this.retained.evict(this.#image, directory, isUrgent)
  }

  takeAssignments(): readonly DirectoryAssignment[] {
    return this.#opener.takeAssignments()
  }

  placement(): Placement {
    return this.#opener.placement()
  }

  /** Reopens the partitions that failed with a disk error. Corrupt ones stay offline. */
  retryOffline(): void {
    if (this.#image !== null) this.retained.retry(this.#image)
    if (this.#lifecycle.reopenFailed()) this.onReopened?.()
  }

  /**
   * Deletes or quarantines directories that belong to no topic, and resumes interrupted deletions. Called once at
   * startup, after `apply`. Each step handles one partition.
   */
  cleanUpDirectories(image: MetadataImage): Generator<void, void> {
    return this.#remover.cleanUpDirectories(image, (topic, index) => this.#isAssigned(topic, index))
  }

  /**
   * Closes all logs and returns the first error. With `isClean`, fsyncs each log and persists its state for a restart.
   */
  close(isClean: boolean): unknown {
    this.#isClosed = true
    this.#remover.stop()
    let failure: unknown = null
    for (const { log } of [...this.all(), ...this.retained.stop()]) {
      try {
        if (isClean) log.closeClean()
        else log.closeUnclean()
      } catch (error) {
        failure ??= error
        log.closeUnclean()
      }
    }
    return failure
  }

  #isAssigned(topic: string, index: number): boolean {
    return this.#topicsByName.get(topic)?.partitions[index] !== undefined
  }
}
