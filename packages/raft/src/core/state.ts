// State shared by all roles: term, vote, log, commit index and outgoing messages.
import { assert } from '@streambus/base'
import { Durability } from './durability.ts'
import type { NodeId, Position, SnapshotInfo, VoteState } from './entry.ts'
import type { RaftLog } from './log.ts'
import { isVoter } from './membership.ts'
import type { Body, Message } from './messages.ts'
import type { RaftLimits } from './options.ts'

/** Invariants: the term and the commit index never decrease, and a vote never changes within a term. */
export class State {
  readonly id: NodeId
  readonly limits: RaftLimits
  readonly log: RaftLog
  readonly durability: Durability
  /** This node's latest durable snapshot. */
  snapshot: SnapshotInfo
  leader: NodeId | null = null
  commitIndex: number
  /**
   * The position up to which this node has lost durable entries. Until a leader has resent them, the node neither votes
   * nor campaigns, because its vote could elect a leader that lacks committed entries.
   */
  recoverTo: Position | null
  #vote: VoteState
  #outbox: Message[] = []
  #withheldMessages: Message[] = []

  constructor(options: Pick<State, 'id' | 'limits' | 'vote' | 'snapshot' | 'log' | 'recoverTo'>) {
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

  /** True for a voter, and for one whose removal is uncommitted, because its log may be the only up-to-date one. */
  get isElectable(): boolean {
    const { log, commitIndex } = this
    const isRemoving = log.membershipIndex > commitIndex
    return this.isVoter || (isRemoving && isVoter(log.membershipAt(log.membershipIndex - 1), this.id))
  }

  advanceTerm(term: number): void {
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

  /** Queues a message. It is withheld until the current term and vote are durable. */
  send(to: NodeId, body: Body): void {
    const message = { from: this.id, to, term: this.term, body }
    if (this.durability.isVoteDurable && this.#withheldMessages.length === 0) this.#outbox.push(message)
    else this.#withheldMessages.push(message)
  }

  takeMessages(): Message[] {
    if (this.#withheldMessages.length > 0 && this.durability.isVoteDurable)
      this.#outbox.push(...this.#withheldMessages.splice(0))
    return this.#outbox.splice(0)
  }
}
