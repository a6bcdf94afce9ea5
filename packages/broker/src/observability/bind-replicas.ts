// Shows as metrics how many partitions this broker leads and how many lack replicas.
import type { BrokerMetrics } from '@streambus/metrics'
import type { BrokerView } from '../cluster-view/broker-view.ts'

export function bindReplicas(metrics: BrokerMetrics, view: Pick<BrokerView, 'replicas' | 'offlinePartitions'>): void {
  const { cells } = metrics
  metrics.beforeRender(() => {
    const { led, offline, damaged, underReplicated, underMinIsr, atMinIsr, preferred, preferredLed } = view.replicas()
    cells.leaderPartitions.set(led)
    cells.offlinePartitions.set(offline)
    cells.underReplicated.set(underReplicated)
    cells.underMinIsr.set(underMinIsr)
    cells.atMinIsr.set(atMinIsr)
    cells.offlineReplicas.set(view.offlinePartitions().length + damaged)
    cells.preferredLeaderImbalance.set(preferred === 0 ? 0 : 1 - preferredLed / preferred)
  })
}
