// The follower state of one replica: builds its fetch requests and applies the responses.
import { assert, DiskError, isFaultAt, mark } from '@streambus/base'
import type { SteppedWork } from '@streambus/base/scheduling'
import { Errors, type FetchRequest, type FetchResponse, ZERO_UUID } from '@streambus/protocol'
import { AppendError, isDiskFull, isUnreadable } from '@streambus/storage-log'
import type { DiscardedRecords } from '../discarded-records.ts'
import { WITHDRAWN_LOG_START } from '../isr-tracker.ts'
import { gapEnd, lastGapEnd } from '../log-gaps.ts'
import type { Replica } from '../replica.ts'

export type FollowedPartition = FetchRequest['topics'][number]['partitions'][number]
export type LeaderResponse = Pick<
  FetchResponse['responses'][number]['partitions'][number],
  'errorCode' | 'highWatermark' | 'logStartOffset' | 'divergingEpoch' | 'compaction' | 'records'
> & { readonly isOutsideIsr?: boolean }

/**
 * The follower's next action: `fetch` from a new offset; fsync first (`sync`); `wait` for the leader to send more for
 * the same request; retry `later`; or `stop` until the leader changes.
 */
export type FollowStep = 'fetch' | 'sync' | 'wait' | 'later' | 'stop'

const REFETCH_BYTES_MAX = 64 * 1024

/** Events for the operator's log. */
export interface FollowerEvents {
  /** The log was truncated to the point where it diverged from the leader's. */
  truncated(replica: Replica, fromOffset: number, toOffset: number): void
  /**
   * The log was dropped and resyncs, because compaction made it impossible to fetch on from its end. Default: ignored.
   */
  resynced?(replica: Replica, logEndOffset: number): void
  /** The records from `fromOffset` on, which an unclean election has discarded, were saved in `path`. */
  saved?(replica: Replica, fromOffset: number, path: string): void
  /** The records that an unclean election has discarded cannot be saved now, so the follower does not truncate them. */
  notSaved?(replica: Replica, error: Error): void
  /** The leader's log contradicts committed records. The follower keeps them and stops fetching. */
  committedDivergence(replica: Replica, offset: number): void
  /** The leader has sent an invalid record batch, so its disk may be corrupt. */
  invalidBatch(replica: Replica, error: AppendError): void
}

/** Lets a follower move its log start with asynchronous fsyncs, during which replication continues. */
interface BackgroundLogStart {
  run(work: SteppedWork): void
  onMoved(fetchState: FollowerFetchState): void
}

/**
 * Follows `leader` in one epoch. A fetch offset confirms that all records below it are durable, so the follower fetches
 * again only after the fsync of the last response.
 */
export class FollowerFetchState {
  readonly replica: Replica
  readonly leader: number
  readonly leaderEpoch: number
  /** The number of the last request that listed this partition. Responses to earlier requests are ignored. */
  lastRequestNumber = Number.POSITIVE_INFINITY
  /** The session epoch of that request. */
  lastSessionEpoch = 0
  /** The backoff after the last error. */
  backoffMs = 0
  /** The log is corrupt, so the follower reports an empty log until it is reset. */
  readonly isWithdrawn: boolean
  readonly #events: FollowerEvents
  readonly #onDurable: () => void
  readonly #backgroundLogStart: BackgroundLogStart | undefined
  #isEnded = false
  #isStoringLogStart = false
  /** The log start at the time of the last request. */
  #reportedLogStart = Number.POSITIVE_INFINITY
  /**
   * The follower began with an empty log in this leader epoch, so the leader has kept every tombstone and marker that
   * the follower needs.
   */
  #isCopiedFromStart = false
  /** The offset at which a corrupt follower reports its empty log, if its own log start is out of range. */
  #withdrawnOffset: number | null = null
  /** Whether a response has shown that this log is a prefix of the leader's. */
  #isMatched = false
  /** The log end offset at which the follower last dropped a response because of an unexplained offset gap. */
  #refetchedGapOffset = -1
  #quarantineCopy: DiscardedRecords | null = null

