// GET /ready and /health/ready: whether the broker can serve clients and, if not, why.

import type { BrokerView } from '../../cluster-view/broker-view.ts'
import { isReady } from '../../observability/readiness.ts'
import type { Health, HealthReport } from '../health.ts'
import { type AdminResponse, isAsked, json, type Route } from '../route.ts'

/**
 * Reports `streambus_ready`, with the reason. For rolling restarts, `?synced=1` also waits until this broker's replicas
 * have been in the ISR once since startup. Leaderless partitions are ignored, or brokers that are started one by one
 * would wait for each other.
 */
export function readyRoute(health: Health, view: BrokerView, path: '/ready' | '/health/ready'): Route {
  let wasInSync = false
  return {
    method: 'GET',
    path,
    summary: 'readiness: 200 while clients are served, 503 otherwise; ?synced=1 also until replicas are in sync',
    async handle({ query }) {
      const status = view.status()
      // Skips the health checks, because the disks are busy during startup and shutdown.
      if (status !== 'running') return json(503, { status: 'not ready', reason: status, ...recoveryOf(view) })
      if (isAsked(query.get('synced')) && !wasInSync) {
        const { behind } = view.replicas()
        if (behind > 0) return json(503, { status: 'not ready', reason: 'replicas', partitions_behind: behind })
        wasInSync = true
      }
      const reason = isAsked(query.get('strict')) ? replicationProblem(view) : null
      return reason === null ? answer(await health.run(), view) : json(503, { status: 'not ready', reason })
    }
  }
}

/** For `?strict=1`: why no other broker may be stopped now, however long this one has been running. */
function replicationProblem(view: BrokerView): 'quorum' | 'fenced' | 'lagging' | null {
  const { controllerId, brokers } = view.cluster()
  if (controllerId === -1) return 'quorum'
  const live = brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => id)
  if (!live.includes(view.brokerId)) return 'fenced'
  const { laggingBrokers } = view.replicas()
  if (!laggingBrokers.has(view.brokerId)) return null
  // If every broker lags, as under overload, one stays ready so that clients can still bootstrap.
  return live.every(id => laggingBrokers.has(id) && id >= view.brokerId) ? null : 'lagging'
}

function answer(report: HealthReport, view: BrokerView): AdminResponse {
  const failing = report.checks.filter(({ state }) => state === 'error')
  const checks = Object.fromEntries(failing.map(({ name, message }) => [name, message]))
  if (!isReady(view, report.isServing)) return json(503, { status: 'not ready', reason: 'checks', checks })
  return json(200, report.isHealthy ? { status: 'ready' } : { status: 'degraded', checks })
}

/** The progress of log recovery after an unclean shutdown. */
export function recoveryOf(view: BrokerView): object {
  const directories = view.recovery()
  if (view.status() !== 'starting' || directories.length === 0) return {}
  const sum = (name: 'segments' | 'bytes' | 'checkedSegments' | 'checkedBytes'): number =>
    directories.reduce((total, directory) => total + directory[name], 0)
  return {
    recovery: {
      segments_checked: sum('checkedSegments'),
      segments_total: sum('segments'),
      bytes_checked: sum('checkedBytes'),
      bytes_total: sum('bytes')
    }
  }
}
