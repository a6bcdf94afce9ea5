// One partition's log on this broker, with its settings and high watermark, as leader or follower.

import { assert, type Clock, type Disk, type DiskWork, mark } from '@streambus/base'
import type { SteppedWork } from '@streambus/base/scheduling'
import {
  HEADER_BYTES,
  readBaseOffset,
  readLastOffset,
  readProducerId,
  readRecordCount
} from '@streambus/protocol/records'
import {
  type CheckpointedLog,
  type EpochEnd,
  type Log,
  LogCorrupt,
  type LostRange,
  type ReadOptions,
  type ReadResult,
  type RecordCount,
  type Unread
} from '@streambus/storage-log'
import type { TopicSettings } from '../config/topic.ts'
import type { PartitionImage } from '../metadata/image.ts'
import type { RemoteLog } from '../metadata/remote-table.ts'
import { type Bounds, boundsOf, readEndOf, readStartOf, stableEndOf } from './bounds/bounds.ts'
import { deleteLocalRecords } from './bounds/enforce.ts'
import { keepsLess, NO_LIMITS, type PartitionLimits } from './bounds/limits.ts'
import { isTransientOpenError } from './corruption.ts'
import { DiscardedRecords } from './discarded-records.ts'
import { isRetentionShorter, localRetention } from './local-retention.ts'
import type { DirectoryState } from './log-dirs/directory-state.ts'
import { tryRead } from './log-dirs/disk-failure.ts'
import { gapEnd } from './log-gaps.ts'
import type { TopicReporter } from './partition-reporter.ts'
import { NO_REMOTE_TIER, type RemoteTier } from './remote-tier.ts'
import { ReplicaState } from './replica-state.ts'
import { UnreadRecords } from './unread-records.ts'
import { firstBlockingOffset, initialWatermark, type Watermark } from './watermark.ts'

export interface ReplicaOptions {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly log: Log
  readonly settings: TopicSettings
  readonly clock: Clock
  readonly reporter: TopicReporter
  /** The state of the replica's log directory. */
  readonly directory: DirectoryState
  /** The initial high watermark. Default: the log end, which is correct for a sole replica. */
  readonly committedOffset?: number
  /** Called when retention may have new segments to delete. By default, the next retention check finds them. */
  readonly onDeletable?: (replica: Replica) => void
  /** Called each time that corruption is found. Default: it is not repaired. */
  readonly onCorruption?: (replica: Replica) => void
  /** Called when a segment cannot be opened for a reason that may pass. */
  readonly onOpenError?: (replica: Replica, path: string) => void
  /** Called when the replica has changed in a way that a periodic check may have to see. */
  readonly onActive?: (replica: Replica) => void
  /** The segments in the object store when the replica is opened. Default: none. */
  readonly remote?: RemoteLog | null
  /** Reads remote segments. Default: reads of them fail. */
  readonly tier?: RemoteTier | undefined
  /** The log's disk. Default: records that an unclean election discards are not saved. */
  readonly disk?: Disk
}

/** The advice in error messages about unreadable records: as a last resort, delete them. */
export function deletionRemedy(offset: number): string {
  return `accept the loss by deleting the records before offset ${offset}, which includes all intact earlier ones, local and remote`
}

/** `committed` is Kafka's read_committed: no aborted records, and none beyond the last stable offset. */
export type Isolation = 'uncommitted' | 'committed'

/** A read has reached offsets that are missing from this replica's files, and that another replica may have. */
export class LostRangeError extends LogCorrupt {}

