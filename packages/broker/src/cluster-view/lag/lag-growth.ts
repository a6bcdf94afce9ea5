// Tells whether the lag of a group that commits new offsets grows, shrinks or stays the same, and whether a burst of
// traffic explains it.
import { type GroupObservation, PROBLEM_MS } from '@streambus/diagnosis/lag'
import { type LagSample, SAMPLE_MS } from './trend.ts'

const SAMPLES_MAX = 30
/** A group must be behind for this many samples before its lag counts as standing. */
const STANDING_SAMPLES_MIN = 5
/** This many falling samples in a row are not a fluctuation. */
const FALLS_MAX = 5
/** The usual traffic is a moving average in which the latest sample has this weight. */
const TRAFFIC_WEIGHT = 0.2
const TRAFFIC_SAMPLES_MIN = 2
/**
 * A burst has over this multiple of the usual traffic, and the group could work it off within WORK_OFF_MS_MAX. If it
 * consumes 150 records per second and 100 are usual, it has 50 to spare, which is enough for a lag of 180,000.
 */
const BURST_RATIO = 3
const WORK_OFF_MS_MAX = 3_600_000

interface Sample extends LagSample {
  /** The sum of the partitions' end offsets. */
  readonly endOffsets: number
}

export class LagGrowth {
  #samples: Sample[] = []
  /** The number of samples since the group last kept up with the producers. */
  #behindCount = 0
  #growingMs = 0
  /** The records per second that the group has kept up with. */
  #usualTraffic = 0
  #trafficSamples = 0
  #burstMs = Number.NEGATIVE_INFINITY

  /** Call only if an offset has advanced. Between two commits, the lag grows even in a healthy group. */
  add(sample: Sample, isBehind: boolean): void {
    const previous = this.#samples.at(-1)
    // Once the growth is a problem, a single lower sample does not end it.
    const baseline = this.#samples.at(this.#growingMs >= PROBLEM_MS ? -2 : -1)
    // One long pause between two commits must not count as lasting growth. A sample that comes a little early must
    // not delay the verdict by a whole interval.
    const elapsedMs = Math.min(Math.max(sample.timeMs - (previous?.timeMs ?? 0), SAMPLE_MS), PROBLEM_MS / 2)
    this.#growingMs = baseline && sample.lag > baseline.lag ? this.#growingMs + elapsedMs : 0
    this.#behindCount = isBehind ? Math.min(SAMPLES_MAX, this.#behindCount + 1) : 0
    this.#samples = [...this.#samples, sample].slice(-Math.max(3, this.#behindCount))
    if (!isBehind) this.#learnTraffic()
    else if (this.#isBurst(sample.lag)) this.#burstMs = sample.timeMs
  }

  /** Learns from the period before the previous sample, which a group that is not behind has certainly consumed. */
  #learnTraffic(): void {
    if (this.#samples.length < 3) return
    const weight = Math.max(TRAFFIC_WEIGHT, 1 / ++this.#trafficSamples)
    this.#usualTraffic += weight * (perSecond(this.#samples.slice(-3, -1), 'endOffsets') - this.#usualTraffic)
  }

  #isBurst(lag: number): boolean {
    const recent = this.#samples.slice(-3)
    const traffic = perSecond(recent, 'endOffsets')
    if (this.#trafficSamples < TRAFFIC_SAMPLES_MIN || traffic <= BURST_RATIO * this.#usualTraffic) return false
    const sparePerSecond = traffic - perSecond(recent, 'lag') - this.#usualTraffic
    return lag <= (sparePerSecond * WORK_OFF_MS_MAX) / 1000
  }

  /** A rebalance interrupts consumption, so the growth of the lag before it does not prove a slow consumer. */
  rebalanced(): void {
    if (this.#growingMs < PROBLEM_MS) this.#growingMs = 0
  }

  observation(): Pick<GroupObservation, 'growingMs' | 'lagPerSecond' | 'standingLagMs' | 'isBurst'> {
    const growingMs = this.#growingMs
    const lagPerSecond = perSecond(this.#samples.slice(growingMs >= PROBLEM_MS ? -3 : -2), 'lag')
    // After a burst, it takes a few samples to see that the lag shrinks.
    const isBurst = (this.#samples.at(-1)?.timeMs ?? 0) - this.#burstMs <= PROBLEM_MS
    return { growingMs, lagPerSecond, standingLagMs: this.#standingLagMs(), isBurst }
  }

  /**
   * See `GroupObservation`. The lag counts as shrinking if the last third of the samples is wholly below the first
   * third, or if the latest samples keep falling.
   */
  #standingLagMs(): number | null {
    if (this.#behindCount < STANDING_SAMPLES_MIN) return null
    const lags = this.#samples.map(({ lag }) => lag)
    const third = Math.floor(lags.length / 3)
    const hasShrunk = Math.max(...lags.slice(-third)) < Math.min(...lags.slice(0, third))
    const recent = lags.slice(-1 - Math.min(FALLS_MAX, third))
    const isFalling = recent.every((lag, index) => lag < (recent[index - 1] ?? Number.POSITIVE_INFINITY))
    const traffic = perSecond(this.#samples, 'endOffsets')
    return hasShrunk || isFalling || traffic <= 0 ? null : (Math.min(...lags) * 1000) / traffic
  }
}

function perSecond(samples: readonly Sample[], field: 'lag' | 'endOffsets'): number {
  const first = samples[0]
  const last = samples.at(-1)
  return first && last ? ((last[field] - first[field]) * 1000) / Math.max(1, last.timeMs - first.timeMs) : 0
}
