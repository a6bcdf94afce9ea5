// Remembers where recent reads of a segment ended, so that the next read needs no index lookup.
const SLOTS = 8

/**
 * Caches where the last eight reads of a segment ended, so that a sequential consumer needs no index lookup. It
 * allocates nothing until the first read.
 */
export class ReadCursors {
  #pairs: Float64Array | null = null
  #next = 0

  remember(offset: number, position: number): void {
    if (this.#pairs === null) this.#pairs = new Float64Array(SLOTS * 2).fill(-1)
    this.#pairs[this.#next] = offset
    this.#pairs[this.#next + 1] = position
    this.#next = (this.#next + 2) % (SLOTS * 2)
  }

  /** The position where the batch with this first offset begins, or −1. */
  find(offset: number): number {
    const pairs = this.#pairs
    if (pairs === null) return -1
    for (let i = 0; i < SLOTS * 2; i += 2) if (pairs[i] === offset) return pairs[i + 1] as number
    return -1
  }

  clear(): void {
    this.#pairs = null
  }
}
