// Changes the files of a log (new segments, deletion, truncation, snapshots) so that a crash does no harm.
import { assert, type Clock, type DiskWork } from '@streambus/base'
import { saveCompactedEpochs, truncateCompactedEpochs } from './compacted-epochs.ts'
import type { CleanedGroup } from './compaction/rewrite.ts'
import { dropCleaned, swapIn } from './compaction/swap.ts'
import type { CompactionGaps } from './compaction-gaps.ts'
import type { EpochCache } from './epoch-cache.ts'
import { LogCorrupt } from './errors.ts'
import { LogStart } from './log-start.ts'
import type { AbortedTransaction } from './lookup/transaction-index.ts'
import type { LostRanges } from './lost-ranges.ts'
import { findAborted, loadProducerState, type ReplayOptions } from './producer/producer-replay.ts'
import type { ProducerState } from './producer/producer-state.ts'
import type { SnapshotFiles } from './producer/snapshot-files.ts'
import type { RecoveredLog } from './recovery/recovery.ts'
import { Segment, type SegmentContext } from './segment/segment.ts'
import { createSegment, deleteSegment, listTorn } from './segment/segment-life.ts'
import { SegmentList } from './segment/segment-list.ts'

/**
 * So much of a log may be replayed for the producer state at a start after a crash, besides what came since the last
 * checkpoint: it is soon walked, and a snapshot costs syncs.
 */
export const REPLAY_BYTES_MAX = 4 * 1024 * 1024

/** A start reads so much of a log in less time than a stop needs to sync a snapshot. */
const REPLAYED_BYTES = 64 * 1024

export interface LogLayoutOptions {
  readonly clock: Clock
  /** Called before the end of the log moves below what may be checkpointed as durable. */
  readonly lowerRecoveryPoint: (offset: number) => void
  readonly expirationMs: () => number
}

/**
 * What a log consists of on disk, and every change of it that is not an append: each is durable when it returns, and
 * a crash in the middle leaves the state before or after it. Throws DiskError.
 */
export class LogLayout {
  readonly segments: SegmentList
  readonly epochs: EpochCache
  readonly snapshots: SnapshotFiles
  readonly lost: LostRanges
  producers: ProducerState
  /** A truncation has begun to change the files and has not finished, so this object may not match them. */
  isPartlyTruncated = false
  readonly #gaps: CompactionGaps
  readonly #context: SegmentContext
  readonly #options: LogLayoutOptions
  readonly #start: LogStart
  /** Asked for once: only a start makes more of them. */
  #torn: readonly string[] | null = null
  #sizeAtSnapshot: number
  /** So much of the active segment the newest snapshot covers at least. */
  #snapshotBytes = 0

  constructor(context: SegmentContext, recovered: RecoveredLog, options: LogLayoutOptions) {
    this.#context = context
    this.#options = options
    this.segments = new SegmentList(recovered.segments, options.clock)
    this.epochs = recovered.epochs
    this.snapshots = recovered.snapshots
    this.producers = recovered.producers
    this.lost = recovered.lost
    this.#gaps = recovered.gaps
    this.#start = new LogStart(context.disk, context.directory, recovered.logStartOffset)
    this.#sizeAtSnapshot = this.segments.sizeBytes
  }

  get logStartOffset(): number {
    return this.#start.offset
  }

  /** Ahead of `logStartOffset` while a deletion is being prepared. */
  get storedStartOffset(): number {
    return this.#start.storedOffset
  }

  get active(): Segment {
    return this.segments.active
  }

