// Leader election: campaigning and granting votes.
import type { Prng } from '@streambus/base'
import { isUpToDate, type NodeId, type Position } from './entry.ts'
import { isVoter, majorityOf } from './membership.ts'
import type { Message, PreVoteRequest, PreVoteResponse, RequestVote, RequestVoteResponse } from './messages.ts'
import type { State } from './state.ts'

/**
 * The role transitions of an election:
 * - follower → pre-candidate: the election timeout elapsed, or the leader's process exited.
 * - pre-candidate → candidate: a majority granted the pre-vote. Only now is the term incremented.
 * - candidate → leader: a majority granted the vote.
 * - (pre-)candidate → follower: the node discovered a leader, a higher term, or a pre-candidate with priority.
 */
export class Election {
  readonly #state: State
  readonly #prng: Prng
  role: 'follower' | 'pre-candidate' | 'candidate' = 'follower'
  #elapsedTicks = 0
  #timeoutTicks = 0
  #grantedVotes = new Set<NodeId>()
  #rejectedVotes = new Set<NodeId>()
  /** The voters that were sent a second pre-vote request in this round. */
  #retriedVoters = new Set<NodeId>()
  #isTransfer = false

  constructor(state: State, prng: Prng) {
    this.#state = state
    this.#prng = prng
    this.resetToFollower()
    // Campaign at the first tick, so that a restarted cluster does not wait for an election timeout. This cannot
    // disrupt a leader, because its followers reject the pre-vote.
    this.#elapsedTicks = this.#timeoutTicks - 1
  }

  /** Whether the leader has contacted this node within the minimum election timeout. */
  get hasLeader(): boolean {
    return this.#state.leader !== null && this.#elapsedTicks < this.#state.limits.electionTicks
  }

  /** Becomes a follower and resets the election timer to a new random timeout. */
  resetToFollower(): void {
    this.role = 'follower'
    this.#elapsedTicks = 0
    const { electionTicks } = this.#state.limits
    this.#timeoutTicks = electionTicks + (this.#prng.u32() % electionTicks)
  }

  recordLeaderContact(): void {
    this.role = 'follower'
    this.#elapsedTicks = 0
  }

