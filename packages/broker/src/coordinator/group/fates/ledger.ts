// The stored fates of one partition's records for one group: a head with positions and totals, and ranges of offsets.
import { firstWhere } from '@streambus/base'
import type { FateRange, FinalFate } from '@streambus/protocol'
import type { Span } from '../../../partition-access/backlog/evidence.ts'
import type { SharePartitionId } from '../../../rpc/share-state.ts'

export type FateTotals = Readonly<Record<FinalFate, number>>

/** Offsets and wall times are −1 if there is none. */
export interface LedgerHead {
  /** The topic's name, which outlasts its deletion. */
  readonly topic: string
  readonly isQueue: boolean
  /** Only ranges with this generation are valid, so one record can drop them all. */
  readonly generation: number
  /** The topic's partition count when the group first read it. */
  readonly partitionCount: number
  /** The reader began here. Earlier records are not its work. */
  readonly firstOffset: number
  /** Below this offset, a record that is in no range has an unknown fate. */
  readonly knownOffset: number
  /** Each record below this offset has a final fate: that of its range, or `finished`. */
  readonly position: number
  /** A queue's first unread offset. A consumer group is known to have fetched up to here. */
  readonly readOffset: number
  /** The last commit of a consumer group that the ledger covers. */
  readonly committedOffset: number
  /** A queue's unfinished jobs below `readOffset`. */
  readonly unfinishedCount: number
  /** The partition's leader epoch at the last change. A later leader uses it to detect a truncation. */
  readonly leaderEpoch: number
  /** The member that last moved the position; empty for a consumer with manual assignment. */
  readonly memberId: string | null
  /** When the position last moved, and when a record was last finished. */
  readonly movedMs: number
  readonly finishedMs: number
  /** A queue's offset reset, until the partition's leader has applied it. */
  readonly resetMs: number
  readonly resetClientId: string | null
  /** When the topic was deleted, and the partition's end offset then. */
  readonly deletedMs: number
  readonly endOffset: number
  /** The dead-lettered jobs whose ranges were dropped at a limit, and when that last happened. */
  readonly unlistedDead: number
  readonly unlistedMs: number
  /** From this offset on, the partition may have copies of dead jobs that are not marked as retried yet. */
  readonly retryOffset: number
  /** The records that have had each fate. A record that is read again after an offset reset counts again. */
  readonly totals: FateTotals
  /** When the position passed which offsets; see position-times.ts. */
  readonly times: readonly number[]
  /** Whether the position may have passed transaction markers, aborted records or compaction gaps. */
  readonly hasGaps: boolean
}

export interface TimedRange extends FateRange {
  readonly timeMs: number
}

export interface StoredRange extends TimedRange {
  readonly generation: number
  /** The range's number in its record's key. Slots are reused, or keys would fill the log with tombstones. */
  readonly slot: number
}

export const NO_FATES: FateTotals = {
  finished: 0,
  skipped: 0,
  expired: 0,
  deleted: 0,
  dead: 0,
  cancelled: 0,
  unknown: 0
}

export class Ledger {
  readonly id: SharePartitionId
  #head: LedgerHead | null = null
  /** All stored ranges, including those of other generations. Most ledgers have none. */
  #slots: Map<number, StoredRange> | null = null
  /** The valid ranges by offset; null until they are needed, because a log has them in any order. */
  #sorted: StoredRange[] | null = null
  #listedDead = 0
  #lowestFreeSlot = 0

  constructor({ groupId, topicId, partition }: SharePartitionId) {
    this.id = { groupId, topicId, partition }
  }

  /** False if only the ranges of a deleted ledger are left. */
  get exists(): boolean {
    return this.#head !== null
  }

  /** Call only if the ledger exists. */
  get head(): LedgerHead {
    return this.#head as LedgerHead
  }

  get slotCount(): number {
    return this.#slots?.size ?? 0
  }

