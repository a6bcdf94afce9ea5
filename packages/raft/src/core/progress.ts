// The leader's replication progress and flow control for one follower.
import { assert } from '@streambus/base'
import type { NodeId } from './entry.ts'
import type { RaftLimits } from './options.ts'

interface InflightAppend {
  readonly lastIndex: number
  readonly bytes: number
}

/**
 * A follower is in one of three states:
 * - probing: the leader sends one request at a time, to find where the logs diverge.
 * - replicating: the leader pipelines requests.
 * - snapshot: the follower needs compacted entries, and fetches a snapshot.
 *
 * The transitions are:
 * - probing → replicating: the follower accepted an append.
 * - replicating → probing: the follower rejected an append, or messages may have been lost.
 * - probing or replicating → snapshot: the entry before `nextIndex` was compacted.
 * - snapshot → replicating: the follower acknowledged an index from which the leader's log continues.
 *
 * Invariant: matchIndex < nextIndex.
 */
export class Progress {
  readonly id: NodeId
  readonly #limits: RaftLimits
  state: 'probing' | 'replicating' | 'snapshot' = 'probing'
  /** The highest index that is durable on the follower and matches the leader's log. */
  matchIndex = 0
  /** The index of the next entry to send. */
  nextIndex: number
  /** The last commit index sent to the follower. */
  sentCommitIndex = 0
  /** The leader's tick count when it last received a message from the follower. */
  lastContactTick: number
  /** The latest heartbeat round that the follower acknowledged. */
  ackedRound = 0
  #isProbeInFlight = false
  #inflight: InflightAppend[] = []
  #inflightBytes = 0

  constructor(id: NodeId, limits: RaftLimits, start: { readonly nextIndex: number; readonly tick: number }) {
    this.id = id
    this.#limits = limits
    this.nextIndex = start.nextIndex
    this.lastContactTick = start.tick
  }

  get maySend(): boolean {
    if (this.state === 'probing') return !this.#isProbeInFlight
    if (this.state === 'snapshot') return false
    const { inflightMessagesMax, inflightBytesMax } = this.#limits
    return this.#inflight.length < inflightMessagesMax && this.#inflightBytes < inflightBytesMax
  }

  /** Records that the entries below `nextIndex` were sent. */
  sent(nextIndex: number, bytes: number, commitIndex: number): void {
    assert(nextIndex >= this.nextIndex, 'what was sent is not sent again unless the follower lacks it')
    this.sentCommitIndex = commitIndex
    if (this.state === 'probing') {
      this.#isProbeInFlight = true
      return
    }
    if (nextIndex === this.nextIndex) return
    this.nextIndex = nextIndex
    this.#inflight.push({ lastIndex: nextIndex - 1, bytes })
    this.#inflightBytes += bytes
  }

  /** Records an acknowledgement. Returns true if the match index advanced. */
  accepted(index: number): boolean {
    const hasAdvanced = index > this.matchIndex
    if (hasAdvanced) this.matchIndex = index
    this.nextIndex = Math.max(this.nextIndex, index + 1)
    while (this.#inflight[0] !== undefined && this.#inflight[0].lastIndex <= index) {
      this.#inflightBytes -= (this.#inflight.shift() as InflightAppend).bytes
    }
    return hasAdvanced
  }

  /** Lowers `nextIndex` after a rejection, unless it is stale. The logs can match at most up to `commonIndex`. */
  rejected(previousIndex: number, commonIndex: number): void {
    if (this.state === 'snapshot' || previousIndex <= this.matchIndex) return
    // Only a rejection of the current probe counts, and that probe's previous index is `nextIndex - 1`.
    if (this.state === 'probing' && previousIndex !== this.nextIndex - 1) return
    this.nextIndex = Math.max(Math.min(previousIndex, commonIndex + 1), this.matchIndex + 1)
    this.#transitionTo('probing')
  }

  /** Resets the match index of a follower that has lost acknowledged entries. */
  resetMatchIndex(commonIndex: number): void {
    this.matchIndex = 0
    this.nextIndex = commonIndex + 1
    this.#transitionTo('probing')
  }

  replicate(): void {
    if (this.state !== 'replicating') this.#transitionTo('replicating')
  }

  /** Restarts probing after the match index, because requests in flight may have been lost. */
  probe(): void {
    this.nextIndex = this.matchIndex + 1
    this.#transitionTo('probing')
  }

  needSnapshot(): void {
    this.#transitionTo('snapshot')
  }

  /** Allows another probe, because the last probe or its response may have been lost. */
  retryProbe(): void {
    this.#isProbeInFlight = false
  }

  #transitionTo(state: Progress['state']): void {
    this.state = state
    this.#isProbeInFlight = false
    this.#inflight = []
    this.#inflightBytes = 0
    this.sentCommitIndex = 0
  }
}
