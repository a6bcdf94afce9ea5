// Creates the health checks of a running broker and connects them to its metrics.
import { getHeapStatistics } from 'node:v8'
import type { Clock } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import type { DiskProbe } from '../../http/disk-probe.ts'
import { Health } from '../../http/health.ts'
import { brokerChecks } from '../../http/health-checks.ts'
import { bindHealth } from '../../observability/metrics/broker.ts'

export interface HealthSources {
  readonly view: BrokerView
  readonly metrics: BrokerMetrics
  readonly clock: Clock
  readonly disk: DiskProbe
  /** The timeout of one check. */
  readonly timeLimitMs: () => number
  /** Partitions whose compaction keeps failing. */
  readonly uncleanablePartitions: () => number
  /** ACLs and users that this broker does not enforce. */
  readonly accessGaps: () => readonly string[]
  /** Why `metadata.version` should be raised now, or null. */
  readonly versionWarning: () => string | null
}

/** The health checks of a running broker, bound to its metrics: they run before each scrape, too. */
export function createHealth(options: HealthSources): Health {
  const { view, metrics, clock, disk, timeLimitMs, uncleanablePartitions, accessGaps, versionWarning } = options
  const { onReport, runBeforeScrapes } = bindHealth(metrics, view)
  const checks = brokerChecks({
    view,
    clock,
    disk,
    heap: () => {
      const { used_heap_size: usedBytes, heap_size_limit: limitBytes } = getHeapStatistics()
      return { usedBytes, limitBytes }
    },
    uncleanablePartitions,
    accessGaps,
    versionWarning
  })
  const health = new Health({ checks, clock, timeLimitMs, onReport })
  runBeforeScrapes(() => health.run())
  return health
}