/** A replica exists while this broker has the partition open. A Leadership on top of it serves the clients. */
export class Replica extends ReplicaState {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly clock: Clock
  readonly reporter: TopicReporter
  readonly watermark: Watermark
  /** Reads the remote segments; see across-tiers.ts. */
  readonly tier: RemoteTier
  readonly #disk: Disk | null
  readonly #onDeletable: ReplicaOptions['onDeletable']
  readonly #onCorruption: ReplicaOptions['onCorruption']
  readonly #onOpenError: ReplicaOptions['onOpenError']
  readonly #onActive: ReplicaOptions['onActive']
  /** The end of the segment in which a sole replica last found a corrupt batch, which nothing can repair. */
  withheldUntilOffset = -1
  #log: Log
  #directory: DirectoryState
  #remote: RemoteLog | null
  #corruption: Error | null = null
  #truncationCount = 0
  #onDurable: (() => void) | null = null
  #onLogStart: (() => void) | null = null
  #onCommitted: (() => void) | null = null
  /** The corruption is gone once the log start reaches this offset. */
  #corruptUntilOffset = -1
  /** Lost offset ranges from this offset on cannot be repaired, because no other replica has them. */
  #unrepairableFromOffset = Number.POSITIVE_INFINITY
  #settings: TopicSettings
  #sawTransactions = false
  /** Skips the roll in the retention run after a remote log change, or each upload would cause another one. */
  #isRollPostponed = false
  #unread: UnreadRecords | null = null
  #limits = NO_LIMITS

  constructor(options: ReplicaOptions) {
    super()
    this.topic = options.topic
    this.topicId = options.topicId
    this.index = options.index
    this.#log = options.log
    this.clock = options.clock
    this.reporter = options.reporter
    this.tier = options.tier ?? NO_REMOTE_TIER
    this.#directory = options.directory
    this.#remote = options.remote ?? null
    this.#settings = options.settings
    this.#disk = options.disk ?? null
    this.#onDeletable = options.onDeletable
    this.#onCorruption = options.onCorruption
    this.#onOpenError = options.onOpenError
    this.watermark = initialWatermark(options.log, options.committedOffset)
    this.#onActive = options.onActive
    this.#listenTo(options.log)
  }

  #listenTo(log: Log): void {
    log.onDurable(() => this.#onDurable?.())
    log.onActivity(() => this.markActive())
  }

  /** Puts the replica on the worklists of the periodic checks. See active-replicas.ts. */
  markActive(): void {
    this.#onActive?.(this)
  }

  /** `replaceLog` replaces the log and `directory`: do not keep either across turns of the event loop. */
  get log(): Log {
    return this.#log
  }

  get directory(): DirectoryState {
    return this.#directory
  }

  /** The committed segments in the object store, or null if the partition was never tiered. */
  get remote(): RemoteLog | null {
    return this.#remote
  }

  /** The last corruption that was found; see `needsRepair`. */
  get corruption(): Error | null {
    return this.#corruption
  }

  /** How often the log was truncated, reset or moved. Compaction uses it to detect such a change. */
  get truncationCount(): number {
    return this.#truncationCount
  }

  get settings(): TopicSettings {
    return this.#settings
  }

  /** The replica's row in the checkpoints of its log directory. */
  get checkpoint(): CheckpointedLog {
    const { topic, index: partition, log, isSoleReplica, highWatermark } = this
    const { recoveryPoint, logStartOffset } = log
    if (isSoleReplica) return { topic, partition, recoveryPoint, logStartOffset }
    return { topic, partition, recoveryPoint, logStartOffset, highWatermark }
  }

