// All replicas on this broker: looks them up, and opens, reconfigures and closes them as the metadata changes.

import { DiskError, mark } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import { findLastBatch, LOG_CONFIG_DEFAULTS, LogCorrupt, type LogDirectory } from '@streambus/storage-log'
import type { TopicSettings } from '../config/topic.ts'
import type { DirectoryAssignment, MetadataImage, PartitionImage, Placement, TopicImage } from '../metadata/image.ts'
import type { LogReport } from '../rpc/log-report.ts'
import type { NotLed } from './commit-queue.ts'
import { type DamageStep, damageStep } from './corruption.ts'
import { predatesUncleanElection } from './discarded-records.ts'
import { FollowerReader } from './follower-reader.ts'
import {
  applyRole,
  endCopy,
  type Held,
  type ReplicationHost,
  type RoleHost,
  type TopicEntry
} from './held-partition.ts'
import type { Leadership } from './leadership.ts'
import { OFFLINE_REPORT, reportReplica, reportUnreadable } from './log-report.ts'
import { NewPartitions } from './new-partitions.ts'
import { type Deletions, PartitionMissing, ReplicaLost } from './partition-home.ts'
import type { PartitionProbe } from './partition-probe.ts'
import type { Replica } from './replica.ts'
import { type LateSyncs, ReplicaOpener, type ReplicaOpenerOptions } from './replica-opener.ts'
import { ReplicaRemover } from './replica-remover.ts'
import { type DirectorySwitch, switchDirectory } from './switch-directory.ts'

export type { ReplicationHost }

export interface PartitionSetOptions
  extends ReplicaOpenerOptions,
    Pick<RoleHost, 'onRemoteRestart' | 'onDivergedSaved'> {
  readonly probe: PartitionProbe
  /** A topic's effective settings. */
  readonly settingsOf: (topic: TopicImage) => TopicSettings
  readonly onOffline: (topic: string, partition: number, error: Error) => void
  /** Undefined if this broker has no inter-broker listener. */
  readonly replication?: ReplicationHost
}

/** A partition whose local log is corrupt, with its next repair step. */
export interface DamagedPartition {
  readonly topicId: string
  readonly image: PartitionImage
  /** The open replica, or null if its log cannot be opened. */
  readonly replica: Replica | null
  readonly step: DamageStep
}

interface Damage {
  readonly topicId: string
  readonly index: number
  /** The leader epoch in which the log could not be opened. */
  readonly unreadableEpoch?: number
  report?: LogReport
}

export class PartitionSet {
  /** The fsyncs of logs that were recovered after a crash. */
  readonly lateSyncs: LateSyncs
  /** Called when partitions may have come online without a metadata change. */
  onReopened: (() => void) | null = null
  readonly #options: PartitionSetOptions
  readonly #byName = new Map<string, TopicEntry>()
  readonly #byId = new Map<string, TopicEntry>()
  /** Ids of topics with partitions that could not be opened for lack of disk space. */
  readonly #waiting = new Set<string>()
  /** Partitions with corrupt logs, by topic id and index. */
  readonly #damaged = new Map<string, Damage>()
  /** Leaderships that have, or recently had, waiters. */
  readonly #awaited = new Set<Leadership>()
  /** Topics that set `flush.ms`. */
  readonly #flushedInTime = new Set<TopicEntry>()
  readonly #new: NewPartitions
  readonly #opener: ReplicaOpener
  readonly #remover: ReplicaRemover
  #image: MetadataImage | null = null
  #isClosed = false

  constructor(options: PartitionSetOptions) {
    this.#options = options
    this.#new = new NewPartitions(options)
    this.#remover = new ReplicaRemover(options)
    const deletions: Deletions = {
      wasDeleted: topicId => this.#image?.wasDeleted(topicId) === true,
      onDeleted: (path, topicId) => this.#remover.deleteLater(path, topicId)
    }
    this.#opener = new ReplicaOpener(options, deletions, (...failure) => this.#takeOffline(...failure))
    this.lateSyncs = this.#opener.lateSyncs
  }

  find(topic: string, index: number): Replica | undefined {
    return this.#byName.get(topic)?.partitions[index]?.replica
  }

  /**
   * The partition's leadership, or the error if this broker is not its leader. `epoch`: the leader epoch that the
   * client knows (KIP-320); −1 skips the check.
   */
  leader(topic: string, index: number, epoch = -1): Leadership | NotLed {
    const entry = this.#byName.get(topic)
    return entry === undefined ? 'UNKNOWN_TOPIC_OR_PARTITION' : leaderIn(entry, index, epoch)
  }

