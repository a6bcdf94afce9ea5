// The follower role: handles messages from the leader.
import { assert } from '@streambus/base'
import { type Entry, isAtLeast, type NodeId, type Position, type SnapshotInfo } from './entry.ts'
import type { Append, Commit, Heartbeat, Message, SnapshotOffer } from './messages.ts'
import type { State } from './state.ts'

export class Follower {
  readonly #state: State
  /** Up to here the log is that of the leader of this term. */
  #matchedIndex = 0
  /** Up to here the leader knows what is durable, or need not know it yet. */
  #confirmedIndex = 0
  #owesAnswer = false

  constructor(state: State) {
    this.#state = state
  }

  /** Another leader, or another term: nothing is known to match but what is committed. */
  termChanged(): void {
    this.#matchedIndex = this.#state.commitIndex
    this.#confirmedIndex = this.#state.commitIndex
    this.#owesAnswer = false
  }

  appendReceived({ from, body }: Message<Append>): void {
    const { log, commitIndex } = this.#state
    const { previous, entries } = body
    // Committed entries are the same everywhere, so that `previous` need not be in the log any more.
    if (previous.index > commitIndex && !log.matches(previous)) {
      return this.#refuse(from, previous.index, log.lastInCommonWith(previous))
    }
    this.#adopt(entries)
    const lastIndex = previous.index + entries.length
    this.#matchedIndex = Math.max(this.#matchedIndex, lastIndex, commitIndex)
    this.#state.commitTo(Math.min(body.commitIndex, this.#matchedIndex))
    this.#owesAnswer = true
    // Entries on their way to the disk are worth waiting for: until then there is no news in what was durable before.
    const { durableIndex } = this.#state.durability
    if (durableIndex < this.#matchedIndex) this.#confirmedIndex = Math.max(this.#confirmedIndex, durableIndex)
  }

  commitReceived({ body }: Message<Commit>): void {
    this.#state.commitTo(Math.min(body.commitIndex, this.#matchedIndex))
  }

  /** Its commit index is never above what this node has confirmed, so that the log is the leader's up to there. */
  heartbeatReceived({ from, body }: Message<Heartbeat>): void {
    const { log } = this.#state
    const { commitIndex, round } = body
    // A disk that said that it had synced: caught here, before this node's vote can do harm.
    if (commitIndex > log.lastIndex) this.#state.recoverTo ??= { index: commitIndex, term: this.#state.term }
    if (this.#state.recoverTo !== null && commitIndex > this.#matchedIndex) this.#refuse(from, commitIndex, log.last)
    else {
      this.#matchedIndex = Math.max(this.#matchedIndex, commitIndex)
      this.#state.commitTo(commitIndex)
    }
    this.#state.send(from, { kind: 'heartbeat-result', round })
  }

  /** The snapshot that has to be fetched, or null when this log has all that it stands for. */
  snapshotOffered({ body }: Message<SnapshotOffer>): SnapshotInfo | null {
    const { snapshot } = body
    const isKnown = snapshot.index <= this.#state.commitIndex || this.#state.log.matches(snapshot)
    if (!isKnown) return snapshot
    this.#matchedIndex = Math.max(this.#matchedIndex, snapshot.index)
    this.#state.commitTo(snapshot.index)
    this.#owesAnswer = true
    return null
  }

  /** The state begins anew from a snapshot. */
  restarted(snapshot: SnapshotInfo): void {
    this.#matchedIndex = Math.max(this.#matchedIndex, snapshot.index)
    this.#owesAnswer = true
  }

  /** Tells the leader how much of its log is durable here, when that is news or was asked for. */
  confirm(): void {
    const { leader, durability, log } = this.#state
    const index = Math.min(this.#matchedIndex, durability.durableIndex)
    const isAllDurable = index === this.#matchedIndex
    if (leader === null || (index <= this.#confirmedIndex && !(this.#owesAnswer && isAllDurable))) return
    const term = log.termAt(index) ?? 0
    const { recoverTo } = this.#state
    if (recoverTo !== null && isAtLeast({ index, term }, recoverTo)) this.#state.recoverTo = null
    this.#owesAnswer = !isAllDurable
    this.#confirmedIndex = index
    this.#state.send(leader, {
      kind: 'append-result',
      outcome: 'accepted',
      at: { index, term },
      previousIndex: 0,
      isRecovering: false
    })
  }

  #refuse(leader: NodeId, previousIndex: number, { index, term }: Position): void {
    const isRecovering = this.#state.recoverTo !== null
    const at = { index, term }
    this.#state.send(leader, { kind: 'append-result', outcome: 'refused', at, previousIndex, isRecovering })
  }

  #adopt(entries: readonly Entry[]): void {
    const { log, commitIndex, durability } = this.#state
    for (const entry of entries) {
      if (entry.index <= commitIndex || log.matches(entry)) continue
      if (entry.index <= log.lastIndex) {
        assert(entry.index > commitIndex, 'committed entries are never cut')
        log.cutFrom(entry.index)
        durability.cutFrom(entry.index)
      }
      log.append(entry)
    }
  }
}
