// All partitions of this broker; opens, reconfigures and closes them as the metadata changes.
import { type Clock, DiskError, parentOf } from '@streambus/base'
import {
  type CheckedLog,
  findLastBatch,
  LOG_CONFIG_DEFAULTS,
  Log,
  LogCorrupt,
  type LogDirectory,
  type LogProbe,
  type OpenFiles,
  type ReadBufferPool
} from '@streambus/storage-log'
import type { TopicSettings } from '../config/topic.ts'
import type { DirectoryAssignment, Placement } from '../controller/controller.ts'
import type { LogReport } from '../controller/log-election.ts'
import type { DirectoryState } from '../log-dirs/directory-state.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import { runSliced } from '../scheduling/time-slices.ts'
import { closeLogs } from './close-logs.ts'
import type { NotLed } from './commit-queue.ts'
import { type DamageStep, damageStep } from './damage.ts'
import { DeletedPartitions } from './deleted-partitions.ts'
import { FollowerReader } from './follower-reader.ts'
import { applyRole, endCopy, type Held, type ReplicationHost } from './held-partition.ts'
import { LateSyncs } from './late-syncs.ts'
import type { Leadership } from './leadership.ts'
import { setAsideLeftovers } from './leftover-directories.ts'
import { OFFLINE_REPORT, reportReplica, reportUnreadable } from './log-report.ts'
import { NewPartitions } from './new-partitions.ts'
import { findDeleted, readTopicId, setAside, writeTopicId } from './partition-files.ts'
import {
  isSameTopic,
  type PartitionHome,
  PartitionHomes,
  type PartitionHomesOptions,
  PartitionMissing,
  ReplicaLost,
  refuseIfLost
} from './partition-home.ts'
import type { PartitionProbe, TopicProbe } from './partition-probe.ts'
import { Replica } from './replica.ts'

export type { ReplicationHost }

export interface PartitionSetOptions extends PartitionHomesOptions {
  readonly clock: Clock
  readonly nodeId: number
  /** What the disk watch says of a directory; always the same object. */
  readonly stateOf: (directory: LogDirectory) => DirectoryState
  /** For reads; a fetch gives its buffer back when the socket has taken it. */
  readonly buffers: ReadBufferPool
  /** The segment files of all partitions. */
  readonly openFiles: OpenFiles
  readonly probe: PartitionProbe
  readonly logProbe: LogProbe
  /** Effective settings of a topic: its own over the broker's. */
  readonly settingsOf: (topic: TopicImage) => TopicSettings
  /** The disk lied or died: the process must end without another acknowledgement. */
  readonly onFatal: (error: DiskError) => void
  /** 0 … 1, drawn per log: spreads rolls by time. */
  readonly jitterShare: () => number
  /** Whoever starts it waits for `lateSyncs`. Default: logs are durable when they are open. */
  readonly syncsLater?: boolean
  readonly onOffline: (topic: string, partition: number, error: Error) => void
  /** Retention may have something to delete that it had not a moment ago. Default: it finds out in time. */
  readonly onDeletable?: (replica: Replica) => void
  /** Default: there is no other broker. */
  readonly replication?: ReplicationHost
  /** What a check of the log in a directory has found, just now; null: there was none. Throws what the check threw. */
  readonly checkedLog?: (directory: string) => CheckedLog | null
}

/** A partition whose log is damaged here, and what is to be done about it. */
export interface DamagedPartition {
  readonly topicId: string
  readonly image: PartitionImage
  /** Null: nothing of its log can be used. */
  readonly replica: Replica | null
  readonly step: DamageStep
}

interface TopicEntry {
  readonly id: string
  readonly name: string
  /** As it was applied last. */
  image: TopicImage
  readonly probe: TopicProbe
  /** By partition index; null: its log is corrupt or missing, so it is offline. Undefined: other brokers have it. */
  readonly partitions: (Held | null | undefined)[]
  /** Of the topic, here and elsewhere. */
  partitionCount: number
}

