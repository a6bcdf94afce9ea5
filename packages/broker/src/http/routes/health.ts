// GET /health: the results of the health checks.
import { resolve } from 'node:path'
import type { Clock } from '@streambus/base'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import { type CheckGroup, type CheckReport, type CheckState, type Health, type HealthReport, worse } from '../health.ts'
import { isAsked, json, type Route, timestamp } from '../route.ts'

export interface HealthRouteOptions {
  readonly health: Health
  readonly view: BrokerView
  readonly clock: Clock
}

const CHECK_GROUPS: readonly CheckGroup[] = ['broker', 'storage', 'cluster']

/** Programs rely on this shape: three checks. `?verbose=1` adds every check, its duration and the broker's identity. */
export function healthRoute({ health, view, clock }: HealthRouteOptions): Route {
  return {
    method: 'GET',
    path: '/health',
    summary: 'health of this broker: 200 or 503; ?verbose=1 for details',
    async handle({ query }) {
      const report = await health.run()
      const head = { status: statusOf(report), timestamp: timestamp(clock.wallMs()) }
      const status = report.isHealthy ? 200 : 503
      if (!isAsked(query.get('verbose'))) return json(status, { ...head, checks: briefChecks(report) })
      const uptime = Math.round(clock.monotonicMs() - view.startedMonotonicMs) / 1000
      const log_dirs = view.logDirectories().map(({ path, isNew = false }) => ({ path: resolve(path), new: isNew }))
      const identity = { uptime, version: view.version, environment: view.environment, log_dirs }
      return json(status, { ...head, ...identity, checks: verboseChecks(report) })
    }
  }
}

/** Warnings and local partial failures leave the status `healthy`; the checks show them. */
function statusOf({ isHealthy, checks }: HealthReport): 'healthy' | 'degraded' | 'unhealthy' {
  if (!isHealthy) return 'unhealthy'
  return checks.some(({ partOf, state }) => partOf === 'cluster' && state === 'degraded') ? 'degraded' : 'healthy'
}

function briefChecks({ checks }: HealthReport): Record<string, string> {
  const partsOf = (name: CheckGroup) => checks.filter(({ partOf, state }) => partOf === name && state !== 'ok')
  return Object.fromEntries(CHECK_GROUPS.map(name => [name, briefly(name, partsOf(name))]))
}

/** `ok`, or the messages of the group's checks. Errors hide the milder messages. */
function briefly(name: CheckGroup, problems: readonly CheckReport[]): string {
  const worst = problems.reduce<CheckState>((state, problem) => worse(state, problem.state), 'ok')
  if (worst === 'ok') return 'ok'
  const inError = problems.filter(({ state }) => state === 'error')
  const told = inError.length > 0 ? inError : problems
  const text = told.map(({ name: part, message }) => (part === name ? message : `${part}: ${message}`)).join('; ')
  return worst === 'error' ? text : `${worst}: ${text}`
}

function verboseChecks({ checks }: HealthReport): Record<string, object> {
  return Object.fromEntries(
    checks.map(({ name, state, message, durationMs }) => {
      const responseTime = Math.round(durationMs * 1000) / 1000
      return [name, { status: state, responseTime, ...(message === '' ? {} : { message }) }]
    })
  )
}
