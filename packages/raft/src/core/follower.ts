// The follower role: handles messages from the leader.
import { assert } from '@streambus/base'
import { type Entry, isUpToDate, type NodeId, type Position, type SnapshotInfo } from './entry.ts'
import type { AppendEntries, Commit, Heartbeat, Message, SnapshotOffer } from './messages.ts'
import type { State } from './state.ts'

export class Follower {
  readonly #state: State
  /** The last index at which this log is known to match the current leader's. */
  #matchedIndex = 0
  /** The last durable index that was acknowledged to the leader, or that needs no acknowledgement yet. */
  #acknowledgedIndex = 0
  #isResponseDue = false

  constructor(state: State) {
    this.#state = state
  }

  /** Called when the leader or term changes. Only committed entries are then known to match the leader's log. */
  termChanged(): void {
    this.#matchedIndex = this.#state.commitIndex
    this.#acknowledgedIndex = this.#state.commitIndex
    this.#isResponseDue = false
  }

  handleAppendEntries({ from, body }: Message<AppendEntries>): void {
    const { log, commitIndex } = this.#state
    const { previous, entries } = body
    // Committed entries are identical on all nodes, so a committed `previous` matches even if it was compacted.
    if (previous.index > commitIndex && !log.matches(previous)) {
      return this.#reject(from, previous.index, log.lastPossibleMatch(previous))
    }
    this.#appendEntries(entries)
    const lastIndex = previous.index + entries.length
    this.#matchedIndex = Math.max(this.#matchedIndex, lastIndex, commitIndex)
    this.#state.commitTo(Math.min(body.commitIndex, this.#matchedIndex))
    this.#isResponseDue = true
    // If matching entries still await their fsync, acknowledge after it: the old durable index does not help the
    // leader.
    const { durableIndex } = this.#state.durability
    if (durableIndex < this.#matchedIndex) this.#acknowledgedIndex = Math.max(this.#acknowledgedIndex, durableIndex)
  }

  handleCommit({ body }: Message<Commit>): void {
    this.#state.commitTo(Math.min(body.commitIndex, this.#matchedIndex))
  }

  /** A heartbeat's commit index never exceeds this follower's match index, so the logs match up to it. */
  handleHeartbeat({ from, body }: Message<Heartbeat>): void {
    const { log } = this.#state
    const { commitIndex, round } = body
    // The disk has lost entries that it reported as fsynced. Stop voting until the leader has resent them.
    if (commitIndex > log.lastIndex) this.#state.recoverTo ??= { index: commitIndex, term: this.#state.term }
    if (this.#state.recoverTo !== null && commitIndex > this.#matchedIndex) this.#reject(from, commitIndex, log.last)
    else {
      this.#matchedIndex = Math.max(this.#matchedIndex, commitIndex)
      this.#state.commitTo(commitIndex)
    }
    this.#state.send(from, { kind: 'heartbeat-result', round })
  }

  /** Returns the snapshot to fetch, or null if this log already has all entries that the snapshot covers. */
  handleSnapshotOffer({ body }: Message<SnapshotOffer>): SnapshotInfo | null {
    const { snapshot } = body
    const isKnown = snapshot.index <= this.#state.commitIndex || this.#state.log.matches(snapshot)
    if (!isKnown) return snapshot
    this.#matchedIndex = Math.max(this.#matchedIndex, snapshot.index)
    this.#state.commitTo(snapshot.index)
    this.#isResponseDue = true
    return null
  }

  /** Called after the log was replaced by an installed snapshot. */
  onSnapshotInstalled(snapshot: SnapshotInfo): void {
    this.#matchedIndex = Math.max(this.#matchedIndex, snapshot.index)
    this.#isResponseDue = true
  }

  /** Acknowledges the last durable matching entry to the leader, if it has advanced or a response is due. */
  acknowledge(): void {
    const { leader, durability, log } = this.#state
    const index = Math.min(this.#matchedIndex, durability.durableIndex)
    const isAllDurable = index === this.#matchedIndex
    if (leader === null || (index <= this.#acknowledgedIndex && !(this.#isResponseDue && isAllDurable))) return
    const term = log.termAt(index) ?? 0
    const { recoverTo } = this.#state
    if (recoverTo !== null && isUpToDate({ index, term }, recoverTo)) this.#state.recoverTo = null
    this.#isResponseDue = !isAllDurable
    this.#acknowledgedIndex = index
    this.#state.send(leader, {
      kind: 'append-result',
      outcome: 'accepted',
      at: { index, term },
      previousIndex: 0,
      isRecovering: false
    })
  }

  #reject(leader: NodeId, previousIndex: number, { index, term }: Position): void {
    const isRecovering = this.#state.recoverTo !== null
    const at = { index, term }
    this.#state.send(leader, { kind: 'append-result', outcome: 'refused', at, previousIndex, isRecovering })
  }

  #appendEntries(entries: readonly Entry[]): void {
    const { log, commitIndex, durability } = this.#state
    for (const entry of entries) {
      if (entry.index <= commitIndex || log.matches(entry)) continue
      if (entry.index <= log.lastIndex) {
        assert(entry.index > commitIndex, 'committed entries are never cut')
        log.truncateFrom(entry.index)
        durability.truncateFrom(entry.index)
      }
      log.append(entry)
    }
  }
}
