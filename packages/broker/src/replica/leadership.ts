// One partition while this broker leads it: appends and reads batches, and wakes the requests that wait for it.

import { assert } from '@streambus/base'
import {
  type BatchRules,
  type BatchSummary,
  buildEndMarker,
  type EndMarker,
  recompressBatch,
  summaryOfBuilt,
  validateBatch
} from '@streambus/protocol/records'
import {
  AppendError,
  type AppendResult,
  isDiskFull,
  OffsetOutOfRange,
  type ReadOptions,
  type ReadResult
} from '@streambus/storage-log'
import { batchRulesOf } from '../config/topic.ts'
import { CommitQueue, type CommitWaiter, type NotLeaderError } from './commit-queue.ts'
import { checkDuplicate } from './duplicate-check.ts'
import { type FetchWatcher, FetchWatchers } from './fetch-watchers.ts'
import { Handover } from './handover.ts'
import { type FollowerContact, type IsrHost, IsrTracker, type LeaderOffsets, type ReplicaRoles } from './isr-tracker.ts'
import { type LargeBatchValidator, RECOMPRESSED_BYTES_MAX, validateLargeBatch } from './large-batches/validate.ts'
import { importedProducerId, prepareImport } from './mirrored/imported-batches.ts'
import { restoreMarkerIds } from './mirrored/returning-markers.ts'
import type { Isolation, Replica } from './replica.ts'

/** Batches up to this size are validated within one turn of the event loop, in about 10 ms. */
const INLINE_VALIDATION_BYTES_MAX = 4 * 1024 * 1024
/** The first Produce version that allows every codec. */
const ZSTD_PRODUCE_VERSION = 7

/**
 * The verification guard (`admission`) of a producer that its coordinator has not verified. A valid guard is the offset
 * of the last transaction marker of the producer, so this value never matches.
 */
const NOT_VERIFIED = -2

export interface AppendedBatch {
  readonly isDuplicate: boolean
  readonly baseOffset: number
  readonly lastOffset: number
  /** The append timestamp, or −1 unless the topic uses LogAppendTime. */
  readonly logAppendTimeMs: number
}

export interface LateCommit {
  readonly isLeaderLate: boolean
  readonly followers: ReturnType<IsrTracker['progressAt']>
}

/** Observes the log end for followers. Consumers see only committed records. */
export interface LogEndWatcher {
  /** The log has grown by `batch`, which is valid only during the call; null after an import. */
  appended(batch: Buffer | null): void
  /** The high watermark or the log start has risen. */
  committed(): void
  /** Called a few times a second. */
  tick(): void
  ended(): void
}

/**
 * This broker's leadership of a partition in one epoch, with the requests that wait for its high watermark. It handles
 * batches, not requests. Appends are synchronous from validation to offset assignment, so they need no lock.
 */
export class Leadership {
  readonly replica: Replica
  readonly epoch: number
  /** The monotonic time at which this broker began to lead in this epoch. */
  readonly startedMs: number
  readonly #commits = new CommitQueue()
  /** DeleteRecords requests, by the last offset that they deleted. */
  readonly #pendingDeletions = new CommitQueue()
  readonly #watchers = new FetchWatchers()
  readonly #onLatency: (latencyMs: number) => void
  /** The log end offset when this epoch began. */
  readonly #startOffset: number
  /** The log end offset when this broker took over. No earlier leader has acknowledged more. */
  #takeoverOffset: number
  /** The end of the records that this or an earlier leader may have acknowledged before their commit. */
  #earlyAckOffset: number
  #handover: Handover | null = null
  /** The ISR tracker, or null as long as the partition has no other replica. */
  #isr: IsrTracker | null = null
  #logEndWatchers: readonly LogEndWatcher[] = []
  #endedBy: NotLeaderError | null = null
  #isAppendFailing = false
  readonly #leadershipsWithWaiters: Set<Leadership>

