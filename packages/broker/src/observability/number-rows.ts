// Buffers per-request measurements and adds them to the metrics in batches.

const ROWS = 256

/**
 * Updating a dozen metrics per request misses the CPU cache for each of them. Rows are contiguous in memory, and while
 * a batch is flushed, the metrics stay in the cache from one row to the next.
 */
export class NumberRows {
  /** The buffered rows. `next` returns the index at which to write a row. */
  readonly numbers: Float64Array
  readonly #width: number
  readonly #count: (numbers: Float64Array, at: number) => void
  #end = 0

  constructor(width: number, count: (numbers: Float64Array, at: number) => void) {
    this.numbers = new Float64Array(ROWS * width)
    this.#width = width
    this.#count = count
  }

  /** Reserves a row and returns its start index. The caller must write every column. */
  next(): number {
    if (this.#end === this.numbers.length) this.count()
    const at = this.#end
    this.#end += this.#width
    return at
  }

  /** Flushes the buffered rows. Call before the metrics are read. */
  count(): void {
    for (let at = 0; at < this.#end; at += this.#width) this.#count(this.numbers, at)
    this.#end = 0
  }
}
