// Tracks which offsets of one partition are backed up, and decides which ranges its leader uploads next.
import { assert } from '@streambus/base'
import type { CutPartition, Extent } from '@streambus/tiered-storage'
import type { PartitionEnd } from './backup-source.ts'

/** Extents (uploaded byte ranges) of this size or more are never merged. */
const MERGEABLE_BYTES_MAX = 4 * 1024 * 1024
/**
 * An extent is merged with the extents after it once their total size is this multiple of its own: an extent of 10 KiB,
 * once 30 KiB follow it. So a merge at least quadruples its size, and each byte is uploaded only a few times.
 */
const MERGE_RATIO = 3
/**
 * Compaction shrinks a log, but not its extents. The log is uploaded again in full when the extents exceed twice its
 * size by this much: a log of 100 KiB, once its extents have more than 216 KiB.
 */
const REWRITE_SLACK_BYTES = 16 * 1024
/** For this many restore points after a failed log read, uploaded extents are not read from the log again. */
const UNREADABLE_CUTS = 100

export interface OffsetRange {
  readonly fromOffset: number
  readonly untilOffset: number
}

/** A partition's state during one backup attempt. `startOffset` is the first offset that no remote segment has. */
export interface LogState extends Omit<PartitionEnd, 'clientStartOffset'> {
  readonly leaderEpoch: number
  /** The leader epoch of the last unclean election, or −1. */
  readonly uncleanEpoch: number
  readonly isCompacted: boolean
}

export interface PackStates {
  /** The keys of the data objects that are missing from the store. */
  readonly lostKeys: ReadonlySet<string>
  /** The keys of the objects to rewrite, each with the maximum bytes worth uploading to free the object. */
  readonly rewriteBudgets: ReadonlyMap<string, number>
}

/** Each offset from the start to the end is in an extent, in a missing range, or in a compaction gap. */
export class PartitionBackup {
  #startOffset = 0
  #endOffset = 0
  #committedOffset = 0
  #leaderEpoch = -1
  /**
   * The offset up to which the log had purged tombstones when the first extent was planned. The records that those
   * tombstones deleted were gone by then, so no extent has one. 0 if another leader may have added extents since.
   */
  #purgedOffset = 0
  /** True if a leader that uploaded extents had purged tombstones or transaction markers. */
  #isPurged = false
  #extents: readonly Extent[] = []
  #missingRanges: readonly OffsetRange[] = []
  /** The partition's entry in the latest restore point. */
  #savedEntry: CutPartition | null
  #unreadableCuts = 0

  constructor(savedEntry: CutPartition | null = null) {
    this.#savedEntry = savedEntry
    if (savedEntry !== null) this.#load(savedEntry)
  }

  get extents(): readonly Extent[] {
    return this.#extents
  }

  /** The offset ranges that are not uploaded yet, in ascending order. */
  get missingRanges(): readonly OffsetRange[] {
    return this.#missingRanges
  }

  get startOffset(): number {
    return this.#startOffset
  }

  get leaderEpoch(): number {
    return this.#leaderEpoch
  }

  /** The first offset that the store lacks. */
  get keptOffset(): number {
    return this.#missingRanges[0]?.fromOffset ?? this.#endOffset
  }

