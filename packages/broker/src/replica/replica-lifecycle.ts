// Opens, reconfigures and closes the replicas of a topic, as its metadata changes or their logs fail.

import { isDeepStrictEqual } from 'node:util'
import { DiskError, mark } from '@streambus/base'
import { LOG_CONFIG_DEFAULTS, LogCorrupt } from '@streambus/storage-log'
import type { TopicSettings } from '../config/topic.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import type { ActiveReplicas } from './active-replicas.ts'
import type { ApplySteps } from './apply-steps.ts'
import { limitsOf } from './bounds/limits.ts'
import type { NotLeaderError } from './commit-queue.ts'
import { predatesUncleanElection } from './discarded-records.ts'
import type { FaultyReplicas, FaultyReplicasOptions } from './faulty-replicas.ts'
import {
  applyRewind,
  applyRole,
  endFollowerReader,
  type HostedPartition,
  type ReplicationHost,
  type RoleHost,
  type TopicEntry,
  tryRewind
} from './hosted-partition.ts'
import { abortImportedTransactions } from './interrupted-transactions.ts'
import type { Leadership } from './leadership.ts'
import type { RewindHost } from './mirrored/rewinds.ts'
import { PartitionMissing, ReplicaLost } from './partition-locator.ts'
import type { PartitionReporter } from './partition-reporter.ts'
import type { Replica } from './replica.ts'
import type { ReplicaOpener } from './replica-opener.ts'
import type { ReplicaRemover } from './replica-remover.ts'
import type { RetainedReplicas, RetainedReplicasOptions } from './retained-replicas.ts'

export interface ReplicaLifecycleOptions
  extends RetainedReplicasOptions,
    FaultyReplicasOptions,
    Pick<RewindHost, 'onRewound'>,
    Pick<RoleHost, 'onRemoteRestart' | 'onDivergedSaved'> {
  readonly reporter: PartitionReporter
  readonly onOffline: (topic: string, partition: number, error: Error) => void
  /** Undefined if this broker has no inter-broker listener. */
  readonly replication?: ReplicationHost
}

/** The state that is shared with the ReplicaManager, which owns it. */
interface LifecycleParts {
  readonly topicsByName: Map<string, TopicEntry>
  readonly topicsById: Map<string, TopicEntry>
  readonly topicsWithFlushMs: Set<TopicEntry>
  readonly leadersWithWaiters: Set<Leadership>
  readonly faulty: FaultyReplicas
  readonly active: ActiveReplicas<Replica>
  readonly opener: ReplicaOpener
  readonly remover: ReplicaRemover
  readonly retained: RetainedReplicas
  readonly image: () => MetadataImage | null
  readonly isClosed: () => boolean
}

export class ReplicaLifecycle {
  readonly #options: ReplicaLifecycleOptions
  readonly #parts: LifecycleParts
  /** Ids of topics with partitions that could not be opened because of a disk error. */
  readonly #topicsToRetry = new Set<string>()

  constructor(options: ReplicaLifecycleOptions, parts: LifecycleParts) {
    this.#options = options
    this.#parts = parts
  }

