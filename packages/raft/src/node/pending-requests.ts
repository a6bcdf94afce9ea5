// Tracks the callers that wait for a proposal or a read.
import type { Entry, Position } from '../core/entry.ts'
import type { ReadState } from '../core/leader.ts'
import type { Rejection } from '../core/raft.ts'

/**
 * The result of a proposal or read. `unknown` means that this node lost leadership or shut down, so the command may or
 * may not be applied.
 */
export type Outcome<Result> =
  { readonly isDone: true; readonly result: Result } | { readonly isDone: false; readonly why: Rejection | 'unknown' }

type OutcomeCallback<Result> = (outcome: Outcome<Result>) => void

export class PendingRequests<Result> {
  /** Pending proposals by log index. */
  readonly #proposals = new Map<number, { readonly term: number; readonly done: OutcomeCallback<Result> }>()
  readonly #unconfirmedReads = new Map<number, OutcomeCallback<null>>()
  /** Confirmed reads that wait for entries to be applied; their indexes never decrease. */
  #confirmedReads: { readonly index: number; readonly done: OutcomeCallback<null> }[] = []
  #readCount = 0

  nextReadId(): number {
    return this.#readCount++
  }

  addProposal({ index, term }: Position, done: OutcomeCallback<Result>): void {
    this.#proposals.set(index, { term, done })
  }

  addRead(id: number, done: OutcomeCallback<null>): void {
    this.#unconfirmedReads.set(id, done)
  }

  entryApplied({ index, term }: Entry, result: Result): void {
    const proposal = this.#proposals.get(index)
    if (proposal === undefined) return
    this.#proposals.delete(index)
    proposal.done(proposal.term === term ? { isDone: true, result } : { isDone: false, why: 'unknown' })
  }

  handleReadState({ id, index }: ReadState): void {
    const done = this.#unconfirmedReads.get(id)
    if (done === undefined) return
    this.#unconfirmedReads.delete(id)
    if (index === null) done({ isDone: false, why: 'not-leader' })
    else this.#confirmedReads.push({ index, done })
  }

  completeReadsUpTo(index: number): void {
    const count = this.#confirmedReads.findIndex(read => read.index > index)
    for (const { done } of this.#confirmedReads.splice(0, count < 0 ? this.#confirmedReads.length : count)) {
      done({ isDone: true, result: null })
    }
  }

  failProposals(): void {
    const proposals = [...this.#proposals.values()]
    this.#proposals.clear()
    for (const { done } of proposals) done({ isDone: false, why: 'unknown' })
  }

  failAll(): void {
    this.failProposals()
    const reads = [...this.#unconfirmedReads.values(), ...this.#confirmedReads.map(({ done }) => done)]
    this.#unconfirmedReads.clear()
    this.#confirmedReads = []
    for (const done of reads) done({ isDone: false, why: 'unknown' })
  }
}
