// Cells: the counters, gauges, histograms and summaries that hold a metric's values between scrapes.
// Updating a cell looks up no label, builds no string and allocates nothing; exposition/ does that at a scrape.
/** Never pass a negative count to `add`: Prometheus treats a decrease as a restart. */
export class Counter {
  value = 0

  add(count: number): void {
    this.value += count
  }
}

export class Gauge {
  value = 0

  set(value: number): void {
    this.value = value
  }

  add(change: number): void {
    this.value += change
  }
}

/** Links one histogram observation to the trace and span that it came from. */
export interface Exemplar {
  readonly value: number
  /** Both ids are hexadecimal. */
  readonly traceId: string
  readonly spanId: string
  /** The time of the observation in epoch milliseconds. */
  readonly timeMs: number
}

/** Counts per bucket, cumulated only at scrape. Bounds are inclusive upper bounds, ascending, without +Inf. */
export class Histogram {
  readonly bounds: readonly number[]
  /** Has one more element than `bounds`, for the +Inf bucket. */
  readonly counts: number[]
  sum = 0
  /** The latest exemplar of each bucket. Allocated on first use. */
  #exemplars: (Exemplar | undefined)[] | null = null

  constructor(bounds: readonly number[]) {
    this.bounds = bounds
    this.counts = Array.from({ length: bounds.length + 1 }, () => 0)
  }

  /** Finds the bucket by linear search, which ends early for typical small values (11 ns for all of 11 bounds). */
  observe(value: number): void {
    // A NaN would stay in the sum for ever.
    if (Number.isNaN(value)) return
    const index = this.#bucketOf(value)
    this.counts[index] = (this.counts[index] as number) + 1
    this.sum += value
  }

  /** Replaces the exemplar of the value's bucket. Call in addition to `observe`, for traced requests. */
  setExemplar(exemplar: Exemplar): void {
    if (Number.isNaN(exemplar.value)) return
    this.#exemplars ??= []
    this.#exemplars[this.#bucketOf(exemplar.value)] = exemplar
  }

  exemplarOf(bucket: number): Exemplar | undefined {
    return this.#exemplars?.[bucket]
  }

  #bucketOf(value: number): number {
    const { bounds } = this
    let index = 0
    while (index < bounds.length && value > (bounds[index] as number)) index++
    return index
  }

  get count(): number {
    let total = 0
    for (const count of this.counts) total += count
    return total
  }
}

/** The number of recent values that a summary's quantiles cover. Go's runtime keeps the same number of GC pauses. */
export const SUMMARY_WINDOW = 256

/** Tracks the count and sum of all values, and quantiles of recent ones. Only for rare events, such as GC pauses. */
export class Summary {
  readonly #recentValues: number[] = []
  count = 0
  sum = 0

  observe(value: number): void {
    if (Number.isNaN(value)) return
    this.#recentValues[this.count % SUMMARY_WINDOW] = value
    this.count++
    this.sum += value
  }

  /** The latest value; 0 before the first. */
  get last(): number {
    return this.#recentValues[(this.count - 1) % SUMMARY_WINDOW] ?? 0
  }

  /** Nearest-rank values for `quantiles` (0 … 1), in their order; zeros before the first observation. */
  quantiles(quantiles: readonly number[]): number[] {
    const sorted = this.#recentValues.toSorted((a, b) => a - b)
    return quantiles.map(quantile => {
      const rank = Math.max(0, Math.ceil(quantile * sorted.length) - 1)
      return sorted[rank] ?? 0
    })
  }
}

export type Cell = Counter | Gauge | Histogram | Summary

const ALWAYS_ZERO: PropertyDescriptor = { get: () => 0, set() {} }
const VALUE_FIELDS = ['value', 'sum', 'count']
const UPDATE_METHODS = ['add', 'set', 'observe', 'setExemplar']

/** Makes a cell ignore all updates and stay at zero, for disabled metrics. */
export function disableCell<C extends Cell>(cell: C): C {
  for (const name of VALUE_FIELDS) if (Object.hasOwn(cell, name)) Object.defineProperty(cell, name, ALWAYS_ZERO)
  for (const name of UPDATE_METHODS) if (name in cell) Object.defineProperty(cell, name, { value: () => {} })
  return cell
}
