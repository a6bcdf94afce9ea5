// Detects lost, duplicated and reordered records, with two counters per partition.

/** The value of every record in an aborted transaction, which a read_committed consumer must never receive. */
export const ABORTED = -1

/** The producer numbers each partition's records from 0, and the consumer must receive exactly that sequence. */
export class Sequences {
  produced = 0
  consumed = 0
  readonly #topic: string
  readonly #report: (problem: string) => void
  readonly #next: number[] = []
  readonly #expected: number[] = []

  constructor(topic: string, report: (problem: string) => void) {
    this.#topic = topic
    this.#report = report
  }

  /** The number for the partition's next record. */
  next(partition: number): number {
    const sequence = this.#next[partition] ?? 0
    this.#next[partition] = sequence + 1
    this.produced++
    return sequence
  }

  receive(partition: number, sequence: number): void {
    const expected = this.#expected[partition] ?? 0
    if (sequence !== expected) {
      const kind = sequence > expected ? 'a gap' : 'a duplicate or reordered record'
      const problem = sequence === ABORTED ? 'an aborted record' : `${kind}, ${sequence} instead of ${expected}`
      this.#report(`${this.#topic}-${partition}: the consumer received ${problem}`)
    }
    if (sequence < expected) return
    this.consumed += sequence + 1 - expected
    this.#expected[partition] = sequence + 1
  }

  /** Records that the consumer has not reached yet. */
  get lag(): number {
    return this.produced - this.consumed
  }
}
