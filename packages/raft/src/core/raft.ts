// The Raft algorithm of one node, without clock or I/O. It turns messages, ticks and proposals into actions (`Ready`).
import { assert, ownBytes, type Prng } from '@streambus/base'
import type { Write } from './durability.ts'
import { Election } from './election.ts'
import {
  type Entry,
  entryBytes,
  type Membership,
  type NodeId,
  type Position,
  type SnapshotInfo,
  type VoteState
} from './entry.ts'
import { Follower } from './follower.ts'
import { Leader, type ReadState } from './leader.ts'
import { RaftLog } from './log.ts'
import { applyChange, type MembershipChange } from './membership.ts'
import { isFromLeader, type Message, type PreVoteResponse, type SnapshotOffer } from './messages.ts'
import { checkLimits, RAFT_LIMITS, type RaftLimits } from './options.ts'
import type { Progress } from './progress.ts'
import { State } from './state.ts'

/** The persistent state that a node loads at startup. */
export interface StoredState {
  readonly vote: VoteState
  readonly snapshot: SnapshotInfo
  /** The log entries, which follow the snapshot or overlap with it. */
  readonly entries: readonly Entry[]
  /** The last position of the log before durable entries were lost, or null if none were lost. */
  readonly recoverTo: Position | null
}

export interface RaftOptions {
  readonly id: NodeId
  readonly stored: StoredState
  readonly prng: Prng
  readonly limits?: Partial<RaftLimits>
}

/**
 * Why a request was rejected:
 * - `not-leader`: send it to the leader.
 * - `handing-over` (a leadership transfer is in progress), `busy`, `not-ready`: retry soon.
 * - `no-room`: the leader's disk is full.
 * - `change-pending`: the previous membership change is not committed.
 * - `not-caught-up`: the learner lags too far to become a voter.
 * - `senseless`: the membership change or transfer target is invalid, or the change has no effect.
 */
export type Rejection =
  | 'not-leader'
  | 'handing-over'
  | 'busy'
  | 'too-large'
  | 'no-room'
  | 'not-ready'
  | 'change-pending'
  | 'not-caught-up'
  | 'senseless'

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader'

/**
 * The actions that the driver must execute. The only ordering rule is that writes reach the disk in order, and that
 * `persisted` is called after an fsync that began after the write. Messages may be sent before the write, because the
 * core withholds those that depend on it. The next Ready may be taken while this one's fsync is in flight.
 */
export interface Ready {
  readonly write: Write | null
  /** The messages to send. Raft tolerates their loss, duplication and reordering. */
  readonly messages: readonly Message[]
  /** The entries to apply, in order. They are committed, and durable on this node. */
  readonly committed: readonly Entry[]
  readonly reads: readonly ReadState[]
  /**
   * A snapshot to fetch from the leader, store and pass to `snapshotInstalled`. The core repeats this request as long
   * as it needs the snapshot.
   */
  readonly wantedSnapshot: { readonly from: NodeId; readonly snapshot: SnapshotInfo } | null
}

export class Raft {
  readonly #state: State
  readonly #election: Election
  readonly #follower: Follower
  #leader: Leader | null = null
  #appliedIndex: number
  /** The size of the entries that the snapshot covers but that stay in memory for lagging followers. */
  #retainedBytes = 0
  #reads: ReadState[] = []
  #wantedSnapshot: Ready['wantedSnapshot'] = null

