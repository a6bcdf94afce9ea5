// What must hold after every event: the safety properties of the Raft paper, and some that they rest on.

import { holds } from '../../../../tests/sim/kit/violation.ts'
import type { Entry, NodeId } from '../../src/core/entry.ts'
import type { Raft } from '../../src/core/raft.ts'
import type { NodeMessage } from '../../src/node/interfaces.ts'
import { isTransfer } from '../../src/node/interfaces.ts'
import { entryText, positionText } from '../text.ts'

interface Seen {
  commitIndex: number
  lastIndex: number
  leaderTerm: number
}

interface Committed {
  readonly term: number
  readonly inTerm: number
}

/** Checks the safety properties against the cluster's whole history, across crashes and restarts. */
export class Checks {
  readonly #leaders = new Map<number, NodeId>()
  readonly #entries = new Map<string, { readonly text: string; readonly previousTerm: number | null }>()
  readonly #durableOn = new Map<string, Set<NodeId>>()
  readonly #votes = new Map<string, NodeId>()
  readonly #sentTerms = new Map<NodeId, number>()
  readonly #committed: (Committed | undefined)[] = []
  readonly #states: (number | undefined)[] = []
  readonly #indexOfCommand = new Map<string, number>()
  /** The last observed state of each process. */
  #seen = new WeakMap<Raft, Seen>()

  get committedIndex(): number {
    return Math.max(0, this.#committed.length - 1)
  }

  /** Log Matching: an entry has the same predecessor on every disk. */
  synced(id: NodeId, entries: readonly Entry[], previousTerm: number | null): void {
    let previous = previousTerm
    for (const entry of entries) {
      const key = positionText(entry)
      const text = entryText(entry)
      const known = this.#entries.get(key)
      if (known === undefined || known.previousTerm === null) this.#entries.set(key, { text, previousTerm: previous })
      else {
        const isSame = known.text === text && (previous === null || known.previousTerm === previous)
        holds(isSame, 'log matching', () => `${id} has ${text} after term ${previous}, another node ${known.text}`)
      }
      const nodes = this.#durableOn.get(key)
      if (nodes === undefined) this.#durableOn.set(key, new Set([id]))
      else nodes.add(id)
      previous = entry.term
    }
  }

  /** Checks a sent message. The sender must never contradict its term or vote, even after a crash. */
  sent(message: NodeMessage): void {
    if (isTransfer(message)) return
    const { from, to, term, body } = message
    const shown = this.#sentTerms.get(from) ?? 0
    holds(term >= shown, 'durable term', () => `${from} has shown term ${shown} and now says ${term}`)
    this.#sentTerms.set(from, term)
    if (body.kind === 'vote') this.#voted(from, term, from)
    if (body.kind === 'vote-result' && body.isGranted) this.#voted(from, term, to)
  }

  applied(id: NodeId, index: number, command: string, fingerprint: number): void {
    const known = (this.#states[index] ??= fingerprint)
    holds(known === fingerprint, 'state machine safety', () => `${id} has another state after entry ${index}`)
    const first = this.#indexOfCommand.get(command) ?? index
    holds(first === index, 'once only', () => `${id} applied ${command} at ${index} and ${first}`)
    this.#indexOfCommand.set(command, index)
  }

  afterEvent(raft: Raft, leaders: () => readonly Raft[]): void {
    const seen = this.#seenOf(raft)
    const { commitIndex, log, term } = raft
    if (raft.role === 'leader') {
      if (seen.leaderTerm !== term) this.#elected(raft)
      else holds(log.lastIndex >= seen.lastIndex, 'leader append-only', () => `${raft.id} cut its own log`)
      seen.leaderTerm = term
    }
    seen.lastIndex = log.lastIndex
    if (commitIndex === seen.commitIndex) return
    holds(commitIndex > seen.commitIndex, 'commit index', () => `that of ${raft.id} fell to ${commitIndex}`)
    // An earlier term's entry on a majority can still be replaced, unless an entry of this term follows it.
    const isOwn = raft.role !== 'leader' || log.termAt(commitIndex) === term
    holds(isOwn, 'commit in the own term', () => `${raft.id} commits ${commitIndex} in term ${term} by counting`)
    const fromIndex = Math.max(seen.commitIndex + 1, log.firstIndex)
    for (let index = fromIndex; index <= commitIndex; index++) this.#commit(raft, index, leaders)
    seen.commitIndex = commitIndex
  }

  #seenOf(raft: Raft): Seen {
    let seen = this.#seen.get(raft)
    if (seen === undefined) {
      seen = { commitIndex: raft.snapshot.index, lastIndex: 0, leaderTerm: 0 }
      this.#seen.set(raft, seen)
    }
    return seen
  }

  #voted(id: NodeId, term: number, candidate: NodeId): void {
    const key = `${id} in ${term}`
    const known = this.#votes.get(key) ?? candidate
    holds(known === candidate, 'one vote', () => `${id} voted for ${known} and ${candidate} in term ${term}`)
    this.#votes.set(key, candidate)
  }

  #elected(raft: Raft): void {
    const { id, term } = raft
    const known = this.#leaders.get(term) ?? id
    holds(known === id, 'election safety', () => `${known} and ${id} both lead term ${term}`)
    this.#leaders.set(term, id)
    this.#hasCommitted(raft, this.committedIndex)
  }

  /** Checks Leader Completeness for one entry. Log Matching extends it to all earlier entries. */
  #hasCommitted(leader: Raft, index: number): void {
    const committed = this.#committed[index]
    if (committed === undefined || leader.term <= committed.inTerm || index < leader.log.firstIndex - 1) return
    const has = leader.log.termAt(index) === committed.term
    holds(has, 'leader completeness', () => `${leader.id} leads term ${leader.term} without entry ${index}`)
  }

  #commit(raft: Raft, index: number, leaders: () => readonly Raft[]): void {
    const term = raft.log.termAt(index)
    if (term === null) return
    const known = this.#committed[index]
    if (known !== undefined) {
      const isSame = known.term === term
      return holds(isSame, 'state machine safety', () => `${raft.id} commits ${index}@${term}, not @${known.term}`)
    }
    const { voters } = raft.membership
    const nodes = this.#durableOn.get(`${index}@${term}`)
    const count = voters.filter(({ id }) => nodes?.has(id) === true).length
    const isDurable = count * 2 > voters.length
    holds(isDurable, 'durable on a majority', () => `${index}@${term} is committed and on ${count} of ${voters.length}`)
    this.#committed[index] = { term, inTerm: raft.term }
    for (const leader of leaders()) this.#hasCommitted(leader, index)
  }
}
