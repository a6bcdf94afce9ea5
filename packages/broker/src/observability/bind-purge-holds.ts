// Shows as a metric how long each follower has kept compaction from removing tombstones and transaction markers.
import type { BrokerMetrics } from '@streambus/metrics'
import type { Leadership } from '../partition/leadership.ts'

export function bindPurgeHolds(metrics: BrokerMetrics, leaderships: () => Iterable<Leadership>): void {
  const { compactionPurgeHeld } = metrics.cells
  metrics.beforeRender(() => {
    const longestMs = new Map<number, number>()
    for (const { replica, inSync } of leaderships()) {
      if (inSync === null || !replica.settings.isCompacted) continue
      for (const { brokerId, ms } of inSync.purgeHolds(replica.highWatermark)) {
        longestMs.set(brokerId, Math.max(ms, longestMs.get(brokerId) ?? 0))
      }
    }
    compactionPurgeHeld.clear()
    for (const [peer, ms] of longestMs) compactionPurgeHeld.child(String(peer)).set(ms / 1000)
  })
}
