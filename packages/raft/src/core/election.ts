// Leader election: campaigning and granting votes.
import type { Prng } from '@streambus/base'
import { isAtLeast, type NodeId, type Position } from './entry.ts'
import { isVoter } from './membership.ts'
import type { Message, PreVote, PreVoteResult, Vote, VoteResult } from './messages.ts'
import { majorityOf } from './quorum.ts'
import type { State } from './state.ts'

/**
 *   follower       → pre-candidate  no word from a leader for too long, or its process is gone
 *   pre-candidate  → candidate      a majority would vote for it; only now the term rises
 *   candidate      → (leader)       a majority has voted for it
 *   both           → follower       a leader or a higher term was heard of, or somebody else has the better claim
 */
export class Election {
  readonly #state: State
  readonly #prng: Prng
  role: 'follower' | 'pre-candidate' | 'candidate' = 'follower'
  #quietTicks = 0
  #timeoutTicks = 0
  #granted = new Set<NodeId>()
  #refused = new Set<NodeId>()
  /** Those who were asked a second time in this round. */
  #askedAgain = new Set<NodeId>()
  #isTransfer = false

  constructor(state: State, prng: Prng) {
    this.#state = state
    this.#prng = prng
    this.rest()
    // Whoever follows a leader refuses, and is not disturbed: when all have started anew, nobody waits for a timeout.
    this.#quietTicks = this.#timeoutTicks - 1
  }

  /** Whether a leader is known and was heard of a moment ago: then nobody needs another one. */
  get hasLeader(): boolean {
    return this.#state.leader !== null && this.#quietTicks < this.#state.limits.electionTicks
  }

  /** A follower again, with a full timeout before it stands. */
  rest(): void {
    this.role = 'follower'
    this.#quietTicks = 0
    const { electionTicks } = this.#state.limits
    this.#timeoutTicks = electionTicks + (this.#prng.u32() % electionTicks)
  }

  heardLeader(): void {
    this.role = 'follower'
    this.#quietTicks = 0
  }

  /** True: it is time to stand for election. */
  tick(): boolean {
    this.#quietTicks++
    if (this.#quietTicks < this.#timeoutTicks) return false
    // Whoever may not stand asks nobody, and would take a leader that has given up for one for ever.
    if (!this.mayStand) this.#state.leader = null
    return this.mayStand
  }

  get mayStand(): boolean {
    return this.#state.isElectable && this.#state.recoverTo === null
  }

  /** Asks whether an election would be won. True: there is nobody to ask. */
  beginPreVote(): boolean {
    this.#begin('pre-candidate')
    this.#state.leader = null
    this.#granted.add(this.#state.id)
    for (const id of this.#others()) this.#askForPreVote(id)
    return this.#isWon
  }

  /** Raises the term and asks for votes. Its own vote counts when it is durable: see `ownVoteDurable`. */
  beginVote(isTransfer: boolean): void {
    this.#state.adoptTerm(this.#state.term + 1)
    this.#begin('candidate')
    this.#state.leader = null
    this.#state.voteFor(this.#state.id)
    this.#isTransfer = isTransfer
    for (const id of this.#others()) this.#askForVote(id)
  }

  /** True: the election is won. */
  ownVoteDurable(): boolean {
    if (this.role !== 'candidate') return false
    this.#granted.add(this.#state.id)
    return this.#isWon
  }

  /**
   * `isLed`: this node leads, or hears from a leader. True: it is to stand itself, because neither of the two has a
   * leader, and the other one's log is too short.
   */
  preVoteAsked({ from, term, body }: Message<PreVote>, isLed: boolean): boolean {
    const isWorthy = isAtLeast(body.last, this.#state.log.last) && term >= this.#state.term
    const isBetter = this.role === 'pre-candidate' && term === this.#state.term && this.#hasBetterClaim(from, body.last)
    const isGranted = isWorthy && !isLed && !isBetter && this.#state.recoverTo === null
    const result = { kind: 'pre-vote-result', askedInTerm: term, isGranted } as const
    this.#state.send(from, result)
    // Two that stand at the same moment would split the votes: the one with the weaker claim leaves it to the other.
    if (isGranted && this.role === 'pre-candidate') this.rest()
    // It no longer hears a leader either, which it may not have known when it was asked.
    if (isBetter && !this.#askedAgain.has(from)) {
      this.#askedAgain.add(from)
      this.#askForPreVote(from)
    }
    const isTooShort = !isAtLeast(body.last, this.#state.log.last)
    return isTooShort && !isLed && this.role === 'follower' && this.mayStand
  }

  /** What was asked of `id` may be lost. */
  reconnected(id: NodeId): void {
    if (!isVoter(this.#state.log.membership, id)) return
    if (this.role === 'pre-candidate') this.#askForPreVote(id)
    else if (this.role === 'candidate') this.#askForVote(id)
  }

  /** True: an election would be won. */
  preVoteAnswered({ from, body }: Message<PreVoteResult>): boolean {
    if (this.role !== 'pre-candidate' || body.askedInTerm !== this.#state.term) return false
    return this.#count(from, body.isGranted)
  }

  voteAsked({ from, body }: Message<Vote>): void {
    const { vote, log, recoverTo } = this.#state
    const isFree = vote.vote === null || vote.vote === from
    const isGranted = isFree && isAtLeast(body.last, log.last) && recoverTo === null
    if (isGranted) {
      this.#state.voteFor(from)
      this.rest()
    }
    this.#state.send(from, { kind: 'vote-result', isGranted })
  }

  /** True: the election is won. */
  voteAnswered({ from, body }: Message<VoteResult>): boolean {
    return this.role === 'candidate' && this.#count(from, body.isGranted)
  }

  #begin(role: 'pre-candidate' | 'candidate'): void {
    this.rest()
    this.role = role
    this.#granted = new Set()
    this.#refused = new Set()
    this.#askedAgain = new Set()
  }

  #count(from: NodeId, isGranted: boolean): boolean {
    const set = isGranted ? this.#granted : this.#refused
    set.add(from)
    if (this.#votersIn(this.#refused) >= majorityOf(this.#voterIds.length)) this.rest()
    return isGranted && this.#isWon
  }

  get #voterIds(): NodeId[] {
    return this.#state.log.membership.voters.map(({ id }) => id)
  }

  get #isWon(): boolean {
    return this.#votersIn(this.#granted) >= majorityOf(this.#voterIds.length)
  }

  #votersIn(ids: ReadonlySet<NodeId>): number {
    return this.#voterIds.filter(id => ids.has(id)).length
  }

  #others(): NodeId[] {
    return this.#voterIds.filter(id => id !== this.#state.id)
  }

  #askForPreVote(id: NodeId): void {
    this.#state.send(id, { kind: 'pre-vote', last: positionOf(this.#state.log.last) })
  }

  #askForVote(id: NodeId): void {
    const last = positionOf(this.#state.log.last)
    this.#state.send(id, { kind: 'vote', last, isTransfer: this.#isTransfer })
  }

  /** Than `other`, whose log ends at `last`. Any two nodes agree on which of them has it. */
  #hasBetterClaim(other: NodeId, last: Position): boolean {
    const own = this.#state.log.last
    if (own.term !== last.term || own.index !== last.index) return isAtLeast(own, last)
    return this.#state.id < other
  }
}

function positionOf({ index, term }: Position): Position {
  return { index, term }
}
