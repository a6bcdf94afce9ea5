// Counts the lines of the broker's log by level in the metrics.
import type { BrokerMetrics } from '@streambus/metrics'

const LEVELS = ['debug', 'info', 'warn', 'error', 'fatal'] as const

export interface LogLineCounter {
  written(level: string): void
  /** The rate limit dropped a repeated line. */
  suppressed(): void
}

/** Counts log lines by level. Every series starts at zero. */
export function bindLogLines({ cells }: BrokerMetrics): LogLineCounter {
  for (const level of LEVELS) cells.logMessages.child(level)
  return {
    written: level => cells.logMessages.child(level).add(1),
    suppressed: () => cells.logSuppressed.add(1)
  }
}