  /**
   * Lets a start after a crash begin near the end: indexes, and a producer snapshot if much was written since the last.
   */
  saveCaches(): void {
    this.active.saveIndexes(false)
    this.epochs.save()
    if (Math.abs(this.segments.sizeBytes - this.#sizeAtSnapshot) > REPLAY_BYTES_MAX) this.saveSnapshot()
  }

  /**
   * Before a clean stop. Thousands of syncs less: most logs have written little since their last snapshot, and a start
   * reads that again. Without one at or above the active segment, producers of deleted records would be forgotten.
   */
  saveForStart(): void {
    const { baseOffset, sizeBytes } = this.active
    this.active.dropReserve()
    const isKnownBelow = baseOffset === 0 || (this.snapshots.offsets[0] ?? -1) >= baseOffset
    if (!isKnownBelow || sizeBytes - this.#snapshotBytes > REPLAYED_BYTES) this.saveSnapshot()
    this.active.saveIndexes(true)
    this.epochs.save()
  }

  saveSnapshot(): void {
    this.snapshots.save(this.active.endOffset, this.producers, this.active.baseOffset)
    this.#sizeAtSnapshot = this.segments.sizeBytes
    this.#snapshotBytes = this.active.sizeBytes
  }

  /**
   * Snapshot → indexes → leader epochs → create new → sync directory → publish. The old segment must be synced: so only
   * the last one can be torn.
   */
  roll(nowMs: number): void {
    const old = this.active
    old.dropReserve()
    this.saveSnapshot()
    old.saveIndexes(true)
    this.epochs.save()
    this.segments.push(createSegment(this.#context, old.endOffset, nowMs))
    this.#snapshotBytes = 0
    old.seal()
  }

  /** `moveLogStart(offset)` will find this on the disk. Throws DiskError. */
  storeLogStart(offset: number): DiskWork {
    return this.#start.store(offset)
  }

  moveLogStart(offset: number): void {
    this.#start.raise(offset)
    this.epochs.truncateFromStart(offset)
    this.lost.truncateFromStart(offset)
  }

  copyLogStart(): void {
    this.#start.saveCopy()
  }

  /** No file changes its name any more. */
  close(): void {
    this.#start.abandon()
  }

  /** Whether the oldest segment lies below the log start as a whole, and is not the active one. */
  get isFirstDeleted(): boolean {
    return this.segments.count > 1 && this.segments.first.endOffset <= this.logStartOffset
  }

  /**
   * Takes away the files of the oldest segment, which lies below the log start. That was durable first: whatever of the
   * unlinks reaches the disk, what is left is dropped at the next start. Returns its bytes.
   */
  deleteFirst(): number {
    assert(this.isFirstDeleted, 'a segment goes when the log starts behind it')
    const { first, all } = this.segments
    this.#delete(first)
    if ((all[1] as Segment).endOffset > this.logStartOffset) this.#syncDirectory()
    this.segments.removeFirst()
    return first.sizeBytes
  }

  /**
   * Throws LogCorrupt if the batches around `offset` overlap, which shows a corrupt base offset. If it is too high,
   * `cutAt(offset)` would remove earlier records; if it is too low, it would keep a batch that must be removed.
   */
  checkCut(offset: number): void {
    const index = this.segments.floorIndex(offset - 1)
    const segment = this.segments.all[index] as Segment
    const position = segment.positionOf(offset - 1)
    if (position < 0) return
    const scanner = segment.scanNear(position)
    const segmentEnd = this.segments.all[index + 1]?.baseOffset ?? segment.endOffset
    for (let hasBatch = segment.advance(scanner); hasBatch; ) {
      const { lastOffset } = scanner.batch
      hasBatch = scanner.next() === 'batch'
      if (lastOffset >= (hasBatch ? scanner.batch.baseOffset : segmentEnd)) {
        const reason = 'the offsets of two batches overlap'
        throw new LogCorrupt({ path: segment.path, position, reason, quarantined: null })
      }
      if (lastOffset >= offset) return
    }
  }

  /** Cuts everything from the batch that contains `offset`, which is above the first segment's base. */
  cutAt(offset: number, nowMs: number): void {
    const endOffset = this.#batchStart(offset)
    this.lost.save()
    truncateCompactedEpochs(this.#context.disk, this.#context.directory, endOffset)
    this.#options.lowerRecoveryPoint(endOffset)
    this.isPartlyTruncated = true
    this.#cutOff(this.segments.removeFrom(offset))
    const { active } = this
    const wasEnded = !active.isActive
    active.isActive = true
    const position = active.positionOf(offset)
    active.truncateTo(position >= 0 ? position : active.sizeBytes)
    active.syncNow()
    // Compaction may have left gaps in an ended segment, and a start takes those of the last one for damage; and a gap
    // before the cut: offsets go on behind it.
    if (active.endOffset < endOffset || (wasEnded && active.sizeBytes > 0)) this.#beginSegmentAt(endOffset, nowMs)
    // The log start may lie inside a batch that just went as a whole.
    this.#start.reset(Math.min(this.logStartOffset, endOffset))
    this.#truncated(nowMs)
  }

  /** Drops all records; the next one gets `offset`. */
  restartAt(offset: number, nowMs: number): void {
    this.lost.save()
    truncateCompactedEpochs(this.#context.disk, this.#context.directory, 0)
    this.#options.lowerRecoveryPoint(0)
    this.isPartlyTruncated = true
    // Upwards the log start goes first: after a crash, the next start drops what lies below it. Downwards it goes last:
    // records that were deleted must not come back.
    const isUpwards = offset > this.logStartOffset
    if (isUpwards) this.#start.storeNow(offset)
    // Before the segments: what a snapshot knows of the old records must not be taken for the state of the new ones.
    this.snapshots.dropAbove(-1)
    const removed = this.segments.all
    const isBelowStart = ({ endOffset }: Segment): boolean => isUpwards && endOffset <= offset
    this.#cutOff(removed.filter(segment => !isBelowStart(segment)))
    for (const segment of removed) if (isBelowStart(segment)) this.#delete(segment)
    this.segments.reset(createSegment(this.#context, offset, nowMs))
    this.#start.reset(offset)
    if (isUpwards) this.lost.truncateFromStart(offset)
    // The records that come next may be of an earlier epoch than those that were dropped.
    this.epochs.truncateFromEnd(0)
    this.#truncated(nowMs)
  }

  /**
   * Puts what a compaction round has cleaned in the place of its segments. False, and its files are gone, when they
   * are not what it read any more.
   */
  swapIn(group: CleanedGroup, nowMs: number): boolean {
    const { disk, directory } = this.#context
    const replaced = this.segments.all.filter(({ baseOffset }) => group.replaced.includes(baseOffset))
    this.lost.save()
    this.#gaps.record([group], this.segments.all)
    const ended = this.epochs.entries.filter(({ startOffset }) => startOffset < this.active.baseOffset)
    const starts = ended.map(({ epoch, startOffset }) => ({ leaderEpoch: epoch, baseOffset: startOffset }))
    saveCompactedEpochs(disk, directory, starts)
    for (const segment of replaced) segment.release()
    if (!swapIn(disk, directory, group)) return false
    const createdMs = replaced[0]?.createdMs ?? nowMs
    const cleaned = new Segment(this.#context, { ...group, createdMs })
    cleaned.writtenMs = replaced.at(-1)?.writtenMs ?? createdMs
    cleaned.lastAppendMs = replaced.at(-1)?.lastAppendMs ?? -1
    this.segments.replace(replaced, cleaned)
    return true
  }

  dropCleaned({ baseOffset }: CleanedGroup): void {
    dropCleaned(this.#context.disk, this.#context.directory, baseOffset)
  }

  /**
   * The aborted transactions with records in [fromOffset, untilOffset). Throws SegmentOffline, LogCorrupt, DiskError.
   */
  abortedBetween(fromOffset: number, untilOffset: number): AbortedTransaction[] {
    const { segments } = this
    const found: AbortedTransaction[] = []
    for (let i = segments.floorIndex(fromOffset); i < segments.count; i++) {
      const segment = segments.use(i)
      // What was just found counts, not what the segment remembers of it: it may have been evicted meanwhile.
      for (const transaction of segment.aborted ?? this.loadAborted(segment, this.#options.clock.wallMs())) {
        if (transaction.lastOffset >= fromOffset && transaction.firstOffset < untilOffset) found.push(transaction)
        if (transaction.lastStableOffset >= untilOffset) return found
      }
    }
    return found
  }

  /**
   * Where the oldest transaction begins that was open when the log ended at `offset`; −1: none was. Reads the log from
   * the newest snapshot below on, if there were transactions at all. Throws LogCorrupt, DiskError.
   */
  undecidedAt(offset: number, nowMs: number): number {
    if (!this.producers.hasTransactions) return -1
    return loadProducerState(this.#replay(nowMs), offset).firstUndecidedOffset
  }

  /** Finds out the aborted transactions of a segment. Throws LogCorrupt. */
  loadAborted(segment: Segment, nowMs: number): readonly AbortedTransaction[] {
    const aborted = findAborted(this.#replay(nowMs), segment)
    segment.setAborted(aborted)
    return aborted
  }

  #beginSegmentAt(offset: number, nowMs: number): void {
    const old = this.active
    const hasGap = old.endOffset < offset
    old.endOffset = offset
    if (hasGap) this.#gaps.record([old], this.segments.all)
    if (old.aborted === null) this.loadAborted(old, nowMs)
    old.saveIndexes(true)
    this.epochs.save()
    this.segments.push(createSegment(this.#context, offset, nowMs))
    old.seal()
  }

  #truncated(nowMs: number): void {
    const { endOffset } = this.active
    this.#snapshotBytes = 0
    this.epochs.truncateFromEnd(endOffset)
    this.#gaps.truncateFromEnd(endOffset)
    this.snapshots.dropAbove(endOffset)
    const replay = this.#replay(nowMs)
    this.producers = loadProducerState(replay, endOffset)
    if (this.active.aborted === null) this.loadAborted(this.active, nowMs)
    this.isPartlyTruncated = false
  }

  #replay(nowMs: number): ReplayOptions {
    const expirationMs = this.#options.expirationMs()
    return { segments: this.segments.all, snapshots: this.snapshots, nowMs, expirationMs }
  }

  /** Where the batch begins that contains `offset`: a cut takes it as a whole. */
  #batchStart(offset: number): number {
    const segment = this.segments.all[this.segments.floorIndex(offset)] as Segment
    const position = segment.positionOf(offset)
    if (position < 0) return offset
    const scanner = segment.scan(position)
    return segment.advance(scanner) ? Math.min(offset, scanner.batch.baseOffset) : offset
  }

  /** Newest first, one by one: whatever a power cut leaves must have no hole. */
  #cutOff(segments: readonly Segment[]): void {
    for (const segment of segments.toReversed()) {
      this.#delete(segment)
      this.#syncDirectory()
    }
  }

  /** Not synced. */
  #delete(segment: Segment): void {
    this.#torn ??= listTorn(this.#context)
    deleteSegment(this.#context, segment, this.#torn)
  }

  #syncDirectory(): void {
    this.#context.disk.syncDirectory(this.#context.directory)
  }
}
