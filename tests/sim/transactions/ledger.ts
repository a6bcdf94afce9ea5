// Records every transaction that simulated producers begin, and checks what read_committed consumers see.
import { holds } from '../kit/violation.ts'

export interface WrittenRecord {
  readonly partition: number
  readonly value: string
}

/** `unknown` means that the producer requested a commit, but no response confirmed it. */
export type TransactionOutcome = 'open' | 'committed' | 'aborted' | 'unknown'

/** One transaction, as its producer knows it. */
export interface KnownTransaction {
  readonly transactionalId: string
  /** The producer epoch from InitProducerId. A producer with a higher one has fenced this producer. */
  readonly term: number
  /** The transaction's sequence number within its transactional id. */
  readonly number: number
  /** The acknowledged records. */
  readonly written: WrittenRecord[]
  /** The consumer offset that the transaction commits, or −1 if it commits none. */
  offset: number
  outcome: TransactionOutcome
  /** When the commit was requested, or −1 if it was not. */
  commitSentMs: number
}

export class Ledger {
  readonly #transactions = new Map<string, KnownTransaction>()
  readonly #lastNumbers = new Map<string, number>()
  /** The epoch and time of each successful InitProducerId, by transactional id. */
  readonly #initializations = new Map<string, { readonly term: number; readonly atMs: number }[]>()
  /** The values of each partition at the latest read. */
  readonly #visibleValues: (readonly string[])[] = []

  begin(transactionalId: string, term: number): KnownTransaction {
    const number = (this.#lastNumbers.get(transactionalId) ?? 0) + 1
    this.#lastNumbers.set(transactionalId, number)
    const of = { transactionalId, term, number }
    const transaction: KnownTransaction = { ...of, written: [], offset: -1, outcome: 'open', commitSentMs: -1 }
    this.#transactions.set(`${transactionalId}/${number}`, transaction)
    return transaction
  }

  initialized(transactionalId: string, term: number, atMs: number): void {
    this.#initializations.set(transactionalId, [...(this.#initializations.get(transactionalId) ?? []), { term, atMs }])
  }

  /** Records a read_committed read of a partition. The previous read must be a prefix of it. */
  look(partition: number, values: readonly string[]): void {
    const before = this.#visibleValues[partition] ?? []
    const changed = before.findIndex((value, i) => values[i] !== value)
    holds(
      changed < 0,
      'R5',
      () => `partition ${partition} had ${before[changed]} at ${changed}, now ${values[changed]}`
    )
    this.#visibleValues[partition] = values
  }

  /** Runs the final checks. Call when no transaction is in flight. */
  check(): void {
    const visible = new Map<string, string[]>()
    for (const [partition, values] of this.#visibleValues.entries()) {
      const latest = new Map<string, number>()
      for (const value of values) {
        const { key, transaction } = this.#transactionOf(value)
        const { transactionalId, number } = transaction
        holds(number >= (latest.get(transactionalId) ?? 0), 'order', () => `${value} in ${partition} comes too late`)
        latest.set(transactionalId, number)
        visible.set(key, [...(visible.get(key) ?? []), `${partition}:${value}`])
      }
    }
    for (const [key, transaction] of this.#transactions)
      this.#checkTransaction(key, transaction, visible.get(key) ?? [])
  }

  /** The committed offset that the transactional id's group must have, or −1 for none. */
  offsetOf(transactionalId: string): number {
    let offset = -1
    for (const { transactionalId: id, offset: txnOffset, written, number } of this.#transactions.values()) {
      const isVisible = written.some(({ partition, value }) => this.#visibleValues[partition]?.includes(value))
      if (id === transactionalId && txnOffset >= 0 && isVisible) offset = Math.max(offset, number)
    }
    return offset
  }

  #checkTransaction(key: string, transaction: KnownTransaction, visible: readonly string[]): void {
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
    const later = this.#initializations.get(transactionalId)?.find(each => each.term > term && each.atMs < commitSentMs)
    holds(later === undefined, 'R13', () => `${key} was committed after epoch ${later?.term} had fenced it`)
  }

  #transactionOf(value: string): { key: string; transaction: KnownTransaction } {
    const key = value.slice(0, value.lastIndexOf('/'))
    const transaction = this.#transactions.get(key)
    holds(transaction !== undefined, 'R12 unknown', () => `${value} was written by nobody`)
    return { key, transaction }
  }
}