  /** `onDurable` is called after each fsync. */
  constructor(
    replica: Replica,
    options: {
      readonly leader: number
      readonly leaderEpoch: number
      readonly events: FollowerEvents
      readonly onDurable: (fetchState: FollowerFetchState) => void
      /** Default: `accept` moves the log start, with blocking fsyncs. */
      readonly backgroundLogStart?: BackgroundLogStart
    }
  ) {
    this.#backgroundLogStart = options.backgroundLogStart
    this.replica = replica
    replica.startFetching()
    this.isWithdrawn = replica.repairState !== 'fetching'
    this.leader = options.leader
    this.leaderEpoch = options.leaderEpoch
    this.#events = options.events
    this.#onDurable = () => options.onDurable(this)
    if (this.#hasStaleProducers) replica.truncateFullyAndStartAt(replica.log.logEndOffset)
    replica.log.removeEmptyEpochs()
    replica.attachFollower(this.#onDurable)
    if (!this.isDurable) replica.log.requestSync()
  }

  /**
   * Whether an empty log may have producer state from records that an unclean election discarded. This matters before
   * the first fetch, which could already put the replica into the ISR.
   */
  get #hasStaleProducers(): boolean {
    const { log, uncleanEpoch, isInIsr } = this.replica
    if (isInIsr || uncleanEpoch < 0 || log.logStartOffset < log.logEndOffset) return false
    const [producer] = log.activeProducers()
    return log.firstUndecidedOffset >= 0 || (producer !== undefined && log.latestEpoch < uncleanEpoch)
  }

  /** The offset that the follower may acknowledge: what is fsynced, or with `flush.policy=os` what is written. */
  get durableEndOffset(): number {
    const { log, settings } = this.replica
    return settings.flushPolicy === 'os' ? log.logEndOffset : log.durableEndOffset
  }

  get isDurable(): boolean {
    return this.durableEndOffset >= this.replica.log.logEndOffset
  }

  /**
   * Lets `#shouldRefetchGap` refetch again, because the leader detects a repeated offset only within a fetch session.
   */
  onSessionLost(): void {
    this.#refetchedGapOffset = -1
  }

  /** Stops following. No response may be appended after this. */
  end(): void {
    this.#isEnded = true
    this.replica.detachFollower(this.#onDurable)
  }

  request(partitionMaxBytes: number): FollowedPartition {
    assert(this.isDurable, 'a follower fetches only after its log is fsynced')
    const { log, index, highWatermark } = this.replica
    const { logEndOffset, logStartOffset } = log
    this.#reportedLogStart = logStartOffset
    if (this.isWithdrawn) return this.#withdrawalRequest()
    const lastEpoch = logEndOffset > logStartOffset ? log.epochOf(logEndOffset - 1) : -1
    // An epoch above the leader's is corrupt, and the leader could not look up its end offset.
    if (lastEpoch > this.leaderEpoch) {
      this.replica.markCorrupt(new Error(`its log ends in future leader epoch ${lastEpoch}`), logEndOffset)
    }
    // A log that `#canContinue` will reject must not join the ISR, even if it is caught up after an unclean election.
    const willResync = lastEpoch >= 0 && !this.#isCopiedFromStart && this.replica.isBelowPurgedOffset
    return {
      partition: index,
      currentLeaderEpoch: this.leaderEpoch,
      fetchOffset: logEndOffset,
      lastFetchedEpoch: lastEpoch,
      logStartOffset: willResync ? WITHDRAWN_LOG_START : logStartOffset,
      partitionMaxBytes,
      replicaDirectoryId: ZERO_UUID,
      highWatermark
    }
  }

  #withdrawalRequest(): FollowedPartition {
    const { log, index, highWatermark } = this.replica
    return {
      partition: index,
      currentLeaderEpoch: this.leaderEpoch,
      fetchOffset: this.#withdrawnOffset ?? log.logStartOffset,
      lastFetchedEpoch: -1,
      logStartOffset: WITHDRAWN_LOG_START,
      partitionMaxBytes: 1,
      replicaDirectoryId: ZERO_UUID,
      highWatermark
    }
  }

  /** Whether `accept` would probably truncate or reset the log, or move its start, with blocking fsyncs. */
  mayBlock({ errorCode, divergingEpoch, logStartOffset, records }: LeaderResponse): boolean {
    if (errorCode === Errors.OFFSET_OUT_OF_RANGE.code || divergingEpoch.epoch >= 0) return true
    const { isInIsr, log } = this.replica
    // A large response is not worth fetching again, and a Fetch response has few of them.
    return !isInIsr && logStartOffset > log.logStartOffset && (records?.length ?? 0) <= REFETCH_BYTES_MAX
  }

  /** Applies the leader's response, and returns the next step. Throws DiskError if the log cannot be truncated. */
  accept(response: LeaderResponse): FollowStep {
    const { replica } = this
    if (this.isWithdrawn) return this.#onWithdrawalResponse(response)
    if (response.errorCode === Errors.OFFSET_OUT_OF_RANGE.code) return this.#onOutOfRange(response)
    if (response.errorCode !== Errors.NONE.code) return 'later'
    if (response.divergingEpoch.epoch >= 0) return this.#truncateDiverged(response)
    if (!this.#isMatched && this.#mayHideDivergence(response)) return this.#restart(response.logStartOffset)
    this.#isMatched = true
    if (!this.#canContinue(response.compaction.purgedOffset)) return this.#resync(response)
    const { records } = response
    const hasRecords = records !== null && records.length > 0
    if (hasRecords && this.#shouldRefetchGap(records, response.highWatermark)) return 'fetch'
    if (hasRecords && replica.truncateInsideBatch(records)) return 'fetch'
    if (isFaultAt('a follower cannot apply a response')) return 'later'
    const step = hasRecords ? this.#append(records) : 'wait'
    replica.updateHighWatermark(response.highWatermark)
    replica.recordReplicatedOffset(response.compaction.purgeLimit)
    // Fetch again if the log start has moved, because DeleteRecords waits until a fetch reports the new log start.
    return this.#moveLogStart(response.logStartOffset) && step === 'wait' ? 'fetch' : step
  }

  /**
   * No checksum covers a batch's base offset, so bit rot there looks like a gap. Unless compaction explains it, the
   * follower requests the same offset once more, which makes the leader verify its batches.
   */
  #shouldRefetchGap(records: Buffer, leaderHighWatermark: number): boolean {
    const { log, settings } = this.replica
    const explainedEnd = settings.isCompacted ? leaderHighWatermark : -1
    if (this.#refetchedGapOffset === log.logEndOffset || lastGapEnd(records, log.logEndOffset) <= explainedEnd)
      return false
    this.#refetchedGapOffset = log.logEndOffset
    return true
  }

  /**
   * Handles OFFSET_OUT_OF_RANGE. Resets the local log if it ends below the leader's log start, or if it is empty and
   * begins at an offset that the leader lacks or has reused. Neither reset discards a record that is still valid.
   */
  #onOutOfRange({ logStartOffset: leaderStart, highWatermark }: LeaderResponse): FollowStep {
    const { logStartOffset, logEndOffset } = this.replica.log
    const isEmpty = logStartOffset === logEndOffset
    if (leaderStart < 0 || leaderStart === logEndOffset || (leaderStart < logEndOffset && !isEmpty)) return 'later'
    mark('a follower is out of range')
    // This log may be caught up, and empty only through retention. A reset would lower its end offset, so the replica
    // first leaves the ELR.
    if (this.replica.isUnverified && leaderStart < logEndOffset && logEndOffset >= highWatermark) {
      if (!this.replica.needsRepair) this.#events.resynced?.(this.replica, logEndOffset)
      this.replica.markForResync(logEndOffset + 1)
      return 'later'
    }
    return this.#restart(leaderStart)
  }

  /**
   * Whether the leader may have committed and deleted other records at the last offsets of this log, so that no common
   * record shows the divergence. The follower's producer state would then be that of records that were never committed.
   * Nothing is committed without an ISR member, so its log cannot differ. An older leader does not send `isOutsideIsr`.
   */
  #mayHideDivergence({ logStartOffset: leaderStart, isOutsideIsr = false }: LeaderResponse): boolean {
    const { log, isInIsr, highWatermark } = this.replica
    if (isInIsr && !isOutsideIsr) return false
    if (highWatermark >= log.logEndOffset && !this.#predatesUncleanElection) return false
    if (log.logEndOffset !== leaderStart || log.logStartOffset === log.logEndOffset) return false
    mark('a follower ends at the log start of its leader')
    return true
  }

  #restart(offset: number): FollowStep {
    const { logStartOffset, logEndOffset } = this.replica.log
    const pendingStep = this.#saveDiscarded(logStartOffset)
    if (pendingStep !== null) return pendingStep
    if (logStartOffset < logEndOffset) this.#events.truncated(this.replica, logEndOffset, logStartOffset)
    this.replica.truncateFullyAndStartAt(offset)
    return 'fetch'
  }

  /**
   * Whether the log ends before the last unclean election. A log with newer records has already truncated the records
   * that the election discarded.
   */
  get #predatesUncleanElection(): boolean {
    const { log, uncleanEpoch } = this.replica
    return log.epochOf(log.logEndOffset - 1) < uncleanEpoch
  }

  /**
   * Copies the records from `offset` on to a quarantine directory if an unclean election may have discarded them, one
   * chunk per fetch response. Returns the follower's next action, or null once the records may be truncated.
   */
  #saveDiscarded(offset: number): FollowStep | null {
    const { replica } = this
    if (!this.#predatesUncleanElection || offset >= replica.log.logEndOffset) return null
    if (this.#quarantineCopy?.fromOffset !== offset) this.#quarantineCopy = replica.discardFrom(offset)
    const quarantineCopy = this.#quarantineCopy
    try {
      if (quarantineCopy === null) return null
      if (!quarantineCopy.step()) return 'fetch'
    } catch (error) {
      if (!isUnreadable(error) && !(error instanceof DiskError)) throw error
      this.#events.notSaved?.(replica, error)
      return 'later'
    }
    mark('a follower saves records that an unclean election has given up')
    this.#events.saved?.(replica, offset, quarantineCopy.path)
    this.#quarantineCopy = null
    return null
  }

  /**
   * False when this log may hold a value or an open transaction whose tombstone or marker the leader no longer has. An
   * empty log holds neither, and adopts the leader's `purgedOffset`, because it will get the leader's records.
   */
  #canContinue(leaderPurgedOffset: number): boolean {
    const { log, purgedOffset } = this.replica
    if (log.logStartOffset === log.logEndOffset && log.firstUndecidedOffset < 0) {
      log.setPurgedOffset(leaderPurgedOffset)
      this.#isCopiedFromStart = true
    } else if (log.logEndOffset < Math.max(leaderPurgedOffset, purgedOffset)) {
      return this.#isCopiedFromStart && leaderPurgedOffset <= purgedOffset
    }
    return true
  }

  #resync({ logStartOffset }: LeaderResponse): FollowStep {
    mark('a follower resyncs')
    this.#events.resynced?.(this.replica, this.replica.log.logEndOffset)
    this.replica.truncateFullyAndStartAt(logStartOffset)
    return 'fetch'
  }

