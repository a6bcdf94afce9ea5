// One partition while this broker leads it: appends and reads batches, and wakes the requests that wait for it.
import {
  type BatchRules,
  type BatchSummary,
  buildEndMarker,
  checkLargeBatch,
  type EndMarker,
  recompressBatch,
  summaryOfBuilt,
  validateBatch
} from '@streambus/protocol/records'
import {
  AppendRefused,
  type AppendResult,
  isDiskFull,
  OffsetOutOfRange,
  type ReadOptions,
  type ReadResult
} from '@streambus/storage-log'
import { turnKeeper } from '../scheduling/time-slices.ts'
import { CommitQueue, type CommitWaiter, type NotLed } from './commit-queue.ts'
import { type FollowerContact, type InSyncHost, IsrTracker, type LeaderEnd, type ReplicaRoles } from './isr-tracker.ts'
import type { Isolation, Replica } from './replica.ts'

/** Records that are checked in the turn of the event loop that brought them: 10 ms or so. */
const AT_ONCE_BYTES_MAX = 4 * 1024 * 1024
/** Of a turn, while larger ones are checked. */
const TURN_MS = 5
/** A batch that is compressed anew, for `compression.type`, is in memory as a whole. */
const REBUILT_BYTES_MAX = 64 * 1024 * 1024

/** Of a producer whose coordinator nobody has asked: no marker has this offset. */
const NOT_ADMITTED = -2

export interface Appended {
  readonly isDuplicate: boolean
  readonly baseOffset: number
  readonly lastOffset: number
  /** −1 unless the topic stamps append time. */
  readonly logAppendTimeMs: number
}

/** Told of what followers want to know: not consumers, who see committed records only. */
export interface TailWatcher {
  /** The log has grown. */
  grown(): void
  /** The high watermark or the log start has risen. */
  committed(): void
  /** Called a few times a second. */
  review(): void
  ended(): void
}

/** Told when more can be read, or when the leadership has ended. */
export interface FetchWatcher {
  wake(): void
}

/**
 * One epoch in which this broker leads a partition, and who waits for its watermark to move. Knows batches, not
 * requests. Appends are synchronous from validation to published offset, so nothing can come between.
 */
export class Leadership {
  readonly replica: Replica
  readonly epoch: number
  readonly #commits = new CommitQueue()
  /** DeleteRecords requests, by the last offset that they deleted. */
  readonly #deletions = new CommitQueue()
  readonly #watchers = new Set<FetchWatcher>()
  readonly #onLatency: (latencyMs: number) => void
  /** Where the log ended when this began. */
  readonly #startOffset: number
  /** Null as long as there is no other replica. */
  #inSync: IsrTracker | null = null
  #tailWatchers: readonly TailWatcher[] = []
  #endedBy: NotLed | null = null
  readonly #awaited: Set<Leadership>

  /** `awaited`: gets this one whenever somebody waits for a commit here, so that nobody has to look through all. */
  constructor(replica: Replica, epoch: number, awaited = new Set<Leadership>()) {
    this.#awaited = awaited
    this.replica = replica
    this.epoch = epoch
    this.#startOffset = replica.log.logEndOffset
    this.#onLatency = latencyMs => replica.probe.committed(latencyMs)
    replica.log.announceEpoch(epoch)
    replica.onDurable = () => this.#acknowledge()
  }

  /** What every further request is answered with; null while this broker leads. */
  get endedBy(): NotLed | null {
    return this.#endedBy
  }

  /**
   * To be asked before a client is refused for what this log does not have: another broker may have led for a while,
   * and know more. Null: none did when this was called.
   */
  async whetherEnded(): Promise<NotLed | null> {
    const isKnown = this.#inSync === null || (await this.#inSync.isUpToDate())
    return this.#endedBy ?? (isKnown ? null : 'NOT_LEADER_OR_FOLLOWER')
  }

  /** In-sync replicas, this one included. */
  get inSyncCount(): number {
    return this.#inSync === null ? 1 : this.#inSync.size
  }

  /** The effective min.insync.replicas. */
  get minInSync(): number {
    return this.#inSync?.minInSync(this.replica.settings.minInsyncReplicas) ?? 1
  }

  /** What is known of the other replicas; null: there are none. */
  get inSync(): IsrTracker | null {
    return this.#inSync
  }

  /**
   * Everything that an earlier leader has acknowledged is below the high watermark: where the partition ends can be
   * said (KIP-207).
   */
  get isEndKnown(): boolean {
    return this.replica.highWatermark >= this.#startOffset
  }

