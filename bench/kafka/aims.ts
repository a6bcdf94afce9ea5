// The performance targets of the comparison with Apache Kafka, and the report of whether they were met.

import { median } from '../../tools/quantile.ts'
import { columns, type Figures } from '../figures.ts'

export const KAFKA = 'Kafka'
export const KAFKA_SYNCED = 'Kafka, synced'
export const STREAMBUS = 'StreamBus'
export const STREAMBUS_OS_FLUSH = 'StreamBus, flush.policy=os'
export const BARE = 'bare Node'

export interface Aim {
  readonly figure: string
  /** The system whose result the bounds are multiples of. Null if the bounds are absolute values. */
  readonly of: string | null
  readonly atLeast?: number
  readonly atMost?: number
}

export const AIMS: readonly Aim[] = [
  { figure: 'produce 1 KiB', of: KAFKA_SYNCED, atLeast: 3 },
  { figure: 'produce 1 KiB', of: KAFKA, atLeast: 1.3 },
  { figure: 'produce 100 B', of: KAFKA_SYNCED, atLeast: 2 },
  { figure: 'produce 100 B', of: KAFKA, atLeast: 1.3 },
  { figure: 'fetch 1 KiB', of: KAFKA, atLeast: 1.8 },
  { figure: 'fetch 100 B', of: KAFKA, atLeast: 1.2 },
  { figure: '1,000/s p99', of: KAFKA_SYNCED, atMost: 1 / 6 },
  { figure: '1,000/s p99.9', of: KAFKA_SYNCED, atMost: 1 / 4 },
  { figure: '1,000/s p50', of: KAFKA, atMost: 1 },
  { figure: '1,000/s p99', of: KAFKA, atMost: 1 },
  { figure: '1,000/s p99', of: null, atMost: 2 },
  { figure: '1,000/s p99.9', of: null, atMost: 10 },
  { figure: '10,000/s p99', of: null, atMost: 8 },
  { figure: 'produce 1 KiB, acks=1', of: BARE, atLeast: 0.7 },
  { figure: 'produce 100 B, acks=1', of: BARE, atLeast: 0.6 },
  { figure: 'resident memory, idle', of: null, atMost: 70 },
  { figure: 'resident memory, loaded', of: null, atMost: 110 },
  { figure: 'ready', of: null, atMost: 150 }
]

/** Formats one line for each measured target, which shows whether it was met. */
export function formatVerdicts(figures: Figures, aims: readonly Aim[] = AIMS): string {
  const rows = aims.flatMap(({ figure, of, atLeast = 0, atMost = Number.POSITIVE_INFINITY }) => {
    const own = medianOf(figures, figure, STREAMBUS)
    const other = of === null ? 1 : medianOf(figures, figure, of)
    if (own === null || other === null) return []
    const value = own / other
    const aim = atLeast > 0 ? `≥ ${formatNumber(atLeast)}` : `≤ ${formatNumber(atMost)}`
    const unit = of === null ? (figures.get(`${figure}\n${STREAMBUS}`)?.unit ?? '') : `× ${of}`
    const verdict = value >= atLeast && value <= atMost ? 'yes' : 'NO'
    return [[Number.isNaN(value) ? 'unknown' : verdict, figure, formatNumber(value), aim, unit]]
  })
  return columns([['met', 'figure', 'is', 'aim', 'of'], ...rows], new Set([2, 3]))
}

/** Formats the table for RESULTS.md, with a row for each figure and a column for each system. */
export function markdown(figures: Figures, systems: readonly string[]): string {
  const names = [...new Set([...figures.values()].map(({ name, unit }) => `${name}\n${unit}`))]
  const rows = names.map(key => {
    const [name = '', unit = ''] = key.split('\n')
    const cells = systems.map(system => {
      const samples = knownSamples(figures, name, system)
      if (samples === undefined) return ''
      if (samples.length <= 1) return formatNumber(median(samples))
      return `${formatNumber(median(samples))} (${formatNumber(Math.min(...samples))}–${formatNumber(Math.max(...samples))})`
    })
    return `| ${name}, ${unit} | ${cells.join(' | ')} |`
  })
  return [`| | ${systems.join(' | ')} |`, `|---|${systems.map(() => '---').join('|')}|`, ...rows].join('\n')
}

/** Null if the figure was not part of the run, and NaN if it could not be measured. */
export function medianOf(figures: Figures, name: string, system: string): number | null {
  const samples = knownSamples(figures, name, system)
  return samples === undefined ? null : median(samples)
}

function knownSamples(figures: Figures, name: string, system: string): number[] | undefined {
  return figures.get(`${name}\n${system}`)?.samples.filter(sample => !Number.isNaN(sample))
}

function formatNumber(value: number): string {
  if (Number.isNaN(value)) return 'unknown'
  const digits = value >= 100 ? 0 : value >= 10 ? 1 : value >= 1 ? 2 : 3
  return value.toLocaleString('en-US', { maximumFractionDigits: digits })
}
