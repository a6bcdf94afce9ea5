// Collects how long clients had to wait, and prints how that is distributed.

import { quantile } from '../../tools/quantile.ts'
import type { Gap } from './writer.ts'

/** Milliseconds, one for each time that something happened, by client. */
export class Figures {
  readonly #title: string
  readonly #ms = new Map<string, number[]>()

  constructor(title: string) {
    this.#title = title
  }

  note(name: string, ms: number): void {
    const mine = this.#ms.get(name) ?? []
    this.#ms.set(name, mine)
    mine.push(ms)
  }

  /** Null when nothing was noted. */
  line(): string | null {
    const figures = [...this.#ms].map(([name, all]) => {
      return `${name} p50 ${quantile(all, 0.5)}, p99 ${quantile(all, 0.99)}, worst ${quantile(all, 1)} ms`
    })
    return figures.length === 0 ? null : `${this.#title}: ${figures.join('; ')}`
  }
}

/** The longest of those that ended later than `sinceMs`. */
export function longestGap(gaps: readonly Gap[], sinceMs: number): number {
  return Math.max(0, ...gaps.filter(({ endedMs }) => endedMs >= sinceMs).map(({ ms }) => ms))
}

/** How long after `healedMs` somebody still waited. */
export function waitedAfter(gaps: readonly Gap[], healedMs: number): number {
  const late = gaps.filter(({ endedMs }) => endedMs >= healedMs)
  return Math.max(0, ...late.map(({ endedMs, ms }) => Math.min(ms, endedMs - healedMs)))
}
