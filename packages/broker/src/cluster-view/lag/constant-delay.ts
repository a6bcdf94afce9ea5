// Learns whether a consumer processes its records at a constant age, which shows that it waits on purpose.

/** The waits of one delay differ by at most this much, because the age is sampled. */
const TOLERANCE_MS = 15_000
/** The waits must stay the same for as long as the delay, and at least this long. A delay of 5 min takes 5 min. */
const SPAN_MS_MIN = 60_000

export class ConstantDelay {
  /** Null until the waits have been constant once. It is about 0 for a consumer that does not wait. */
  delayMs: number | null = null
  #mayIncrease = true
  /** The current series of similar waits. */
  #series: { lowMs: number; highMs: number; readonly sinceMs: number } | null = null

  /** Lets the delay rise once. Otherwise it only falls, or a slow consumer would look like one that waits. */
  allowIncrease(): void {
    this.#mayIncrease = true
    this.#series = null
  }

  /** Records how long the oldest record had waited when the group committed it. */
  add(waitMs: number, nowMs: number): void {
    const series = this.#series
    if (series === null || Math.max(series.highMs, waitMs) - Math.min(series.lowMs, waitMs) > TOLERANCE_MS) {
      this.#series = { lowMs: waitMs, highMs: waitMs, sinceMs: nowMs }
      return
    }
    series.lowMs = Math.min(series.lowMs, waitMs)
    series.highMs = Math.max(series.highMs, waitMs)
    if (nowMs - series.sinceMs < Math.max(SPAN_MS_MIN, series.highMs)) return
    this.delayMs = this.#mayIncrease ? series.highMs : Math.min(series.highMs, this.delayMs ?? series.highMs)
    this.#mayIncrease = false
  }
}
