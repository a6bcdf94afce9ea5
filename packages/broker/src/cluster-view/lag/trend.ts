// Determines from recent samples whether a group's lag grows or shrinks, and how fast.

/** The sampling interval for growth rates and trends. */
export const SAMPLE_MS = 10_000
const SAMPLE_FIELDS = 2

/** A slope is significant above two standard errors, which noise alone reaches in 5 % of the windows. */
const STANDARD_ERRORS_MIN = 2

export type LagDirection = 'growing' | 'steady' | 'shrinking'

export interface LagSample {
  readonly timeMs: number
  readonly lag: number
}

export interface Trend {
  /** The least-squares slope: positive while the lag grows. */
  readonly recordsPerSecond: number
  readonly direction: LagDirection
}

/** A ring buffer of one group's recent lag samples. */
export class LagSamples {
  readonly #capacity: number
  readonly #ring: Float64Array
  #count = 0
  #writeIndex = 0

  /** `samplesMax` must be at least 2. Each sample takes 16 bytes. */
  constructor(samplesMax = 20) {
    if (samplesMax < 2) throw new RangeError(`samplesMax must be at least 2, got ${samplesMax}`)
    this.#capacity = samplesMax
    this.#ring = new Float64Array(samplesMax * SAMPLE_FIELDS)
  }

  add({ timeMs, lag }: LagSample): void {
    this.#ring.set([timeMs, lag], this.#writeIndex * SAMPLE_FIELDS)
    this.#writeIndex = (this.#writeIndex + 1) % this.#capacity
    this.#count = Math.min(this.#capacity, this.#count + 1)
  }

  /** The samples, oldest first. */
  samples(): LagSample[] {
    return Array.from({ length: this.#count }, (_, i) => {
      const index = ((this.#writeIndex + this.#capacity - this.#count + i) % this.#capacity) * SAMPLE_FIELDS
      return { timeMs: this.#ring[index] as number, lag: this.#ring[index + 1] as number }
    })
  }
}

/**
 * Fits a line to the samples. The lag is steady if the line changes by less than one record, or if its slope is within
 * two standard errors, so that a group that commits in large steps does not flap between growing and shrinking. Null
 * unless the samples have at least two distinct times.
 */
export function trendOf(samples: readonly LagSample[]): Trend | null {
  const meanMs = mean(samples.map(({ timeMs }) => timeMs))
  const meanLag = mean(samples.map(({ lag }) => lag))
  let timeSumOfSquares = 0
  let covariance = 0
  for (const { timeMs, lag } of samples) {
    timeSumOfSquares += (timeMs - meanMs) ** 2
    covariance += (timeMs - meanMs) * (lag - meanLag)
  }
  if (timeSumOfSquares === 0) return null
  const slope = covariance / timeSumOfSquares
  let residualSumOfSquares = 0
  for (const { timeMs, lag } of samples) residualSumOfSquares += (lag - meanLag - slope * (timeMs - meanMs)) ** 2
  // The standard error needs at least three samples.
  const standardError =
    samples.length > 2 ? Math.sqrt(residualSumOfSquares / (samples.length - 2) / timeSumOfSquares) : 0
  const times = samples.map(({ timeMs }) => timeMs)
  const change = slope * (Math.max(...times) - Math.min(...times))
  const isSteady = Math.abs(change) < 1 || Math.abs(slope) <= STANDARD_ERRORS_MIN * standardError
  return { recordsPerSecond: slope * 1000, direction: isSteady ? 'steady' : slope > 0 ? 'growing' : 'shrinking' }
}

function mean(values: readonly number[]): number {
  let sum = 0
  for (const value of values) sum += value
  return values.length === 0 ? 0 : sum / values.length
}
