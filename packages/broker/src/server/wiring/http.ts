// Creates the admin server with its routes, tokens and console, the schema registry and the HTTP gateway.

import type { History } from '@streambus/console/history'
import type { OpenPort } from '../../cluster-view/broker-view.ts'
import { isLoopback } from '../../config/listeners.ts'
import type { HttpAddress } from '../../config/load.ts'
import type { GatewayServer } from '../../http/gateway/gateway-server.ts'
import { adminRoutes } from '../../http/routes/index.ts'
import type { MirrorReader } from '../../http/routes/mirrors.ts'
import { SchemaService } from '../../http/schema-registry/schema-service.ts'
import { httpSecurity, httpsOf, warnOfOpenAddress } from '../../http/security.ts'
import { AdminServer } from '../../http/server.ts'
import { isOpenPath } from '../../http/users.ts'
import { orphanedTopics } from '../../metadata/mirror-table.ts'
import type { ListenerSecurity } from '../startup/listener-security.ts'
import { WebConsole } from './console.ts'
import type { BrokerContext, Monitoring } from './context.ts'
import type { RequestPipeline } from './network.ts'
import type { RunningSubsystems } from './running.ts'

interface AdminNeeds {
  readonly monitoring: Monitoring
  readonly ports: () => readonly OpenPort[]
  readonly history: History
  readonly schemas: SchemaService
}

/** Rejects with a message for the operator if the token file or a certificate is unusable. */
export async function createAdminServer(
  context: BrokerContext,
  address: HttpAddress,
  needs: AdminNeeds
): Promise<AdminServer> {
  const { config, disk, clock, prng, metrics, repeated, audit, running, kafkaAddress, addEvent, tasks } = context
  const { view, clusterView: cluster, health, notifier } = needs.monitoring
  const log = context.log.named('admin')
  const { tokens, users, accessOf } = httpSecurity('ADMIN', {
    config,
    disk,
    clock,
    log: context.log,
    metrics,
    repeated,
    audit,
    running
  })
  if (!isLoopback(address.host) && users === null) warnOfOpenAddress(address, tokens, log)
  const webConsole = createWebConsole(context, needs)
  const routes = adminRoutes({
    view,
    cluster,
    health,
    metrics,
    clock,
    log,
    logControl: context.options.logControl,
    ports: needs.ports,
    heapSnapshotBytesMax: () => context.settings()['admin.heap.snapshot.max.bytes'],
    page: acceptEncoding => webConsole.page(acceptEncoding),
    reader: () => running()?.data.reader ?? null,
    readMirrors: mirrorReader(context),
    notifications: { notifier, prng, addEvent }
  })
  const isMetricsOpen = config.values['admin.metrics.open']
  const isOpen = (path: string): boolean => isOpenPath(path, isMetricsOpen)
  const tls = address.isTls
    ? await httpsOf('ADMIN', { config, disk, clock, tasks, log: context.log, metrics, running, isOpen })
    : null
  const mounted = [needs.schemas.mounted, webConsole.mounted]
  return new AdminServer({
    host: address.host,
    port: address.port,
    clock,
    prng,
    log,
    metrics,
    repeated,
    audit,
    kafkaAddress,
    tokens,
    users,
    accessOf,
    isOpen,
    routes,
    mounted,
    clientBudget: context.clientBudget,
    tls
  })
}

function createWebConsole(context: BrokerContext, { monitoring, history, schemas }: AdminNeeds): WebConsole {
  const { config, settings, clock, log, metrics, audit, addEvent, running, kafkaAddress } = context
  const { view, clusterView: cluster, health } = monitoring
  return new WebConsole({
    config,
    settings,
    clock,
    log,
    metrics,
    audit,
    addEvent,
    running,
    kafkaAddress,
    view,
    cluster,
    health,
    history,
    schemas
  })
}

export function createSchemaService(context: BrokerContext): SchemaService {
  const { config, settings, disk, clock, prng, log, metrics, repeated, audit, addEvent, running, parts, tasks } =
    context
  const { version, hasSchemaThread = false } = context.options
  return new SchemaService({
    config,
    settings,
    disk,
    clock,
    tasks,
    prng,
    log,
    metrics,
    repeated,
    audit,
    addEvent,
    running,
    kafkaAddress: context.kafkaAddress,
    version,
    hasSchemaThread,
    clientBudget: context.clientBudget,
    refreshMirrored: async name => (await parts()?.mirrors.load())?.links.refreshSchemas(name) ?? false
  })
}

interface GatewayNeeds extends Pick<Monitoring, 'instruments'> {
  readonly security: ListenerSecurity
  readonly requests: RequestPipeline
  readonly schemas: SchemaService
}

/** Without `http.listener`, the gateway's code is not loaded. Rejects with a message for the operator. */
export async function createGateway(
  context: BrokerContext,
  broker: RunningSubsystems,
  { instruments, security, requests, schemas }: GatewayNeeds
): Promise<GatewayServer | null> {
  const { config, settings, disk, clock, tasks, prng, log, metrics, repeated, audit, running, parts, kafkaAddress } =
    context
  const address = config.httpListener
  if (address === null) return null
  const { GatewayServer, LISTENER } = await import('../../http/gateway/gateway-server.ts')
  return new GatewayServer({
    config,
    settings,
    clock,
    tasks,
    prng,
    log,
    metrics,
    repeated,
    audit,
    kafkaAddress,
    address,
    broker,
    clientBudget: context.clientBudget,
    version: context.options.version,
    isRunning: () => running() !== null,
    schemas: schemas.checks,
    accessOf: requests.accessOf,
    quotas: requests.quotas,
    track: session => instruments.clients?.track(session) ?? null,
    authenticate: await security.openSasl(LISTENER, { isHttp: true }),
    tls: address.isTls
      ? await httpsOf(LISTENER, { config, disk, clock, tasks, log, metrics, running: parts, isOpen: () => false })
      : null
  })
}

function mirrorReader({ running }: BrokerContext): MirrorReader {
  return async includesBlockers => {
    const broker = running()
    if (broker === null || !(await broker.peers.isUpToDate())) return null
    const { image } = broker.controller
    const orphans = orphanedTopics(image)
    if (image.mirrors.links.size === 0) return { mirrors: [], orphans }
    return { mirrors: await (await broker.mirrors.load()).status.list(null, includesBlockers), orphans }
  }
}
