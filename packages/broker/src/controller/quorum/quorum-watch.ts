// Derives metrics from a Raft member's events: elections, controller changes, quorum loss and snapshot transfers.

import type { Clock } from '@streambus/base'
import type { NodeId, RoleState, SnapshotPiece } from '@streambus/raft/embedded'

/** The time without a leader after which the quorum counts as lost. An ordinary controller failover takes less. */
const QUORUM_LOST_MS = 3_000

export interface QuorumObserverReporter {
  /** This broker was a candidate and did not win: another candidate did, or too few voters responded. */
  electionLost(reason: 'lost' | 'timeout'): void
  /** A new leader is known, after `leaderlessMs` without one. Not called for the first leader since startup. */
  leaderChanged(leaderlessMs: number, leader: { readonly nodeId: number; readonly term: number }): void
  /** This broker lost its quorum leader, and has known no leader for QUORUM_LOST_MS. */
  quorumLost(leaderlessMs: number): void
  /** Called after `quorumLost`, when a leader is known again. */
  quorumRestored(leaderlessMs: number): void
}

export class QuorumObserver {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #reporter: QuorumObserverReporter
  #role: RoleState['role'] = 'follower'
  #lastLeaderTerm = -1
  #leaderlessSinceMs: number | null = null
  #isQuorumLost = false

  constructor(clock: Pick<Clock, 'monotonicMs'>, reporter: QuorumObserverReporter) {
    this.#clock = clock
    this.#reporter = reporter
  }

  onStateChange({ role, term, leader }: RoleState): void {
    if (this.#role === 'candidate' && role === 'pre-candidate') this.#reporter.electionLost('timeout')
    if (this.#role === 'candidate' && role === 'follower') this.#reporter.electionLost('lost')
    this.#role = role
    const nowMs = this.#clock.monotonicMs()
    if (leader === null) {
      this.#leaderlessSinceMs ??= nowMs
      return
    }
    const leaderlessMs = nowMs - (this.#leaderlessSinceMs ?? nowMs)
    if (this.#lastLeaderTerm !== -1 && this.#lastLeaderTerm !== term) {
      this.#reporter.leaderChanged(leaderlessMs, { nodeId: Number.parseInt(leader, 10), term })
    }
    if (this.#isQuorumLost) this.#reporter.quorumRestored(leaderlessMs)
    this.#isQuorumLost = false
    this.#lastLeaderTerm = term
    this.#leaderlessSinceMs = null
  }

  tick(): void {
    if (this.#isQuorumLost || this.#lastLeaderTerm === -1 || this.#leaderlessSinceMs === null) return
    const leaderlessMs = this.#clock.monotonicMs() - this.#leaderlessSinceMs
    if (leaderlessMs < QUORUM_LOST_MS) return
    this.#isQuorumLost = true
    this.#reporter.quorumLost(leaderlessMs)
  }
}

interface SnapshotTransfer {
  readonly snapshot: string
  readonly sinceMs: number
  bytes: number
  /** The index of the first chunk that has not been sent yet, so that a retransmitted chunk counts only once. */
  nextChunk: number
}

/** Derives the size and duration of snapshot transfers from the chunks sent to each member. */
export class SnapshotTransferTracker {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #onSent: (durationMs: number, bytes: number) => void
  readonly #transfers = new Map<NodeId, SnapshotTransfer>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, onSent: (durationMs: number, bytes: number) => void) {
    this.#clock = clock
    this.#onSent = onSent
  }

  onChunkSent(to: NodeId, { snapshot: { index, term }, piece, pieceCount, bytes }: SnapshotPiece): void {
    const snapshot = `${index}/${term}`
    const nowMs = this.#clock.monotonicMs()
    let transfer = this.#transfers.get(to)
    if (transfer?.snapshot !== snapshot) {
      // The member may have received the first chunks from another leader.
      transfer = { snapshot, sinceMs: nowMs, bytes: 0, nextChunk: piece }
      this.#transfers.set(to, transfer)
    }
    if (piece < transfer.nextChunk) return
    transfer.nextChunk = piece + 1
    transfer.bytes += bytes.length
    if (transfer.nextChunk >= pieceCount) this.#onSent(nowMs - transfer.sinceMs, transfer.bytes)
  }
}
