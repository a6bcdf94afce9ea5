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
  readonly #timestampsMs: Float64Array
  readonly #values: Float32Array
  #addedCount = 0

  constructor(capacity: number) {
    this.#timestampsMs = new Float64Array(capacity)
    this.#values = new Float32Array(capacity)
  }

  get count(): number {
    return Math.min(this.#addedCount, this.#values.length)
  }

  add(timeMs: number, value: number): void {
    const position = this.#addedCount++ % this.#values.length
    this.#timestampsMs[position] = timeMs
    this.#values[position] = value
  }

  addAll({ times, values }: Points): void {
    for (const [index, timeMs] of times.entries()) this.add(timeMs, values[index] ?? Number.NaN)
  }

  /** Downsamples the values since `fromMs` to at most `pointsMax` points, which cover equal time intervals. */
  points(fromMs: number, toMs: number, { pointsMax, combine }: { pointsMax: number; combine: Combine }): Points {
    const stepMs = (toMs - fromMs) / pointsMax
    const times: number[] = []
    const values: (number | null)[] = []
    let slot = -1
    let sampleCount = 0
    for (let index = 0; index < this.count; index++) {
      const position = this.#positionOf(index)
      const timeMs = this.#timestampsMs[position] as number
      const value = this.#values[position] as number
      if (timeMs < fromMs || timeMs > toMs) continue
      const sampleSlot = Math.min(pointsMax - 1, Math.floor((timeMs - fromMs) / stepMs))
      if (sampleSlot !== slot) {
        slot = sampleSlot
        sampleCount = 0
        times.push(timeMs)
        values.push(null)
      }
      if (Number.isNaN(value)) continue
      const lastIndex = values.length - 1
      const aggregate = values[lastIndex] ?? 0
      sampleCount++
      values[lastIndex] =
        combine === 'max'
          ? sampleCount === 1
            ? value
            : Math.max(aggregate, value)
          : aggregate + (value - aggregate) / sampleCount
    }
    return { times, values }
  }

  /** The array position of a sample, where index 0 is the oldest sample. */
  #positionOf(index: number): number {
    return (this.#addedCount - this.count + index) % this.#values.length
  }
}
