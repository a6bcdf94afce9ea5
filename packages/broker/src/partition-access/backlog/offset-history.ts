// Samples a partition's end and start offsets, to estimate when records were appended and deleted.
const FIELDS_PER_SAMPLE = 3

export interface EndOffsets {
  readonly logEndOffset: number
  readonly highWatermark: number
}

/**
 * Samples of one partition's end offsets, shared by all groups. They give bounds on a record's append time, the growth
 * rate, and the recent high watermarks ("broker offsets" in the lag monitor Burrow). When the buffer is full, the
 * gaps between samples grow with their age, so that the distant past loses resolution but is still covered.
 */
export class EndOffsetHistory {
  /** The replica may have copied earlier records long after their append, so their lower bound is unknown. */
  inSyncFromOffset = 0
  /** A time before the first sample at which the log was empty; −Infinity if unknown. */
  emptyMs = Number.NEGATIVE_INFINITY
  /** Triples of (time in ms, log end offset, high watermark). All three ascend. */
  #samples: number[] = []
  readonly #samplesMax: number
  #count = 0

  /** `samplesMax` must be at least 4. Each sample takes 24 bytes. */
  constructor(samplesMax = 24) {
    if (samplesMax < 4) throw new RangeError(`samplesMax must be at least 4, got ${samplesMax}`)
    this.#samplesMax = samplesMax
  }

  get count(): number {
    return this.#count
  }

  /**
   * Call periodically with the wall time. Drops samples invalidated by a backward wall-clock jump or a log truncation.
   */
  add(timeMs: number, { logEndOffset, highWatermark }: EndOffsets): void {
    while (this.#count > 0 && this.#precedesLastSample(timeMs, logEndOffset, highWatermark)) this.#count--
    if (this.isIdleAt({ logEndOffset, highWatermark })) this.#count--
    else if (this.#count === this.#samplesMax) this.#downsample(timeMs)
    // A new array has no spare capacity, which keeps the history of an idle partition small.
    const kept = this.#samples.slice(0, this.#count * FIELDS_PER_SAMPLE)
    this.#samples = kept.concat(timeMs, logEndOffset, highWatermark)
    this.#count++
  }

  /** Whether the last two samples have these offsets, so that another sample would only replace the last one's time. */
  isIdleAt({ logEndOffset, highWatermark }: EndOffsets): boolean {
    for (let i = this.#count - 1; i >= this.#count - 2; i--) {
      if (i < 0 || this.#field(i, 1) !== logEndOffset || this.#field(i, 2) !== highWatermark) return false
    }
    return true
  }

  /** Stands for the samples up to `timeMs` that were omitted while the partition was idle. */
  extendTo(timeMs: number): void {
    const last = this.#count - 1
    if (timeMs > this.#field(last, 0))
      this.add(timeMs, { logEndOffset: this.#field(last, 1), highWatermark: this.#field(last, 2) })
  }

  /** A lower bound on the append time of the record at `offset`; −Infinity if unknown. */
  appendedAfterMs(offset: number): number {
    if (offset < this.inSyncFromOffset) return Number.NEGATIVE_INFINITY
    for (let i = this.#count - 1; i >= 0; i--) if (this.#field(i, 1) <= offset) return this.#field(i, 0)
    return this.emptyMs
  }

  /** An upper bound on the append time of the record at `offset`; Infinity if unknown. */
  appendedBeforeMs(offset: number): number {
    for (let i = 0; i < this.#count; i++) if (this.#field(i, 1) > offset) return this.#field(i, 0)
    return Number.POSITIVE_INFINITY
  }

  /** Interpolates the append time if it has a lower bound. `now` stands in for a missing later sample. */
  appendedAboutMs(offset: number, now: { readonly timeMs: number; readonly endOffset: number }): number {
    let next = 0
    while (next < this.#count && this.#field(next, 1) <= offset) next++
    const [fromMs, fromOffset] = next === 0 ? [this.emptyMs, 0] : [this.#field(next - 1, 0), this.#field(next - 1, 1)]
    const [toMs, toOffset] =
      next < this.#count ? [this.#field(next, 0), this.#field(next, 1)] : [now.timeMs, now.endOffset]
    return fromMs + ((toMs - fromMs) * (offset + 0.5 - fromOffset)) / Math.max(1, toOffset - fromOffset)
  }

  /** The high watermarks seen at or after `timeMs`, oldest first. */
  watermarksSince(timeMs: number): number[] {
    const watermarks: number[] = []
    for (let i = 0; i < this.#count; i++) if (this.#field(i, 0) >= timeMs) watermarks.push(this.#field(i, 2))
    return watermarks
  }

  /** The append rate since the last sample at or before `timeMs`, or the oldest sample. 0 without two samples. */
  recordsPerSecondSince(timeMs: number): number {
    if (this.#count < 2) return 0
    const last = this.#count - 1
    let first = 0
    while (first + 1 < last && this.#field(first + 1, 0) <= timeMs) first++
    const seconds = (this.#field(last, 0) - this.#field(first, 0)) / 1000
    return seconds > 0 ? (this.#field(last, 1) - this.#field(first, 1)) / seconds : 0
  }

  #field(index: number, field: number): number {
    return this.#samples[index * FIELDS_PER_SAMPLE + field] as number
  }

  #precedesLastSample(timeMs: number, logEndOffset: number, highWatermark: number): boolean {
    const last = this.#count - 1
    return this.#field(last, 0) > timeMs || this.#field(last, 1) > logEndOffset || this.#field(last, 2) > highWatermark
  }

  /** Drops the sample that leaves the smallest gap relative to its age, but never the first or the last sample. */
  #downsample(nowMs: number): void {
    const relativeGap = (index: number): number =>
      (this.#field(index + 1, 0) - this.#field(index - 1, 0)) / (nowMs - this.#field(index + 1, 0) + 1)
    let dropped = 1
    for (let index = 2; index < this.#count - 1; index++) if (relativeGap(index) < relativeGap(dropped)) dropped = index
    this.#samples.copyWithin(dropped * FIELDS_PER_SAMPLE, (dropped + 1) * FIELDS_PER_SAMPLE)
    this.#count--
  }
}

interface StartOffsetSample {
  readonly timeMs: number
  readonly logStartOffset: number
}

const DAY_MS = 86_400_000
const HOUR_MS = 3_600_000

/** Samples the log start offset hourly for a day (up to 25 hours), to distinguish recent losses from old ones. */
export class StartOffsetHistory {
  #samples: readonly [StartOffsetSample, ...StartOffsetSample[]]

  constructor(timeMs: number, logStartOffset: number) {
    this.#samples = [{ timeMs, logStartOffset }]
  }

  /**
   * Call periodically with the wall time. If the clock jumps back, only the oldest offset is kept, with the new time.
   */
  add(timeMs: number, logStartOffset: number): void {
    const [first, ...laterSamples] = this.#samples
    const last = laterSamples.at(-1) ?? first
    if (timeMs < last.timeMs) this.#samples = [{ timeMs, logStartOffset: first.logStartOffset }]
    else if (timeMs - last.timeMs >= HOUR_MS) this.#samples = [first, ...laterSamples, { timeMs, logStartOffset }]
    const [, second, ...rest] = this.#samples
    if (second !== undefined && timeMs - second.timeMs >= DAY_MS) this.#samples = [second, ...rest]
  }

  /** The log start a day ago, or at the first sample. */
  get dayAgoOffset(): number {
    return this.#samples[0].logStartOffset
  }
}
