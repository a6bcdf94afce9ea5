// The leader role: replicates the log, commits entries stored on a majority, and confirms reads (ReadIndex).
import { assert } from '@streambus/base'
import { type Entry, entryBytes, type NodeId } from './entry.ts'
import { isVoter, quorumValue } from './membership.ts'
import type { AppendEntriesResponse, HeartbeatResponse, Message } from './messages.ts'
import { Progress } from './progress.ts'
import type { State } from './state.ts'

/**
 * The CheckQuorum timeout, in election timeouts, as in KRaft. On average, an isolated leader then steps down before its
 * followers have elected a new one.
 */
const CHECK_QUORUM_FACTOR = 1.5

export class Leader {
  readonly #state: State
  readonly #followers = new Map<NodeId, Progress>()
  readonly #reads = new PendingReads()
  /** The index of this leader's no-op entry. Committing it commits all earlier entries. */
  readonly #noOpIndex: number
  #tick = 0
  #round = 0
  #uncommittedBytes = 0
  #transferTarget: { readonly id: NodeId; readonly untilTick: number } | null = null

  /** Appends the first entry of the term. */
  constructor(state: State) {
    this.#state = state
    const { log, commitIndex, term } = state
    for (const entry of log.slice(commitIndex + 1, log.lastIndex + 1)) this.#uncommittedBytes += entryBytes(entry)
    this.#noOpIndex = log.lastIndex + 1
    this.#syncFollowers()
    this.append({ kind: 'leader', index: this.#noOpIndex, term })
  }

  get hasCommittedInTerm(): boolean {
    return this.#state.commitIndex >= this.#noOpIndex
  }

  get uncommittedBytes(): number {
    return this.#uncommittedBytes
  }

  get isTransferringLeadership(): boolean {
    return this.#transferTarget !== null
  }

  get readCount(): number {
    return this.#reads.count
  }

  progressOf(id: NodeId): Progress | undefined {
    return this.#followers.get(id)
  }

  /** Whether learner `id` is live and close enough to the log end to become a voter without delaying commits. */
  isCaughtUp(id: NodeId): boolean {
    const follower = this.#followers.get(id)
    if (follower === undefined || follower.state !== 'replicating') return false
    const { log, limits } = this.#state
    const isAlive = this.#tick - follower.lastContactTick <= limits.electionTicks
    return isAlive && log.lastIndex - follower.matchIndex <= limits.promotionLagMax
  }

  append(entry: Entry): void {
    this.#state.log.append(entry)
    this.#uncommittedBytes += entryBytes(entry)
    if (entry.kind === 'membership') this.#syncFollowers()
  }

  /** Returns false if the leader must step down, because no majority has responded in time (CheckQuorum). */
  tick(): boolean {
    this.#tick++
    const { heartbeatTicks, electionTicks } = this.#state.limits
    if (this.#transferTarget !== null && this.#tick >= this.#transferTarget.untilTick) this.#transferTarget = null
    if (this.#tick % heartbeatTicks === 0) this.#sendHeartbeats()
    const lastContactTick = this.#quorumValue(this.#tick, follower => follower.lastContactTick)
    return this.#tick - lastContactTick <= electionTicks * CHECK_QUORUM_FACTOR
  }

  recordContact(from: NodeId): void {
    const follower = this.#followers.get(from)
    if (follower !== undefined) follower.lastContactTick = this.#tick
  }

  handleAppendResponse({ from, body }: Message<AppendEntriesResponse>): void {
    const follower = this.#followers.get(from)
    if (follower === undefined) return
    if (body.outcome === 'refused') {
      const { index } = this.#state.log.lastPossibleMatch(body.at)
      if (body.isRecovering) follower.resetMatchIndex(index)
      else follower.rejected(body.previousIndex, index)
      return
    }
    assert(body.at.index <= this.#state.log.lastIndex, 'a follower has only what its leader sent')
    follower.accepted(body.at.index)
    const isWithinLog = follower.matchIndex + 1 >= this.#state.log.firstIndex
    if (follower.state !== 'replicating' && isWithinLog) follower.replicate()
    this.#maybeSendTimeoutNow(follower)
  }

  handleHeartbeatResponse({ from, body }: Message<HeartbeatResponse>): void {
    const follower = this.#followers.get(from)
    if (follower === undefined) return
    follower.ackedRound = Math.max(follower.ackedRound, body.round)
    if (follower.state === 'probing') follower.retryProbe()
    // A lagging match index may mean that messages were lost. An empty AppendEntries request detects that.
    else if (follower.state === 'replicating' && follower.matchIndex < this.#state.log.lastIndex) {
      this.#send(follower, 0)
    }
    this.#maybeSendTimeoutNow(follower)
  }

  /**
   * Finds out again where the log of follower `id` matches, because messages may have been lost with the old
   * connection.
   */
  onReconnect(id: NodeId): void {
    const follower = this.#followers.get(id)
    if (follower !== undefined && follower.state !== 'snapshot') follower.probe()
  }

  read(id: number): void {
    this.#reads.add(id)
  }

  rejectReads(): ReadState[] {
    return this.#reads.rejectAll()
  }

  /** Advances the commit index, and returns the reads for which a majority has confirmed the leadership. */
  advanceCommitIndex(): ReadState[] {
    const { log, durability, commitIndex, term } = this.#state
    const index = this.#quorumValue(durability.durableIndex, follower => follower.matchIndex)
    // Entries of earlier terms are never committed by counting replicas: a later leader could still replace them.
    if (index > commitIndex && log.termAt(index) === term) {
      for (const entry of log.slice(commitIndex + 1, index + 1)) this.#uncommittedBytes -= entryBytes(entry)
      this.#state.commitTo(index)
    }
    if (this.#reads.needsRound && this.hasCommittedInTerm) {
      this.#round++
      this.#reads.begin(this.#round, this.#state.commitIndex)
      this.#sendHeartbeats()
    }
    return this.#reads.confirmed(this.#quorumValue(this.#round, follower => follower.ackedRound))
  }

  /** Sends each follower its missing entries, within the in-flight limits. */
  replicate(): void {
    const { log, commitIndex, limits } = this.#state
    for (const follower of this.#followers.values()) {
      while (follower.maySend && follower.nextIndex <= log.lastIndex) this.#send(follower, limits.messageBytesMax)
      if (follower.sentCommitIndex >= commitIndex) continue
      if (follower.state === 'replicating') this.#sendCommitIndex(follower)
      else if (follower.maySend) this.#send(follower, 0)
    }
  }

  /**
   * Starts a leadership transfer: rejects proposals, and sends TimeoutNow to `id` once it has caught up. With null,
   * picks the voter with the latest contact, then the highest match index. Returns false if there is no such voter.
   */
  transferLeadership(id: NodeId | null): boolean {
    const { membership } = this.#state.log
    const voters = [...this.#followers.values()].filter(follower => isVoter(membership, follower.id))
    const candidates = id === null ? voters : voters.filter(follower => follower.id === id)
    const successor = candidates.sort((a, b) => b.lastContactTick - a.lastContactTick || b.matchIndex - a.matchIndex)[0]
    if (successor === undefined) return false
    this.#transferTarget = { id: successor.id, untilTick: this.#tick + this.#state.limits.electionTicks }
    this.#maybeSendTimeoutNow(successor)
    return true
  }

  /** Sends TimeoutNow to the voter with the highest match index, before a removed leader steps down. */
  startSuccessorElection(): void {
    const { voters } = this.#state.log.membership
    const successor = voters
      .map(({ id }) => this.#followers.get(id))
      .sort((a, b) => (b?.matchIndex ?? 0) - (a?.matchIndex ?? 0))[0]
    if (successor !== undefined) this.#state.send(successor.id, { kind: 'timeout-now' })
  }

  #maybeSendTimeoutNow(follower: Progress): void {
    if (this.#transferTarget?.id !== follower.id || follower.matchIndex < this.#state.log.lastIndex) return
    this.#state.send(follower.id, { kind: 'timeout-now' })
  }

  #sendHeartbeats(): void {
    for (const follower of this.#followers.values()) {
      const commitIndex = Math.min(follower.matchIndex, this.#state.commitIndex)
      this.#state.send(follower.id, { kind: 'heartbeat', commitIndex, round: this.#round })
      if (follower.state === 'snapshot') this.#offerSnapshot(follower)
    }
  }

  #offerSnapshot(follower: Progress): void {
    if (follower.state !== 'snapshot') follower.needSnapshot()
    this.#state.send(follower.id, { kind: 'snapshot-offer', snapshot: this.#state.snapshot })
  }

  #sendCommitIndex(follower: Progress): void {
    const { commitIndex } = this.#state
    follower.sentCommitIndex = commitIndex
    this.#state.send(follower.id, { kind: 'commit', commitIndex })
  }

  /** Sends AppendEntries with up to `bytesMax` of entries. With 0, the request only runs the consistency check. */
  #send(follower: Progress, bytesMax: number): void {
    const { log, commitIndex } = this.#state
    const { nextIndex } = follower
    const term = log.termAt(nextIndex - 1)
    if (term === null) return this.#offerSnapshot(follower)
    const entries = bytesMax === 0 ? [] : log.slice(nextIndex, log.lastIndex + 1, bytesMax)
    let bytes = 0
    for (const entry of entries) bytes += entryBytes(entry)
    const previous = { index: nextIndex - 1, term }
    this.#state.send(follower.id, { kind: 'append', previous, entries, commitIndex })
    follower.sent(nextIndex + entries.length, bytes, commitIndex)
  }

  /** The largest value that a majority of voters has reached. `leaderValue` counts only if this node is a voter. */
  #quorumValue(leaderValue: number, valueOf: (follower: Progress) => number): number {
    const values = this.#state.log.membership.voters.map(({ id }) => {
      const follower = this.#followers.get(id)
      return follower === undefined ? leaderValue : valueOf(follower)
    })
    return quorumValue(values)
  }

  #syncFollowers(): void {
    const { membership, lastIndex } = this.#state.log
    const ids = [...membership.voters, ...membership.learners].map(({ id }) => id)
    for (const id of this.#followers.keys()) if (!ids.includes(id)) this.#followers.delete(id)
    for (const id of ids) {
      if (id === this.#state.id || this.#followers.has(id)) continue
      const start = { nextIndex: lastIndex + 1, tick: this.#tick }
      this.#followers.set(id, new Progress(id, this.#state.limits, start))
    }
  }
}

export interface ReadState {
  readonly id: number
  /** The read may be served once this index is applied. Null if this node lost leadership; the caller must retry. */
  readonly index: number | null
}

/** Batches reads: one heartbeat round confirms all reads queued before it began. Later reads share the next round. */
class PendingReads {
  #queuedReadIds: number[] = []
  #inFlightRound: { readonly ids: readonly number[]; readonly round: number; readonly index: number } | null = null

  get count(): number {
    return this.#queuedReadIds.length + (this.#inFlightRound?.ids.length ?? 0)
  }

  get needsRound(): boolean {
    return this.#inFlightRound === null && this.#queuedReadIds.length > 0
  }

  add(id: number): void {
    this.#queuedReadIds.push(id)
  }

  /** Starts a round. `index` is the commit index before the round's first heartbeat is sent. */
  begin(round: number, index: number): void {
    this.#inFlightRound = { ids: this.#queuedReadIds, round, index }
    this.#queuedReadIds = []
  }

  /** Removes and returns the reads that are confirmed now that a majority has acknowledged `round`. */
  confirmed(round: number): ReadState[] {
    if (this.#inFlightRound === null || this.#inFlightRound.round > round) return []
    const { ids, index } = this.#inFlightRound
    this.#inFlightRound = null
    return ids.map(id => ({ id, index }))
  }

  rejectAll(): ReadState[] {
    const ids = [...(this.#inFlightRound?.ids ?? []), ...this.#queuedReadIds]
    this.#inFlightRound = null
    this.#queuedReadIds = []
    return ids.map(id => ({ id, index: null }))
  }
}
