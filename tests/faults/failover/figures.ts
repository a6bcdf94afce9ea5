// Collects client wait times, and prints their percentiles.

import { quantile } from '../../../tools/quantile.ts'
import type { Gap } from './writer.ts'

/** The wait times of each client in milliseconds, one per fault. */
export class WaitTimes {
  readonly #title: string
  readonly #samplesMs = new Map<string, number[]>()

  constructor(title: string) {
    this.#title = title
  }

  note(name: string, ms: number): void {
    const samples = this.#samplesMs.get(name) ?? []
    this.#samplesMs.set(name, samples)
    samples.push(ms)
  }

  /** The percentiles on one line, or null if there are no samples. */
  line(): string | null {
    const figures = [...this.#samplesMs].map(([name, all]) => {
      return `${name} p50 ${quantile(all, 0.5)}, p99 ${quantile(all, 0.99)}, worst ${quantile(all, 1)} ms`
    })
    return figures.length === 0 ? null : `${this.#title}: ${figures.join('; ')}`
  }
}

/** The duration of the longest gap that ended at or after `sinceMs`. */
export function longestGap(gaps: readonly Gap[], sinceMs: number): number {
  return Math.max(0, ...gaps.filter(({ endedMs }) => endedMs >= sinceMs).map(({ ms }) => ms))
}

/** The longest time that a client still waited after the fault was healed. */
export function waitedAfter(gaps: readonly Gap[], healedMs: number): number {
  const late = gaps.filter(({ endedMs }) => endedMs >= healedMs)
  return Math.max(0, ...late.map(({ endedMs, ms }) => Math.min(ms, endedMs - healedMs)))
}
