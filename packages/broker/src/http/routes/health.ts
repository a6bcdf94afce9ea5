// The health routes: /health, the liveness and readiness probes, cluster health and /api/v1/monitoring/health.
import { resolve } from 'node:path'
import type { Clock } from '@streambus/base'
import type { BrokerView, PartitionHealth } from '../../cluster-view/broker-view.ts'
import { isReady } from '../../observability/metrics/broker.ts'
import { roundToThreeDecimals } from '../../observability/telemetry.ts'
import {
  type CheckGroup,
  type CheckReport,
  type CheckState,
  type Health,
  type HealthReport,
  worseState
} from '../health.ts'
import { quorumProblem } from '../health-checks.ts'
import { type AdminResponse, isFlagSet, json, type Route, timestamp } from '../route.ts'

const CHECK_GROUPS: readonly CheckGroup[] = ['broker', 'storage', 'cluster']

/** GET /health. Scripts rely on it having exactly three checks; `?verbose=1` shows all, and the broker's identity. */
export function healthRoute(health: Health, view: BrokerView, clock: Clock): Route {
  return {
    method: 'GET',
    path: '/health',
    summary: 'health of this broker: 200 or 503; ?verbose=1 for details',
    input: 'unchecked',
    async handle({ query }) {
      const report = await health.run()
      const commonFields = { status: statusOf(report), timestamp: timestamp(clock.wallMs()) }
      const status = report.isHealthy ? 200 : 503
      if (!isFlagSet(query.get('verbose'))) return json(status, { ...commonFields, checks: briefChecks(report) })
      const uptime = Math.round(clock.monotonicMs() - view.startedMonotonicMs) / 1000
      const log_dirs = view.logDirectories().map(({ path, isNew = false }) => ({ path: resolve(path), new: isNew }))
      const identity = { uptime, version: view.version, environment: view.environment, log_dirs }
      return json(status, { ...commonFields, ...identity, checks: verboseChecks(report) })
    }
  }
}

/** The overall status. Only cluster checks can make it `degraded`, and warnings leave it `healthy`. */
function statusOf({ isHealthy, checks }: HealthReport): 'healthy' | 'degraded' | 'unhealthy' {
  if (!isHealthy) return 'unhealthy'
  return checks.some(({ partOf, state }) => partOf === 'cluster' && state === 'degraded') ? 'degraded' : 'healthy'
}

function briefChecks({ checks }: HealthReport): Record<string, string> {
  const problemsOf = (name: CheckGroup) => checks.filter(({ partOf, state }) => partOf === name && state !== 'ok')
  return Object.fromEntries(CHECK_GROUPS.map(name => [name, summarizeGroup(name, problemsOf(name))]))
}

/** `ok`, or the messages of the group's checks. Errors hide the milder messages. */
function summarizeGroup(name: CheckGroup, problems: readonly CheckReport[]): string {
  const worstState = problems.reduce<CheckState>((state, problem) => worseState(state, problem.state), 'ok')
  if (worstState === 'ok') return 'ok'
  const errors = problems.filter(({ state }) => state === 'error')
  const reportedChecks = errors.length > 0 ? errors : problems
  const text = reportedChecks
    .map(({ name: part, message }) => (part === name ? message : `${part}: ${message}`))
    .join('; ')
  return worstState === 'error' ? text : `${worstState}: ${text}`
}

function verboseChecks({ checks }: HealthReport): Record<string, object> {
  return Object.fromEntries(
    checks.map(({ name, state, message, durationMs }) => {
      const responseTime = roundToThreeDecimals(durationMs)
      return [name, { status: state, responseTime, ...(message === '' ? {} : { message }) }]
    })
  )
}

/** Fails only when the event loop is blocked, which a restart can fix. */
export function healthLiveRoute(): Route {
  return {
    method: 'GET',
    path: '/health/live',
    summary: 'liveness: 200 while the process responds',
    input: 'unchecked',
    isLivenessProbe: true,
    handle: () => json(200, { status: 'alive' })
  }
}

