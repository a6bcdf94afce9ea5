// GET /health/cluster: whether the whole cluster can serve reads and writes, according to this broker's metadata.
import type { Clock } from '@streambus/base'
import type { BrokerView, PartitionHealth } from '../../cluster-view/broker-view.ts'
import { quorumProblem } from '../health-checks.ts'
import { json, type Route, timestamp } from '../route.ts'

/** For load balancers and uptime monitors, never for liveness probes. It needs no login, so it names no topics. */
export function healthClusterRoute(view: BrokerView, clock: Clock): Route {
  return {
    method: 'GET',
    path: '/health/cluster',
    summary: 'cluster health: 503 without a metadata quorum, or while partitions are offline or below the minimum ISR',
    handle() {
      const now = timestamp(clock.wallMs())
      const status = view.status()
      // The metadata of a starting broker may be stale.
      if (status !== 'running') {
        return json(503, { status: 'unknown', timestamp: now, problems: [`broker ${view.brokerId} is ${status}`] })
      }
      const { controllerId, brokers } = view.cluster()
      const fenced = brokers.filter(({ isFenced }) => isFenced).map(({ id }) => id)
      const partitions = view.partitionHealth()
      const outages = outagesOf(view, partitions)
      const problems = [
        ...outages,
        ...fenced.map(id => `broker ${id} is fenced`),
        ...counted(partitions.underReplicated, 'under-replicated')
      ]
      return json(outages.length > 0 ? 503 : 200, {
        status: outages.length > 0 ? 'unhealthy' : problems.length > 0 ? 'degraded' : 'healthy',
        timestamp: now,
        controller_id: controllerId === -1 ? null : controllerId,
        brokers: { registered: brokers.length, fenced },
        partitions: {
          total: partitions.total,
          offline: partitions.offline,
          under_min_isr: partitions.underMinIsr,
          under_replicated: partitions.underReplicated
        },
        problems
      })
    }
  }
}

function outagesOf(view: BrokerView, { offline, underMinIsr }: PartitionHealth): string[] {
  const quorum = quorumProblem(view)
  return [
    ...(quorum === null ? [] : [quorum]),
    ...counted(offline, 'offline'),
    ...counted(underMinIsr, 'below min.insync.replicas')
  ]
}

function counted(count: number, state: string): string[] {
  return count === 0 ? [] : [`${count} ${count === 1 ? 'partition is' : 'partitions are'} ${state}`]
}