  /** Returns true if the election timeout has elapsed and this node should campaign. */
  tick(): boolean {
    this.#elapsedTicks++
    if (this.#elapsedTicks < this.#timeoutTicks) return false
    // Forget the timed-out leader here, because a node that never campaigns would otherwise keep it forever.
    if (!this.canCampaign) this.#state.leader = null
    return this.canCampaign
  }

  get canCampaign(): boolean {
    return this.#state.isElectable && this.#state.recoverTo === null
  }

  /** Sends pre-vote requests. Returns true if this node's own vote is already a majority. */
  beginPreVote(): boolean {
    this.#beginCampaign('pre-candidate')
    this.#state.leader = null
    this.#grantedVotes.add(this.#state.id)
    for (const id of this.#otherVoters()) this.#requestPreVote(id)
    return this.#isWon
  }

  /** Increments the term and requests votes. The node's own vote counts only once durable: see `ownVoteDurable`. */
  beginVote(isTransfer: boolean): void {
    this.#state.advanceTerm(this.#state.term + 1)
    this.#beginCampaign('candidate')
    this.#state.leader = null
    this.#state.voteFor(this.#state.id)
    this.#isTransfer = isTransfer
    for (const id of this.#otherVoters()) this.#requestVote(id)
  }

  /** Counts the candidate's own vote. Returns true if that wins the election. */
  ownVoteDurable(): boolean {
    if (this.role !== 'candidate') return false
    this.#grantedVotes.add(this.#state.id)
    return this.#isWon
  }

  /**
   * Responds to a pre-vote request. `hasLeader` is true if this node is the leader or in contact with it. Returns true
   * if this node should campaign itself, because it has no leader and the sender's log is less up-to-date.
   */
  handlePreVoteRequest({ from, term, body }: Message<PreVoteRequest>, hasLeader: boolean): boolean {
    const isEligible = isUpToDate(body.last, this.#state.log.last) && term >= this.#state.term
    const hasPriority =
      this.role === 'pre-candidate' && term === this.#state.term && this.#hasPriorityOver(from, body.last)
    const isGranted = isEligible && !hasLeader && !hasPriority && this.#state.recoverTo === null
    const result = { kind: 'pre-vote-result', askedInTerm: term, isGranted } as const
    this.#state.send(from, result)
    // Two simultaneous candidates would split the vote, so a pre-candidate that grants a pre-vote becomes a follower.
    if (isGranted && this.role === 'pre-candidate') this.resetToFollower()
    // The sender may have rejected this node's pre-vote request before it lost its leader, so resend that request.
    if (hasPriority && !this.#retriedVoters.has(from)) {
      this.#retriedVoters.add(from)
      this.#requestPreVote(from)
    }
    const isSenderBehind = !isUpToDate(body.last, this.#state.log.last)
    return isSenderBehind && !hasLeader && this.role === 'follower' && this.canCampaign
  }

  /** Resends the vote or pre-vote request to `id`, because it may have been lost with the old connection. */
  onReconnect(id: NodeId): void {
    if (!isVoter(this.#state.log.membership, id)) return
    if (this.role === 'pre-candidate') this.#requestPreVote(id)
    else if (this.role === 'candidate') this.#requestVote(id)
  }

  /** Returns true if a majority has granted the pre-vote. */
  handlePreVoteResponse({ from, body }: Message<PreVoteResponse>): boolean {
    if (this.role !== 'pre-candidate' || body.askedInTerm !== this.#state.term) return false
    return this.#countVote(from, body.isGranted)
  }

  handleVoteRequest({ from, body }: Message<RequestVote>): void {
    const { vote, log, recoverTo } = this.#state
    const canVote = vote.vote === null || vote.vote === from
    const isGranted = canVote && isUpToDate(body.last, log.last) && recoverTo === null
    if (isGranted) {
      this.#state.voteFor(from)
      this.resetToFollower()
    }
    this.#state.send(from, { kind: 'vote-result', isGranted })
  }

  /** Returns true if a majority has granted the vote. */
  handleVoteResponse({ from, body }: Message<RequestVoteResponse>): boolean {
    return this.role === 'candidate' && this.#countVote(from, body.isGranted)
  }

  #beginCampaign(role: 'pre-candidate' | 'candidate'): void {
    this.resetToFollower()
    this.role = role
    this.#grantedVotes = new Set()
    this.#rejectedVotes = new Set()
    this.#retriedVoters = new Set()
  }

  #countVote(from: NodeId, isGranted: boolean): boolean {
    const votes = isGranted ? this.#grantedVotes : this.#rejectedVotes
    votes.add(from)
    if (this.#countVoters(this.#rejectedVotes) >= majorityOf(this.#voterIds.length)) this.resetToFollower()
    return isGranted && this.#isWon
  }

  get #voterIds(): NodeId[] {
    return this.#state.log.membership.voters.map(({ id }) => id)
  }

  get #isWon(): boolean {
    return this.#countVoters(this.#grantedVotes) >= majorityOf(this.#voterIds.length)
  }

  #countVoters(ids: ReadonlySet<NodeId>): number {
    return this.#voterIds.filter(id => ids.has(id)).length
  }

  #otherVoters(): NodeId[] {
    return this.#voterIds.filter(id => id !== this.#state.id)
  }

  #requestPreVote(id: NodeId): void {
    this.#state.send(id, { kind: 'pre-vote', last: positionOf(this.#state.log.last) })
  }

  #requestVote(id: NodeId): void {
    const last = positionOf(this.#state.log.last)
    this.#state.send(id, { kind: 'vote', last, isTransfer: this.#isTransfer })
  }

  /**
   * Whether this node has priority over pre-candidate `other`, whose log ends at `last`. The more up-to-date log wins,
   * then the lower id, so both nodes reach the same result.
   */
  #hasPriorityOver(other: NodeId, last: Position): boolean {
    const lastLocal = this.#state.log.last
    if (lastLocal.term !== last.term || lastLocal.index !== last.index) return isUpToDate(lastLocal, last)
    return this.#state.id < other
  }
}

function positionOf({ index, term }: Position): Position {
  return { index, term }
}
