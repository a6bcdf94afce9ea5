// Remembers every transaction that simulated producers begin, and checks what readers of committed records see.
import { holds } from '../kit/violation.ts'

export interface Written {
  readonly partition: number
  readonly value: string
}

/** `unknown`: its commit was asked for, and no answer says what has come of it. */
export type TransactionOutcome = 'open' | 'committed' | 'aborted' | 'unknown'

/** One transaction, as its producer knows it. */
export interface KnownTransaction {
  readonly transactionalId: string
  /** The epoch with which its producer began to use the id: who has a later one has fenced it. */
  readonly term: number
  /** Rises with each transaction of the id. */
  readonly number: number
  /** What was acknowledged. */
  readonly written: Written[]
  /** The offset that it commits; −1: none. */
  offset: number
  outcome: TransactionOutcome
  /** −1: nobody has asked for its commit. */
  commitSentMs: number
}

export class Ledger {
  readonly #transactions = new Map<string, KnownTransaction>()
  readonly #numbers = new Map<string, number>()
  /** When producers were told that they have an id. */
  readonly #begun = new Map<string, { readonly term: number; readonly atMs: number }[]>()
  /** By partition, at the latest look. */
  readonly #seen: (readonly string[])[] = []

  begin(transactionalId: string, term: number): KnownTransaction {
    const number = (this.#numbers.get(transactionalId) ?? 0) + 1
    this.#numbers.set(transactionalId, number)
    const of = { transactionalId, term, number }
    const transaction: KnownTransaction = { ...of, written: [], offset: -1, outcome: 'open', commitSentMs: -1 }
    this.#transactions.set(`${transactionalId}/${number}`, transaction)
    return transaction
  }

  initialized(transactionalId: string, term: number, atMs: number): void {
    this.#begun.set(transactionalId, [...(this.#begun.get(transactionalId) ?? []), { term, atMs }])
  }

  /** What readers see now of a partition: nothing that was there may be gone, or come in between. */
  look(partition: number, values: readonly string[]): void {
    const before = this.#seen[partition] ?? []
    const changed = before.findIndex((value, i) => values[i] !== value)
    holds(
      changed < 0,
      'R5',
      () => `partition ${partition} had ${before[changed]} at ${changed}, now ${values[changed]}`
    )
    this.#seen[partition] = values
  }

  /** At the end, when nothing is under way any more. */
  check(): void {
    const visible = new Map<string, string[]>()
    for (const [partition, values] of this.#seen.entries()) {
      const latest = new Map<string, number>()
      for (const value of values) {
        const { key, transaction } = this.#of(value)
        const { transactionalId, number } = transaction
        holds(number >= (latest.get(transactionalId) ?? 0), 'order', () => `${value} in ${partition} comes too late`)
        latest.set(transactionalId, number)
        visible.set(key, [...(visible.get(key) ?? []), `${partition}:${value}`])
      }
    }
    for (const [key, transaction] of this.#transactions) this.#checkOne(key, transaction, visible.get(key) ?? [])
  }

  /** What the offset of an id's group must be; −1: none. */
  offsetOf(transactionalId: string): number {
    let offset = -1
    for (const { transactionalId: id, offset: its, written, number } of this.#transactions.values()) {
      const isVisible = written.some(({ partition, value }) => this.#seen[partition]?.includes(value))
      if (id === transactionalId && its >= 0 && isVisible) offset = Math.max(offset, number)
    }
    return offset
  }

  #checkOne(key: string, transaction: KnownTransaction, visible: readonly string[]): void {
    const { outcome, written, transactionalId, term, commitSentMs } = transaction
    const isVisible = visible.length > 0
    if (outcome === 'committed') holds(isVisible, 'R12 lost', () => `${key} is committed, and not there`)
    if (outcome === 'open' || outcome === 'aborted') {
      holds(!isVisible, 'R12 aborted', () => `${key} is ${outcome}, and ${visible.join()} is there`)
    }
    if (!isVisible) return
    const wanted = written.map(({ partition, value }) => `${partition}:${value}`)
    const isWhole = wanted.length === visible.length && wanted.every(value => visible.includes(value))
    holds(isWhole, 'R12 torn', () => `${key} has written ${wanted.join()}, readers see ${visible.join()}`)
    const later = this.#begun.get(transactionalId)?.find(each => each.term > term && each.atMs < commitSentMs)
    holds(later === undefined, 'R13', () => `${key} was committed after epoch ${later?.term} had fenced it`)
  }

  #of(value: string): { key: string; transaction: KnownTransaction } {
    const key = value.slice(0, value.lastIndexOf('/'))
    const transaction = this.#transactions.get(key)
    holds(transaction !== undefined, 'R12 unknown', () => `${value} was written by nobody`)
    return { key, transaction }
  }
}
