// Keeps one partition's batches in order while several are in flight, and resends them after a failure.
import { assert } from '@streambus/base'

/**
 * After a failure, nothing is sent until all in-flight batches have completed; then the unacknowledged ones are resent
 * in order. With their sequence numbers, that writes each batch exactly once and in order.
 *
 * push → waiting → `next` → in flight → `succeeded` (removed) or `failed` (waiting again after `rewind`)
 */
export class BatchQueue<Batch> {
  readonly #inFlightMax: number
  /** The sent batches (in flight, or acknowledged before an earlier batch), followed by the unsent batches. */
  readonly #batches: Batch[] = []
  readonly #ackedBatches = new Set<Batch>()
  /** The number of `#batches` sent since the last rewind. */
  #sentCount = 0
  #inFlightCount = 0
  #hasFailed = false

  constructor(inFlightMax: number) {
    assert(inFlightMax > 0, 'a queue that sends nothing never empties')
    this.#inFlightMax = inFlightMax
  }

  /** The number of unacknowledged batches. */
  get count(): number {
    return this.#batches.length - this.#ackedBatches.size
  }

  /** A request has failed, and `rewind` has not been called since. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** A request has failed and none is in flight, so the caller must call `rewind`. */
  get mustRewind(): boolean {
    return this.#hasFailed && this.#inFlightCount === 0
  }

  get hasNext(): boolean {
    return !this.#hasFailed && this.#inFlightCount < this.#inFlightMax && this.#sentCount < this.#batches.length
  }

  push(batch: Batch): void {
    this.#batches.push(batch)
  }

  /** The batch to send now, or null. */
  next(): Batch | null {
    if (!this.hasNext) return null
    const batch = this.#batches[this.#sentCount] as Batch
    this.#sentCount++
    this.#inFlightCount++
    return batch
  }

  succeeded(batch: Batch): void {
    this.#inFlightCount--
    this.#ackedBatches.add(batch)
    while (this.#batches.length > 0 && this.#ackedBatches.delete(this.#batches[0] as Batch)) {
      this.#batches.shift()
      this.#sentCount--
    }
  }

  failed(): void {
    this.#inFlightCount--
    this.#hasFailed = true
  }

  /** Queues all unacknowledged batches again. */
  rewind(): void {
    assert(this.mustRewind, 'only after a failure, with nothing in flight')
    const unackedBatches = this.#batches.filter(batch => !this.#ackedBatches.has(batch))
    this.#batches.splice(0, this.#batches.length, ...unackedBatches)
    this.#ackedBatches.clear()
    this.#sentCount = 0
    this.#hasFailed = false
  }
}
