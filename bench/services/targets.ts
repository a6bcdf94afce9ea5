// The shapes of the service workload, the names of its figures, and its targets.
import { type Figures, record } from '../figures.ts'
import { type Aim, formatVerdicts, KAFKA, medianOf, STREAMBUS } from '../kafka/aims.ts'
import type { Shape } from './client.ts'

export const SHAPES = ['1x200', '30x2000', '30x10000', '300x2000']
export const P99_LIMIT_MS = 50
/** The rates of the rate pass, in steps of about √2. Four steps of bisection choose among fifteen. */
export const RATES = [250, 350, 500, 700, 1000, 1400, 2000, 2800, 4000, 5600, 8000, 11_200, 16_000, 22_400, 32_000]
const RATE_GAIN_MIN = 8
const RATE_AT_300_PARTITIONS_MIN = 2000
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

/**
 * The confirmed rate at 30 partitions as a multiple of the baseline's, or null if either was not measured. A result at
 * an end of `rates` gives only a bound, so the gain is NaN unless that bound decides the target.
 */
function rateGain(figures: Figures, client: string, { rates, baseline }: Comparison): number | null {
  if (baseline === undefined) return null
  const confirmed = rateName(client, 30, 'confirmed')
  const own = medianOf(figures, confirmed, STREAMBUS)
  // A confirmation can only lower a rate, so a baseline from short runs never overstates the gain.
  const other =
    medianOf(figures, confirmed, baseline) ?? medianOf(figures, rateName(client, 30, 'short runs'), baseline)
  if (own === null || other === null) return null
  const gain = own / Math.max(other, rates[0] as number)
  const isLowerBound = other === 0 || own === rates.at(-1)
  return isLowerBound && gain < RATE_GAIN_MIN ? Number.NaN : gain
}

/** One line for each target whose figures were part of the run. */
export function formatTargetVerdicts(measured: Figures, comparison: Comparison): string {
  const { clients, rates, baseline } = comparison
  const figures = new Map(measured)
  const aims: Aim[] = []
  for (const client of clients) {
    for (const shape of SHAPES.map(shapeOf)) {
      for (const system of baseline === undefined ? [KAFKA] : [KAFKA, baseline]) {
        aims.push({ figure: figureName(client, shape, 'p99'), of: system, atMost: 1 / 3 })
      }
    }
    const gain = rateGain(figures, client, comparison)
    if (gain !== null) {
      const name = `${client}, 30 partitions, rate ratio`
      record(figures, { name, system: STREAMBUS, unit: `× ${baseline}` }, gain)
      aims.push({ figure: name, of: null, atLeast: RATE_GAIN_MIN })
    }
    if (rates.includes(RATE_AT_300_PARTITIONS_MIN)) {
      aims.push({ figure: rateName(client, 300, 'confirmed'), of: null, atLeast: RATE_AT_300_PARTITIONS_MIN })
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
