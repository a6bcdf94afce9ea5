// Assembles all routes of the admin port.

import type { Clock } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { BrokerView, OpenPort } from '../../cluster-view/broker-view.ts'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import { visibleCluster, visibleTo } from '../../cluster-view/visible-view.ts'
import type { Log, LogControl } from '../../observability/logs/log.ts'
import type { Health } from '../health.ts'
import { type AdminResponse, failure, json, type Route } from '../route.ts'
import { clientsRoute } from './clients.ts'
import { clusterRoute, remoteStorageRoute } from './cluster.ts'
import { diagnosisRoute } from './diagnosis.ts'
import { diagnosticsRoutes } from './diagnostics.ts'
import { type FatesRouteOptions, fatesRoute } from './fates.ts'
import { groupRoute, groupsRoute, queueRoute, queuesRoute } from './groups.ts'
import {
  healthClusterRoute,
  healthLiveRoute,
  healthRoute,
  monitoringHealthRoute,
  readyRoute,
  recoveryOf
} from './health.ts'
import { historyRoute } from './history.ts'
import { getLogLevelRoute, putLogLevelRoute } from './log-level.ts'
import { metricsRoute, monitoringMetricsRoute } from './metrics.ts'
import { metricsDetailedRoute } from './metrics-detailed.ts'
import { type MirrorReader, mirrorsRoute } from './mirrors.ts'
import { type NotificationRoutesOptions, notificationRoutes } from './notifications.ts'
import { openApiRoute } from './openapi.ts'
import { runbookRoutes } from './runbooks.ts'
import { topicRoute, topicsRoute } from './topics.ts'
import { transactionsRoute } from './transactions.ts'

export interface AdminRoutesOptions extends Pick<FatesRouteOptions, 'reader'> {
  readonly view: BrokerView
  readonly cluster: ClusterView
  readonly health: Health
  readonly metrics: BrokerMetrics
  readonly clock: Clock
  readonly log: Log
  readonly logControl: LogControl
  /** The broker's open ports. Default: none are listed. */
  readonly ports?: () => readonly OpenPort[]
  /** Default: there are no mirrors. */
  readonly readMirrors?: MirrorReader
  /** Default: there are no routes for notifications. */
  readonly notifications?: NotificationRoutesOptions
  readonly heapSnapshotBytesMax: () => number
  /** The console page that a browser gets at `/`. Default: the JSON list of routes. */
  readonly page?: (acceptEncoding: string | undefined) => Promise<AdminResponse>
}

/** The routes whose content depends on the caller's ACLs. */
const FILTERED_ROUTES = [
  diagnosisRoute,
  historyRoute,
  remoteStorageRoute,
  topicsRoute,
  topicRoute,
  groupsRoute,
  groupRoute,
  queuesRoute,
  queueRoute,
  clientsRoute,
  transactionsRoute
]

export function adminRoutes(options: AdminRoutesOptions): readonly Route[] {
  const { view, cluster, health, metrics, clock, log, logControl, notifications } = options
  const routes: readonly Route[] = [
    homeRoute(options, () => routes),
    openApiRoute(() => routes, view.version),
    metricsRoute(metrics),
    metricsDetailedRoute({ view, clock, isEnabled: metrics.isEnabled }),
    healthRoute(health, view, clock),
    healthClusterRoute(view, clock),
    healthLiveRoute(),
    readyRoute(health, view, '/health/ready'),
    readyRoute(health, view, '/ready'),
    monitoringHealthRoute(health),
    monitoringMetricsRoute(metrics, view),
    clusterRoute(view, cluster, options.ports),
    ...FILTERED_ROUTES.map(create =>
      withStartupGuard(view, {
        ...create(options),
        handle(request) {
          const { access } = request
          return create({ view: visibleTo(view, access), cluster: visibleCluster(cluster, access), clock }).handle(
            request
          )
        }
      })
    ),
    withStartupGuard(view, fatesRoute(options)),
    withStartupGuard(view, mirrorsRoute(options.readMirrors)),
    ...(notifications ? notificationRoutes(notifications) : []).map(route => withStartupGuard(view, route)),
    ...runbookRoutes(),
    getLogLevelRoute(logControl),
    putLogLevelRoute(logControl, log),
    ...diagnosticsRoutes({ ...options, brokerId: view.brokerId })
  ]
  return routes
}

/** Responds with 503 during startup, when an empty list would wrongly suggest an empty cluster. */
function withStartupGuard(view: BrokerView, route: Route): Route {
  return {
    ...route,
    hasStartupGuard: true,
    handle(request) {
      if (view.status() !== 'starting') return route.handle(request)
      const message = 'the broker is starting; /health/ready reports its progress'
      return { ...failure(503, 'starting', message, recoveryOf(view)), headers: { 'Retry-After': '1' } }
    }
  }
}

/** Browsers accept text/html and get the console. Other clients get the list of routes. */
function homeRoute({ view, page }: AdminRoutesOptions, routes: () => readonly Route[]): Route {
  return {
    method: 'GET',
    path: '/',
    summary: 'the list of routes',
    input: 'unchecked',
    handle({ accept = '', acceptEncoding }) {
      if (page !== undefined && accept.includes('text/html')) return page(acceptEncoding)
      const endpoints = routes().map(({ method, path, summary, access = 'open' }) => {
        return { method, path, summary, access }
      })
      return json(200, { service: 'streambus', version: view.version, broker_id: view.brokerId, endpoints })
    }
  }
}
