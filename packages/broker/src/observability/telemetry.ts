// The shared dependencies for reporting metrics and writing log lines.
import type { Clock } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { Log } from './logs/log.ts'
import type { RepeatedLines } from './logs/repeated-lines.ts'

export interface Logging {
  readonly log: Log
  /** Rate-limits the log lines that can repeat. */
  readonly repeated: RepeatedLines
}

export interface Telemetry extends Logging {
  readonly metrics: BrokerMetrics
  readonly clock: Clock
}

/** Rounds a duration to three decimals, for log fields and JSON responses. */
export function roundToThreeDecimals(value: number): number {
  return Math.round(value * 1000) / 1000
}

/** Creates a series for each label value in advance, so that Prometheus sees its first event as an increase. */
export function seriesByLabel<const Value extends string, Cell>(
  values: readonly Value[],
  createSeries: (value: Value) => Cell
): Record<Value, Cell> {
  return Object.fromEntries(values.map(value => [value, createSeries(value)])) as Record<Value, Cell>
}