  leaderById(topicId: string, index: number, epoch = -1): Leadership | NotLed {
    const entry = this.#byId.get(topicId)
    return entry === undefined ? 'UNKNOWN_TOPIC_ID' : leaderIn(entry, index, epoch)
  }

  nameOf(topicId: string): string | undefined {
    return this.#byId.get(topicId)?.name
  }

  /** The local follower of a partition, for consumers that fetch from the nearest replica. */
  copy(topic: string, index: number, epoch = -1): FollowerReader | NotLed {
    const held = this.#byName.get(topic)?.partitions[index]
    if (held == null || held.followedEpoch < 0) return 'NOT_LEADER_OR_FOLLOWER'
    if (epoch >= 0 && epoch < held.followedEpoch) return 'FENCED_LEADER_EPOCH'
    if (epoch > held.followedEpoch) return 'UNKNOWN_LEADER_EPOCH'
    held.copy ??= new FollowerReader(held.replica)
    return held.copy
  }

  /** The partition exists and its log cannot be used. */
  isOffline(topic: string, index: number): boolean {
    return this.#byName.get(topic)?.partitions[index] === null
  }

  *all(): IterableIterator<Replica> {
    for (const { partitions } of this.#byName.values()) {
      for (const held of partitions) if (held != null) yield held.replica
    }
  }

  *leaderships(): IterableIterator<Leadership> {
    for (const { partitions } of this.#byName.values()) {
      for (const held of partitions) if (held != null && held.leadership !== null) yield held.leadership
    }
  }

  /** Called a few times a second. Fails the waiters that have timed out. */
  expireWaits(nowMs: number): void {
    for (const leadership of this.#awaited) {
      leadership.expireWaits(nowMs)
      if (!leadership.isAwaited) this.#awaited.delete(leadership)
    }
  }

  /** Called a few times a second. Fsyncs the logs whose `flush.ms` has passed. */
  flushIfDue(): void {
    for (const { partitions } of this.#flushedInTime) {
      for (const held of partitions) if (held != null) held.replica.log.flushIfDue()
    }
  }

  /** Partitions that exist and whose log cannot be used. */
  *offline(): IterableIterator<{ topic: string; index: number }> {
    for (const { name, partitions } of this.#byName.values()) {
      for (const [index, partition] of partitions.entries()) if (partition === null) yield { topic: name, index }
    }
  }