  /** Notifies a Leadership when an fsync completes and when the log start or the cut moves. */
  attachLeader(onDurable: () => void, onLogStart: () => void): void {
    assert(this.#onLogStart === null, 'a leadership ends before the next one begins')
    this.#onDurable = onDurable
    this.#onLogStart = onLogStart
  }

  detachLeader(): void {
    this.#onDurable = null
    this.#onLogStart = null
  }

  /** Notifies a FollowerFetchState when an fsync completes. */
  attachFollower(onDurable: () => void): void {
    assert(this.#onLogStart === null, 'a leader does not follow')
    this.#onDurable = onDurable
  }

  /** Does nothing if a leader or a later follower has been attached since. */
  detachFollower(onDurable: () => void): void {
    if (this.#onDurable === onDurable) this.#onDurable = null
  }

  /** Notifies a FollowerReader when the high watermark, the log start or the cut moves. */
  attachReader(onCommitted: () => void): void {
    this.#onCommitted = onCommitted
  }

  detachReader(): void {
    this.#onCommitted = null
  }

  /** Switches to the log that was reopened in another log directory. Keeps the role, high watermark and waiters. */
  replaceLog(log: Log, directory: DirectoryState): void {
    mark('a replica moves to another log directory')
    const { logStartOffset } = this.#log
    this.#log = log
    this.#directory = directory
    this.#truncationCount++
    this.#unread = null
    this.#listenTo(log)
    this.markActive()
    this.watchCorruption()
    // The reopened log starts later if a pending DeleteRecords request had already stored its new log start.
    if (log.logStartOffset > logStartOffset) this.#onRecordsDeleted()
    // Closing the old log has fsynced it.
    this.#onDurable?.()
  }

  get highWatermark(): number {
    return this.watermark.highWatermark
  }

  /** The last stable offset of the whole log, which clients of a standby do not see. */
  get logStableOffset(): number {
    return this.watermark.lastStableOffset(firstBlockingOffset(this))
  }

  /** Which records may be read or deleted now. */
  get bounds(): Bounds {
    return boundsOf(this)
  }

  /** `bounds.readStart`. This getter and the next two allocate nothing. */
  get clientLogStart(): number {
    return readStartOf(this)
  }

  /** `bounds.readEnd`. */
  get clientHighWatermark(): number {
    return readEndOf(this)
  }

  /** `bounds.stableEnd`. */
  get lastStableOffset(): number {
    return stableEndOf(this)
  }

  get limits(): PartitionLimits {
    return this.#limits
  }

  updateLimits(limits: PartitionLimits): void {
    const before = this.#limits.cut
    const after = limits.cut
    const isResumed = keepsLess(limits, this.#limits)
    this.#limits = limits
    if (isResumed) this.#applyRetentionSoon()
    if (after?.endOffset !== before?.endOffset || after?.stableOffset !== before?.stableOffset) this.#boundsMoved()
  }

  /**
   * The offset below which compaction may have removed tombstones and markers. A follower behind this offset must
   * resync. If the stored value is corrupt, the high watermark is its upper bound. Throws DiskError.
   */
  get purgedOffset(): number {
    return this.#log.purgedOffset ?? this.highWatermark
  }

  /** Whether the log ends below `purgedOffset`, as during a resync. Also true if that offset is unreadable. */
  get isBelowPurgedOffset(): boolean {
    return tryRead(() => this.#log.logEndOffset < this.purgedOffset) ?? true
  }

  /**
   * Whether compacted segments that lack the tombstones and markers below `offset` may replace the old ones. Adding a
   * replica can lower `bounds.purgeEnd` while compaction runs. Throws DiskError.
   */
  admitPurge(offset: number): boolean {
    if (offset > this.bounds.purgeEnd) return false
    if (offset > 0) this.#log.setPurgedOffset(Math.max(offset, this.purgedOffset))
    return true
  }

  /**
   * Caps a new leader's `purgedOffset`. An uncleanly elected replica may have a former leader's value, which can be
   * beyond its own log end.
   */
  limitPurgedOffset(offset: number): void {
    tryRead(() => this.#log.setPurgedOffset(Math.min(offset, this.purgedOffset)))
  }

  /**
   * The end offset of `epoch`, moved past a compaction gap. A replica that fetched across such a gap starts the next
   * epoch where the gap begins, which a consumer positioned inside the gap would mistake for a truncation.
   */
  epochEndForConsumers(epoch: number): EpochEnd {
    const end = this.#log.endOffsetForEpoch(epoch)
    if (end.endOffset < 0) return end
    return { epoch: end.epoch, endOffset: tryRead(() => gapEnd(this.#log, end.endOffset)) ?? end.endOffset }
  }

  /** The retained part of the log is corrupt, or must be resynced as if it were. */
  get needsRepair(): boolean {
    return this.#log.logStartOffset < this.#corruptUntilOffset
  }

  get isCorrupt(): boolean {
    return this.needsRepair && this.#corruption !== null
  }

  /**
   * Whether the log must resync from the leader. Once the replica starts to leave the ISR, that holds even if retention
   * deletes the corrupt part.
   */
  get needsResync(): boolean {
    return this.needsRepair || (this.repairState !== 'not-fetched' && this.repairState !== 'fetching')
  }

  /** Applies the partition's metadata and, if there are other replicas, starts the repair of lost ranges. */
  override updateRoles(roles: PartitionImage, nodeId: number): void {
    super.updateRoles(roles, nodeId)
    this.markActive()
    this.watchCorruption()
    if (this.isSoleReplica) return
    const lostRange = this.#log.lostRanges.at(-1)
    if (lostRange === undefined || this.needsRepair) return
    const error = new Error(
      `offsets ${lostRange.fromOffset} to ${lostRange.untilOffset - 1} are missing from its files`
    )
    // Use an offset above the log start. If the first segment is lost, the log start is already past the lost range,
    // and the corruption would count as gone.
    this.markCorrupt(error, Math.max(lostRange.untilOffset, this.#log.logStartOffset + 1))
  }

  /**
   * From now on, records written before broker startup are checked when they are first read. A corrupt batch is not
   * served, because many clients do not check its CRC. Only a replicated log can be repaired.
   */
  watchCorruption(): void {
    this.#log.onCorruption((error, endOffset) => {
      if (this.isSoleReplica && error instanceof LogCorrupt) this.withheldUntilOffset = endOffset
      if (this.isSoleReplica) return true
      if (isTransientOpenError(error)) this.#onOpenError?.(this, error.path)
      else this.markCorrupt(error, endOffset)
      return true
    })
  }

  /** Records corruption below `endOffset`. */
  markCorrupt(error: Error, endOffset: number): void {
    this.#corruption = error
    this.markForResync(endOffset)
  }

  /** Requests a resync as for corruption below `endOffset`, but does not report a fault of the disk. */
  markForResync(endOffset: number): void {
    this.#corruptUntilOffset = Math.max(this.#corruptUntilOffset, endOffset)
    this.markActive()
    this.#onCorruption?.(this)
  }

  /**
   * No other replica's log goes beyond `endOffset`, so nothing can repair the lost ranges from there on, and reads skip
   * them. The replica stays corrupt, and resyncs once a follower has copied what is left.
   */
  abandonLostRanges(endOffset: number): void {
    this.#unrepairableFromOffset = Math.min(this.#unrepairableFromOffset, endOffset)
  }

  /** The lost ranges that another replica may have. */
  get #repairableRanges(): readonly LostRange[] {
    const { lostRanges } = this.#log
    if (lostRanges.length === 0) return lostRanges
    return this.isSoleReplica ? [] : lostRanges.filter(({ fromOffset }) => fromOffset < this.#unrepairableFromOffset)
  }

  /**
   * Reads as `Log.read` does, but never skips a lost range that another replica may have, because a reader would take
   * it for a compaction gap: it stops before the range, and throws LogCorrupt there.
   */
  read(options: ReadOptions): ReadResult {
    const { log } = this
    const { fromOffset, untilOffset } = options
    const lostRange = this.#repairableRanges.find(range => range.untilOffset > fromOffset)
    if (lostRange === undefined || lostRange.fromOffset >= untilOffset || fromOffset < this.sharedLogStart)
      return log.read(options)
    if (fromOffset < lostRange.fromOffset && gapEnd(log, fromOffset) < lostRange.fromOffset) {
      return log.read({ ...options, untilOffset: lostRange.fromOffset })
    }
    mark('a read stops at a lost range')
    throw new LostRangeError({
      path: log.directory,
      position: 0,
      reason: `offsets ${lostRange.fromOffset} to ${lostRange.untilOffset - 1} are missing from its files`,
      quarantined: null,
      way: `Restart another replica, or ${deletionRemedy(lostRange.untilOffset + 1)}`
    })
  }

  /**
   * The log start offset that is reported to other replicas. It ignores the loss of the first segment, because other
   * replicas still have those records.
   */
  get sharedLogStart(): number {
    const { logStartOffset } = this.#log
    return Math.min(logStartOffset, this.#repairableRanges[0]?.fromOffset ?? logStartOffset)
  }

  /** The offsets directly after the remote segments that are in neither tier. Only a leader's result is reliable. */
  get remoteGap(): LostRange | null {
    const { remote, log, sharedLogStart } = this
    if (remote === null || remote.segments.length === 0) return null
    const fromOffset = remote.endOffset
    if (fromOffset < sharedLogStart) return { fromOffset, untilOffset: sharedLogStart }
    const lostRange = log.lostRanges.find(range => range.fromOffset <= fromOffset && fromOffset < range.untilOffset)
    if (lostRange === undefined || this.#repairableRanges.includes(lostRange)) return null
    // New records reuse the offsets of a lost log tail, so the gap may end before the lost range does.
    const untilOffset = Math.min(tryRead(() => gapEnd(log, fromOffset)) ?? 0, lostRange.untilOffset, this.highWatermark)
    return fromOffset < untilOffset ? { fromOffset, untilOffset } : null
  }

  updateRemote(remote: RemoteLog | null): void {
    if (remote === this.#remote) return
    const { clientLogStart } = this
    this.#remote = remote
    this.#isRollPostponed = true
    if (this.clientLogStart !== clientLogStart) this.#boundsMoved()
    this.#onDeletable?.(this)
  }

  /** The offset at which a consumer's read ends. */
  readableEndOffset(isolation: Isolation): number {
    return isolation === 'committed' ? this.lastStableOffset : this.clientHighWatermark
  }

  updateSettings(settings: TopicSettings): void {
    const isShorter = isRetentionShorter(localRetention(settings), localRetention(this.#settings))
    this.#settings = settings
    this.#log.updateConfig(settings.log)
    if (isShorter) this.#applyRetentionSoon()
  }

  #applyRetentionSoon(): void {
    this.#isRollPostponed = false
    this.#onDeletable?.(this)
  }

  /** Appends what the leader of `leaderEpoch` has sent. Throws AppendError; see Log. */
  appendAsFollower(batches: Buffer, leaderEpoch: number): void {
    this.#resetToBatchStart(batches)
    this.#log.appendAsFollower(batches, leaderEpoch, (firstOffset, markerOffset) => {
      if (firstOffset >= 0) this.watermark.markerAppended(firstOffset, markerOffset)
    })
  }

  /**
   * If this log ends with an offset gap inside the leader's first batch, truncates to that batch's base offset and
   * returns true. Not needed for an empty batch that spans a compaction gap, which Log trims, or for an empty log,
   * which `#resetToBatchStart` handles.
   */
  truncateInsideBatch(records: Buffer): boolean {
    const { log } = this
    const { logEndOffset } = log
    if (records.length < HEADER_BYTES || log.sizeBytes === 0) return false
    const baseOffset = readBaseOffset(records, 0)
    const isInside = baseOffset < logEndOffset && logEndOffset <= readLastOffset(records, 0)
    const isFiller = readRecordCount(records, 0) === 0 && readProducerId(records, 0) < 0
    if (!isInside || isFiller || gapEnd(log, baseOffset) < logEndOffset) return false
    this.truncateTo(baseOffset)
    return true
  }

  /** The leader's log may start inside a batch. The whole batch is appended, and the log start is moved afterwards. */
  #resetToBatchStart(batches: Buffer): void {
    const { sizeBytes, logStartOffset, logEndOffset } = this.#log
    const isNew = sizeBytes === 0 && logStartOffset === logEndOffset
    if (!isNew || batches.length < HEADER_BYTES || readLastOffset(batches, 0) < logEndOffset) return
    const baseOffset = readBaseOffset(batches, 0)
    if (baseOffset < logEndOffset) this.truncateFullyAndStartAt(baseOffset)
  }

  /** Adopts the leader's high watermark, up to the local log end. */
  updateHighWatermark(offset: number): void {
    const { logEndOffset } = this.#log
    if (this.watermark.advance(Math.min(offset, logEndOffset), logEndOffset)) this.#onCommitted?.()
  }

  /** Prepares a quarantine copy of the records from `offset` on; null without the `disk` option. */
  discardFrom(offset: number): DiscardedRecords | null {
    return this.#disk === null ? null : new DiscardedRecords(this.#disk, this, offset)
  }

  /** Truncates the log. Durable when it returns. Throws DiskError. */
  truncateTo(offset: number): void {
    assert(this.#onLogStart === null, 'a leader does not truncate its log')
    this.#truncationCount++
    this.#unread = null
    this.#log.truncateTo(offset)
    this.watermark.truncated(this.#log.logEndOffset)
    this.#boundsMoved()
  }

  /** Drops all records and continues at `offset`. Durable when it returns. Throws DiskError. */
  truncateFullyAndStartAt(offset: number): void {
    this.#truncationCount++
    this.#log.restartAt(offset)
    this.watermark.truncated(offset)
    this.watermark.advance(offset, offset)
    this.#boundsMoved()
  }

  #boundsMoved(): void {
    this.markActive()
    this.#onLogStart?.()
    this.#onCommitted?.()
  }

  /** Does the disk work of `moveLogStart(offset)` in advance, off the event loop. */
  *prepareLogStart(offset: number): DiskWork {
    if (!this.#directory.isStalled) yield* this.#log.background.storeLogStart(offset, !this.isSoleReplica)
  }

  /** Deletes the records below `offset`. Throws DiskError, also on a stalled disk, because this needs an fsync. */
  moveLogStart(offset: number): void {
    if (offset <= this.#log.logStartOffset) return
    this.#directory.checkSyncs()
    this.recordDeletion(this.#log.logStartOffset, offset, this.clock.monotonicMs())
    this.#log.deleteRecordsBefore(offset)
    this.#onRecordsDeleted()
  }

  #onRecordsDeleted(): void {
    this.#boundsMoved()
    // Write a second copy of the log start offset file: a replica that lost the file could be elected and serve the
    // deleted records again.
    if (!this.isSoleReplica) this.#log.copyLogStart()
    this.#onDeletable?.(this)
  }

  /**
   * Deletes expired segments, one per step, and rolls the active one if it is due. Stops on a stalled disk. `nowMs` is
   * the retention clock's time. Throws DiskError.
   */
  *applyRetention(nowMs: number): SteppedWork {
    yield* deleteLocalRecords(this, nowMs, () => this.#boundsMoved())
    if (this.#directory.isStalled) return
    this.#log.background.revertUnappliedLogStart()
    if (!this.#isRollPostponed) this.#rollIfDue(nowMs)
    this.#isRollPostponed = false
    this.#log.expireProducers(nowMs)
  }

  #rollIfDue(nowMs: number): void {
    const { tiering } = this.#settings
    if (tiering !== null) tryRead(() => this.#log.rollIfExpired(nowMs, this.clientHighWatermark, tiering.local))
    this.#log.maybeRoll(nowMs)
  }

  /**
   * The first record in [fromOffset, high watermark) that a consumer would receive; `cachedResult` if that is still
   * valid. Null if the records cannot be read now. `withAborted`: the consumer is read_uncommitted.
   */
  findUnread(fromOffset: number, cachedResult: Unread | null, withAborted = false): Unread | null {
    const { clientHighWatermark: untilOffset, lastStableOffset } = this
    this.#unread ??= new UnreadRecords(this.#log)
    const result = this.#unread.find({ fromOffset, untilOffset, lastStableOffset }, cachedResult, withAborted)
    this.#sawTransactions ||= result?.sawTransactions === true
    return result
  }

  /** Whether the log is known to contain transactions. If not, consumer lag need not exclude markers or aborts. */
  get hasTransactions(): boolean {
    this.#sawTransactions ||= this.#log.hasTransactions
    return this.#sawTransactions
  }

  /**
   * Takes one step of counting the records in [fromOffset, untilOffset) that a consumer would receive. `untilOffset` is
   * a current or earlier high watermark. Null if they cannot be read now.
   */
  countRecords(fromOffset: number, untilOffset: number, withAborted = false): RecordCount | null {
    const lastStableOffset = Math.min(this.lastStableOffset, untilOffset)
    this.#unread ??= new UnreadRecords(this.#log)
    return this.#unread.count({ fromOffset, untilOffset, lastStableOffset }, withAborted)
  }
}