  /** Nothing more is committed until more replicas are in sync; what was committed before is known. */
  get isShortOfReplicas(): boolean {
    return this.inSyncCount < this.minInSync && this.isEndKnown
  }

  /** What the metadata says of the replicas; for each change of it, in order. */
  update(roles: ReplicaRoles, host: InSyncHost): void {
    if (this.#inSync !== null) this.#inSync.update(roles)
    else if (roles.replicas.length > 1) {
      const { topicId, index, log } = this.replica
      const onChange = (): void => this.#inSyncChanged()
      this.#inSync = new IsrTracker(roles, { host, topicId, index, startOffset: this.#startOffset, onChange })
      // Written by an earlier leader, and nobody waits for it here.
      log.requestSync()
      this.replica.limitPurgedOffset(Math.max(this.#startOffset, this.replica.highWatermark))
    } else if (this.isEndKnown) return
    // A follower that has become the only replica commits the records that it had not seen committed.
    else this.replica.log.requestSync()
    this.#inSyncChanged()
  }

  /**
   * Follower `contact` has everything below `offset`, and its log start, on its disk. False: it has no replica of this
   * partition.
   */
  fetched(contact: FollowerContact, offset: number, logStartOffset = 0): boolean {
    if (this.#inSync?.heard(contact, offset, this.#end, logStartOffset) !== true) return false
    this.#acknowledge()
    return true
  }

  /** To be called a few times a second: finds followers that are behind. */
  reviewFollowers(): void {
    this.#inSync?.review(this.#end)
    if (this.replica.isDamaged && this.#inSync?.size === 1)
      this.replica.abandonLostRanges(this.#inSync.furthestFollowerEnd)
    for (const watcher of this.#tailWatchers) watcher.review()
  }

  /** How far behind each follower is. */
  followerLags(): ReturnType<IsrTracker['lags']> | readonly [] {
    return this.#inSync?.lags(this.#end) ?? []
  }

  get #end(): LeaderEnd {
    const { log, highWatermark, sharedLogStart: logStartOffset } = this.replica
    return { logStartOffset, logEndOffset: log.logEndOffset, highWatermark }
  }

  /** Who waits for more replicas than there are need not wait until time is up. */
  #inSyncChanged(): void {
    if (this.#endedBy !== null) return
    this.#inSync?.releaseEligible(this.replica.settings.minInsyncReplicas)
    this.#acknowledge()
    if (this.inSyncCount < this.minInSync) this.#commits.failAll('NOT_ENOUGH_REPLICAS_AFTER_APPEND')
  }

  /**
   * Kafka's DeleteRecords: −1 means the high watermark. Returns the new log start. Throws OffsetOutOfRange, DiskError;
   * the latter also while the disk is stalled, because the new start has to be synced before the answer.
   */
  deleteRecordsBefore(offset: number): number {
    const { log, highWatermark } = this.replica
    const target = offset === -1 ? highWatermark : offset
    if (target < 0 || target > highWatermark) throw new OffsetOutOfRange(target, log.logStartOffset, highWatermark)
    this.replica.moveLogStart(target)
    this.#wakeWatchers()
    for (const watcher of this.#tailWatchers) watcher.committed()
    return log.logStartOffset
  }

  /** `waiter` is called when no replica that can be elected has a lower log start than this one has now. */
  whenLogStartReplicated(deadlineMs: number, waiter: CommitWaiter): void {
    if (this.#endedBy !== null) return waiter.failed(this.#endedBy)
    const { logStartOffset } = this.replica.log
    if (this.#inSync === null || this.#inSync.lowWatermark >= logStartOffset) return waiter.committed()
    this.#awaited.add(this)
    this.#deletions.pushReader(logStartOffset - 1, deadlineMs, waiter)
  }

  /**
   * Validates `batch` as exactly one batch from a producer and appends it, stamping its header in place.
   * Throws BatchRefused or AppendRefused; then nothing has changed. `admission`: see Log.transactionOf.
   */
  appendFromClient(batch: Buffer, apiVersion: number, admission = NOT_ADMITTED): Appended {
    return this.#appendAs(batch, this.#rules(apiVersion), admission)
  }

  /**
   * For a batch that `appendFromClient` refused with UnpacksTooLarge: its records are checked part by part, with
   * everything else in between. `batch` must not change until then. An error's name when the leadership has ended
   * meanwhile.
   */
  async appendLarge(batch: Buffer, apiVersion: number, admission = NOT_ADMITTED): Promise<Appended | NotLed> {
    const rules = { ...this.#rules(apiVersion), decompressedBytesMax: this.replica.settings.unpackedBytesMax }
    const checkedMaxTimestamp = await checkLargeBatch(batch, rules, turnKeeper(this.replica.clock, TURN_MS))
    if (this.#endedBy !== null) return this.#endedBy
    const decompressedBytesMax = Math.min(rules.decompressedBytesMax, REBUILT_BYTES_MAX)
    return this.#appendAs(batch, { ...this.#rules(apiVersion), checkedMaxTimestamp, decompressedBytesMax }, admission)
  }

  #appendAs(batch: Buffer, rules: BatchRules, admission: number): Appended {
    const { settings, probe } = this.replica
    const { flushPolicy, compressionType } = settings
    let bytes = batch
    let summary = validateBatch(bytes, 0, bytes.length, rules)
    const { codec } = summary
    if (compressionType !== 'producer' && compressionType !== codec) {
      bytes = recompressBatch(bytes, compressionType, rules.decompressedBytesMax)
      summary = validateBatch(bytes, 0, bytes.length, rules)
    }
    const result = this.#append(bytes, summary, admission)
    const isDuplicate = result.kind === 'duplicate'
    if (isDuplicate) probe.duplicated()
    else {
      this.#tellFollowers()
      probe.produced(summary.recordCount, batch.length, codec)
      if (bytes !== batch) probe.recompressed()
      this.replica.lastAppendMs = rules.nowMs
      this.replica.dataEndOffset = result.lastOffset + 1
    }
    if (flushPolicy === 'os') this.#onWritten(isDuplicate)
    const { baseOffset, lastOffset, logAppendTimeMs } = result
    return { isDuplicate, baseOffset, lastOffset, logAppendTimeMs }
  }

  #append(bytes: Buffer, summary: BatchSummary, admission: number): AppendResult {
    const { log, directory } = this.replica
    try {
      return log.append(bytes, 0, bytes.length, summary, { leaderEpoch: this.epoch, origin: 'client', admission })
    } catch (error) {
      if (error instanceof AppendRefused && isDiskFull(error.cause)) directory.writeFailed()
      throw error
    }
  }

  /** Ends a producer's transaction here; a repeated marker is harmless. Throws AppendRefused, DiskError. */
  appendMarker(marker: EndMarker): Appended {
    const { log, watermark } = this.replica
    const { firstOffset, producerEpoch } = log.transactionOf(marker.producerId)
    if (marker.endsEpoch === true && firstOffset >= 0 && marker.producerEpoch === producerEpoch) {
      // A late copy: the open transaction is the next one, which has begun with this epoch.
      throw new AppendRefused('INVALID_PRODUCER_EPOCH', `epoch ${producerEpoch} has not ended`)
    }
    const appended = this.appendOwn(buildEndMarker(marker))
    if (firstOffset >= 0) watermark.ending(firstOffset, appended.lastOffset)
    return appended
  }

  /** Appends a batch that this broker has built. Throws AppendRefused, DiskError. */
  appendOwn(batch: Buffer, admission?: number): Appended {
    const { log, settings } = this.replica
    const options = {
      leaderEpoch: this.epoch,
      origin: 'coordinator' as const,
      ...(admission !== undefined && { admission })
    }
    const result = log.append(batch, 0, batch.length, summaryOfBuilt(batch), options)
    this.#tellFollowers()
    if (settings.flushPolicy === 'os') this.#onWritten(false)
    const { baseOffset, lastOffset, logAppendTimeMs } = result
    return { isDuplicate: false, baseOffset, lastOffset, logAppendTimeMs }
  }

  /** `waiter` hears of `appended` when it is committed, which may be at once. */
  whenCommitted(appended: Appended, timeoutMs: number, waiter: CommitWaiter): void {
    const { log, highWatermark, clock } = this.replica
    if (appended.lastOffset < highWatermark) return waiter.committed()
    if (this.#endedBy !== null) return waiter.failed(this.#endedBy)
    const nowMs = clock.monotonicMs()
    this.#awaited.add(this)
    this.#commits.push(appended.lastOffset, nowMs, nowMs + timeoutMs, waiter)
    log.requestSync()
  }

  /**
   * Nobody waits for `appended`, but consumers may see it only when it is durable, so a sync must come all the same.
   */
  commitLater(appended: Appended): void {
    const { log, highWatermark, clock } = this.replica
    if (appended.lastOffset < highWatermark || this.#endedBy !== null) return
    const nowMs = clock.monotonicMs()
    this.#awaited.add(this)
    this.#commits.push(appended.lastOffset, nowMs, nowMs, null)
    log.requestSync()
  }

  /** Everything that is written is committed. */
  get isAllCommitted(): boolean {
    return this.replica.log.logEndOffset <= this.replica.highWatermark
  }

  /** `waiter` hears when everything that is written now is committed. Not for a partition where it is already. */
  whenAllCommitted(timeoutMs: number, waiter: CommitWaiter): void {
    if (this.#endedBy !== null) return waiter.failed(this.#endedBy)
    const { log, clock } = this.replica
    this.#awaited.add(this)
    this.#commits.pushReader(log.logEndOffset - 1, clock.monotonicMs() + timeoutMs, waiter)
    log.requestSync()
  }

  /** Whole batches that are committed, from the one that holds `fromOffset`. Throws OffsetOutOfRange. */
  read(options: Omit<ReadOptions, 'untilOffset'>, isolation: Isolation): ReadResult {
    return this.replica.read({ ...options, untilOffset: this.replica.endFor(isolation) })
  }

  watch(watcher: FetchWatcher): void {
    this.#watchers.add(watcher)
  }

  unwatch(watcher: FetchWatcher): void {
    this.#watchers.delete(watcher)
  }

  watchTail(watcher: TailWatcher): void {
    this.#tailWatchers = [...this.#tailWatchers, watcher]
  }

  unwatchTail(watcher: TailWatcher): void {
    this.#tailWatchers = this.#tailWatchers.filter(each => each !== watcher)
  }

  expireWaits(nowMs: number): void {
    if (!this.#commits.isEmpty) this.#commits.expire(nowMs)
    if (!this.#deletions.isEmpty) this.#deletions.expire(nowMs)
  }

  /** Something is not committed yet that somebody has asked for. */
  get isAwaited(): boolean {
    return !this.#commits.isEmpty || !this.#deletions.isEmpty
  }

  /** Fetches and batches of producers that wait here. */
  get waitCounts(): { readonly fetch: number; readonly produce: number } {
    return { fetch: this.#watchers.size, produce: this.#commits.waiterCount }
  }

  /** Whoever waits is told `error`, and so is whoever comes later. */
  end(error: NotLed): void {
    this.#endedBy = error
    this.replica.onDurable = null
    this.#commits.end(error)
    this.#deletions.end(error)
    this.#wakeWatchers()
    for (const watcher of this.#tailWatchers) watcher.ended()
  }

  /** The high watermark follows what all in-sync replicas hold. */
  #acknowledge(): void {
    const { log, settings, watermark, clock } = this.replica
    const ownOffset = settings.flushPolicy === 'os' ? log.logEndOffset : log.durableEndOffset
    const ackedOffset =
      this.#inSync === null ? ownOffset : this.#inSync.ackedOffset(ownOffset, settings.minInsyncReplicas)
    const hasRisen = watermark.advance(ackedOffset, log.logEndOffset)
    if (this.#inSync !== null) this.#followersMoved(this.#inSync)
    if (!hasRisen) return
    this.#commits.advance(watermark.highWatermark, clock.monotonicMs(), this.#onLatency)
    this.#wakeWatchers()
    for (const watcher of this.#tailWatchers) watcher.committed()
  }

  #followersMoved(inSync: IsrTracker): void {
    const { replica } = this
    replica.replicatedOffset = inSync.replicatedOffset(replica.highWatermark)
    if (!this.#deletions.isEmpty) this.#deletions.advance(inSync.lowWatermark, 0, this.#onLatency)
  }

  #tellFollowers(): void {
    for (const watcher of this.#tailWatchers) watcher.grown()
  }

  /** Relaxed policy: what is written counts as acknowledged. */
  #onWritten(isDuplicate: boolean): void {
    this.#acknowledge()
    if (!isDuplicate) this.replica.probe.committed(0)
  }

  #wakeWatchers(): void {
    if (this.#watchers.size === 0) return
    for (const watcher of this.#watchers) watcher.wake()
  }

  #rules(apiVersion: number): BatchRules {
    const { settings, clock } = this.replica
    return {
      maxMessageBytes: settings.maxMessageBytes,
      isCompacted: settings.isCompacted,
      timestampType: settings.messageTimestampType,
      nowMs: clock.wallMs(),
      timestampBeforeMaxMs: settings.messageTimestampBeforeMaxMs,
      timestampAfterMaxMs: settings.messageTimestampAfterMaxMs,
      apiVersion,
      checkRecords: true,
      targetCodec: settings.compressionType,
      decompressedBytesMax: Math.min(settings.unpackedBytesMax, AT_ONCE_BYTES_MAX)
    }
  }
}
