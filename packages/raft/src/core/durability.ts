// Tracks which parts of the vote and the log have been submitted for writing, and which are durable.
import { assert } from '@streambus/base'
import type { Entry, SnapshotInfo, VoteState } from './entry.ts'
import type { RaftLog } from './log.ts'

/** To be written in this order. Later ones may be written before this one is durable, never before it is written. */
export interface Write {
  /** For `persisted`. */
  readonly sequence: number
  /** Replaces the stored one; durable before anything else of this write begins. Null: unchanged. */
  readonly vote: VoteState | null
  /** The stored log begins anew behind this snapshot, which is durable already. */
  readonly restart: SnapshotInfo | null
  /** The stored log is cut before the first of them if it is longer. */
  readonly entries: readonly Entry[]
}

interface Pending {
  readonly sequence: number
  readonly votes: number
  lastIndex: number
}

export class Durability {
  /** Everything up to it is on the disk as it is in memory. */
  durableIndex: number
  #writtenIndex: number
  #restart: SnapshotInfo | null = null
  /** Changes of term or vote: made, handed out, durable. */
  #votes = { made: 0, written: 0, durable: 0 }
  #sequence = 0
  #pending: Pending[] = []

  constructor(lastIndex: number) {
    this.durableIndex = lastIndex
    this.#writtenIndex = lastIndex
  }

  get isVoteDurable(): boolean {
    return this.#votes.durable === this.#votes.made
  }

  voteChanged(): void {
    this.#votes.made++
  }

  /** Writes under way may have entries that are no longer in the log; they confirm only what is left. */
  cutFrom(index: number): void {
    const last = index - 1
    this.#writtenIndex = Math.min(this.#writtenIndex, last)
    this.durableIndex = Math.min(this.durableIndex, last)
    for (const write of this.#pending) write.lastIndex = Math.min(write.lastIndex, last)
  }

  restartAt(snapshot: SnapshotInfo): void {
    this.#restart = snapshot
    this.#writtenIndex = snapshot.index
    this.durableIndex = snapshot.index
    for (const write of this.#pending) write.lastIndex = Math.min(write.lastIndex, snapshot.index)
  }

  /** Null: nothing to write. */
  take(log: RaftLog, vote: VoteState): Write | null {
    const isVoteNew = this.#votes.written < this.#votes.made
    if (!isVoteNew && this.#restart === null && this.#writtenIndex === log.lastIndex) return null
    const entries = log.slice(this.#writtenIndex + 1, log.lastIndex + 1)
    const write = { sequence: ++this.#sequence, vote: isVoteNew ? vote : null, restart: this.#restart, entries }
    this.#votes.written = this.#votes.made
    this.#restart = null
    this.#writtenIndex = log.lastIndex
    this.#pending.push({ sequence: write.sequence, votes: this.#votes.made, lastIndex: log.lastIndex })
    return write
  }

  /** The write with this sequence is durable, and so are all before it. */
  persisted(sequence: number): void {
    assert(sequence <= this.#sequence, 'only what was handed out can be durable')
    while (this.#pending[0] !== undefined && this.#pending[0].sequence <= sequence) {
      const { lastIndex, votes } = this.#pending.shift() as Pending
      this.durableIndex = Math.max(this.durableIndex, lastIndex)
      this.#votes.durable = votes
    }
  }
}