/** The partitions of this broker, kept equal to the metadata image. */
export class PartitionSet {
  /** Of the logs that were opened after a crash. */
  readonly lateSyncs: LateSyncs
  readonly #options: PartitionSetOptions
  readonly #byName = new Map<string, TopicEntry>()
  readonly #byId = new Map<string, TopicEntry>()
  /** Ids of topics with partitions that could not be opened for want of room. */
  readonly #waiting = new Set<string>()
  /** Partitions whose logs are damaged, by topic id and index. */
  readonly #damaged = new Map<string, { readonly topicId: string; readonly index: number; report?: LogReport }>()
  readonly #in: ReadonlyMap<LogDirectory, Set<Replica>>
  /** Where somebody waits for a commit, or has until a moment ago. */
  readonly #awaited = new Set<Leadership>()
  /** Those with a `flush.ms`. */
  readonly #flushedInTime = new Set<TopicEntry>()
  readonly #homes: PartitionHomes
  readonly #new: NewPartitions
  readonly #assignments: DirectoryAssignment[] = []
  readonly #deleted: DeletedPartitions
  /** Partitions of deleted topics whose directories have their names still, by topic id. */
  readonly #retiring = new Map<string, number>()
  #image: MetadataImage | null = null
  #isClosed = false

  constructor(options: PartitionSetOptions) {
    this.#options = options
    this.lateSyncs = new LateSyncs(options.clock)
    this.#homes = new PartitionHomes(options, {
      wasDeleted: topicId => this.#image?.wasDeleted(topicId) === true,
      onDeleted: (path, topicId) => this.#deleted.add(path, topicId)
    })
    this.#new = new NewPartitions(options)
    this.#in = new Map(options.directories.map(directory => [directory, new Set()]))
    const isStalled = (path: string): boolean => {
      const home = options.directories.find(directory => path.startsWith(`${directory.path}/`))
      return home !== undefined && options.stateOf(home).isStalled
    }
    this.#deleted = new DeletedPartitions({ ...options, isStalled })
    const { directories, openFiles } = options
    for (const { journal } of directories) journal.limitTo(openFiles.max / 2 / directories.length)
  }

  find(topic: string, index: number): Replica | undefined {
    return this.#byName.get(topic)?.partitions[index]?.replica
  }

  /**
   * Who serves a partition to clients, or why that is not this broker now. `epoch` is the one that the client knows
   * (KIP-320); −1: it does not check.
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

  /** What is here of a partition that another broker leads, for consumers that want the nearest replica. */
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

  /** Of the partitions that this broker leads. */
  *leaderships(): IterableIterator<Leadership> {
    for (const { partitions } of this.#byName.values()) {
      for (const held of partitions) if (held != null && held.leadership !== null) yield held.leadership
    }
  }

  /** To be called a few times a second: tells those who wait for a commit that their time is up. */
  expireWaits(nowMs: number): void {
    for (const leadership of this.#awaited) {
      leadership.expireWaits(nowMs)
      if (!leadership.isAwaited) this.#awaited.delete(leadership)
    }
  }

  /** To be called a few times a second: syncs what nobody waits for when `flush.ms` says so. */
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

  /** Partitions with other replicas whose log is damaged here. */
  *damaged(): IterableIterator<DamagedPartition> {
    for (const [key, { topicId, index }] of this.#damaged) {
      const entry = this.#byId.get(topicId)
      const held = entry?.partitions[index]
      const image = entry?.image.partitions[index]
      const isOver = held === undefined || held?.replica.isDamaged === false
      if (entry === undefined || image === undefined || isOver) this.#damaged.delete(key)
      else if (image.replicas.length > 1) {
        yield { topicId, image, replica: held?.replica ?? null, step: this.#stepFor(entry.image, image, held) }
      }
    }
  }

  /** Null unless this broker has the partition and knows it to be leaderless: only then the log does not change. */
  describeLog(topicId: string, index: number): LogReport | null {
    const entry = this.#byId.get(topicId)
    const held = entry?.partitions[index]
    if (entry?.image.partitions[index]?.leader !== -1 || held === undefined) return null
    if (held !== null) return held.leadership === null && held.followedEpoch < 0 ? reportReplica(held.replica) : null
    const damaged = this.#damaged.get(keyOf(entry, { index }))
    if (damaged === undefined) return OFFLINE_REPORT
    try {
      const [path] = this.#pathsOf(entry, index)
      return (damaged.report ??= reportUnreadable(path === undefined ? null : findLastBatch(this.#options.disk, path)))
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      return OFFLINE_REPORT
    }
  }

  /** Lets damaged replicas begin anew that nobody can elect any more. The metadata may have said so long ago. */
  replaceDamaged(): void {
    for (const { topicId, image, step } of this.damaged()) {
      if (step === 'replace') this.#replace(this.#byId.get(topicId) as TopicEntry, image)
    }
  }

  in(directory: LogDirectory): Iterable<Replica> {
    return this.#in.get(directory) ?? []
  }

  /** A log directory takes no records for lack of room. */
  get isOutOfRoom(): boolean {
    const { directories, stateOf } = this.#options
    return directories.some(directory => stateOf(directory).isOutOfRoom)
  }

  /** Of deleted topics, what has files here still. */
  get pendingDeletion(): { readonly topics: number; readonly replicas: number } {
    const { left } = this.#deleted
    let replicas = left.size
    for (const count of this.#retiring.values()) replicas += count
    return { topics: new Set([...left.values(), ...this.#retiring.keys()]).size, replicas }
  }

  /** How long the longest sync under way in `directory` has taken; 0 when none is. */
  syncRunningMs(directory: LogDirectory, nowMs: number): number {
    let longestMs = 0
    for (const { log } of this.in(directory)) longestMs = Math.max(longestMs, log.syncRunningMs(nowMs))
    return longestMs
  }

  /**
   * `applySteps` in turns of `clock`, after the files of new partitions have been made. Null when all of it is done,
   * else resolves when it is.
   */
  follow(image: MetadataImage, topics: ReadonlySet<string>, clock = this.#options.clock): Promise<void> | null {
    const isOpen = (topic: string, index: number): boolean => this.#byName.get(topic)?.partitions[index] !== undefined
    const created = this.#new.create(image, topics, isOpen)
    const apply = (): Promise<void> | null => runSliced(clock, this.applySteps(image, topics))
    return created === null ? apply() : created.then(apply).then(() => {})
  }

  /** Opens, retires and reconfigures what `topics` names so that it equals `image`. */
  apply(image: MetadataImage, topics: Iterable<string>): void {
    const steps = this.applySteps(image, topics)
    while (steps.next().done !== true);
  }

  /**
   * The same, a partition per step, for whoever has other things to do in between. The next call must wait for the end
   * of this one; `close` ends it. Partitions that are not open yet are unknown to `find`.
   */
  *applySteps(image: MetadataImage, topics: Iterable<string>): Generator<void, void> {
    this.#image = image
    for (const name of topics) {
      const wanted = image.topicByName(name)
      const present = this.#byName.get(name)
      if (present !== undefined && present.id !== wanted?.id) yield* this.#retire(present)
      if (wanted !== undefined) yield* this.#update(wanted)
    }
  }

  /** Where partitions were found or begun otherwise than the metadata says, since the last call. */
  takeAssignments(): readonly DirectoryAssignment[] {
    return this.#assignments.splice(0)
  }

  /** For new partitions: the directory with the fewest, among those that take writes. */
  placement(): Placement {
    const { directories, idOf, nodeId, stateOf } = this.#options
    const counts = new Map(directories.map(directory => [directory, this.#in.get(directory)?.size ?? 0]))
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

  /** Tries partitions again that could not be opened for want of room; those whose log is damaged stay offline. */
  retryOffline(): void {
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const entry of waiting.map(id => this.#byId.get(id))) {
      if (entry === undefined) continue
      // As it is by now: another broker may have been elected since.
      const { image: topic } = entry
      const settings = this.#options.settingsOf(topic)
      for (const partition of topic.partitions) {
        if (entry.partitions[partition.index] === null)
          entry.partitions[partition.index] = this.#open(topic, partition, { settings, probe: entry.probe })
      }
    }
  }

  /**
   * Moves out of the way what no topic knows: a deletion that a crash cut short, or data whose metadata was lost. And
   * goes on with deletions that did not come to their end. Once, at start, after `apply`.
   */
  setAsideStrays(image: MetadataImage): void {
    const steps = this.straySteps(image)
    while (steps.next().done !== true);
  }

  /** The same, a partition per step. */
  *straySteps(image: MetadataImage): Generator<void, void> {
    const { disk, directories } = this.#options
    const isHeld = (topic: string, index: number): boolean => this.#byName.get(topic)?.partitions[index] !== undefined
    for (const directory of directories) {
      yield* setAsideLeftovers(directory, { ...this.#options, image, isHeld })
      for (const { path, topicId } of findDeleted(disk, directory.path)) this.#deleted.add(path, topicId)
    }
  }

  /** Syncs and closes every log; `clean` also writes what makes the next start quick. Returns the first error. */
  close(clean: boolean): unknown {
    this.#isClosed = true
    this.#deleted.stop()
    return closeLogs(
      Array.from(this.all(), ({ log }) => log),
      clean
    )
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
    entry.image = topic
    entry.partitionCount = topic.partitions.length
    if (settings.log.flushMs < LOG_CONFIG_DEFAULTS.flushMs) this.#flushedInTime.add(entry)
    else this.#flushedInTime.delete(entry)
    for (const partition of topic.partitions) {
      if (this.#isClosed) return
      const present = entry.partitions[partition.index]
      if (!partition.replicas.includes(this.#options.nodeId)) {
        if (present !== undefined) yield* this.#give(entry, partition.index)
      } else if (present === undefined) {
        entry.partitions[partition.index] = this.#open(topic, partition, { settings, probe: entry.probe })
      } else if (this.#isDamaged(topic, partition) && this.#stepFor(topic, partition, present) === 'replace') {
        this.#replace(entry, partition)
      } else if (present !== null) {
        present.replica.updateSettings(settings)
        applyRole(present, partition, this.#options, this.#awaited)
      }
      yield
    }
  }

  #open(
    topic: TopicImage,
    image: PartitionImage,
    { settings, probe }: { readonly settings: TopicSettings; readonly probe: TopicProbe }
  ): Held | null {
    const { disk, clock, buffers, logProbe, onFatal, onOffline } = this.#options
    const { index } = image
    try {
      const { directory: home, isThere, hasTopicId } = this.#homeOf(topic, image)
      const directory = home.partitionPath(topic.name, index)
      if (!isThere) refuseIfLost(directory, image, this.#options.nodeId)
      if (!isThere) home.forgetCheckpoints([{ topic: topic.name, partition: index }])
      const checked = this.#options.checkedLog?.(directory)
      const log = Log.open({
        disk,
        directory,
        config: settings.log,
        clock,
        probe: logProbe,
        buffers,
        jitterShare: this.#options.jitterShare(),
        ...home.checkpointOf(topic.name, index),
        ...(checked == null ? { cleanStart: home.cleanStart } : { ...checked, cleanStart: true }),
        syncsLater: this.#options.syncsLater === true,
        openFiles: this.#options.openFiles,
        journal: home.journal,
        lowerRecoveryPoint: offset => home.lowerCheckpoints(topic.name, index, offset),
        makeRoom: () => this.#options.stateOf(home).giveRoom(),
        onFatal
      })
      this.lateSyncs.add(log)
      if (!hasTopicId) writeTopicId(disk, directory, topic.id)
      const replica: Replica = new Replica({
        topic: topic.name,
        topicId: topic.id,
        index,
        log,
        settings,
        clock,
        probe,
        directory: this.#options.stateOf(home),
        ...(image.replicas.length > 1 && { committedOffset: home.highWatermarkOf(topic.name, index) }),
        onDeletable: () => this.#options.onDeletable?.(replica),
        onDamaged: () => this.#damaged.set(keyOf(topic, image), { topicId: topic.id, index })
      })
      this.#in.get(home)?.add(replica)
      const held: Held = { replica, leadership: null, followedEpoch: -1, copy: null }
      applyRole(held, image, this.#options, this.#awaited)
      return held
    } catch (error) {
      // Damage, a missing disk, or no room for another file: this partition cannot be served, the others can.
      if (!(error instanceof LogCorrupt || error instanceof PartitionMissing || error instanceof DiskError)) throw error
      if (error instanceof DiskError) this.#waiting.add(topic.id)
      const isDamage = error instanceof LogCorrupt || error instanceof ReplicaLost
      if (isDamage) this.#damaged.set(keyOf(topic, image), { topicId: topic.id, index })
      onOffline(topic.name, index, error)
      return null
    }
  }

  /** The directory that holds the partition, or the one where it begins. Throws PartitionMissing, DiskError. */
  #homeOf(topic: TopicImage, { index, replicas, directories }: PartitionImage): PartitionHome {
    const { nodeId, idOf } = this.#options
    const known = directories?.[replicas.indexOf(nodeId)]
    const found = this.#homes.find(topic, index, known)
    const home = found ?? { directory: this.#begin(), isThere: false, hasTopicId: false }
    const directoryId = idOf(home.directory)
    if (directoryId !== known) this.#assignments.push({ topicId: topic.id, index, directoryId })
    return home
  }

  #begin(): LogDirectory {
    const id = this.placement()(this.#options.nodeId)
    return this.#options.directories.find(directory => this.#options.idOf(directory) === id) as LogDirectory
  }

  /** All partitions are gone with the first step; each further one puts the directory of one out of the way. */
  *#retire(entry: TopicEntry): Generator<void, void> {
    const { disk, directories } = this.#options
    this.#retiring.set(entry.id, entry.partitions.filter(held => held !== undefined).length)
    this.#byName.delete(entry.name)
    this.#byId.delete(entry.id)
    this.#flushedInTime.delete(entry)
    entry.probe.gone()
    for (const held of entry.partitions) if (held != null) this.#close(held, 'UNKNOWN_TOPIC_OR_PARTITION')
    for (const home of directories) home.forgetFirstDirtyOffsets(entry.name)
    const aside: string[] = []
    for (const path of entry.partitions.flatMap((_, index) => this.#pathsOf(entry, index))) {
      if (this.#isClosed) return
      aside.push(setAside(disk, path, entry.id, 'deleted'))
      yield
    }
    // Before anything in them goes: after a power cut nobody must find half of them under their old names.
    const homes = directories.filter(({ path }) => aside.some(each => each.startsWith(`${path}/`)))
    for (const { path } of homes) disk.syncDirectory(path)
    this.#retiring.delete(entry.id)
    for (const path of aside) {
      this.#deleted.add(path, entry.id)
      yield
    }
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
      minInSync: settingsOf(topic).minInsyncReplicas
    })
  }

  /** A damaged log begins anew, and gets its records from the leader. Its files are kept for a person. */
  #replace(entry: TopicEntry, partition: PartitionImage): void {
    const { disk, directories, onStray, settingsOf } = this.#options
    const { index } = partition
    const held = entry.partitions[index]
    const paths = this.#pathsOf(entry, index)
    entry.partitions[index] = null
    if (held != null) this.#close(held, 'NOT_LEADER_OR_FOLLOWER')
    for (const home of directories) home.saveFirstDirtyOffset(entry.name, index, null)
    for (const path of paths) {
      const aside = setAside(disk, path, entry.id, 'stray')
      disk.syncDirectory(parentOf(path))
      onStray(aside)
    }
    this.#damaged.delete(keyOf(entry, partition))
    const { image: topic, probe } = entry
    entry.partitions[index] = this.#open(topic, partition, { settings: settingsOf(topic), probe })
  }

  /** Other brokers have the partition from now on: its files here go. */
  *#give(entry: TopicEntry, index: number): Generator<void, void> {
    const { disk, directories } = this.#options
    const held = entry.partitions[index]
    const paths = this.#pathsOf(entry, index)
    entry.partitions[index] = undefined
    if (held != null) this.#close(held, 'NOT_LEADER_OR_FOLLOWER')
    for (const home of directories) home.saveFirstDirtyOffset(entry.name, index, null)
    for (const path of paths) {
      const aside = setAside(disk, path, entry.id, 'deleted')
      disk.syncDirectory(parentOf(path))
      this.#deleted.add(aside, entry.id)
      yield
    }
  }

  #close(held: Held, error: NotLed): void {
    const { replica, leadership } = held
    endCopy(held, error)
    for (const replicas of this.#in.values()) replicas.delete(replica)
    replica.isGone = true
    leadership?.end(error)
    this.#options.replication?.unfollow(replica)
    replica.log.closeUnclean()
  }

  /** Where a partition is, one whose log is damaged as well. */
  #pathsOf({ id, name, partitions }: TopicEntry, index: number): string[] {
    const { disk, directories } = this.#options
    const held = partitions[index]
    if (held === undefined) return []
    if (held !== null) return [held.replica.log.directory]
    const paths = directories.map(home => home.partitionPath(name, index))
    return paths.filter(path => disk.exists(path) && isSameTopic(readTopicId(disk, path) ?? id, id))
  }
}

function keyOf({ id }: { readonly id: string }, { index }: { readonly index: number }): string {
  return `${id}/${index}`
}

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