  /**
   * This leadership adds itself to `withWaiters` when it has waiters, so that timeouts need not scan all partitions.
   */
  constructor(replica: Replica, epoch: number, withWaiters = new Set<Leadership>()) {
    this.#leadershipsWithWaiters = withWaiters
    this.replica = replica
    this.epoch = epoch
    this.startedMs = replica.clock.monotonicMs()
    this.#startOffset = replica.log.logEndOffset
    this.#takeoverOffset = this.#startOffset
    this.#earlyAckOffset = this.#startOffset
    this.#onLatency = latencyMs => replica.reporter.committed(latencyMs)
    // No CRC covers a batch's leader epoch, so the epoch cache may have a corrupt, too high epoch. That entry outlives
    // its records, and new records would be attributed to it.
    if (replica.log.latestEpoch > epoch) replica.log.removeEmptyEpochs()
    replica.log.assignEpochStartOffset(epoch)
    const onLogStart = (): void => {
      this.#watchers.wakeAll()
      // Send the new log start to the followers, because they join the ISR only after they have reported it.
      for (const watcher of this.#logEndWatchers) watcher.committed()
    }
    replica.attachLeader(() => this.#advanceHighWatermark(), onLogStart)
  }

  /** The error for all further requests; null while this broker leads. */
  get endedBy(): NotLeaderError | null {
    return this.#endedBy
  }

  /**
   * Confirms the leadership before a client is told that data does not exist, because a newer leader may have that
   * data. Resolves with null if this broker was still the leader at the time of the call.
   */
  async confirmLeadership(): Promise<NotLeaderError | null> {
    const isConfirmed = this.#isr === null || (await this.#isr.isUpToDate())
    return this.#endedBy ?? (isConfirmed ? null : 'NOT_LEADER_OR_FOLLOWER')
  }

  /** The last append or segment roll has failed. An append to a full disk does not count: the broker reports that. */
  get isAppendFailing(): boolean {
    return this.#isAppendFailing || this.replica.log.hasFailedRoll
  }

  /** The ISR size, including the leader. */
  get inSyncCount(): number {
    return this.#isr === null ? 1 : this.#isr.size
  }

  /** The effective min.insync.replicas. */
  get minInSync(): number {
    return this.#isr?.minInSync(this.replica.settings.minInsyncReplicas) ?? 1
  }

  /** The ISR tracker, or null if the partition has no other replica. */
  get inSync(): IsrTracker | null {
    return this.#isr
  }

  /** The high watermark covers all that an earlier leader acknowledged, so the end offset may be reported (KIP-207). */
  get isHighWatermarkCurrent(): boolean {
    return this.replica.highWatermark >= this.#takeoverOffset
  }

  /** All records from before this epoch are committed, including unacknowledged ones. */
  get isStartCommitted(): boolean {
    return this.replica.highWatermark >= this.#startOffset
  }

  /** The ISR is below its minimum, so nothing more is committed, and the high watermark is final until it expands. */
  get isUnderMinIsr(): boolean {
    return this.inSyncCount < this.minInSync && this.isHighWatermarkCurrent
  }

  /** Keeps the `#takeoverOffset` of this broker's `previous` leadership if no other broker has led in between. */
  continueFrom(previous: Leadership): void {
    if (previous.epoch === this.epoch - 1) this.#takeoverOffset = previous.#takeoverOffset
  }

  /** Counts the records so far as acknowledged, so that no lower end offset is reported to a client or a backup. */
  extendTakeover(): void {
    this.#takeoverOffset = this.replica.log.logEndOffset
  }

  /** The pending handover, or null. */
  get handover(): Handover | null {
    if (this.#handover?.isExpired === true) this.#handover = null
    return this.#handover
  }

  /** Stops acknowledging uncommitted records. Returns the offset that the successor must reach. */
  beginHandover(): number {
    this.handover?.renew()
    this.#handover ??= new Handover(this.replica.clock)
    return this.#earlyAckOffset
  }

  /** Called for each change of the partition's metadata, in order. */
  update(roles: ReplicaRoles, host: IsrHost): void {
    if (this.#isr !== null) this.#isr.update(roles)
    else if (roles.replicas.length > 1) {
      const { topicId, index, log } = this.replica
      const onChange = (): void => this.#onIsrChanged()
      const onActive = (): void => this.replica.markActive()
      this.#isr = new IsrTracker(roles, { host, topicId, index, startOffset: this.#startOffset, onChange, onActive })
      if (log.logEndOffset > this.#startOffset) this.#isr.appended()
      // Fsync the records replicated from the previous leader, because no Produce request will trigger that fsync.
      log.requestSync()
      this.replica.limitPurgedOffset(Math.max(this.#startOffset, this.replica.highWatermark))
    } else if (this.isStartCommitted) return
    // A follower that has become the only replica fsyncs its uncommitted records in order to commit them.
    else this.replica.log.requestSync()
    this.#onIsrChanged()
  }

  /** Records a follower's fsynced end offset and its log start. Returns false if the broker is not a replica. */
  onFollowerFetch(contact: FollowerContact, offset: number, logStartOffset = 0): boolean {
    if (this.#isr?.updateFollowerFetchState(contact, offset, this.#offsets, logStartOffset) !== true) return false
    this.#advanceHighWatermark()
    return true
  }

  /** Called a few times a second to detect lagging followers. */
  checkFollowers(): void {
    this.#isr?.tick(this.#offsets)
    if (this.replica.needsRepair && this.#isr?.size === 1) this.replica.abandonLostRanges(this.#isr.furthestFollowerEnd)
    for (const watcher of this.#logEndWatchers) watcher.tick()
  }

  /** Null if `checkFollowers` must be called again. See IsrTracker.tryQuiesce. */
  tryQuiesce(): readonly FollowerContact[] | null {
    if (this.#isr === null) return []
    const { log, directory, needsRepair, settings } = this.replica
    // An unfinished segment roll may still fail.
    const mayBeStuck = this.isAppendFailing || log.isSyncing || directory.isStalled || needsRepair
    if (mayBeStuck || this.inSyncCount < this.minInSync) return null
    return this.#isr.tryQuiesce(this.#offsets, settings.isCompacted)
  }

  /** How far behind each follower is. */
  followerLags(): ReturnType<IsrTracker['lags']> | readonly [] {
    return this.#isr?.lags(this.#offsets) ?? []
  }

  get #offsets(): LeaderOffsets {
    const { log, highWatermark, sharedLogStart: logStartOffset, needsRepair } = this.replica
    return { logStartOffset, logEndOffset: log.logEndOffset, highWatermark, needsRepair }
  }

  /** Fails waiting producers immediately if the ISR has dropped below its minimum. */
  #onIsrChanged(): void {
    if (this.#endedBy !== null) return
    this.#isr?.releaseEligible(this.replica.settings.minInsyncReplicas)
    this.#advanceHighWatermark()
    if (this.inSyncCount < this.minInSync) this.#commits.failAll('NOT_ENOUGH_REPLICAS_AFTER_APPEND')
  }

  /**
   * Kafka's DeleteRecords; −1 means the high watermark. Returns the new log start. Throws OffsetOutOfRange or
   * DiskError, the latter also while the disk is stalled, because the new start must be fsynced before the response.
   */
  deleteRecordsBefore(offset: number): number {
    const { log, highWatermark } = this.replica
    const target = offset === -1 ? highWatermark : offset
    if (target < 0 || target > highWatermark) throw new OffsetOutOfRange(target, log.logStartOffset, highWatermark)
    this.replica.moveLogStart(target)
    return this.replica.remote === null ? log.logStartOffset : this.replica.clientLogStart
  }

  /** The lowest log start offset of the electable followers, or Infinity if there is none. */
  get followerLogStart(): number {
    return this.#isr?.lowWatermark ?? Number.POSITIVE_INFINITY
  }

  /** Notifies `waiter` when every electable replica has reached the leader's current log start offset. */
  whenLogStartReplicated(deadlineMs: number, waiter: CommitWaiter): void {
    if (this.#endedBy !== null) return waiter.failed(this.#endedBy)
    const { logStartOffset } = this.replica.log
    if (this.#isr === null || this.#isr.lowWatermark >= logStartOffset) return waiter.committed()
    this.#leadershipsWithWaiters.add(this)
    this.#pendingDeletions.pushWaiter(logStartOffset - 1, deadlineMs, waiter)
  }

  /**
   * Validates `batch` as exactly one batch from a producer and appends it, stamping its header in place.
   * Throws InvalidRecordError or AppendError; then nothing has changed. `admission`: see Log.transactionOf.
   */
  appendFromClient(batch: Buffer, apiVersion: number, admission = NOT_VERIFIED): AppendedBatch {
    return this.#validateAndAppend(batch, this.#batchRules(apiVersion), admission)
  }

  /** Validates an uncompressed batch of jobs, except for its timestamps. Throws InvalidRecordError. */
  validateJobs(batch: Buffer): BatchSummary {
    return validateBatch(batch, 0, batch.length, { ...this.#jobRules(batch), timestampType: 'CreateTime' })
  }

  /** Like `appendFromClient`, for an uncompressed batch of jobs whose timestamps the caller has checked. */
  appendJobs(batch: Buffer): AppendedBatch {
    return this.#validateAndAppend(batch, this.#jobRules(batch), NOT_VERIFIED)
  }

  /**
   * Appends a batch that `appendFromClient` rejected with DecompressionLimitError. Validation is asynchronous,
   * and `batch` must not change meanwhile. Resolves with an error name if the leadership has ended by then.
   */
  async appendLarge(
    batch: Buffer,
    apiVersion: number,
    validate: LargeBatchValidator = validateLargeBatch,
    admission = NOT_VERIFIED
  ): Promise<AppendedBatch | NotLeaderError> {
    const rules = { ...this.#batchRules(apiVersion), decompressedBytesMax: this.replica.settings.unpackedBytesMax }
    const { checkedMaxTimestamp, recompressed } = await validate(batch, rules, this.replica.clock)
    if (this.#endedBy !== null) return this.#endedBy
    const decompressedBytesMax = Math.min(rules.decompressedBytesMax, RECOMPRESSED_BYTES_MAX)
    return this.#validateAndAppend(
      batch,
      { ...this.#batchRules(apiVersion), checkedMaxTimestamp, decompressedBytesMax },
      admission,
      recompressed
    )
  }

  #validateAndAppend(batch: Buffer, rules: BatchRules, admission: number, recompressed?: Buffer): AppendedBatch {
    const { settings, reporter } = this.replica
    const { flushPolicy, compressionType } = settings
    let bytes = batch
    let summary = validateBatch(bytes, 0, bytes.length, rules)
    const { codec } = summary
    if (compressionType !== 'producer' && compressionType !== codec) {
      bytes = recompressBatch(recompressed ?? bytes, compressionType, rules.decompressedBytesMax)
      summary = validateBatch(bytes, 0, bytes.length, rules)
    }
    const result = this.#append(bytes, summary, admission)
    const isDuplicate = result.kind === 'duplicate'
    if (isDuplicate) {
      checkDuplicate(this.replica, result.baseOffset, bytes, summary.isTransactional)
      reporter.duplicated()
    } else {
      this.#notifyFollowers(bytes)
      reporter.produced(summary.recordCount, batch.length, codec)
      if (bytes !== batch) reporter.recompressed()
      this.replica.recordProduce(result.lastOffset + 1, rules.nowMs)
    }
    if (flushPolicy === 'os') this.#onWritten(isDuplicate)
    const { baseOffset, lastOffset, logAppendTimeMs } = result
    return { isDuplicate, baseOffset, lastOffset, logAppendTimeMs }
  }

  #append(bytes: Buffer, summary: BatchSummary, admission: number): AppendResult {
    this.#assertActive()
    const { log, directory } = this.replica
    try {
      const result = log.append(bytes, 0, bytes.length, summary, {
        leaderEpoch: this.epoch,
        origin: 'client',
        admission
      })
      this.#isAppendFailing = false
      return result
    } catch (error) {
      if (error instanceof AppendError && isDiskFull(error.cause)) directory.writeFailed()
      else if (error instanceof AppendError && error.errorName === 'KAFKA_STORAGE_ERROR') this.#isAppendFailing = true
      this.replica.markActive()
      throw error
    }
  }

  /** Appends a transaction marker. A duplicate marker is harmless. Throws AppendError or DiskError. */
  appendMarker(marker: EndMarker): AppendedBatch {
    const { log, watermark } = this.replica
    const { firstOffset, producerEpoch } = log.transactionOf(marker.producerId)
    if (marker.endsEpoch === true && firstOffset >= 0 && marker.producerEpoch === producerEpoch) {
      // The marker is a late duplicate: the open transaction is a newer transaction, which began with this epoch.
      throw new AppendError('INVALID_PRODUCER_EPOCH', `epoch ${producerEpoch} has not ended`)
    }
    const appended = this.appendInternal(buildEndMarker(marker))
    if (firstOffset >= 0) watermark.markerAppended(firstOffset, appended.lastOffset)
    return appended
  }

  /** Appends a batch that this broker has built. Throws AppendError, DiskError. */
  appendInternal(batch: Buffer, admission?: number): AppendedBatch {
    this.#assertActive()
    const { log, settings } = this.replica
    const options = {
      leaderEpoch: this.epoch,
      origin: 'coordinator' as const,
      ...(admission !== undefined && { admission })
    }
    const result = log.append(batch, 0, batch.length, summaryOfBuilt(batch), options)
    this.#notifyFollowers(batch)
    if (settings.flushPolicy === 'os') this.#onWritten(false)
    const { baseOffset, lastOffset, logAppendTimeMs } = result
    return { isDuplicate: false, baseOffset, lastOffset, logAppendTimeMs }
  }

  /**
   * Appends the batches of another log with their own offsets, and changes `batches` in place. Skips those below the
   * log end, and fills gaps. Throws AppendError; batches before the rejected one may have been appended.
   */
  appendImported(batches: Buffer): void {
    this.#assertActive()
    const { log, settings } = this.replica
    const { logEndOffset } = log
    const newBatches = prepareImport(batches, logEndOffset, this.epoch)
    if (newBatches.length === 0) return
    restoreMarkerIds(newBatches, log)
    try {
      this.replica.appendAsFollower(newBatches, this.epoch)
    } finally {
      if (log.logEndOffset > logEndOffset) this.#notifyFollowers(null)
      if (settings.flushPolicy === 'os') this.#onWritten(false)
      else log.requestSync()
    }
  }

  /**
   * Ends the transactions that imported batches have left open, because no coordinator knows them. Commits those of
   * `committedProducerIds`, which are ids of the other log. Throws AppendError or DiskError.
   */
  endImportedTransactions(committedProducerIds: readonly number[], timestamp: number): void {
    const committedIds = new Set(committedProducerIds.map(importedProducerId))
    for (const { producerId, epoch, coordinatorEpoch } of Array.from(this.replica.log.openTransactions())) {
      const epochs = { producerEpoch: epoch, coordinatorEpoch: Math.max(coordinatorEpoch, 0) }
      this.appendMarker({ producerId, ...epochs, timestamp, isCommit: committedIds.has(producerId) })
    }
  }

  /** Notifies `waiter` when `appended` is committed, possibly synchronously. */
  whenCommitted(appended: AppendedBatch, timeoutMs: number, waiter: CommitWaiter): void {
    const { log, highWatermark, clock } = this.replica
    if (appended.lastOffset < highWatermark) return waiter.committed()
    if (this.#endedBy !== null) return waiter.failed(this.#endedBy)
    const nowMs = clock.monotonicMs()
    this.#leadershipsWithWaiters.add(this)
    this.#commits.push(appended.lastOffset, nowMs, nowMs + timeoutMs, waiter)
    log.requestSync()
  }

  /** Starts the fsync of a batch that no request waits for, because consumers see only durable records. */
  commitLater(appended: AppendedBatch): void {
    const { log, highWatermark, clock } = this.replica
    if (appended.lastOffset < highWatermark || this.#endedBy !== null) return
    const nowMs = clock.monotonicMs()
    this.#leadershipsWithWaiters.add(this)
    this.#commits.push(appended.lastOffset, nowMs, nowMs, null)
    this.#earlyAckOffset = Math.max(this.#earlyAckOffset, appended.lastOffset + 1)
    log.requestSync()
  }

  /** Whether the high watermark has reached the log end. */
  get isAllCommitted(): boolean {
    return this.replica.log.logEndOffset <= this.replica.highWatermark
  }

  /** Notifies `waiter` when the current log end is committed. Must not be called if `isAllCommitted`. */
  whenAllCommitted(timeoutMs: number, waiter: CommitWaiter): void {
    if (this.#endedBy !== null) return waiter.failed(this.#endedBy)
    const { log, clock } = this.replica
    this.#leadershipsWithWaiters.add(this)
    this.#commits.pushWaiter(log.logEndOffset - 1, clock.monotonicMs() + timeoutMs, waiter)
    log.requestSync()
  }

  /** Reads whole committed batches, starting with the batch that contains `fromOffset`. Throws OffsetOutOfRange. */
  read(options: Omit<ReadOptions, 'untilOffset'>, isolation: Isolation): ReadResult {
    return this.replica.read({ ...options, untilOffset: this.replica.readableEndOffset(isolation) })
  }

  watch(watcher: FetchWatcher): void {
    this.#watchers.add(watcher)
  }

  unwatch(watcher: FetchWatcher): void {
    this.#watchers.delete(watcher)
  }

  watchLogEnd(watcher: LogEndWatcher): void {
    this.#logEndWatchers = [...this.#logEndWatchers, watcher]
  }

  unwatchLogEnd(watcher: LogEndWatcher): void {
    this.#logEndWatchers = this.#logEndWatchers.filter(each => each !== watcher)
  }

  expireWaits(nowMs: number): void {
    if (!this.#commits.isEmpty) this.#commits.expire(nowMs)
    if (!this.#pendingDeletions.isEmpty) this.#pendingDeletions.expire(nowMs)
  }

  /** A batch or deletion is still waiting to be committed. */
  get hasWaiters(): boolean {
    return !this.#commits.isEmpty || !this.#pendingDeletions.isEmpty
  }

  /** The replicas for which the oldest batch waits. Null unless it was appended before `timeMs`. */
  lateCommit(timeMs: number): LateCommit | null {
    const offset = this.#commits.waitingSince(timeMs)
    if (offset < 0) return null
    return { isLeaderLate: this.#localOffset() <= offset, followers: this.#isr?.progressAt(offset) ?? [] }
  }

  /** The offset below which the leader's own replica counts as having the records. */
  #localOffset(): number {
    const { log, settings } = this.replica
    return settings.flushPolicy === 'os' ? log.logEndOffset : log.durableEndOffset
  }

  /** The numbers of waiting fetches and produce batches. */
  get waitCounts(): { readonly fetch: number; readonly produce: number } {
    return { fetch: this.#watchers.size, produce: this.#commits.waiterCount }
  }

  /** Fails all current and future waiters with `error`. */
  end(error: NotLeaderError): void {
    this.#endedBy = error
    this.replica.detachLeader()
    this.#handover?.release()
    this.#commits.end(error)
    this.#pendingDeletions.end(error)
    this.#watchers.wakeAll()
    for (const watcher of this.#logEndWatchers) watcher.ended()
  }

  #assertActive(): void {
    assert(this.#endedBy === null, 'a former leader does not append')
  }

  /** Advances the high watermark to the offset that all in-sync replicas have reached. */
  #advanceHighWatermark(): void {
    const { log, settings, watermark, clock } = this.replica
    const localOffset = this.#localOffset()
    const ackedOffset =
      this.#isr === null ? localOffset : this.#isr.ackedOffset(localOffset, settings.minInsyncReplicas)
    const hasAdvanced = watermark.advance(ackedOffset, log.logEndOffset)
    if (this.#isr !== null) this.#onFollowerProgress(this.#isr)
    if (!hasAdvanced) return
    this.#commits.advance(watermark.highWatermark, clock.monotonicMs(), this.#onLatency)
    this.#watchers.wakeAll()
    for (const watcher of this.#logEndWatchers) watcher.committed()
  }

  #onFollowerProgress(isr: IsrTracker): void {
    const { replica } = this
    replica.recordReplicatedOffset(isr.replicatedOffset(replica.highWatermark))
    if (!this.#pendingDeletions.isEmpty) this.#pendingDeletions.advance(isr.lowWatermark, 0, this.#onLatency)
  }

  #notifyFollowers(batch: Buffer | null): void {
    this.#isr?.appended()
    for (const watcher of this.#logEndWatchers) watcher.appended(batch)
  }

  /** With `flush.policy=os`, a write can advance the high watermark without an fsync. */
  #onWritten(isDuplicate: boolean): void {
    this.#advanceHighWatermark()
    if (!isDuplicate) this.replica.reporter.committed(0)
  }

  #jobRules(batch: Buffer): BatchRules {
    return {
      ...this.#batchRules(ZSTD_PRODUCE_VERSION),
      timestampBeforeMaxMs: Number.POSITIVE_INFINITY,
      timestampAfterMaxMs: Number.POSITIVE_INFINITY,
      decompressedBytesMax: batch.length
    }
  }

  #batchRules(apiVersion: number): BatchRules {
    const { settings, clock } = this.replica
    return batchRulesOf(settings, { apiVersion, nowMs: clock.wallMs(), inlineBytesMax: INLINE_VALIDATION_BYTES_MAX })
  }
}

const NO_PARTITIONS: ReadonlySet<Leadership> = new Set()

/**
 * Waits until everything written so far to some partitions is committed, before their end offsets are reported. A
 * producer with acks=1 gets its response before the fsync, and expects to find its batch afterwards. Returns null if
 * there is nothing to wait for. Resolves with the partitions that timed out or lost their leadership.
 */
export function untilAllCommitted(
  partitions: Iterable<Leadership>,
  timeoutMs: number
): Promise<ReadonlySet<Leadership>> | null {
  const pendingPartitions = [...new Set(partitions)].filter(partition => !partition.isAllCommitted)
  if (pendingPartitions.length === 0) return null
  return new Promise(resolve => {
    const failedPartitions = new Set<Leadership>()
    let pendingCount = pendingPartitions.length
    const onSettled = (): void => {
      pendingCount--
      if (pendingCount === 0) resolve(failedPartitions.size === 0 ? NO_PARTITIONS : failedPartitions)
    }
    for (const partition of pendingPartitions) {
      const failed = (): void => {
        failedPartitions.add(partition)
        onSettled()
      }
      partition.whenAllCommitted(timeoutMs, { committed: onSettled, failed })
    }
  })
}