  constructor(options: RaftOptions) {
    const { id, stored } = options
    const limits = { ...RAFT_LIMITS, ...options.limits }
    checkLimits(limits)
    const log = new RaftLog(stored.snapshot, stored.entries)
    assert(stored.vote.term >= log.last.term, 'a term is durable before its entries')
    this.#state = new State({ ...stored, id, limits, log })
    this.#election = new Election(this.#state, options.prng)
    this.#follower = new Follower(this.#state)
    this.#appliedIndex = stored.snapshot.index
    // The only voter need not wait for an election timeout.
    if (this.#state.isVoter && log.membership.voters.length === 1 && this.#election.canCampaign) this.#campaign()
  }

  get id(): NodeId {
    return this.#state.id
  }

  get role(): Role {
    return this.#leader === null ? this.#election.role : 'leader'
  }

  get term(): number {
    return this.#state.term
  }

  /** Whether this leader is transferring its leadership, during which it rejects proposals. */
  get isTransferringLeadership(): boolean {
    return this.#leader?.isTransferringLeadership === true
  }

  /** The leader of this term, as far as it is known. */
  get leader(): NodeId | null {
    return this.#state.leader
  }

  get commitIndex(): number {
    return this.#state.commitIndex
  }

  /** The index of the last committed entry returned in a Ready. */
  get appliedIndex(): number {
    return this.#appliedIndex
  }

  get durableIndex(): number {
    return this.#state.durability.durableIndex
  }

  get membership(): Membership {
    return this.#state.log.membership
  }

  /** A read-only view of the log. */
  get log(): Pick<RaftLog, 'firstIndex' | 'lastIndex' | 'last' | 'sizeBytes' | 'termAt' | 'slice'> {
    return this.#state.log
  }

  /** This node's latest durable snapshot. */
  get snapshot(): SnapshotInfo {
    return this.#state.snapshot
  }

  /** Bytes of log entries after the snapshot. */
  get bytesSinceSnapshot(): number {
    return this.#state.log.sizeBytes - this.#retainedBytes
  }

  /** Whether this node has lost durable entries. It does not vote until a leader has resent them. */
  get isRecovering(): boolean {
    return this.#state.recoverTo !== null
  }

  /** The replication progress of follower `id`. Undefined unless this node is the leader. */
  progressOf(id: NodeId): Readonly<Pick<Progress, 'state' | 'matchIndex' | 'nextIndex'>> | undefined {
    return this.#leader?.progressOf(id)
  }

  /** Advances the logical clock, which drives all timeouts and heartbeats. */
  tick(): void {
    if (this.#leader === null) {
      if (this.#election.tick()) this.#campaign()
    } else if (!this.#leader.tick()) this.#becomeFollower(this.term, null)
  }

  step(message: Message): void {
    const { from, to, term, body } = message
    if (to !== this.id) return
    if (body.kind === 'pre-vote') {
      if (this.#election.handlePreVoteRequest({ ...message, body }, this.#hasLeader)) this.#campaign()
      return
    }
    if (body.kind === 'pre-vote-result') return this.#handlePreVoteResponse({ ...message, body })
    if (term > this.term) {
      if (body.kind === 'vote' && !body.isTransfer && this.#hasLeader) return
      this.#becomeFollower(term, null)
    }
    if (term < this.term) return this.#respondToStaleTerm(message)
    this.#leader?.recordContact(from)
    if (isFromLeader(body.kind)) this.#recordLeaderContact(from)
    this.#dispatch(message)
  }

  /** Reports that the process of `id` has exited. If it was the leader, an election starts immediately. */
  peerGone(id: NodeId): void {
    if (id !== this.#state.leader || id === this.id) return
    this.#state.leader = null
    if (this.#election.canCampaign) this.#campaign()
  }

  /** Reports a new connection to `id`. Messages sent to it earlier may have been lost. */
  peerConnected(id: NodeId): void {
    if (this.#leader === null) this.#election.onReconnect(id)
    else this.#leader.onReconnect(id)
  }

  /**
   * Appends a command and returns its position. The entry may still be lost if the leader changes before the commit.
   */
  propose(command: Uint8Array): Position | Rejection {
    const rejection = this.#checkProposal(command.length)
    if (rejection !== null) return rejection
    return this.#append({ kind: 'command', command: ownBytes(command), ...this.#nextPosition() })
  }

  /** Appends a membership change. The next change is accepted only after this one is committed. */
  changeMembership(change: MembershipChange): Position | Rejection {
    const rejection = this.#checkProposal(0)
    if (rejection !== null) return rejection
    const { log, commitIndex } = this.#state
    if (log.membershipIndex > commitIndex) return 'change-pending'
    // A leader must first commit an entry of its own term. Otherwise its new membership and an uncommitted one from an
    // earlier leader could have majorities that do not overlap.
    if (this.#leader?.hasCommittedInTerm !== true) return 'not-ready'
    const membership = applyChange(log.membership, change)
    if (membership === null) return 'senseless'
    if (change.kind === 'promote' && !this.#leader.isCaughtUp(change.id)) return 'not-caught-up'
    return this.#append({ kind: 'membership', membership, ...this.#nextPosition() })
  }

  /** Requests a read index. Returns null if accepted; a later Ready then has the result under the same id. */
  read(id: number): Rejection | null {
    if (this.#leader === null) return 'not-leader'
    if (this.#leader.readCount >= this.#state.limits.readsMax) return 'busy'
    this.#leader.read(id)
    return null
  }

  /**
   * Transfers leadership to voter `to`, or to one that the leader picks. Returns null if the transfer has started. It
   * is aborted after one election timeout.
   */
  transferLeadership(to: NodeId | null = null): Rejection | null {
    if (this.#leader === null) return 'not-leader'
    return this.#leader.transferLeadership(to) ? null : 'senseless'
  }

  /** Reports that all writes up to and including this sequence number are durable. */
  persisted(sequence: number): void {
    this.#state.durability.persisted(sequence)
    if (this.#state.durability.isVoteDurable && this.#election.ownVoteDurable()) this.#becomeLeader()
  }

  /** Returns the index, term and membership for a snapshot of the currently applied state. */
  describeSnapshot(): SnapshotInfo {
    const { log, snapshot } = this.#state
    const index = this.#appliedIndex
    if (index === snapshot.index) return snapshot
    const term = log.termAt(index)
    assert(term !== null, 'what was applied after the snapshot is in the log')
    return { index, term, membership: log.membershipAt(index) }
  }

  /** Compacts the log up to a durable snapshot, but keeps the last `keepEntries` entries for lagging followers. */
  snapshotTaken(snapshot: SnapshotInfo, keepEntries = 0): void {
    assert(snapshot.index <= this.#appliedIndex, 'a snapshot has only what was applied')
    if (snapshot.index <= this.#state.snapshot.index) return
    this.#state.snapshot = snapshot
    const { log } = this.#state
    log.compactTo(snapshot.index - keepEntries)
    this.#retainedBytes = 0
    for (const entry of log.slice(log.firstIndex, snapshot.index + 1)) this.#retainedBytes += entryBytes(entry)
  }

  /**
   * Installs a fetched, durable snapshot. Returns true if the state machine must be restored from it, and false if the
   * log already covers it.
   */
  snapshotInstalled(snapshot: SnapshotInfo): boolean {
    const { log, commitIndex, durability } = this.#state
    if (snapshot.index <= commitIndex) return false
    if (log.matches(snapshot)) {
      this.#state.commitTo(snapshot.index)
      return false
    }
    log.restartAt(snapshot)
    this.#retainedBytes = 0
    durability.restartAt(snapshot)
    this.#state.snapshot = snapshot
    this.#state.commitTo(snapshot.index)
    this.#appliedIndex = snapshot.index
    this.#follower.onSnapshotInstalled(snapshot)
    return true
  }

  /** Returns the pending actions. After any other call, the driver must call this method until it returns null. */
  takeReady(): Ready | null {
    if (this.#leader === null) this.#follower.acknowledge()
    else this.#advance(this.#leader)
    const { log, durability, vote, commitIndex } = this.#state
    const write = durability.nextWrite(log, vote)
    const messages = this.#state.takeMessages()
    const committed = log.slice(this.#appliedIndex + 1, Math.min(commitIndex, durability.durableIndex) + 1)
    this.#appliedIndex += committed.length
    const reads = this.#reads
    const wantedSnapshot = this.#wantedSnapshot
    const isEmpty = write === null && messages.length + committed.length + reads.length === 0 && wantedSnapshot === null
    if (isEmpty) return null
    this.#reads = []
    this.#wantedSnapshot = null
    return { write, messages, committed, reads, wantedSnapshot }
  }

  get #hasLeader(): boolean {
    return this.#leader !== null || this.#election.hasLeader
  }

  #advance(leader: Leader): void {
    this.#reads.push(...leader.advanceCommitIndex())
    const { log, commitIndex } = this.#state
    if (!this.#state.isVoter && log.membershipIndex <= commitIndex) {
      // A removed leader steps down only once its removal is committed.
      leader.startSuccessorElection()
      return this.#becomeFollower(this.term, null)
    }
    leader.replicate()
  }

  #nextPosition(): Position {
    return { index: this.#state.log.lastIndex + 1, term: this.term }
  }

  #checkProposal(commandBytes: number): Rejection | null {
    if (this.#leader === null) return 'not-leader'
    if (this.#leader.isTransferringLeadership) return 'handing-over'
    const { commandBytesMax, uncommittedBytesMax } = this.#state.limits
    if (commandBytes > commandBytesMax) return 'too-large'
    return this.#leader.uncommittedBytes + commandBytes > uncommittedBytesMax ? 'busy' : null
  }

  #append(entry: Entry): Position {
    this.#leader?.append(entry)
    return { index: entry.index, term: entry.term }
  }

  #campaign(isTransfer = false): void {
    if (isTransfer || this.#election.beginPreVote()) this.#election.beginVote(isTransfer)
  }

  #becomeLeader(): void {
    this.#election.resetToFollower()
    this.#state.leader = this.id
    this.#leader = new Leader(this.#state)
  }

  /** `term` must be the current term or a later one. */
  #becomeFollower(term: number, leader: NodeId | null): void {
    if (this.#leader !== null) this.#reads.push(...this.#leader.rejectReads())
    this.#leader = null
    if (term > this.term) this.#state.advanceTerm(term)
    this.#state.leader = leader
    this.#follower.termChanged()
    this.#election.resetToFollower()
  }

  /** Handles a pre-vote response. Unlike other messages, it is valid even if it has an earlier term. */
  #handlePreVoteResponse(message: Message<PreVoteResponse>): void {
    // A delayed response with a higher term must not disrupt an established leader.
    if (this.role !== 'pre-candidate') return
    if (message.term > this.term) return this.#becomeFollower(message.term, null)
    if (this.#election.handlePreVoteResponse(message)) this.#election.beginVote(false)
  }

  #recordLeaderContact(from: NodeId): void {
    assert(this.#leader === null, 'one leader for each term')
    if (this.#state.leader !== from) this.#becomeFollower(this.term, from)
    this.#election.recordLeaderContact()
  }

  /** Responds to a message with a stale term, so that its sender learns the current term. */
  #respondToStaleTerm({ from, body }: Message): void {
    if (isFromLeader(body.kind)) this.#state.send(from, { kind: 'heartbeat-result', round: 0 })
    else if (body.kind === 'vote') this.#state.send(from, { kind: 'vote-result', isGranted: false })
  }

  #dispatch(message: Message): void {
    const { body } = message
    switch (body.kind) {
      case 'pre-vote':
      case 'pre-vote-result':
        return
      case 'vote':
        return this.#election.handleVoteRequest({ ...message, body })
      case 'vote-result':
        if (this.#election.handleVoteResponse({ ...message, body })) this.#becomeLeader()
        return
      case 'append':
        return this.#follower.handleAppendEntries({ ...message, body })
      case 'commit':
        return this.#follower.handleCommit({ ...message, body })
      case 'append-result':
        return this.#leader?.handleAppendResponse({ ...message, body })
      case 'heartbeat':
        return this.#follower.handleHeartbeat({ ...message, body })
      case 'heartbeat-result':
        return this.#leader?.handleHeartbeatResponse({ ...message, body })
      case 'snapshot-offer':
        return this.#handleSnapshotOffer({ ...message, body })
      case 'timeout-now':
        if (this.#election.canCampaign) this.#campaign(true)
        return
    }
  }

  #handleSnapshotOffer(message: Message<SnapshotOffer>): void {
    const snapshot = this.#follower.handleSnapshotOffer(message)
    if (snapshot !== null) this.#wantedSnapshot = { from: message.from, snapshot }
  }

  /** @deprecated Use `isTransferringLeadership`. */
  get isHandingOver(): boolean {
    return this.isTransferringLeadership
  }

  /** @deprecated Use `transferLeadership`. */
  handOver(to: NodeId | null = null): Rejection | null {
    return this.transferLeadership(to)
  }
}
