// A fixed-size ring buffer for a time series.

/** The aggregation that downsamples several values to one point. */
export type Combine = 'mean' | 'max'

/** A time series: times in epoch milliseconds, and their values. A null value is a gap. */
export interface Points {
  readonly times: readonly number[]
  readonly values: readonly (number | null)[]
}

/** Keeps the last `capacity` samples. NaN marks an unknown value. */
export class Ring {
  readonly #times: Float64Array
  readonly #values: Float32Array
  #added = 0

  constructor(capacity: number) {
    this.#times = new Float64Array(capacity)
    this.#values = new Float32Array(capacity)
  }

  get count(): number {
    return Math.min(this.#added, this.#values.length)
  }

  add(timeMs: number, value: number): void {
    const at = this.#added++ % this.#values.length
    this.#times[at] = timeMs
    this.#values[at] = value
  }

  addAll({ times, values }: Points): void {
    for (const [index, timeMs] of times.entries()) this.add(timeMs, values[index] ?? Number.NaN)
  }

  /** The values since `fromMs` as at most `pointsMax` points, each for the same length of time. */
  points(fromMs: number, toMs: number, { pointsMax, combine }: { pointsMax: number; combine: Combine }): Points {
    const stepMs = (toMs - fromMs) / pointsMax
    const times: number[] = []
    const values: (number | null)[] = []
    let slot = -1
    let known = 0
    for (let index = 0; index < this.count; index++) {
      const at = this.#at(index)
      const timeMs = this.#times[at] as number
      const value = this.#values[at] as number
      if (timeMs < fromMs || timeMs > toMs) continue
      const sampleSlot = Math.min(pointsMax - 1, Math.floor((timeMs - fromMs) / stepMs))
      if (sampleSlot !== slot) {
        slot = sampleSlot
        known = 0
        times.push(timeMs)
        values.push(null)
      }
      if (Number.isNaN(value)) continue
      const last = values.length - 1
      const before = values[last] ?? 0
      known++
      values[last] =
        combine === 'max' ? (known === 1 ? value : Math.max(before, value)) : before + (value - before) / known
    }
    return { times, values }
  }

  /** Index 0 is the oldest. */
  #at(index: number): number {
    return (this.#added - this.count + index) % this.#values.length
  }
}
