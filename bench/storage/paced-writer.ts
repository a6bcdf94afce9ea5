// Appends batches to a log at a fixed rate and measures how long each takes to become durable.
import { createHistogram } from 'node:perf_hooks'
import type { Log } from '@streambus/storage-log'
import { type Latency, summary } from '../latency.ts'
import { check } from './context.ts'
import { append, type LoadBatch, untilDurable } from './logs.ts'

/**
 * Appends each batch on schedule and requests an fsync, without waiting for earlier batches. Latency counts from when a
 * batch was due until it is durable. Keeps the schedule by spinning the event loop.
 */
export class PacedWriter {
  readonly #log: Log
  readonly #batch: LoadBatch
  readonly #perSecond: number
  readonly #histogram = createHistogram({ figures: 3 })
  readonly #startMs = performance.now()
  readonly #firstOffset: number
  #appendedCount = 0
  #durableCount = 0
  #isStopped = false

  constructor(log: Log, batch: LoadBatch, perSecond: number) {
    this.#log = log
    this.#batch = batch
    this.#perSecond = perSecond
    this.#firstOffset = log.logEndOffset
    log.onDurable(offset => this.#onDurable(offset))
    this.#tick()
  }

  /** Resolves when all appended batches are durable. Assumes that the log has no other writer. */
  async stop(): Promise<Latency> {
    this.#isStopped = true
    await untilDurable(this.#log)
    check(
      this.#durableCount === this.#appendedCount,
      `${this.#durableCount} of ${this.#appendedCount} batches became durable`
    )
    return summary(this.#histogram)
  }

  #tick(): void {
    if (this.#isStopped) return
    const dueCount = Math.floor(((performance.now() - this.#startMs) * this.#perSecond) / 1e3) + 1
    for (; this.#appendedCount < dueCount; this.#appendedCount++) {
      append(this.#log, this.#batch)
      this.#log.requestSync()
    }
    setImmediate(() => this.#tick())
  }

  #onDurable(offset: number): void {
    const nowMs = performance.now()
    const until = (offset - this.#firstOffset) / this.#batch.recordCount
    for (; this.#durableCount < until; this.#durableCount++) {
      const dueMs = this.#startMs + (this.#durableCount * 1e3) / this.#perSecond
      this.#histogram.record(Math.max(1, Math.round((nowMs - dueMs) * 1e6)))
    }
  }
}
