// Tracks which parts of the vote and the log have been submitted for writing, and which are durable.
import { assert } from '@streambus/base'
import type { Entry, SnapshotInfo, VoteState } from './entry.ts'
import type { RaftLog } from './log.ts'

/**
 * One storage write, whose fields are written in the order below. Writes are issued in sequence order, but a write need
 * not wait until the previous one is durable.
 */
export interface Write {
  /** The number that the driver passes to `persisted` once this write is durable. */
  readonly sequence: number
  /** The new term and vote, or null if unchanged. They must be durable before the rest of this write begins. */
  readonly vote: VoteState | null
  /** If set, the stored log is reset to start after this snapshot, which is already durable. */
  readonly restart: SnapshotInfo | null
  /** The entries to append. Stored entries at or after the first one's index are truncated first. */
  readonly entries: readonly Entry[]
}

interface PendingWrite {
  readonly sequence: number
  readonly voteChanges: number
  lastIndex: number
}

export class Durability {
  /** The last index up to which the durable log matches the in-memory log. */
  durableIndex: number
  #writtenIndex: number
  #restartSnapshot: SnapshotInfo | null = null
  /** Counts the changes of term or vote that were made, submitted for writing, and made durable. */
  #voteChanges = { made: 0, written: 0, durable: 0 }
  #sequence = 0
  #pending: PendingWrite[] = []

  constructor(lastIndex: number) {
    this.durableIndex = lastIndex
    this.#writtenIndex = lastIndex
  }

  get isVoteDurable(): boolean {
    return this.#voteChanges.durable === this.#voteChanges.made
  }

  voteChanged(): void {
    this.#voteChanges.made++
  }

  /**
   * Records a truncation of the log. When a write in flight completes, its truncated entries do not count as durable.
   */
  truncateFrom(index: number): void {
    const last = index - 1
    this.#writtenIndex = Math.min(this.#writtenIndex, last)
    this.durableIndex = Math.min(this.durableIndex, last)
    for (const write of this.#pending) write.lastIndex = Math.min(write.lastIndex, last)
  }

  restartAt(snapshot: SnapshotInfo): void {
    this.#restartSnapshot = snapshot
    this.#writtenIndex = snapshot.index
    this.durableIndex = snapshot.index
    for (const write of this.#pending) write.lastIndex = Math.min(write.lastIndex, snapshot.index)
  }

  /** Returns the next write, or null if there is nothing to write. */
  nextWrite(log: RaftLog, vote: VoteState): Write | null {
    const isVoteNew = this.#voteChanges.written < this.#voteChanges.made
    if (!isVoteNew && this.#restartSnapshot === null && this.#writtenIndex === log.lastIndex) return null
    const entries = log.slice(this.#writtenIndex + 1, log.lastIndex + 1)
    const write = { sequence: ++this.#sequence, vote: isVoteNew ? vote : null, restart: this.#restartSnapshot, entries }
    this.#voteChanges.written = this.#voteChanges.made
    this.#restartSnapshot = null
    this.#writtenIndex = log.lastIndex
    this.#pending.push({ sequence: write.sequence, voteChanges: this.#voteChanges.made, lastIndex: log.lastIndex })
    return write
  }

  /** Records that all writes up to and including `sequence` are durable. */
  persisted(sequence: number): void {
    assert(sequence <= this.#sequence, 'only what was handed out can be durable')
    while (this.#pending[0] !== undefined && this.#pending[0].sequence <= sequence) {
      const { lastIndex, voteChanges } = this.#pending.shift() as PendingWrite
      this.durableIndex = Math.max(this.durableIndex, lastIndex)
      this.#voteChanges.durable = voteChanges
    }
  }
}
