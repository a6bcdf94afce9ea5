// Counts the trace spans that wait to be sent, and how many were exported, failed or dropped.
import type { Clock } from '@streambus/base'
import type { Sent } from './collector.ts'

/** Receives the outcome of spans, for the metrics. */
export interface SpanProbe {
  exported(count: number): void
  /** The export queue was full. */
  dropped(count: number): void
  failed(count: number, error: Error | null): void
  /** The spans exceeded the rate limit for slow or failed requests. */
  leftOut(count: number): void
  /** The number of spans that are queued or being exported. */
  waiting(count: number): void
  /** The export of one batch has succeeded or failed. */
  exportEnded(durationMs: number, isTaken: boolean): void
}

/** The capacity of the export queue: about 8 MB, or several seconds of slow and failed requests at the rate limit. */
export const SPANS_WAITING_MAX = 8_192

/** Counts the spans that are queued or being exported, and reports each span's outcome exactly once. */
export class SpanQueue {
  readonly #probe: SpanProbe
  #waiting = 0
  #isClosed = false

  constructor(probe: SpanProbe) {
    this.#probe = probe
  }

  enter(count: number): boolean {
    if (this.#isClosed || this.#waiting + count > SPANS_WAITING_MAX) {
      this.#probe.dropped(count)
      return false
    }
    this.#setWaiting(this.#waiting + count)
    return true
  }

  /** Starts timing the export of a batch. Returns the callback for its result. */
  send(count: number, clock: Pick<Clock, 'monotonicMs'>): Sent {
    const startedMs = clock.monotonicMs()
    return (taken, error) => {
      this.#probe.exportEnded(clock.monotonicMs() - startedMs, taken === count)
      if (this.#isClosed) return
      this.#setWaiting(this.#waiting - count)
      if (taken > 0) this.#probe.exported(taken)
      if (taken < count) this.#probe.failed(count - taken, error)
    }
  }

  close(graceMs: number): void {
    this.#isClosed = true
    if (this.#waiting === 0) return
    this.#probe.failed(
      this.#waiting,
      new Error(`the collector did not accept them within ${graceMs} ms of the shutdown`)
    )
    this.#setWaiting(0)
  }

  #setWaiting(count: number): void {
    this.#waiting = count
    this.#probe.waiting(count)
  }
}
