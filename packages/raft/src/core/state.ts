// State shared by all roles: term, vote, log, commit index and outgoing messages.
import { assert } from '@streambus/base'
import { Durability } from './durability.ts'
import type { NodeId, Position, SnapshotInfo, VoteState } from './entry.ts'
import type { RaftLog } from './log.ts'
import { isVoter } from './membership.ts'
import type { Body, Message } from './messages.ts'
import type { RaftLimits } from './options.ts'

export interface StateOptions {
  readonly id: NodeId
  readonly limits: RaftLimits
  readonly vote: VoteState
  readonly snapshot: SnapshotInfo
  readonly log: RaftLog
  readonly recoverTo: Position | null
}

/** Invariants: the term never falls, a vote never changes within a term, the commit index never falls. */
export class State {
  readonly id: NodeId
  readonly limits: RaftLimits
  readonly log: RaftLog
  readonly durability: Durability
  /** The latest one that is stored here. */
  snapshot: SnapshotInfo
  leader: NodeId | null = null
  commitIndex: number
  /**
   * Entries up to here were durable and are lost. Until a leader has filled the log again, this node neither votes nor
   * stands for election: with its vote a leader could be elected that lacks committed entries.
   */
  recoverTo: Position | null
  #vote: VoteState
  #outbox: Message[] = []
  #held: Message[] = []

  constructor(options: StateOptions) {
    this.id = options.id
    this.limits = options.limits
    this.log = options.log
    this.snapshot = options.snapshot
    this.commitIndex = options.snapshot.index
    this.recoverTo = options.recoverTo
    this.#vote = options.vote
    this.durability = new Durability(options.log.lastIndex)
  }

  get term(): number {
    return this.#vote.term
  }

  get vote(): VoteState {
    return this.#vote
  }

  get isVoter(): boolean {
    return isVoter(this.log.membership, this.id)
  }

  /**
   * A voter, or one whose removal may never have been committed: perhaps only its log is long enough to win.
   */
  get isElectable(): boolean {
    const { log, commitIndex } = this
    const isRemoving = log.membershipIndex > commitIndex
    return this.isVoter || (isRemoving && isVoter(log.membershipAt(log.membershipIndex - 1), this.id))
  }

  adoptTerm(term: number): void {
    assert(term > this.term, 'terms never fall')
    this.#vote = { term, vote: null }
    this.durability.voteChanged()
  }

  voteFor(id: NodeId): void {
    if (this.#vote.vote === id) return
    assert(this.#vote.vote === null, 'one vote for each term')
    this.#vote = { term: this.term, vote: id }
    this.durability.voteChanged()
  }

  commitTo(index: number): void {
    assert(index <= this.log.lastIndex, 'only entries that are there can be committed')
    if (index > this.commitIndex) this.commitIndex = index
  }

  /** No message leaves before the term and the vote that it shows are durable. */
  send(to: NodeId, body: Body): void {
    const message = { from: this.id, to, term: this.term, body }
    if (this.durability.isVoteDurable && this.#held.length === 0) this.#outbox.push(message)
    else this.#held.push(message)
  }

  takeMessages(): Message[] {
    if (this.#held.length > 0 && this.durability.isVoteDurable) this.#outbox.push(...this.#held.splice(0))
    return this.#outbox.splice(0)
  }
}