/**
 * Reports readiness as the `streambus_ready` metric does, with the reason. For rolling restarts, `?synced=1` also
 * responds with 503 until this broker's replicas have been in the ISR once since startup. Leaderless partitions are
 * ignored, or brokers that are started one by one would wait for each other.
 */
export function readyRoute(health: Health, view: BrokerView, path: '/ready' | '/health/ready'): Route {
  let wasInSync = false
  return {
    method: 'GET',
    path,
    summary: 'readiness: 200 while clients are served, 503 otherwise; ?synced=1 also until replicas are in sync',
    input: 'unchecked',
    async handle({ query }) {
      const status = view.status()
      // Skips the health checks, because the disks are busy during startup and shutdown.
      if (status !== 'running') return json(503, { status: 'not ready', reason: status, ...recoveryOf(view) })
      if (isFlagSet(query.get('synced')) && !wasInSync) {
        const { behind } = view.replicas()
        if (behind > 0) return json(503, { status: 'not ready', reason: 'replicas', partitions_behind: behind })
        wasInSync = true
      }
      const reason = isFlagSet(query.get('strict')) ? replicationProblem(view) : null
      return reason === null ? readinessResponse(await health.run(), view) : json(503, { status: 'not ready', reason })
    }
  }
}

/** For `?strict=1`: why it is unsafe to stop another broker now, or null. Checked on every request. */
function replicationProblem(view: BrokerView): 'quorum' | 'fenced' | 'lagging' | null {
  const { controllerId, brokers } = view.cluster()
  if (controllerId === -1) return 'quorum'
  const liveIds = brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => id)
  if (!liveIds.includes(view.brokerId)) return 'fenced'
  const { laggingBrokers } = view.replicas()
  if (!laggingBrokers.has(view.brokerId)) return null
  // If every broker lags, as under overload, the lowest broker id stays ready so that clients can still bootstrap.
  return liveIds.every(id => laggingBrokers.has(id) && id >= view.brokerId) ? null : 'lagging'
}

function readinessResponse(report: HealthReport, view: BrokerView): AdminResponse {
  const failedChecks = report.checks.filter(({ state }) => state === 'error')
  const checks = Object.fromEntries(failedChecks.map(({ name, message }) => [name, message]))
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

/** For load balancers and uptime monitors, never for liveness probes. It needs no login, so it names no topics. */
export function healthClusterRoute(view: BrokerView, clock: Clock): Route {
  return {
    method: 'GET',
    path: '/health/cluster',
    summary: 'cluster health: 503 without a metadata quorum, or while partitions are offline or below the minimum ISR',
    input: 'unchecked',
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
        ...partitionCountMessages(partitions.underReplicated, 'under-replicated')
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
    ...partitionCountMessages(offline, 'offline'),
    ...partitionCountMessages(underMinIsr, 'below min.insync.replicas')
  ]
}

function partitionCountMessages(count: number, state: string): string[] {
  return count === 0 ? [] : [`${count} ${count === 1 ? 'partition is' : 'partitions are'} ${state}`]
}

const STATUSES: Record<CheckState, string> = {
  ok: 'healthy',
  warning: 'degraded',
  degraded: 'degraded',
  error: 'unhealthy'
}

/** Lists every health check as a service. A degraded broker still responds with 200. */
export function monitoringHealthRoute(health: Health): Route {
  return {
    method: 'GET',
    path: '/api/v1/monitoring/health',
    summary: 'every health check as a service, with its latency: 200 or 503',
    input: 'unchecked',
    async handle() {
      const { checks } = await health.run()
      const worstState = checks.reduce<CheckState>((state, check) => worseState(state, check.state), 'ok')
      const services = checks.map(({ name, state, message, durationMs }) => {
        const latency = roundToThreeDecimals(durationMs)
        return [name, { status: STATUSES[state], ...(message === '' ? {} : { message }), latency_ms: latency }]
      })
      return json(worstState === 'error' ? 503 : 200, {
        status: STATUSES[worstState],
        services: Object.fromEntries(services)
      })
    }
  }
}
