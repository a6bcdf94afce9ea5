// Creates the view of the whole cluster, and the services through which other brokers see this one.
import type { Clock } from '@streambus/base'
import { SharedResult } from '@streambus/base/scheduling'
import type { BrokerMetrics } from '@streambus/metrics'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import { GatheringView } from '../../cluster-view/gathering-view.ts'
import { type Traffic, type ViewServices, viewServices } from '../../cluster-view/view-services.ts'
import type { Health } from '../../http/health.ts'
import { NO_OTHER_BROKERS, type OtherBrokers } from '../../rpc/other-brokers.ts'
import type { RpcHandlers } from '../../rpc/table.ts'

/** Health checks write to the disk, so the consoles of all brokers share a result for this long. */
const CHECKS_MS = 5_000

export interface ClusterViewOptions {
  readonly view: BrokerView
  readonly clock: Clock
  readonly health: Pick<Health, 'run'>
  readonly metrics: BrokerMetrics
  /** Undefined until the broker has opened its log directories. */
  readonly others: () => Pick<OtherBrokers, 'ask'> | undefined
  readonly hasShareGroups: () => boolean
}

export interface ClusterViewParts {
  readonly cluster: ClusterView
  readonly viewServices: RpcHandlers<keyof ViewServices>
}

export function createClusterView(options: ClusterViewOptions): ClusterViewParts {
  const { view, clock, health, metrics, others } = options
  const checks = new SharedResult({ clock, youngMs: CHECKS_MS, compute: async () => (await health.run()).checks })
  const local = viewServices({ view, checks: () => checks.get(), traffic: () => trafficOf(metrics) })
  const ask: OtherBrokers['ask'] = (...call) => (others() ?? NO_OTHER_BROKERS).ask(...call)
  return { cluster: new GatheringView({ ...options, local, others: { ask } }), viewServices: local }
}

function trafficOf({ isEnabled, cells }: BrokerMetrics): Traffic | null {
  if (!isEnabled) return null
  return {
    recordsIn: cells.messagesProduced.value,
    recordsOut: cells.messagesConsumed.value,
    bytesIn: cells.bytesProduced.value,
    bytesOut: cells.bytesConsumed.value,
    produceBuckets: [...cells.produceLatency.counts],
    fetchBuckets: [...cells.consumeLatency.counts]
  }
}
