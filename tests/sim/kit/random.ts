// A seeded random generator with independent forks, so that parts of a simulation do not affect each other. The import
// is by path, because the testkit's entry point would load the whole broker into the Raft simulation.
import { SeededPrng } from '../../../packages/testkit/src/seeded-prng.ts'

export class Random extends SeededPrng {
  /** Derives a generator from the seed and `label` alone, regardless of the numbers drawn so far. */
  fork(label: string): Random {
    let hash = 0x811c9dc5 ^ this.seed
    for (let i = 0; i < label.length; i++) hash = Math.imul(hash ^ label.charCodeAt(i), 0x01000193)
    return new Random((hash ^ (hash >>> 15)) >>> 0)
  }

  /** A random integer from `from` to `until`, inclusive. */
  between(from: number, until: number): number {
    return from + this.below(until - from + 1)
  }
}

export function shuffled<T>(random: Random, items: readonly T[]): T[] {
  const left = [...items]
  return items.map(() => left.splice(random.below(left.length), 1)[0] as T)
}
