// Remembers where a partition began during the last day, to tell recently lost records from older losses.
interface Mark {
  readonly timeMs: number
  readonly logStartOffset: number
}

const DAY_MS = 86_400_000
const HOUR_MS = 3_600_000

/** Samples the log start offset hourly for a day (up to 25 hours), to distinguish recent losses from old ones. */
export class StartOffsetHistory {
  #marks: readonly [Mark, ...Mark[]]

  constructor(timeMs: number, logStartOffset: number) {
    this.#marks = [{ timeMs, logStartOffset }]
  }

  /** Call periodically with the wall time. A backward clock step restarts the day. */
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
