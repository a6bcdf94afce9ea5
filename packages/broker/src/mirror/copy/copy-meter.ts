// Measures how far one partition's copy is behind its source, and how fast it advances.
import type { SafePoint } from '../../rpc/mirror/copy-shapes.ts'

const SAMPLES_MAX = 64
/** The time constant of the moving average of the copy rate. */
const RATE_WINDOW_MS = 5_000
/**
 * The lag is 0 if the copy has all records of the latest response, and that response is younger than this. The limit
 * must exceed the 500 ms for which an idle source delays its response.
 */
const CURRENT_MS = 2_000

/** The source's high watermark was `offset` at some time between `atMs` and `receivedMs`. */
export interface EndSample extends SafePoint {
  readonly receivedMs: number
}

/** All times are wall times. */
export class CopyMeter {
  /** Samples with ascending offsets. Only the first one may be committed here. */
  #samples: EndSample[] = []
  #uncommittedAppends: { readonly endOffset: number; readonly bytes: number }[] = []
  #timestampMs = -1
  #bytes = 0
  #offsets = 0
  #rate = { bytesPerSecond: 0, atMs: 0 }

  get sourceEndOffset(): number | null {
    return this.#samples.at(-1)?.offset ?? null
  }

  /** The average over all appends, or null before the first one. */
  get bytesPerOffset(): number | null {
    return this.#offsets === 0 ? null : this.#bytes / this.#offsets
  }

  /** Adds a sample, and drops those that `lagMs` no longer needs. At 64 samples, every second one is dropped too. */
  sampled(sample: EndSample, highWatermark: number): void {
    const firstOffset = this.reachedBy(highWatermark)?.offset ?? 0
    const step = this.#samples.length < SAMPLES_MAX ? 1 : 2
    this.#samples = this.#samples.filter(({ offset }) => offset >= firstOffset && offset < sample.offset)
    this.#samples = [...this.#samples.filter((_, i) => i % step === 0), sample]
  }

  /** The latest sample of which a log that ends at `endOffset` has all records. */
  reachedBy(endOffset: number): EndSample | undefined {
    return this.#samples.findLast(({ offset }) => offset <= endOffset)
  }

  appended(append: { bytes: number; offsets: number; endOffset: number; timestampMs: number }, nowMs: number): void {
    this.#uncommittedAppends.push(append)
    this.#bytes += append.bytes
    this.#offsets += append.offsets
    this.#timestampMs = Math.max(this.#timestampMs, append.timestampMs)
    this.#rate = { bytesPerSecond: this.bytesPerSecond(nowMs) + (append.bytes * 1000) / RATE_WINDOW_MS, atMs: nowMs }
  }

  uncommittedBytes(highWatermark: number): number {
    this.#uncommittedAppends = this.#uncommittedAppends.filter(({ endOffset }) => endOffset > highWatermark)
    return this.#uncommittedAppends.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  bytesPerSecond(nowMs: number): number {
    return this.#rate.bytesPerSecond * Math.exp(Math.min(0, this.#rate.atMs - nowMs) / RATE_WINDOW_MS)
  }

  /**
   * The age of the newest sample whose records are all committed here. If the source ended at offset 500 eight seconds
   * ago and at 900 now, a copy at 700 lags by 8 s. Until the copy reaches its first sample, the lag is estimated as the
   * age of the newest copied record.
   */
  lagMs(highWatermark: number, nowMs: number): number | null {
    const reached = this.reachedBy(highWatermark)
    if (reached !== undefined) {
      const ageMs = Math.max(0, nowMs - reached.receivedMs)
      return reached === this.#samples.at(-1) && ageMs < CURRENT_MS ? 0 : ageMs
    }
    if (this.#timestampMs < 0) return null
    return Math.max(0, nowMs - Math.min(this.#timestampMs, this.#samples[0]?.receivedMs ?? nowMs))
  }
}
