// Remembers losses of jobs for as long as the diagnosis reports them.
import type { Clock } from '@streambus/base'

const REMEMBER_MS = 3_600_000

/** Sums counts by key, and forgets a key an hour after its last count. */
export class RecentCounts {
  readonly #clock: Clock
  /** The least recently counted key is first. */
  readonly #entries = new Map<string, { readonly count: number; readonly atMs: number }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(key: string, count: number): void {
    const sum = this.get(key) + count
    this.#entries.delete(key)
    this.#entries.set(key, { count: sum, atMs: this.#clock.monotonicMs() })
  }

  /** Raises the count of `key` to at least `count`, and returns the result. */
  raise(key: string, count: number): number {
    const increase = count - this.get(key)
    if (increase > 0) this.add(key, increase)
    return this.get(key)
  }

  get(key: string): number {
    this.#expire()
    return this.#entries.get(key)?.count ?? 0
  }

  all(): [key: string, count: number][] {
    this.#expire()
    return Array.from(this.#entries, ([key, { count }]) => [key, count])
  }

  #expire(): void {
    for (const [key, { atMs }] of this.#entries) {
      if (this.#clock.monotonicMs() - atMs < REMEMBER_MS) return
      this.#entries.delete(key)
    }
  }
}
