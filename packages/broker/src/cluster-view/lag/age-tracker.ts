// Follows the age of a group's oldest unprocessed record in one partition. All times are monotonic.
import { type BacklogAge, PROBLEM_MS } from '@streambus/diagnosis/lag'
import { ConstantDelay } from './constant-delay.ts'
import { RewindLoop } from './rewind-loop.ts'

/** A smaller change of the age may be an error of the estimated arrival times. */
const NOISE_MS = 15_000
/** A smaller fall of the age is no sign of a recovery. */
const JITTER_MS = 2_000
/** After this many commits with a higher age, a rise is established: a dip of JITTER_MS no longer suspends it. */
const ESTABLISHED_RISES = 3
/** A lag that has had no new peak for this long is being worked off. */
const PAST_PEAK_MS = 20_000
/** A periodic job falls behind if this many runs in a row each leave a larger and older backlog. */
const LOSING_RUNS_MIN = 2

export interface AgeSample {
  readonly atMs: number
  readonly ageMs: number
  readonly offset: number
  readonly records: number
  readonly sinceCommitMs: number
  readonly intervalMs: number | null
  /** The time for which the group is known to have been behind. It limits the age of records with old timestamps. */
  readonly confirmedMs: number
  /** Why the group cannot consume the partition now, if it cannot. */
  readonly obstacle: 'no-consumer' | 'transaction' | null
}

/** A period in which commits do not bring the age down. Its ages are those right after a commit. */
interface Rise {
  readonly fromMs: number
  readonly fromRecords: number
  readonly intervalMs: number | null
  highMs: number
  /** The number of commits that raised `highMs` to at least NOISE_MS above `fromMs`. */
  count: number
  isEasing: boolean
  /** The highest lag after a commit, and the latest one. */
  peakRecords: number
  peakAtMs: number
  records: number
}

export class AgeTracker {
  readonly #delay = new ConstantDelay()
  /** Null until the offset goes back, and again once the group reaches recent records. */
  #loop: RewindLoop | null = null
  #last: AgeSample | null = null
  #rise: Rise | null = null
  /** Whether the group has committed since its last obstacle. Until then, its usual age is unknown. */
  #hasAdvanced = false
  #highestMs = 0
  #recoveredMs = 0
  /** The backlog that the consumers left when they last stopped. */
  #runEnd: { readonly offset: number; readonly ageMs: number; readonly records: number } | null = null
  #losingRuns = 0

  /** A new consumer may be configured with a longer delay. */
  ownerChanged(): void {
    this.#delay.allowIncrease()
  }

  observe(sample: AgeSample): void {
    const last = this.#last
    const rise = this.#rise
    const { atMs, ageMs, offset, records, obstacle } = sample
    this.#last = sample
    if (ageMs < NOISE_MS) this.#loop = null
    // Without a consumer, a lower offset is an operator's reset.
    else if (last !== null && offset < last.offset && obstacle !== 'no-consumer')
      (this.#loop ??= new RewindLoop()).add({ atMs, fromOffset: last.offset, toOffset: offset, ageMs })
    if (obstacle === 'no-consumer') this.#observeRunEnd(sample)
    if (ageMs < Math.max(PROBLEM_MS, (this.#runEnd?.ageMs ?? 0) - NOISE_MS)) this.#losingRuns = 0
    // The age jumps after an offset reset, or if a new leader knows only the timestamps.
    const hasJumped = last !== null && ageMs - last.ageMs > atMs - last.atMs + NOISE_MS
    if (last === null || rise === null || obstacle !== null || hasJumped) {
      this.#hasAdvanced = false
      this.#highestMs = 0
      return this.#startRise(sample, ageMs)
    }
    if (offset > last.offset) this.#observeCommit(sample, last, rise)
    else if (records === 0) this.#startRise(sample, 0)
  }

  #observeCommit(sample: AgeSample, last: AgeSample, rise: Rise): void {
    const { atMs, records } = sample
    const ageMs = Math.max(0, sample.ageMs - sample.sinceCommitMs)
    if (last.obstacle === null) {
      this.#delay.add(Math.min(last.ageMs, last.confirmedMs), atMs)
      this.#highestMs = Math.max(this.#highestMs, last.ageMs)
    }
    const isFirst = !this.#hasAdvanced
    this.#hasAdvanced = true
    if (isFirst || ageMs <= rise.fromMs || ageMs < rise.highMs - NOISE_MS) {
      this.#recoveredMs = Math.max(this.#recoveredMs, this.#highestMs)
      return this.#startRise(sample, ageMs)
    }
    if (ageMs > rise.highMs && ageMs - rise.fromMs >= NOISE_MS) rise.count++
    rise.highMs = Math.max(rise.highMs, ageMs)
    // The first commit after a stall still leaves old records. If the next ones lower the age, the group recovers.
    rise.isEasing = rise.count < ESTABLISHED_RISES && ageMs < rise.highMs - JITTER_MS
    if (records >= rise.peakRecords) {
      rise.peakRecords = records
      rise.peakAtMs = atMs
    }
    rise.records = records
  }

  #startRise({ atMs, records, intervalMs }: AgeSample, fromMs: number): void {
    const lag = { fromRecords: records, peakRecords: records, peakAtMs: atMs, records }
    this.#rise = { fromMs, intervalMs, highMs: fromMs, count: 0, isEasing: false, ...lag }
  }

  #observeRunEnd({ offset, records, ...sample }: AgeSample): void {
    const previous = this.#runEnd
    if (offset === previous?.offset) return
    const ageMs = Math.max(0, sample.ageMs - sample.sinceCommitMs)
    const isWorse = previous !== null && ageMs > previous.ageMs + NOISE_MS && records > previous.records
    this.#losingRuns = isWorse ? this.#losingRuns + 1 : 0
    this.#runEnd = { offset, ageMs, records }
  }

  /** Null before the first sample. */
  get age(): BacklogAge | null {
    const last = this.#last
    const rise = this.#rise
    if (last === null || rise === null) return null
    return {
      ageMs: last.ageMs,
      riseMs: rise.isEasing ? 0 : last.ageMs - rise.fromMs,
      isAdvancing: rise.count > 0,
      intervalMs: rise.intervalMs,
      hasLagGrown: last.records > 2 * rise.fromRecords,
      isWorkedOff: isPastPeak(rise, last.atMs),
      risesAcrossRuns: this.#losingRuns >= LOSING_RUNS_MIN,
      isLooping: this.#loop?.isActive(last.atMs) ?? false,
      delayMs: this.#delay.delayMs,
      recoveredMs: this.#recoveredMs
    }
  }
}

function isPastPeak({ records, peakRecords, peakAtMs }: Rise, nowMs: number): boolean {
  return records < peakRecords && nowMs - peakAtMs >= PAST_PEAK_MS
}