  /** Replicated partitions whose local log is corrupt. */
  *damaged(): IterableIterator<DamagedPartition> {
    for (const [key, { topicId, index }] of this.#damaged) {
      const entry = this.#byId.get(topicId)
      const held = entry?.partitions[index]
      const image = entry?.image.partitions[index]
      const isOver = held === undefined || held?.replica.needsResync === false
      if (entry === undefined || image === undefined || isOver) this.#damaged.delete(key)
      else if (image.replicas.length > 1) {
        yield { topicId, image, replica: held?.replica ?? null, step: this.#stepFor(entry.image, image, held) }
      }
    }
  }

  /**
   * Reports a log for an election. Null unless the partition is leaderless, because only then the log does not change.
   */
  describeLog(topicId: string, index: number): LogReport | null {
    const entry = this.#byId.get(topicId)
    const held = entry?.partitions[index]
    if (entry?.image.partitions[index]?.leader !== -1 || held === undefined) return null
    if (held !== null) return held.leadership === null && held.followedEpoch < 0 ? reportReplica(held.replica) : null
    const damaged = this.#damaged.get(keyOf(entry, { index }))
    if (damaged === undefined) return OFFLINE_REPORT
    try {
      const [path] = this.#remover.pathsOf(entry, index)
      return (damaged.report ??= reportUnreadable(path === undefined ? null : findLastBatch(this.#options.disk, path)))
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      return OFFLINE_REPORT
    }
  }

  /** Resets the corrupt replicas that can no longer be elected, without waiting for another metadata change. */
  replaceDamaged(): void {
    for (const { topicId, image, step } of this.damaged()) {
      if (step === 'replace') this.#replace(this.#byId.get(topicId) as TopicEntry, image)
    }
  }

  in(directory: LogDirectory): Iterable<Replica> {
    return this.#opener.in(directory)
  }

  /** The log directory that holds `replica`; undefined if the replica is closed. */
  homeOf(replica: Replica): LogDirectory | undefined {
    return this.#opener.homeOf(replica)
  }

  switchDirectory(move: DirectorySwitch): ReturnType<typeof switchDirectory> {
    const onOffline = (error: Error): void => this.#takeOffline(move.replica.topic, move.replica.index, error)
    return switchDirectory(move, { onOffline, disk: this.#options.disk, opener: this.#opener, remover: this.#remover })
  }

  /** Deletes an already renamed directory in the background. */
  deleteLater(path: string, topicId: string): void {
    this.#remover.deleteLater(path, topicId)
  }

  /** A log directory rejects writes for lack of disk space. */
  get isOutOfSpace(): boolean {
    const { directories, stateOf } = this.#options
    return directories.some(directory => stateOf(directory).isOutOfSpace)
  }

  /** Deleted topics and replicas that still have files on this broker. */
  get pendingDeletion(): { readonly topics: number; readonly replicas: number } {
    return this.#remover.pending
  }

  /** The duration of the oldest pending fsync in `directory`; 0 if there is none. */
  syncRunningMs(directory: LogDirectory, nowMs: number): number {
    let longestMs = 0
    for (const { log } of this.in(directory)) longestMs = Math.max(longestMs, log.syncRunningMs(nowMs))
    return longestMs
  }

  /** Creates the files of new partitions, then runs `applySteps` time-sliced. Null if it completed synchronously. */
  follow(image: MetadataImage, topics: ReadonlySet<string>, clock = this.#options.clock): Promise<void> | null {
    const created = this.#new.create(image, topics, (topic, index) => this.#isAssigned(topic, index))
    const apply = (): Promise<void> | null => runSliced(clock, this.applySteps(image, topics))
    return created === null ? apply() : created.then(apply).then(() => {})
  }

  /** Opens, deletes and reconfigures the replicas of `topics` to match `image`. */
  apply(image: MetadataImage, topics: Iterable<string>): void {
    const steps = this.applySteps(image, topics)
    while (steps.next().done !== true);
  }

  /**
   * `apply`, one partition per step. Calls must not overlap, and `close` ends the steps. `find` does not return
   * partitions that are not open yet.
   */
  *applySteps(image: MetadataImage, topics: Iterable<string>): Generator<void, void> {
    this.#image = image
    for (const name of topics) {
      const wanted = image.topicByName(name)
      const present = this.#byName.get(name)
      if (present !== undefined && present.id !== wanted?.id) yield* this.#deleteTopic(present)
      if (wanted !== undefined) yield* this.#update(wanted)
    }
  }

  takeAssignments(): readonly DirectoryAssignment[] {
    return this.#opener.takeAssignments()
  }

  placement(): Placement {
    return this.#opener.placement()
  }

  /** Reopens the partitions that failed for lack of disk space. Corrupt ones stay offline. */
  retryOffline(): void {
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const entry of waiting.map(id => this.#byId.get(id))) {
      if (entry === undefined) continue
      // Use the latest image, because another broker may have been elected since.
      const { image: topic } = entry
      const settings = this.#options.settingsOf(topic)
      for (const partition of topic.partitions) {
        if (entry.partitions[partition.index] !== null) continue
        entry.partitions[partition.index] = this.#opener.syncingNow(() => this.#open(entry, partition, settings))
      }
    }
    if (waiting.length > 0) this.onReopened?.()
  }

  /**
   * Deletes or quarantines directories that belong to no topic, and resumes interrupted deletions. Called once at
   * startup, after `apply`. Each step handles one partition.
   */
  straySteps(image: MetadataImage): Generator<void, void> {
    return this.#remover.straySteps(image, (topic, index) => this.#isAssigned(topic, index))
  }

  /** Closes all logs and returns the first error. A `clean` close fsyncs each log and saves its state for a restart. */
  close(clean: boolean): unknown {
    this.#isClosed = true
    this.#remover.stop()
    let failure: unknown = null
    for (const { log } of Array.from(this.all())) {
      try {
        if (clean) log.closeClean()
        else log.closeUnclean()
      } catch (error) {
        failure ??= error
        log.closeUnclean()
      }
    }
    return failure
  }

  *#update(topic: TopicImage): Generator<void, void> {
    const settings = this.#options.settingsOf(topic)
    let entry = this.#byName.get(topic.name)
    if (entry === undefined) {
      const { id, name } = topic
      entry = { id, name, image: topic, probe: this.#options.probe.forTopic(name), partitions: [], partitionCount: 0 }
      this.#byName.set(topic.name, entry)
      this.#byId.set(topic.id, entry)
    }
    const before = entry.image
    entry.image = topic
    entry.partitionCount = topic.partitions.length
    if (settings.log.flushMs < LOG_CONFIG_DEFAULTS.flushMs) this.#flushedInTime.add(entry)
    else this.#flushedInTime.delete(entry)
    for (const partition of topic.partitions) {
      if (this.#isClosed) return
      const { index } = partition
      const present = entry.partitions[index]
      if (!partition.replicas.includes(this.#options.nodeId)) {
        if (present !== undefined) yield* this.#remove(entry, partition, present)
      } else if (present === undefined) {
        entry.partitions[index] = this.#open(entry, partition, settings)
      } else if (this.#isDamaged(topic, partition) && this.#stepFor(topic, partition, present) === 'replace') {
        this.#replace(entry, partition)
      } else if (present === null) {
        entry.partitions[index] = this.#reopenElsewhere(entry, partition, settings)
      } else {
        const isUnrecorded = partition.directories?.[partition.replicas.indexOf(this.#options.nodeId)] === ''
        if (isUnrecorded && partition.leaderEpoch !== before.partitions[index]?.leaderEpoch)
          this.#opener.reportHome(present.replica)
        present.replica.updateSettings(settings)
        present.replica.updateRemote(this.#remoteOf(entry.id, index))
        entry.partitions[index] = this.#withRole(entry, present, partition)
      }
      yield
    }
  }

  /** Deletes a replica that was reassigned, or quarantines it if the other replicas may lack its records. */
  *#remove(entry: TopicEntry, { index, uncleanEpoch }: PartitionImage, held: Held | null): Generator<void, void> {
    const logs = held === null ? this.#remover.removablePathsOf(entry, index) : [held.replica.log]
    const isKept = logs.some(log => predatesUncleanElection(this.#options.disk, log, uncleanEpoch))
    const paths = this.#detach(entry, index, undefined)
    if (isKept) this.#remover.quarantine(entry, index, paths)
    else yield* this.#remover.deleteReplica(entry, index, paths)
  }

  /**
   * The last complete replica stays offline without its log directory, which may come back. Once another replica leads
   * and this one has left the ISR and the ELR, it resyncs into a directory that is present. The replicas of an
   * unmounted disk stay offline, because their copies could fill the other disks.
   */
  #reopenElsewhere(entry: TopicEntry, partition: PartitionImage, settings: TopicSettings): Held | null {
    const { leader, replicas, isr, eligible = [] } = partition
    const isGivenUp = leader >= 0 && ![...isr, ...eligible].includes(this.#options.nodeId)
    if (!isGivenUp || !this.#opener.isHomeLost(partition)) return null
    return this.#open(entry, { ...partition, directories: replicas.map(() => '') }, settings)
  }

  #remoteOf(topicId: string, index: number): Replica['remote'] {
    return this.#image?.remote.logOf(topicId, index) ?? null
  }

  #isAssigned(topic: string, index: number): boolean {
    return this.#byName.get(topic)?.partitions[index] !== undefined
  }

  /** Opens a replica and applies its role. Returns null if the replica is offline. */
  #open(entry: TopicEntry, image: PartitionImage, settings: TopicSettings): Held | null {
    const { index } = image
    const markDamaged = (): void => void this.#damaged.set(keyOf(entry, image), { topicId: entry.id, index })
    try {
      const remote = this.#remoteOf(entry.id, index)
      const replica = this.#opener.open(entry, image, settings, { remote, onDamaged: markDamaged })
      const held: Held = { replica, leadership: null, followedEpoch: -1, copy: null }
      return this.#withRole(entry, held, image)
    } catch (error) {
      // Corruption, a missing disk or a full one takes only this partition offline.
      if (!(error instanceof LogCorrupt || error instanceof PartitionMissing || error instanceof DiskError)) throw error
      if (error instanceof DiskError) this.#waiting.add(entry.id)
      if (error instanceof LogCorrupt || error instanceof ReplicaLost) this.#markUnreadable(entry, image)
      mark('a replica cannot be opened')
      this.#options.onOffline(entry.name, index, error)
      return null
    }
  }

  /** Makes the replica leader or follower. Returns null if that takes it offline. */
  #withRole(entry: TopicEntry, held: Held, image: PartitionImage): Held | null {
    try {
      applyRole(held, image, this.#options, this.#awaited)
      return held
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof LogCorrupt)) throw error
      if (error instanceof LogCorrupt) this.#markUnreadable(entry, image)
      // A failed truncation may have closed the replica already.
      if (!held.replica.isGone) this.#closeForRecovery(entry, held, error)
      return null
    }
  }

  #markUnreadable(entry: TopicEntry, { index, leaderEpoch }: PartitionImage): void {
    this.#damaged.set(keyOf(entry, { index }), { topicId: entry.id, index, unreadableEpoch: leaderEpoch })
  }

  #takeOffline(topic: string, index: number, error: Error): void {
    const entry = this.#byName.get(topic)
    const held = entry?.partitions[index]
    // `#withRole` handles a replica that is still being opened.
    if (entry === undefined || held == null) return
    entry.partitions[index] = null
    this.#closeForRecovery(entry, held, error)
  }

  /** The replica is offline until `retryOffline`, whose recovery repairs a partly changed log. */
  #closeForRecovery(entry: TopicEntry, held: Held, error: Error): void {
    this.#close(held, 'NOT_LEADER_OR_FOLLOWER')
    this.#opener.requireRecovery(held.replica)
    this.#waiting.add(entry.id)
    this.#options.onOffline(entry.name, held.replica.index, error)
  }

  /** The first step closes all replicas of the topic. */
  *#deleteTopic(entry: TopicEntry): Generator<void, void> {
    this.#byName.delete(entry.name)
    this.#byId.delete(entry.id)
    this.#flushedInTime.delete(entry)
    entry.probe.gone()
    for (const held of entry.partitions) if (held != null) this.#close(held, 'UNKNOWN_TOPIC_OR_PARTITION')
    yield* this.#remover.deleteTopic(entry)
  }

  #isDamaged(topic: TopicImage, partition: PartitionImage): boolean {
    return this.#options.replication !== undefined && this.#damaged.has(keyOf(topic, partition))
  }

  #stepFor(topic: TopicImage, partition: PartitionImage, held: Held | null): DamageStep {
    const { nodeId, settingsOf } = this.#options
    const standing = held?.replica.standing ?? 'silent'
    return damageStep(partition, {
      nodeId,
      standing,
      isUnreadable: held === null,
      unreadableEpoch: this.#damaged.get(keyOf(topic, partition))?.unreadableEpoch,
      minInSync: settingsOf(topic).minInsyncReplicas
    })
  }

  /** Quarantines a corrupt log and opens an empty one, which resyncs from the leader. */
  #replace(entry: TopicEntry, partition: PartitionImage): void {
    const { index } = partition
    mark('a corrupt replica is reset')
    this.#remover.quarantine(entry, index, this.#detach(entry, index, null))
    this.#damaged.delete(keyOf(entry, partition))
    entry.partitions[index] = this.#open(entry, partition, this.#options.settingsOf(entry.image))
  }

  /** Closes a replica, marks it offline (null) or unassigned (undefined), and returns its directories. */
  #detach(entry: TopicEntry, index: number, state: null | undefined): readonly string[] {
    const held = entry.partitions[index]
    const paths = this.#remover.removablePathsOf(entry, index)
    entry.partitions[index] = state
    if (held != null) this.#close(held, 'NOT_LEADER_OR_FOLLOWER')
    return paths
  }

  #close(held: Held, error: NotLed): void {
    const { replica, leadership } = held
    endCopy(held, error)
    this.#opener.forget(replica)
    replica.markClosed()
    leadership?.end(error)
    this.#options.replication?.unfollow(replica)
    replica.log.closeUnclean()
  }
}

/** `epoch`: the leader epoch that the client knows (KIP-320); −1 skips the check. */
function leaderIn({ partitions, partitionCount }: TopicEntry, index: number, epoch: number): Leadership | NotLed {
  const held = partitions[index]
  if (held === undefined)
    return index >= 0 && index < partitionCount ? 'NOT_LEADER_OR_FOLLOWER' : 'UNKNOWN_TOPIC_OR_PARTITION'
  if (held === null) return 'KAFKA_STORAGE_ERROR'
  const { leadership } = held
  if (leadership === null) return 'NOT_LEADER_OR_FOLLOWER'
  if (epoch < 0 || epoch === leadership.epoch) return leadership
  return epoch < leadership.epoch ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH'
}

function keyOf({ id }: { readonly id: string }, { index }: { readonly index: number }): string {
  return `${id}/${index}`
}
