// Shows as metrics how many records are not yet synced to disk, and for how long.
import type { Clock } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'

/** The fields of a partition log that the metrics read. */
export interface LogState {
  readonly logEndOffset: number
  readonly durableEndOffset: number
  /** The time of the oldest write that is not fsynced; −1 if everything is fsynced. */
  readonly unsyncedSinceMs: number
  readonly producerCount: number
}

export interface LogSources {
  readonly logs: () => Iterable<LogState>
  /** The number of open segment files. */
  readonly openFiles: () => number
}

export function bindLogState(metrics: BrokerMetrics, { logs, openFiles }: LogSources, clock: Clock): void {
  const { cells } = metrics
  metrics.beforeRender(() => {
    let unflushed = 0
    let producers = 0
    let sinceMs = Number.POSITIVE_INFINITY
    for (const log of logs()) {
      unflushed += log.logEndOffset - log.durableEndOffset
      producers += log.producerCount
      if (log.unsyncedSinceMs >= 0) sinceMs = Math.min(sinceMs, log.unsyncedSinceMs)
    }
    cells.unflushedMessages.set(unflushed)
    cells.unflushedOldest.set(unflushed === 0 ? 0 : Math.max(0, clock.monotonicMs() - sinceMs) / 1000)
    cells.producerIds.set(producers)
    cells.openSegmentFiles.set(openFiles())
  })
}