  /** The ranges, sorted by offset. They do not overlap. */
  get ranges(): readonly StoredRange[] {
    if (this.#slots === null) return NO_RANGES
    if (this.#sorted === null) {
      const valid = [...this.#slots.values()].filter(({ generation }) => generation === this.#head?.generation)
      this.#sorted = valid.sort((a, b) => a.fromOffset - b.fromOffset)
      this.#listedDead = valid.reduce((sum, range) => sum + openDeadIn(range), 0)
    }
    return this.#sorted
  }

  /** The dead-lettered jobs that have been neither retried nor discarded. */
  get deadCount(): number {
    return (this.ranges.length === 0 ? 0 : this.#listedDead) + this.head.unlistedDead
  }

  setHead(head: LedgerHead | null): void {
    if (head?.generation !== this.#head?.generation) this.#sorted = null
    this.#head = head
  }

  rangeIn(slot: number): StoredRange | null {
    return this.#slots?.get(slot) ?? null
  }

  setRange(slot: number, range: StoredRange | null): void {
    const previous = this.rangeIn(slot)
    if (range === null) {
      this.#slots?.delete(slot)
      this.#lowestFreeSlot = Math.min(this.#lowestFreeSlot, slot)
    } else (this.#slots ??= new Map()).set(slot, range)
    const sorted = this.#sorted
    const generation = this.#head?.generation
    if (sorted === null) return
    const indexOf = ({ fromOffset }: StoredRange): number =>
      firstWhere(sorted.length, index => (sorted[index] as StoredRange).fromOffset >= fromOffset)
    if (previous !== null && previous.generation === generation) {
      sorted.splice(sorted.indexOf(previous, indexOf(previous)), 1)
      this.#listedDead -= openDeadIn(previous)
    }
    if (range !== null && range.generation === generation) {
      sorted.splice(indexOf(range), 0, range)
      this.#listedDead += openDeadIn(range)
    }
  }

  freeSlot(): number {
    while (this.#slots?.has(this.#lowestFreeSlot) === true) this.#lowestFreeSlot++
    return this.#lowestFreeSlot
  }

  /** The slots of ranges that are no longer valid. */
  *obsoleteSlots(): Generator<number> {
    if (this.slotCount === this.ranges.length) return
    for (const [slot, { generation }] of this.#slots ?? []) if (generation !== this.#head?.generation) yield slot
  }

  rangeAt(offset: number): StoredRange | undefined {
    return this.rangesIn(offset, offset + 1)[0]
  }

  /** The ranges that overlap these offsets. */
  rangesIn(fromOffset: number, toOffset: number): readonly StoredRange[] {
    const { ranges } = this
    if (fromOffset >= toOffset) return NO_RANGES
    const start = firstWhere(ranges.length, index => (ranges[index] as StoredRange).toOffset > fromOffset)
    const end = firstWhere(ranges.length, index => (ranges[index] as StoredRange).fromOffset >= toOffset)
    return ranges.slice(start, end)
  }

  /** The parts of these offsets that are in no range. */
  gapsIn(fromOffset: number, toOffset: number): Span[] {
    const gaps: Span[] = []
    let offset = fromOffset
    for (const range of this.rangesIn(fromOffset, toOffset)) {
      if (offset < range.fromOffset) gaps.push([offset, range.fromOffset])
      offset = range.toOffset
    }
    if (offset < toOffset) gaps.push([offset, toOffset])
    return gaps
  }

  /** How many of these offsets are in no range. */
  gapSize(fromOffset: number, toOffset: number): number {
    return this.gapsIn(fromOffset, toOffset).reduce((sum, [from, to]) => sum + to - from, 0)
  }
}

const NO_RANGES: readonly StoredRange[] = []

export function openDeadIn({ reason, fromOffset, toOffset }: FateRange): number {
  return reason === 'dead-lettered' ? toOffset - fromOffset : 0
}