  /** Handles the response to a corrupt follower's report of an empty log. Success means that the leader has it. */
  #onWithdrawalResponse({ errorCode, logStartOffset }: LeaderResponse): FollowStep {
    const { replica } = this
    if (errorCode === Errors.NONE.code) replica.confirmWithdrawal()
    if (errorCode === Errors.OFFSET_OUT_OF_RANGE.code && logStartOffset >= 0) {
      mark('a withdrawn follower is out of range')
      this.#withdrawnOffset = logStartOffset
    }
    return 'later'
  }

  #append(records: Buffer): FollowStep {
    const { replica, leaderEpoch } = this
    // Retention does not limit a backlog, so the follower leaves the ISR before that takes the coordinators' space.
    if (replica.limits.keepsJobs && replica.directory.lacksSpaceFor('queue-follower')) return 'later'
    let isAppended = true
    try {
      replica.appendAsFollower(records, leaderEpoch)
    } catch (error) {
      if (!(error instanceof AppendError)) throw error
      if (error.errorName === 'CORRUPT_MESSAGE') this.#events.invalidBatch(replica, error)
      if (isDiskFull(error.cause)) replica.directory.writeFailed()
      isAppended = false
    }
    replica.log.requestSync()
    if (!isAppended) return 'later'
    return this.isDurable ? 'fetch' : 'sync'
  }

  /**
   * The leader's last epoch at or before the follower's ended at `endOffset`, so later local records were never
   * committed. That is final only if both logs have that epoch; otherwise the next fetch repeats the step (KIP-279).
   */
  #truncateDiverged(response: LeaderResponse): FollowStep {
    const { replica } = this
    const { log, settings } = replica
    const { epoch, endOffset } = response.divergingEpoch
    const localEpochEnd = log.endOffsetForEpoch(epoch)
    const commonEndOffset = Math.min(
      endOffset,
      localEpochEnd.endOffset < 0 ? log.logEndOffset : localEpochEnd.endOffset
    )
    const target = Math.max(commonEndOffset, log.logStartOffset)
    const predatesUncleanElection = this.#predatesUncleanElection
    // Quarantine the whole log if the point of divergence is unknown. It may be anywhere below the leader's log start.
    // If this log lacks `epoch`, it may also be below `target`, and a compacted log is reset before another fetch finds
    // it.
    const isUnknown = target <= response.logStartOffset || (settings.isCompacted && log.epochOf(target - 1) !== epoch)
    const pendingStep = this.#saveDiscarded(isUnknown ? log.logStartOffset : target)
    if (pendingStep !== null) return pendingStep
    // Resync, because local compaction may have removed records that the leader still has, in favor of newer records
    // that the unclean election has discarded.
    if (
      predatesUncleanElection &&
      (settings.isCompacted || commonEndOffset < target || target <= response.logStartOffset)
    )
      return this.#resync(response)
    if (!predatesUncleanElection && target < replica.highWatermark) {
      const isHarmless = this.#isExplainedByGaps(target, response)
      if (isHarmless === null) return 'later'
      if (!isHarmless) {
        this.#events.committedDivergence(replica, target)
        return 'stop'
      }
    }
    mark('a follower truncates')
    this.#events.truncated(replica, log.logEndOffset, target)
    replica.truncateTo(target)
    // An empty log cannot prove that its producer state came from the same records as the leader's, so it is reset.
    return predatesUncleanElection && log.logStartOffset === log.logEndOffset
      ? this.#restart(response.logStartOffset)
      : 'fetch'
  }

  /**
   * Whether truncating to `target` is harmless, because each committed record from there on lies in a compaction gap of
   * the leader. Null if that is not known yet. Such a false divergence occurs because the empty batch that spans a gap
   * has the epoch of the next batch, so a replica that copied the gap starts that epoch early.
   */
  #isExplainedByGaps(target: number, response: LeaderResponse): boolean | null {
    const { log, highWatermark, settings } = this.replica
    const firstDiscarded = gapEnd(log, target)
    if (firstDiscarded >= highWatermark) return true
    if (firstDiscarded < response.divergingEpoch.endOffset) return false
    const { divergingGapEnd } = response.compaction
    if (divergingGapEnd >= 0) return divergingGapEnd >= highWatermark
    // A leader of an older release does not report its gap, so require its high watermark to reach the follower's.
    if (!settings.isCompacted) return false
    return response.highWatermark >= highWatermark ? true : null
  }

  /** Adopts the leader's log start offset. Returns true if the local one has moved. */
  #moveLogStart(offset: number): boolean {
    const { log, highWatermark } = this.replica
    // The follower's own retention may have been first, and the leader waits for a report of it.
    const isUnreported = offset > this.#reportedLogStart && offset <= log.logStartOffset
    if (isUnreported && this.replica.isInIsr) this.#backgroundLogStart?.onMoved(this)
    if (offset <= log.logStartOffset || offset > highWatermark) return false
    if (isFaultAt('a follower cannot move its log start')) return false
    // A follower outside the ISR does not wait, because it can join only with the leader's current log start.
    if (this.#backgroundLogStart === undefined || !this.replica.isInIsr) return this.#deleteBefore(offset)
    if (this.#isStoringLogStart) return false
    this.#isStoringLogStart = true
    this.#backgroundLogStart.run(this.#storeLogStart(offset, this.replica.truncationCount))
    return false
  }

  /** The work can wait in a queue, so the replica may change before it begins, and again during its fsyncs. */
  *#storeLogStart(offset: number, truncationCount: number): SteppedWork {
    const { replica } = this
    const isCurrent = (): boolean => !this.#isEnded && !replica.isClosed && replica.truncationCount === truncationCount
    if (isCurrent()) yield* replica.prepareLogStart(offset)
    this.#isStoringLogStart = false
    if (isCurrent() && this.#deleteBefore(offset)) this.#backgroundLogStart?.onMoved(this)
  }

  #deleteBefore(offset: number): boolean {
    try {
      this.replica.moveLogStart(offset)
      return true
    } catch (error) {
      // The disk is stalled or full. The leader repeats its log start until a request reports it.
      if (!(error instanceof DiskError)) throw error
      return false
    }
  }
}
