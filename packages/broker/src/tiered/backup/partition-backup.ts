// Tracks which offsets of one partition are in packs, and decides which ranges its leader uploads next.
import type { CutPartition, Extent } from '@streambus/tiered-storage'
import type { PartitionEnd } from './backup-source.ts'

/** Larger extents are never merged. */
const SMALL_BYTES = 4 * 1024 * 1024
/** An extent is merged with the later ones once they are this many times larger, so sizes grow by a factor of 4. */
const MERGE_RATIO = 3
/** Extents are rewritten when they exceed twice the log's size by this much. */
const REWRITE_SLACK_BYTES = 16 * 1024
/** For this many cuts after a read has failed, the extents in the store are not read from the log again. */
const UNREADABLE_CUTS = 100

export interface OffsetRange {
  readonly fromOffset: number
  readonly untilOffset: number
}

/** A partition as one attempt sees it. `startOffset` is the first offset that no remote segment has. */
export interface LogState extends Omit<PartitionEnd, 'clientStartOffset'> {
  readonly leaderEpoch: number
  /** The leader epoch of the last unclean election, or −1. */
  readonly uncleanEpoch: number
  readonly isCompacted: boolean
}

export interface PackStates {
  /** Packs that have vanished from the store. */
  readonly vanished: ReadonlySet<string>
  /** The packs to release, each with the number of uploaded bytes that this is worth. */
  readonly sparse: ReadonlyMap<string, number>
}

/** Each offset from the start to the end is in an extent, in a missing range, or in a compaction gap. */
export class PartitionBackup {
  #startOffset = 0
  #endOffset = 0
  #committedOffset = 0
  #leaderEpoch = -1
  /**
   * No extent has a record whose tombstone is below this offset. It is the offset up to which the log had purged
   * tombstones when the first extent was planned, or 0 if another leader may have added extents since.
   */
  #purgedOffset = 0
  /** A leader of the extents had purged tombstones or markers. */
  #isPurged = false
  #extents: readonly Extent[] = []
  #missing: readonly OffsetRange[] = []
  /** The partition's entry in the latest cut. */
  #saved: CutPartition | null
  #unreadableCuts = 0

  constructor(saved: CutPartition | null = null) {
    this.#saved = saved
    if (saved !== null) this.#load(saved)
  }

  get extents(): readonly Extent[] {
    return this.#extents
  }

  /** The offset ranges that are not uploaded yet, in ascending order. */
  get missing(): readonly OffsetRange[] {
    return this.#missing
  }

  get startOffset(): number {
    return this.#startOffset
  }

  get leaderEpoch(): number {
    return this.#leaderEpoch
  }

  /** The first offset that the store lacks. */
  get keptOffset(): number {
    return this.#missing[0]?.fromOffset ?? this.#endOffset
  }

