// Remembers where a partition began during the last day, to tell recently lost records from older losses.
interface Mark {
  readonly timeMs: number
  readonly logStartOffset: number
}

const DAY_MS = 86_400_000
const HOUR_MS = 3_600_000

/** An entry for each hour. A day has up to an hour more. */
export class StartOffsetHistory {
  #marks: readonly [Mark, ...Mark[]]

  constructor(timeMs: number, logStartOffset: number) {
    this.#marks = [{ timeMs, logStartOffset }]
  }

  /** To be called at a steady pace, with wall time. A step back of the clock makes the day begin again. */
  add(timeMs: number, logStartOffset: number): void {
    const [first, ...later] = this.#marks
    const last = later.at(-1) ?? first
    if (timeMs < last.timeMs) this.#marks = [{ timeMs, logStartOffset: first.logStartOffset }]
    else if (timeMs - last.timeMs >= HOUR_MS) this.#marks = [first, ...later, { timeMs, logStartOffset }]
    const [, second, ...rest] = this.#marks
    if (second !== undefined && timeMs - second.timeMs >= DAY_MS) this.#marks = [second, ...rest]
  }

  /** The log start a day ago, or at the first sample. */
  get dayAgoOffset(): number {
    return this.#marks[0].logStartOffset
  }
}
