// A set of counters that are identified by their labels.
const SEPARATOR = '\u0000'

/** Every counter starts at 0. */
export class Counts {
  readonly #values = new Map<string, number>()

  add(count: number, ...labels: readonly string[]): void {
    const key = labels.join(SEPARATOR)
    this.#values.set(key, (this.#values.get(key) ?? 0) + count)
  }

  of(...labels: readonly string[]): number {
    return this.#values.get(labels.join(SEPARATOR)) ?? 0
  }

  get total(): number {
    let total = 0
    for (const value of this.#values.values()) total += value
    return total
  }

  /** Yields the counters in the order of their creation. */
  *entries(): IterableIterator<readonly [labels: readonly string[], value: number]> {
    for (const [key, value] of this.#values) yield [key.split(SEPARATOR), value]
  }

  /** The sums grouped by the first label. */
  byFirst(): Counts {
    const sums = new Counts()
    for (const [[first = ''], value] of this.entries()) sums.add(value, first)
    return sums
  }
}
