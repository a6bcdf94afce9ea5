// A random number generator that makes the same choices for the same seed on every machine.
/** Implements xorshift32. */
export class Chance {
  #state: number

  constructor(seed: number) {
    // Scrambles the seed, because a zero state stays zero and small seeds start with similar values.
    this.#state = Math.imul(seed + 1, 0x9e3779b1) | 1
    for (let i = 0; i < 8; i++) this.below(1)
  }

  /** Returns an integer from 0 to `limit` − 1. */
  below(limit: number): number {
    let state = this.#state
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    this.#state = state
    return Math.floor(((state >>> 0) / 2 ** 32) * limit)
  }

  /** Returns a random item. The list must not be empty. */
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T
  }
}