  /** Returns the partition's entry for a new restore point. Call it only when all ranges are uploaded. */
  save(): CutPartition {
    assert(this.#missingRanges.length === 0, 'a restore point has every offset of a partition')
    const extents = this.#extents
    this.#unreadableCuts = Math.max(0, this.#unreadableCuts - 1)
    this.#savedEntry = {
      startOffset: this.#startOffset,
      endOffset: this.#endOffset,
      leaderEpoch: this.#leaderEpoch,
      extents,
      ...(this.#isPurged && { isPurged: true }),
      ...(this.#committedOffset < this.#endOffset && { committedOffset: this.#committedOffset })
    }
    return this.#savedEntry
  }

  /** Handles a failed log read at `fromOffset`: reverts to the latest restore point if that covers the offset. */
  onReadFailed(fromOffset: number): void {
    this.#unreadableCuts = UNREADABLE_CUTS
    if (this.#savedEntry !== null && fromOffset < this.#savedEntry.endOffset) this.#load(this.#savedEntry)
  }

  /** Whether the extents of this missing range are unlikely to be merged soon. */
  isLongLived({ fromOffset, untilOffset }: OffsetRange): boolean {
    return (
      untilOffset < this.#endOffset || bytesFrom(this.#savedEntry?.extents ?? [], fromOffset) >= MERGEABLE_BYTES_MAX
    )
  }

  /**
   * An upload from `fromOffset` is valid only if compaction has purged no tombstones beyond the returned offset.
   * Suppose that an extent has a record at offset 50, and its tombstone at 120 is purged before the upload from 100. A
   * restore would then bring the deleted record back.
   */
  purgeLimitAt(fromOffset: number): number {
    return Math.max(fromOffset, this.#purgedOffset)
  }

  /** Adopts the log's start and end offsets, and determines the ranges that must be uploaded next. */
  plan(state: LogState, packs: PackStates): void {
    const log = this.#unreadableCuts > 0 ? { ...state, lostOffset: state.endOffset } : state
    const hasGrown = log.endOffset > this.#endOffset
    const isNewLeader = log.leaderEpoch !== this.#leaderEpoch
    if (isNewLeader) this.#purgedOffset = 0
    if (isNewLeader || log.endOffset < this.#endOffset) this.#dropUncommitted()
    this.#committedOffset = log.committedOffset
    this.#isPurged ||= log.purgedOffset > 0
    if (!this.#isContinuedBy(log)) this.#planFullUpload(log)
    this.#leaderEpoch = log.leaderEpoch
    this.#moveBounds(log)
    this.#dropExtents(({ key }) => packs.lostKeys.has(key))
    if (!this.#canRead(log, this.keptOffset, 0) || this.#isWasteful(log, packs)) return this.#planFullUpload(log)
    const extentsToMerge = new Set(hasGrown ? mergeableTailOf(this.#extents) : [])
    const isCompacted = log.isCompacted || this.#isPurged
    const isWorthMoving = (extent: Extent): boolean => {
      const releasedBytes = packs.rewriteBudgets.get(extent.key)
      return (
        releasedBytes !== undefined && (!isCompacted || bytesFrom(this.#extents, extent.baseOffset) <= releasedBytes)
      )
    }
    this.#dropExtents(
      extent =>
        (extentsToMerge.has(extent) || isWorthMoving(extent)) && this.#canRead(log, extent.baseOffset, log.lostOffset)
    )
    // Replicas compact independently, so this leader may upload a record whose tombstone or marker the later extents
    // lack. Upload those extents again too.
    if (isCompacted) this.#dropFrom(this.keptOffset)
  }

  /** Adds the next extent of the missing range at `fromOffset`. Returns false if the extent overlaps its neighbors. */
  add(fromOffset: number, extent: Extent): boolean {
    const index = this.#extents.findLastIndex(({ endOffset }) => endOffset <= fromOffset) + 1
    const range = this.#missingRanges.find(each => each.fromOffset === fromOffset)
    const { baseOffset, endOffset } = extent
    if (range === undefined || endOffset > range.untilOffset || baseOffset < (this.#extents[index - 1]?.endOffset ?? 0))
      return false
    this.#extents = this.#extents.toSpliced(index, 0, extent)
    const remainingRanges = endOffset < range.untilOffset ? [{ ...range, fromOffset: endOffset }] : []
    this.#missingRanges = this.#missingRanges.flatMap(each => (each === range ? remainingRanges : [each]))
    return true
  }

  #load({ startOffset, endOffset, leaderEpoch, extents, isPurged = false, committedOffset }: CutPartition): void {
    this.#committedOffset = committedOffset ?? endOffset
    this.#startOffset = startOffset
    this.#endOffset = endOffset
    this.#leaderEpoch = leaderEpoch
    this.#purgedOffset = 0
    this.#isPurged = isPurged
    this.#extents = extents
    this.#missingRanges = []
  }

  #dropUncommitted(): void {
    if (this.#committedOffset >= this.#endOffset) return
    this.#extents = this.#extents.filter(({ endOffset }) => endOffset <= this.#committedOffset)
    this.#endOffset = this.#extents.at(-1)?.endOffset ?? this.#startOffset
    this.#missingRanges = this.#missingRanges.filter(({ untilOffset }) => untilOffset <= this.#endOffset)
  }

  #isContinuedBy({ startOffset, endOffset, lastEpochEndOffset, uncleanEpoch }: LogState): boolean {
    const hasDiverged =
      uncleanEpoch > this.#leaderEpoch || (lastEpochEndOffset >= 0 && lastEpochEndOffset < this.#endOffset)
    return !hasDiverged && startOffset < this.#endOffset && this.#endOffset <= endOffset
  }

  #canRead({ purgedOffset }: LogState, fromOffset: number, lostOffset: number): boolean {
    return purgedOffset <= this.purgeLimitAt(fromOffset) && lostOffset <= fromOffset
  }

  /**
   * Whether a full upload would save space: the extents are much larger than the compacted log, or one of them cannot
   * be uploaded again by itself, and keeps an object larger than the log from being deleted.
   */
  #isWasteful(log: LogState, { rewriteBudgets }: PackStates): boolean {
    if (log.lostOffset > log.startOffset) return false
    const isStuck = ({ key, baseOffset }: Extent): boolean =>
      (rewriteBudgets.get(key) ?? 0) > log.sizeBytes && !this.#canRead(log, baseOffset, 0)
    return bytesFrom(this.#extents, 0) > 2 * log.sizeBytes + REWRITE_SLACK_BYTES || this.#extents.some(isStuck)
  }

  #planFullUpload({ startOffset, endOffset, purgedOffset }: LogState): void {
    this.#startOffset = startOffset
    this.#endOffset = endOffset
    this.#purgedOffset = purgedOffset
    this.#isPurged = purgedOffset > 0
    this.#extents = []
    this.#missingRanges = []
    this.#addMissing([{ fromOffset: startOffset, untilOffset: endOffset }])
  }

  #moveBounds(log: LogState): void {
    // A new leader's log may start before the backup does. In a compacted log, skip those earlier records, because the
    // backup may lack their tombstones.
    const startOffset = log.isCompacted ? Math.max(log.startOffset, this.#startOffset) : log.startOffset
    const firstOffset = Math.min(this.#startOffset, this.#extents[0]?.baseOffset ?? Infinity)
    const newRanges = [
      { fromOffset: startOffset, untilOffset: firstOffset },
      { fromOffset: this.#endOffset, untilOffset: log.endOffset }
    ]
    this.#startOffset = startOffset
    this.#endOffset = log.endOffset
    this.#extents = this.#extents.filter(({ endOffset }) => endOffset > startOffset)
    this.#addMissing(newRanges)
  }

  #dropExtents(isDropped: (extent: Extent) => boolean): void {
    const droppedExtents = new Set(this.#extents.filter(isDropped))
    if (droppedExtents.size === 0) return
    const ranges = this.#extents.flatMap((extent, index) => {
      // Include the preceding compaction gap, so that adjacent extents form one range.
      const fromOffset = droppedExtents.has(this.#extents[index - 1] as Extent)
        ? this.#extents[index - 1]?.endOffset
        : undefined
      return droppedExtents.has(extent)
        ? [{ fromOffset: fromOffset ?? extent.baseOffset, untilOffset: extent.endOffset }]
        : []
    })
    this.#extents = this.#extents.filter(extent => !droppedExtents.has(extent))
    this.#addMissing(ranges)
  }

  /** Marks everything from `fromOffset` on for upload. That offset must not lie inside an extent. */
  #dropFrom(fromOffset: number): void {
    this.#extents = this.#extents.filter(({ endOffset }) => endOffset <= fromOffset)
    this.#addMissing([{ fromOffset, untilOffset: this.#endOffset }])
  }

  /** Adds ranges to upload. Merges adjacent ranges, and omits offsets below the start offset. */
  #addMissing(ranges: readonly OffsetRange[]): void {
    const mergedRanges: OffsetRange[] = []
    for (const range of [...this.#missingRanges, ...ranges].sort((a, b) => a.fromOffset - b.fromOffset)) {
      const { untilOffset } = range
      const fromOffset = Math.max(range.fromOffset, this.#startOffset)
      const last = mergedRanges.at(-1)
      if (fromOffset >= untilOffset) continue
      if (last === undefined || last.untilOffset < fromOffset) mergedRanges.push({ fromOffset, untilOffset })
      else mergedRanges[mergedRanges.length - 1] = { ...last, untilOffset: Math.max(last.untilOffset, untilOffset) }
    }
    this.#missingRanges = mergedRanges
  }
}

function bytesFrom(extents: readonly Extent[], offset: number): number {
  return extents.reduce((sum, { endOffset, length }) => sum + (endOffset > offset ? length : 0), 0)
}

/** The last extents that are due to be merged with each other and with the new records. */
function mergeableTailOf(extents: readonly Extent[]): readonly Extent[] {
  let first = extents.length
  let laterBytes = 0
  for (let index = extents.length - 1; index >= 0; index--) {
    const { length } = extents[index] as Extent
    if (length >= MERGEABLE_BYTES_MAX) break
    if (length * MERGE_RATIO <= laterBytes) first = index
    laterBytes += length
  }
  return extents.slice(first)
}
