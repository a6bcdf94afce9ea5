// The in-memory log: all entries after the last snapshot, and some before it for lagging followers.
import { assert } from '@streambus/base'
import { type Entry, entryBytes, type Membership, type Position, type SnapshotInfo } from './entry.ts'
import { MembershipHistory } from './membership.ts'

/** How many emptied array elements may remain after compaction, because removing them copies the whole array. */
const COMPACTED_SLOTS_MAX = 1_024

/**
 * The Raft log, without I/O. Invariants: indexes are consecutive, terms never decrease, and the current membership is
 * that of the last membership entry.
 */
export class RaftLog {
  #entries: (Entry | undefined)[] = []
  /** The array position of the first entry. Compaction has emptied the elements before it. */
  #head = 0
  /** The position right before the first entry. */
  #base: Position
  #members: MembershipHistory
  #bytes = 0

  /** `entries` must start right after the snapshot's last index, or earlier. */
  constructor(snapshot: SnapshotInfo, entries: readonly Entry[]) {
    const first = entries[0]
    assert(first === undefined || first.index <= snapshot.index + 1, 'no entries are missing behind the snapshot')
    this.#base = { index: snapshot.index, term: snapshot.term }
    this.#members = new MembershipHistory(snapshot.index, snapshot.membership)
    for (const entry of entries) if (entry.index > snapshot.index) this.append(entry)
  }

  get firstIndex(): number {
    return this.#base.index + 1
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length - this.#head
  }

  get last(): Position {
    return this.#entries.length > this.#head ? (this.#entries.at(-1) as Entry) : this.#base
  }

  get sizeBytes(): number {
    return this.#bytes
  }

  get membership(): Membership {
    return this.#members.current
  }

  get membershipIndex(): number {
    return this.#members.currentIndex
  }

  membershipAt(index: number): Membership {
    return this.#members.at(index)
  }

  /** The term of the entry at `index`, or null if the index is outside the log. */
  termAt(index: number): number | null {
    if (index === this.#base.index) return this.#base.term
    return this.#entryAt(index)?.term ?? null
  }

  /** Whether the log has an entry with this index and term: the AppendEntries consistency check. */
  matches({ index, term }: Position): boolean {
    return this.termAt(index) === term
  }

  /**
   * Finds the last entry that this log may share with a log that ends at `position`, by skipping entries with a higher
   * index or term. Resolving a conflict therefore costs one round trip per term instead of one per entry.
   */
  lastPossibleMatch(position: Position): Position {
    let index = Math.min(position.index, this.lastIndex)
    while (index > this.#base.index && (this.termAt(index) as number) > position.term) index--
    return { index, term: this.termAt(index) ?? this.#base.term }
  }

  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, 'the log has no holes')
    assert(entry.term >= this.last.term, 'terms never fall')
    this.#entries.push(entry)
    this.#bytes += entryBytes(entry)
    this.#members.recordEntry(entry)
  }

  /** Removes the entry at `index` and all later entries. */
  truncateFrom(index: number): void {
    assert(index > this.#base.index, 'what a snapshot stands for is never cut')
    while (this.lastIndex >= index) this.#bytes -= entryBytes(this.#entries.pop() as Entry)
    this.#members.truncateFrom(index)
  }

  /** Returns the entries in [fromIndex, untilIndex) that fit in `bytesMax`. The first entry may exceed the limit. */
  slice(fromIndex: number, untilIndex: number, bytesMax = Number.POSITIVE_INFINITY): Entry[] {
    const entries: Entry[] = []
    let bytes = 0
    for (let index = fromIndex; index < untilIndex; index++) {
      const entry = this.#entryAt(index)
      if (entry === undefined) break
      bytes += entryBytes(entry)
      if (entries.length > 0 && bytes > bytesMax) break
      entries.push(entry)
    }
    return entries
  }

  /** Discards the entries up to and including `index`. */
  compactTo(index: number): void {
    const term = this.termAt(index)
    if (index <= this.#base.index || term === null) return
    for (let entryIndex = this.#base.index; entryIndex < index; entryIndex++) {
      this.#bytes -= entryBytes(this.#entries[this.#head] as Entry)
      this.#entries[this.#head++] = undefined
    }
    this.#base = { index, term }
    this.#members.compactTo(index)
    if (this.#head > COMPACTED_SLOTS_MAX && this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head)
      this.#head = 0
    }
  }

  /** Discards all entries and continues after a snapshot received from the leader. */
  restartAt(snapshot: SnapshotInfo): void {
    this.#entries = []
    this.#head = 0
    this.#bytes = 0
    this.#base = { index: snapshot.index, term: snapshot.term }
    this.#members = new MembershipHistory(snapshot.index, snapshot.membership)
  }

  #entryAt(index: number): Entry | undefined {
    return index > this.#base.index ? this.#entries[this.#head + index - this.#base.index - 1] : undefined
  }
}
