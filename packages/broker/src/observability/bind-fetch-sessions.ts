// Records the size of the fetch session cache and its evictions in the metrics.
import type { BrokerMetrics } from '@streambus/metrics'
import { EVICTION_REASONS, type FetchSessionProbe } from '../handlers/fetch/fetch-sessions.ts'

export function bindFetchSessions({ cells }: BrokerMetrics): FetchSessionProbe {
  for (const reason of EVICTION_REASONS) cells.fetchSessionEvictions.child(reason)
  return {
    resized(sessionCount, partitionCount) {
      cells.fetchSessions.set(sessionCount)
      cells.fetchSessionPartitions.set(partitionCount)
    },
    evicted: reason => cells.fetchSessionEvictions.child(reason).add(1),
    rejected: () => cells.fetchSessionRejections.add(1)
  }
}