  /** Called for each cut, when nothing is missing. */
  save(): CutPartition {
    const extents = this.#extents
    this.#unreadableCuts = Math.max(0, this.#unreadableCuts - 1)
    this.#saved = {
      startOffset: this.#startOffset,
      endOffset: this.#endOffset,
      leaderEpoch: this.#leaderEpoch,
      extents,
      ...(this.#isPurged && { isPurged: true }),
      ...(this.#committedOffset < this.#endOffset && { committedOffset: this.#committedOffset })
    }
    return this.#saved
  }

  /** The leader cannot read the range from `fromOffset`. Returns to the latest cut's extents if they have it. */
  unreadable(fromOffset: number): void {
    this.#unreadableCuts = UNREADABLE_CUTS
    if (this.#saved !== null && fromOffset < this.#saved.endOffset) this.#load(this.#saved)
  }

  /** Whether the extents of this missing range are unlikely to be merged soon. */
  isLongLived({ fromOffset, untilOffset }: OffsetRange): boolean {
    return untilOffset < this.#endOffset || bytesFrom(this.#saved?.extents ?? [], fromOffset) >= SMALL_BYTES
  }

  /** The highest purged offset at which the log from `fromOffset` on still continues the extents below. */
  purgeLimitAt(fromOffset: number): number {
    return Math.max(fromOffset, this.#purgedOffset)
  }

  /** Takes over the log's start and end offsets, and adds the ranges that the next cut must upload to `missing`. */
  plan(state: LogState, packs: PackStates): void {
    const log = this.#unreadableCuts > 0 ? { ...state, lostOffset: state.endOffset } : state
    const hasGrown = log.endOffset > this.#endOffset
    const isNewLeader = log.leaderEpoch !== this.#leaderEpoch
    if (isNewLeader) this.#purgedOffset = 0
    if (isNewLeader || log.endOffset < this.#endOffset) this.#dropUncommitted()
    this.#committedOffset = log.committedOffset
    this.#isPurged ||= log.purgedOffset > 0
    if (!this.#isContinuedBy(log)) this.#restart(log)
    this.#leaderEpoch = log.leaderEpoch
    this.#moveBounds(log)
    this.#drop(({ key }) => packs.vanished.has(key))
    if (!this.#canRead(log, this.keptOffset, 0) || this.#isWasteful(log, packs)) return this.#restart(log)
    const merged = new Set(hasGrown ? smallTailOf(this.#extents) : [])
    const isCompacted = log.isCompacted || this.#isPurged
    const isWorthMoving = (extent: Extent): boolean => {
      const releasedBytes = packs.sparse.get(extent.key)
      return (
        releasedBytes !== undefined && (!isCompacted || bytesFrom(this.#extents, extent.baseOffset) <= releasedBytes)
      )
    }
    this.#drop(
      extent => (merged.has(extent) || isWorthMoving(extent)) && this.#canRead(log, extent.baseOffset, log.lostOffset)
    )
    // Replicas compact independently: this leader may supply a record whose tombstone or marker later extents lack.
    if (isCompacted) this.#dropFrom(this.keptOffset)
  }

  /** Adds the next extent of the missing range that begins at `fromOffset`. False: it overlaps its neighbors. */
  add(fromOffset: number, extent: Extent): boolean {
    const at = this.#extents.findLastIndex(({ endOffset }) => endOffset <= fromOffset) + 1
    const range = this.#missing.find(each => each.fromOffset === fromOffset)
    const { baseOffset, endOffset } = extent
    if (range === undefined || endOffset > range.untilOffset || baseOffset < (this.#extents[at - 1]?.endOffset ?? 0))
      return false
    this.#extents = this.#extents.toSpliced(at, 0, extent)
    const rest = endOffset < range.untilOffset ? [{ ...range, fromOffset: endOffset }] : []
    this.#missing = this.#missing.flatMap(each => (each === range ? rest : [each]))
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
    this.#missing = []
  }

  #dropUncommitted(): void {
    if (this.#committedOffset >= this.#endOffset) return
    this.#extents = this.#extents.filter(({ endOffset }) => endOffset <= this.#committedOffset)
    this.#endOffset = this.#extents.at(-1)?.endOffset ?? this.#startOffset
    this.#missing = this.#missing.filter(({ untilOffset }) => untilOffset <= this.#endOffset)
  }

  #isContinuedBy({ startOffset, endOffset, lastEpochEndOffset, uncleanEpoch }: LogState): boolean {
    const hasDiverged =
      uncleanEpoch > this.#leaderEpoch || (lastEpochEndOffset >= 0 && lastEpochEndOffset < this.#endOffset)
    return !hasDiverged && startOffset < this.#endOffset && this.#endOffset <= endOffset
  }

  #canRead({ purgedOffset }: LogState, fromOffset: number, lostOffset: number): boolean {
    return purgedOffset <= this.purgeLimitAt(fromOffset) && lostOffset <= fromOffset
  }

  /** Compaction has made the log much smaller than its extents, or than a pack that only a rewrite can release. */
  #isWasteful(log: LogState, { sparse }: PackStates): boolean {
    if (log.lostOffset > log.startOffset) return false
    const isStuck = ({ key, baseOffset }: Extent): boolean =>
      (sparse.get(key) ?? 0) > log.sizeBytes && !this.#canRead(log, baseOffset, 0)
    return bytesFrom(this.#extents, 0) > 2 * log.sizeBytes + REWRITE_SLACK_BYTES || this.#extents.some(isStuck)
  }

  #restart({ startOffset, endOffset, purgedOffset }: LogState): void {
    this.#startOffset = startOffset
    this.#endOffset = endOffset
    this.#purgedOffset = purgedOffset
    this.#isPurged = purgedOffset > 0
    this.#extents = []
    this.#missing = []
    this.#addMissing([{ fromOffset: startOffset, untilOffset: endOffset }])
  }

  #moveBounds(log: LogState): void {
    // A new leader may have older records. In a compacted log the extents may lack their tombstones.
    const startOffset = log.isCompacted ? Math.max(log.startOffset, this.#startOffset) : log.startOffset
    const firstOffset = Math.min(this.#startOffset, this.#extents[0]?.baseOffset ?? Infinity)
    const added = [
      { fromOffset: startOffset, untilOffset: firstOffset },
      { fromOffset: this.#endOffset, untilOffset: log.endOffset }
    ]
    this.#startOffset = startOffset
    this.#endOffset = log.endOffset
    this.#extents = this.#extents.filter(({ endOffset }) => endOffset > startOffset)
    this.#addMissing(added)
  }

  #drop(isDropped: (extent: Extent) => boolean): void {
    const dropped = new Set(this.#extents.filter(isDropped))
    if (dropped.size === 0) return
    const ranges = this.#extents.flatMap((extent, at) => {
      // Include the preceding compaction gap, so that adjacent extents form one range.
      const fromOffset = dropped.has(this.#extents[at - 1] as Extent) ? this.#extents[at - 1]?.endOffset : undefined
      return dropped.has(extent) ? [{ fromOffset: fromOffset ?? extent.baseOffset, untilOffset: extent.endOffset }] : []
    })
    this.#extents = this.#extents.filter(extent => !dropped.has(extent))
    this.#addMissing(ranges)
  }

  /** Marks everything from `fromOffset` on for upload. That offset must not lie inside an extent. */
  #dropFrom(fromOffset: number): void {
    this.#extents = this.#extents.filter(({ endOffset }) => endOffset <= fromOffset)
    this.#addMissing([{ fromOffset, untilOffset: this.#endOffset }])
  }

  /** Joins adjacent ranges, and leaves out what is below the start. */
  #addMissing(ranges: readonly OffsetRange[]): void {
    const joined: OffsetRange[] = []
    for (const range of [...this.#missing, ...ranges].sort((a, b) => a.fromOffset - b.fromOffset)) {
      const { untilOffset } = range
      const fromOffset = Math.max(range.fromOffset, this.#startOffset)
      const last = joined.at(-1)
      if (fromOffset >= untilOffset) continue
      if (last === undefined || last.untilOffset < fromOffset) joined.push({ fromOffset, untilOffset })
      else joined[joined.length - 1] = { ...last, untilOffset: Math.max(last.untilOffset, untilOffset) }
    }
    this.#missing = joined
  }
}

function bytesFrom(extents: readonly Extent[], offset: number): number {
  return extents.reduce((sum, { endOffset, length }) => sum + (endOffset > offset ? length : 0), 0)
}

/** The last extents that are due to be merged with each other and with the new records. */
function smallTailOf(extents: readonly Extent[]): readonly Extent[] {
  let first = extents.length
  let laterBytes = 0
  for (let at = extents.length - 1; at >= 0; at--) {
    const { length } = extents[at] as Extent
    if (length >= SMALL_BYTES) break
    if (length * MERGE_RATIO <= laterBytes) first = at
    laterBytes += length
  }
  return extents.slice(first)
}
