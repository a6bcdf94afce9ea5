// The shapes of the service workload, the names of its figures, and its targets.
import { type Figures, record } from '../figures.ts'
import { type Aim, BARE, formatVerdicts, KAFKA, medianOf, STREAMBUS } from '../kafka/aims.ts'
import type { Shape } from './client.ts'

export const SHAPES = ['1x200', '30x2000', '30x10000', '300x2000']
export const P99_LIMIT_MS = 50
/** The rates of the rate pass, in steps of about √2. Four steps of bisection choose among fifteen. */
export const RATES = [250, 350, 500, 700, 1000, 1400, 2000, 2800, 4000, 5600, 8000, 11_200, 16_000, 22_400, 32_000]
const P99_SHARE_OF_KAFKA_MAX = 1 / 5
/** The confirmed rate must reach either this multiple of the baseline's, or RATE_SHARE_OF_BARE_MIN of bare Node's. */
const RATE_GAINS = [
  { partitions: 30, gain: 2 },
  { partitions: 300, gain: 3 }
]
const RATE_SHARE_OF_BARE_MIN = 1 / 2
export const IDLE_SHAPE: Shape = { partitions: 2000, rate: 20, recordBytes: 100 }
export const PEAK_MEMORY = 'peak RSS of the largest broker'

export function shapeOf(text: string): Shape {
  const [, partitions, rate] = /^([1-9]\d*)x([1-9]\d*)$/.exec(text) ?? []
  if (rate === undefined) throw new Error(`--shapes ${text}: expected PARTITIONSxRATE, such as 30x2000`)
  return { partitions: Number(partitions), rate: Number(rate), recordBytes: 1024 }
}

export function figureName(client: string, { partitions, rate }: Shape, quantity: string): string {
  return `${client}, ${partitions} × ${rate}/s, ${quantity}`
}

export function rateName(client: string, partitions: number, runs: 'short runs' | 'confirmed'): string {
  return `${client}, ${partitions} partitions, rate with p99 < ${P99_LIMIT_MS} ms, ${runs}`
}

export interface Comparison {
  readonly clients: readonly string[]
  /** The ascending rates of the rate pass. */
  readonly rates: readonly number[]
  /** The name of the StreamBus checkout that relative targets refer to, if there is one. */
  readonly baseline: string | undefined
}

/** A result at an end of `rates` gives only one bound of the real rate, and a missing result gives none. */
function boundsOf(rate: number | null, rates: readonly number[]): { low: number; high: number } {
  if (rate === null || Number.isNaN(rate)) return { low: 0, high: Number.POSITIVE_INFINITY }
  return { low: rate, high: rate === rates.at(-1) ? Number.POSITIVE_INFINITY : Math.max(rate, rates[0] as number) }
}

/**
 * The confirmed rate as a multiple of the lower of its two targets. Null if the run included neither comparison, and
 * NaN if the bounds of the rates do not decide whether a target is met.
 */
function rateOverTarget(
  figures: Figures,
  client: string,
  { partitions, gain }: (typeof RATE_GAINS)[number],
  { rates, baseline }: Comparison
): number | null {
  const confirmed = rateName(client, partitions, 'confirmed')
  // A confirmation can only lower a rate, so a reference from short runs never lowers a target.
  const referenceOf = (system: string): number | null =>
    medianOf(figures, confirmed, system) ?? medianOf(figures, rateName(client, partitions, 'short runs'), system)
  const ownRate = medianOf(figures, confirmed, STREAMBUS)
  const oldRate = baseline === undefined ? null : referenceOf(baseline)
  const bareRate = referenceOf(BARE)
  if (ownRate === null || (oldRate === null && bareRate === null)) return null
  const [own, old, bare] = [boundsOf(ownRate, rates), boundsOf(oldRate, rates), boundsOf(bareRate, rates)]
  const target = (bound: 'low' | 'high'): number => Math.min(gain * old[bound], RATE_SHARE_OF_BARE_MIN * bare[bound])
  if (own.low >= target('high')) return own.low / target('high')
  return own.high < target('low') ? own.low / target('low') : Number.NaN
}

/** One line for each target whose figures were part of the run. */
export function formatTargetVerdicts(measured: Figures, comparison: Comparison): string {
  const figures = new Map(measured)
  const aims: Aim[] = []
  for (const client of comparison.clients) {
    for (const shape of SHAPES.map(shapeOf)) {
      aims.push({ figure: figureName(client, shape, 'p99'), of: KAFKA, atMost: P99_SHARE_OF_KAFKA_MAX })
    }
    for (const target of RATE_GAINS) {
      const ratio = rateOverTarget(figures, client, target, comparison)
      if (ratio === null) continue
      const name = `${client}, ${target.partitions} partitions, rate ratio`
      const unit = `× the lower of ${target.gain} × the baseline and ${RATE_SHARE_OF_BARE_MIN} × ${BARE}`
      record(figures, { name, system: STREAMBUS, unit }, ratio)
      aims.push({ figure: name, of: null, atLeast: 1 })
    }
    for (const quantity of ['p50', 'p99']) {
      const latency = (shape: string): number | null =>
        medianOf(figures, figureName(client, shapeOf(shape), quantity), STREAMBUS)
      const [wide, narrow] = [latency('300x2000'), latency('30x2000')]
      if (wide === null || narrow === null) continue
      const name = `${client}, 300 × 2000/s, ${quantity} ratio`
      record(figures, { name, system: STREAMBUS, unit: '× 30 partitions' }, wide / narrow)
      aims.push({ figure: name, of: null, atMost: 2 })
    }
  }
  aims.push({ figure: figureName('java', IDLE_SHAPE, 'consumer bytes'), of: KAFKA, atMost: 1.2 })
  aims.push({ figure: PEAK_MEMORY, of: null, atMost: 150 })
  return formatVerdicts(figures, aims)
}
