// Records in the metrics how many requests wait, for how long, and how their wait ends.
import type { BrokerMetrics, Counter, Histogram } from '@streambus/metrics'

/** The kinds of delayed requests, which Kafka keeps in its purgatories. */
export type WaitOperation = 'produce' | 'fetch' | 'share_fetch' | 'join' | 'sync'

export interface WaitProbe {
  /** `expired` means that the request timed out before its condition was met. */
  waited(operation: WaitOperation, waitedMs: number, result: 'satisfied' | 'expired'): void
}

export const SILENT_WAIT_PROBE: WaitProbe = { waited() {} }

/** A request of these APIs that is still in flight between two event loop turns counts as delayed. */
const APIS: Record<WaitOperation, string> = {
  produce: 'Produce',
  fetch: 'FetchConsumer',
  share_fetch: 'ShareFetch',
  join: 'JoinGroup',
  sync: 'SyncGroup'
}
const OPERATIONS = Object.keys(APIS) as WaitOperation[]

interface WaitCells {
  readonly wait: Histogram
  readonly satisfied: Counter
  readonly expired: Counter
}

type InPartition = { readonly fetch: number; readonly produce: number }

/** Reports delayed requests. `inPartitions` yields the number of requests that wait on each partition. */
export function bindWaits(metrics: BrokerMetrics, inPartitions: () => Iterable<InPartition> = () => []): WaitProbe {
  const { cells } = metrics
  const by = Object.fromEntries(
    OPERATIONS.map(operation => [
      operation,
      {
        wait: cells.purgatoryWait.child(operation),
        satisfied: cells.purgatoryCompleted.child(operation, 'satisfied'),
        expired: cells.purgatoryCompleted.child(operation, 'expired')
      }
    ])
  ) as Record<WaitOperation, WaitCells>
  metrics.beforeRender(() => {
    for (const operation of OPERATIONS) {
      cells.purgatorySize.child(operation).set(cells.requestsInFlight.child(APIS[operation]).value)
    }
    showKeys(metrics, inPartitions())
  })
  return {
    waited(operation, waitedMs, result) {
      const { wait, [result]: counter } = by[operation]
      wait.observe(Math.max(0, waitedMs) / 1000)
      counter.add(1)
    }
  }
}

function showKeys({ cells }: BrokerMetrics, inPartitions: Iterable<InPartition>): void {
  const keys = { fetch: 0, produce: 0 }
  for (const { fetch, produce } of inPartitions) {
    keys.fetch += fetch
    keys.produce += produce
  }
  cells.purgatoryWatchKeys.child('fetch').set(keys.fetch)
  cells.purgatoryWatchKeys.child('produce').set(keys.produce)
}
