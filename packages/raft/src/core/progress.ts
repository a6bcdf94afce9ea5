// The leader's replication progress and flow control for one follower.
import { assert } from '@streambus/base'
import type { NodeId } from './entry.ts'
import type { RaftLimits } from './options.ts'

interface Inflight {
  readonly lastIndex: number
  readonly bytes: number
}

/**
 *   probing      one message at a time, to find out where the logs part
 *   replicating  many messages ahead of the answers
 *   snapshot     what it needs is gone from the log; it fetches a snapshot
 *
 *   probing     → replicating   it has accepted an append
 *   replicating → probing       it has refused one, or messages may have been lost
 *   probing     → snapshot      the entry before the next one is no longer there
 *   snapshot    → probing       its log reaches into the leader's again
 *
 * Invariant: matchIndex < nextIndex.
 */
export class Progress {
  readonly id: NodeId
  readonly #limits: RaftLimits
  state: 'probing' | 'replicating' | 'snapshot' = 'probing'
  /** Durable on the follower, and equal to the leader's log. */
  matchIndex = 0
  /** What is sent next. */
  nextIndex: number
  /** The last commit index that it was told. */
  toldCommitIndex = 0
  /** Leader's ticks when it was last heard of. */
  heardTick: number
  /** The last heartbeat that it answered. */
  ackedRound = 0
  #isProbeOut = false
  #inflight: Inflight[] = []
  #inflightBytes = 0

  constructor(id: NodeId, limits: RaftLimits, start: { readonly nextIndex: number; readonly tick: number }) {
    this.id = id
    this.#limits = limits
    this.nextIndex = start.nextIndex
    this.heardTick = start.tick
  }

  get maySend(): boolean {
    if (this.state === 'probing') return !this.#isProbeOut
    if (this.state === 'snapshot') return false
    const { inflightMessagesMax, inflightBytesMax } = this.#limits
    return this.#inflight.length < inflightMessagesMax && this.#inflightBytes < inflightBytesMax
  }

  /** An append left with everything below `nextIndex`. */
  sent(nextIndex: number, bytes: number, commitIndex: number): void {
    assert(nextIndex >= this.nextIndex, 'what was sent is not sent again unless the follower lacks it')
    this.toldCommitIndex = commitIndex
    if (this.state === 'probing') {
      this.#isProbeOut = true
      return
    }
    if (nextIndex === this.nextIndex) return
    this.nextIndex = nextIndex
    this.#inflight.push({ lastIndex: nextIndex - 1, bytes })
    this.#inflightBytes += bytes
  }

  /** True when the follower has more than was known. */
  accepted(index: number): boolean {
    const isNews = index > this.matchIndex
    if (isNews) this.matchIndex = index
    this.nextIndex = Math.max(this.nextIndex, index + 1)
    while (this.#inflight[0] !== undefined && this.#inflight[0].lastIndex <= index) {
      this.#inflightBytes -= (this.#inflight.shift() as Inflight).bytes
    }
    return isNews
  }

  /** `commonIndex`: the most that both logs can have in common. An answer to something older changes nothing. */
  refused(previousIndex: number, commonIndex: number): void {
    if (this.state === 'snapshot' || previousIndex <= this.matchIndex) return
    // A probe ends right before the next index; any other refusal is late.
    if (this.state === 'probing' && previousIndex !== this.nextIndex - 1) return
    this.nextIndex = Math.max(Math.min(previousIndex, commonIndex + 1), this.matchIndex + 1)
    this.#enter('probing')
  }

  /** It has lost what it had confirmed. */
  forget(commonIndex: number): void {
    this.matchIndex = 0
    this.nextIndex = commonIndex + 1
    this.#enter('probing')
  }

  replicate(): void {
    if (this.state !== 'replicating') this.#enter('replicating')
  }

  /** What is on its way may be lost: begin again behind what is known to have arrived. */
  probe(): void {
    this.nextIndex = this.matchIndex + 1
    this.#enter('probing')
  }

  needSnapshot(): void {
    this.#enter('snapshot')
  }

  /** The answer to the probe may be lost: one more is allowed. */
  retryProbe(): void {
    this.#isProbeOut = false
  }

  #enter(state: Progress['state']): void {
    this.state = state
    this.#isProbeOut = false
    this.#inflight = []
    this.#inflightBytes = 0
    this.toldCommitIndex = 0
  }
}