  /** Tries to reopen the partitions that failed with a disk error. Returns false if there were none. */
  reopenFailed(): boolean {
    const topicIds = [...this.#topicsToRetry]
    this.#topicsToRetry.clear()
    for (const entry of topicIds.map(id => this.#parts.topicsById.get(id))) {
      if (entry === undefined) continue
      // Use the latest image, because another broker may have been elected since.
      const { image: topic } = entry
      const settings = this.#options.settingsOf(topic)
      for (const partition of topic.partitions) {
        if (entry.partitions[partition.index] !== null) continue
        entry.partitions[partition.index] = this.#parts.opener.syncingNow(() => this.#open(entry, partition, settings))
      }
    }
    return topicIds.length > 0
  }

  /** Makes the topic's replicas match its image, and yields after each partition that changes. */
  *update(topic: TopicImage): Generator<void, void> {
    const settings = this.#options.settingsOf(topic)
    let entry = this.#parts.topicsByName.get(topic.name)
    if (entry === undefined) {
      const { id, name } = topic
      entry = {
        id,
        name,
        image: topic,
        reporter: this.#options.reporter.forTopic(name),
        partitions: [],
        partitionCount: 0
      }
      this.#parts.topicsByName.set(topic.name, entry)
      this.#parts.topicsById.set(topic.id, entry)
    }
    const before = entry.image
    const isUnchanged = this.#unchangedPartitions(entry, topic, settings)
    entry.image = topic
    entry.partitionCount = topic.partitions.length
    if (settings.log.flushMs < LOG_CONFIG_DEFAULTS.flushMs) this.#parts.topicsWithFlushMs.add(entry)
    else this.#parts.topicsWithFlushMs.delete(entry)
    for (const partition of topic.partitions) {
      const { index } = partition
      const open = entry.partitions[index]
      if (open != null && isUnchanged(open, partition)) continue
      // Rewind an open replica in steps, because saving its void records may take long.
      if (topic.rewinds !== undefined && open != null && !this.#parts.isClosed())
        yield* tryRewind(open, topic, this.#options)
      if (this.#parts.isClosed()) return
      const hosted = entry.partitions[index]
      if (!partition.replicas.includes(this.#options.nodeId)) {
        if (hosted !== undefined) yield* this.#remove(entry, partition, hosted)
      } else if (hosted === undefined) {
        entry.partitions[index] = this.#open(entry, partition, settings)
      } else if (
        this.isCorrupt(topic, partition) &&
        this.#parts.faulty.repairStep(topic, partition, hosted) === 'replace'
      ) {
        this.resetReplica(entry, partition)
      } else if (hosted === null) {
        entry.partitions[index] = this.#reopenElsewhere(entry, partition, settings)
      } else {
        const isUnrecorded = partition.directories?.[partition.replicas.indexOf(this.#options.nodeId)] === ''
        if (isUnrecorded && partition.leaderEpoch !== before.partitions[index]?.leaderEpoch)
          this.#parts.opener.reportLogDir(hosted.replica)
        hosted.replica.updateSettings(settings)
        hosted.replica.updateRemote(this.#remoteOf(entry.id, index))
        entry.partitions[index] = this.#tryApplyRole(entry, hosted, partition)
      }
      yield
    }
  }

  /** Finds the open replicas that a change of `topic` does not affect, so that one ISR change costs one replica. */
  #unchangedPartitions(
    entry: TopicEntry,
    topic: TopicImage,
    settings: TopicSettings
  ): (hosted: HostedPartition, partition: PartitionImage) => boolean {
    const before = entry.image
    const previous = { ...before, partitions: null, settings: entry.settings }
    entry.settings = settings
    // A rewind that has failed is repeated with each change.
    if (topic.rewinds !== undefined || !isDeepStrictEqual(previous, { ...topic, partitions: null, settings }))
      return () => false
    return ({ replica }, partition) =>
      partition === before.partitions[partition.index] &&
      replica.remote === this.#remoteOf(topic.id, partition.index) &&
      !replica.needsResync
  }

  /** Deletes a replica that was reassigned, or quarantines it if the other replicas may lack its records. */
  *#remove(
    entry: TopicEntry,
    { index, uncleanEpoch }: PartitionImage,
    hosted: HostedPartition | null
  ): Generator<void, void> {
    const logs = hosted === null ? this.#parts.remover.removablePathsOf(entry, index) : [hosted.replica.log]
    const mustQuarantine = logs.some(log => predatesUncleanElection(this.#options.disk, log, uncleanEpoch))
    const paths = this.#detach(entry, index, undefined)
    if (mustQuarantine) this.#parts.remover.quarantine(entry, index, paths)
    else yield* this.#parts.remover.deleteReplica(entry, index, paths)
  }

  /**
   * Recreates a replica of a lost log directory in another one, to resync there. Waits until another replica leads and
   * this one has left the ISR and the ELR, because the directory may come back with the last complete log. The replicas
   * of an unmounted disk stay offline, because resyncing them could fill the other disks.
   */
  #reopenElsewhere(entry: TopicEntry, partition: PartitionImage, settings: TopicSettings): HostedPartition | null {
    const { leader, replicas, isr, eligible = [] } = partition
    const isReplaceable = leader >= 0 && ![...isr, ...eligible].includes(this.#options.nodeId)
    if (!isReplaceable || !this.#parts.opener.isLogDirLost(partition)) return null
    return this.#open(entry, { ...partition, directories: replicas.map(() => '') }, settings)
  }

  #remoteOf(topicId: string, index: number): Replica['remote'] {
    return this.#parts.image()?.remote.logOf(topicId, index) ?? null
  }

  /** Opens a replica and applies its role. Returns null if the replica is offline. */
  #open(entry: TopicEntry, image: PartitionImage, settings: TopicSettings): HostedPartition | null {
    const { index } = image
    this.#parts.retained.addCandidate(entry.name, index)
    try {
      const remote = this.#remoteOf(entry.id, index)
      for (const undeleted of this.#parts.retained.reinstate(entry.image, index))
        this.#parts.opener.recoverUndeleted(...undeleted)
      const { addCorrupt: onCorruption, addSuspect: onOpenError } = this.#parts.faulty
      const options = { remote, onCorruption, onOpenError, onActive: this.#parts.active.add }
      const replica = this.#parts.opener.open(entry, image, settings, options)
      const hosted: HostedPartition = { replica, leadership: null, followedEpoch: -1, followerReader: null }
      replica.updateRoles(image, this.#options.nodeId)
      const openError = this.#parts.faulty.checkSegments(replica)
      if (openError === null) return this.#tryApplyRole(entry, hosted, image)
      this.#closeForRecovery(entry, hosted, openError)
      return null
    } catch (error) {
      // Corruption, a missing disk or a full one takes only this partition offline.
      if (!(error instanceof LogCorrupt || error instanceof PartitionMissing || error instanceof DiskError)) throw error
      if (error instanceof DiskError) this.#topicsToRetry.add(entry.id)
      const isLost =
        error instanceof DiskError ? this.#parts.faulty.needsNewCopy(image, error) : error instanceof ReplicaLost
      if (error instanceof LogCorrupt || isLost) this.#parts.faulty.addUnreadable(entry.id, image)
      mark('a replica cannot be opened')
      this.#options.onOffline(entry.name, index, error)
      this.#parts.faulty.addOffline(entry)
      return null
    }
  }

  /** Makes the replica leader or follower. Returns null if that takes it offline. */
  #tryApplyRole(entry: TopicEntry, hosted: HostedPartition, image: PartitionImage): HostedPartition | null {
    try {
      Array.from(applyRewind(hosted, entry.image, this.#options))
      hosted.replica.updateLimits(limitsOf(entry.image, image.index))
      hosted.replica.updateMirror(entry.image, hosted.replica.clock)
      applyRole(
        hosted,
        { ...image, undeletions: entry.image.undeletions },
        this.#options,
        this.#parts.leadersWithWaiters
      )
      if (hosted.leadership !== null) abortImportedTransactions(hosted.leadership, entry.image)
      return hosted
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof LogCorrupt)) throw error
      if (error instanceof LogCorrupt) this.#parts.faulty.addUnreadable(entry.id, image)
      // A failed truncation may have closed the replica already.
      if (!hosted.replica.isClosed) this.#closeForRecovery(entry, hosted, error)
      return null
    }
  }

  takeOffline(topic: string, index: number, error: Error): void {
    const entry = this.#parts.topicsByName.get(topic)
    const hosted = entry?.partitions[index]
    // `#tryApplyRole` handles a replica that is still being opened.
    if (entry === undefined || hosted == null) return
    entry.partitions[index] = null
    this.#closeForRecovery(entry, hosted, error)
  }

  /**
   * The replica stays offline until `reopenFailed` reopens it with log recovery, which repairs a partly changed log.
   */
  #closeForRecovery(entry: TopicEntry, hosted: HostedPartition, error: Error): void {
    this.#close(hosted, 'NOT_LEADER_OR_FOLLOWER')
    this.#parts.opener.requireRecovery(hosted.replica)
    this.#topicsToRetry.add(entry.id)
    this.#options.onOffline(entry.name, hosted.replica.index, error)
    this.#parts.faulty.addOffline(entry)
  }

  /** Closes all replicas of the topic before the generator first yields, then retains or deletes their files. */
  *deleteTopic(entry: TopicEntry, isRetained: boolean): ApplySteps {
    this.#parts.topicsByName.delete(entry.name)
    this.#parts.topicsById.delete(entry.id)
    this.#parts.topicsWithFlushMs.delete(entry)
    entry.reporter.gone()
    this.#parts.faulty.forgetTopic(entry)
    const open = entry.partitions.filter(hosted => hosted != null)
    for (const hosted of open) this.#close(hosted, 'UNKNOWN_TOPIC_OR_PARTITION', isRetained)
    this.#parts.remover.forgetCleanerOffsets(entry.name)
    if (!isRetained) return yield* this.#parts.remover.deleteTopic(entry)
    const replicas = open.map(({ replica }) => replica)
    yield* this.#parts.retained.retain(replicas, replica => this.#parts.opener.requireRecovery(replica))
  }

  isCorrupt(topic: TopicImage, partition: PartitionImage): boolean {
    return (
      this.#options.replication !== undefined && this.#parts.faulty.corruptLog(topic.id, partition.index) !== undefined
    )
  }

  /** Quarantines a corrupt log and opens an empty one, which resyncs from the leader. */
  resetReplica(entry: TopicEntry, partition: PartitionImage): void {
    const { index } = partition
    mark('a corrupt replica is reset')
    this.#parts.remover.quarantine(entry, index, this.#detach(entry, index, null))
    this.#parts.faulty.forgetCorrupt(entry.id, index)
    entry.partitions[index] = this.#open(entry, partition, this.#options.settingsOf(entry.image))
  }

  /** Closes a replica, marks it offline (null) or unassigned (undefined), and returns its directories. */
  #detach(entry: TopicEntry, index: number, state: null | undefined): readonly string[] {
    const hosted = entry.partitions[index]
    const paths = this.#parts.remover.removablePathsOf(entry, index)
    entry.partitions[index] = state
    if (state === null) this.#parts.faulty.addOffline(entry)
    if (hosted != null) this.#close(hosted, 'NOT_LEADER_OR_FOLLOWER')
    return paths
  }

  #close(hosted: HostedPartition, error: NotLeaderError, keepsLogOpen = false): void {
    const { replica, leadership } = hosted
    endFollowerReader(hosted, error)
    this.#parts.opener.forget(replica)
    this.#parts.active.remove(replica)
    this.#parts.retained.addCandidate(replica.topic, replica.index)
    replica.markClosed()
    leadership?.end(error)
    this.#options.replication?.unfollow(replica)
    if (!keepsLogOpen) replica.log.closeUnclean()
  }
}
