// Records the events of a simulation as text and as a hash, to compare and debug runs.
import { createHash } from 'node:crypto'
import type { Timeline } from './kit/timeline.ts'

export type TraceView = Pick<Trace, 'add' | 'lines' | 'digest'>

/** Hashes every line, and keeps the last `linesMax` lines for debugging. */
export class Trace {
  readonly #hash = createHash('sha256')
  readonly #timeline: Timeline
  readonly #linesMax: number
  #lines: string[] = []

  constructor(timeline: Timeline, linesMax: number) {
    this.#timeline = timeline
    this.#linesMax = linesMax
  }

  add(text: string): void {
    const line = `${String(this.#timeline.nowMs).padStart(8)}  ${text}`
    this.#hash.update(`${line}\n`)
    this.#lines.push(line)
    if (this.#lines.length > 2 * this.#linesMax + 64) this.#lines = this.lines()
  }

  /** A view that starts each line that it adds with `prefix`. */
  prefixed(prefix: string): TraceView {
    return { add: text => this.add(`${prefix}: ${text}`), lines: () => this.lines(), digest: () => this.digest() }
  }

  lines(): string[] {
    return this.#linesMax === 0 ? [] : this.#lines.slice(-this.#linesMax)
  }

  /** The hash of all lines so far. */
  digest(): string {
    return this.#hash.copy().digest('hex').slice(0, 16)
  }
}
