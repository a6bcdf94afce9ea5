// Compares the latency of one client's requests of one API with its own recent past.
import { CLIENT_INTERVAL_MS, type RequestStage, type SlowRequests, UNUSUAL_FACTOR } from '@streambus/diagnosis'

/** An interval counts only if this share of its requests was slow, so that a long tail alone is no symptom. */
const SLOW_SHARE_MIN = 0.1
/** The weight of the latest interval in the usual values. */
const LEARNING_RATE = 0.1
/** A *backfill* writes this much in an interval (10 MB/s), and twice as much as usual. It causes its own latency. */
const BULK_BYTES = 50_000_000
/** A client's new behavior, such as a backfill or short connections, counts as its routine after this long. */
export const ROUTINE_MS = 15 * 60_000

export type StageTimes = Record<RequestStage, number>

export class RequestLatency {
  /** The number of intervals that have ended since the last response without an error. Null if there was none. */
  successIntervals: number | null = null
  /** Learned only from requests below the floor, so that lasting slowness never becomes the usual latency. */
  #usualMs: number | null = null
  #usualBytes = 0
  #backfillIntervals = 0
  #count = 0
  #fastCount = 0
  #fastMs = 0
  #slowCount = 0
  #slowMs: StageTimes = { throttle: 0, queue: 0, local: 0, commit: 0 }

  /** Records a request, and returns whether it is unusually slow. If so, the caller passes its stages to `addSlow`. */
  add(ms: number, floorMs: number): boolean {
    this.#count++
    if (ms >= floorMs) return ms >= UNUSUAL_FACTOR * (this.#usualMs ?? 0)
    this.#fastCount++
    this.#fastMs += ms
    return false
  }

  addSlow(stages: StageTimes): void {
    this.#slowCount++
    for (const stage of Object.keys(stages) as RequestStage[]) this.#slowMs[stage] += stages[stage]
  }

  /** Returns the interval's slow requests if they are a symptom. `bytes` is what these requests have written. */
  endInterval(bytes: number): { readonly count: number; readonly slow: SlowRequests } | null {
    if (this.successIntervals !== null) this.successIntervals++
    const count = this.#slowCount
    const isSlow = count > 0 && count >= SLOW_SHARE_MIN * this.#count
    const isBulk = bytes >= Math.max(BULK_BYTES, 2 * this.#usualBytes)
    this.#backfillIntervals = isSlow && isBulk ? this.#backfillIntervals + 1 : 0
    // The excuse expires, because a new client has no usual traffic, and its normal load looks like a backfill.
    const isBackfill = isBulk && this.#backfillIntervals * CLIENT_INTERVAL_MS <= ROUTINE_MS
    const symptom = isSlow && !isBackfill ? { count, slow: this.#describe() } : null
    if (!isSlow && this.#fastCount > 0) {
      const meanMs = this.#fastMs / this.#fastCount
      this.#usualMs = learn(this.#usualMs ?? meanMs, meanMs)
      this.#usualBytes = learn(this.#usualBytes, bytes)
    }
    this.#count = this.#fastCount = this.#fastMs = this.#slowCount = 0
    if (count > 0) this.#slowMs = { throttle: 0, queue: 0, local: 0, commit: 0 }
    return symptom
  }

  #describe(): SlowRequests {
    const stages = Object.entries(this.#slowMs) as [RequestStage, number][]
    const totalMs = stages.reduce((sum, [, ms]) => sum + ms, 0)
    const [stage, stageMs] = stages.reduce((a, b) => (b[1] > a[1] ? b : a))
    return { meanMs: totalMs / this.#slowCount, usualMs: this.#usualMs, stage, stageShare: stageMs / totalMs }
  }
}

function learn(usual: number, latest: number): number {
  return usual + LEARNING_RATE * (latest - usual)
}
