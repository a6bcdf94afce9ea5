// Numbers at regular times, the newest of them in a memory that never grows.
/** How several values become one point of a graph. */
export type Combine = 'mean' | 'max'

/** The times of a graph's points, in milliseconds since 1970, and the values at them; null: there was none. */
export interface Points {
  readonly times: readonly number[]
  readonly values: readonly (number | null)[]
}

/** Takes one value at a time and keeps the last `capacity`. NaN stands for "not known then". */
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
      const its = Math.min(pointsMax - 1, Math.floor((timeMs - fromMs) / stepMs))
      if (its !== slot) {
        slot = its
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
