// Creates the Kafka listeners, the request handlers, and the pipeline that authorizes, throttles and measures requests.

import type { Connections } from '../../cluster/peers.ts'
import { accessControlWarnings, authorizerOf } from '../../config/authorizer.ts'
import { parseAddress } from '../../config/listeners.ts'
import { staticDefaultsOf } from '../../config/static-defaults.ts'
import type { AnyHandler } from '../../handlers/handler.ts'
import { createRegistry } from '../../handlers/index.ts'
import { logDirViews } from '../../handlers/log-dir-views.ts'
import { HandlerRegistry } from '../../handlers/registry.ts'
import type { GatewayServer } from '../../http/gateway/gateway-server.ts'
import type { SchemaService } from '../../http/schema-registry/schema-service.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { handoffAcceptor } from '../../net/acceptor.ts'
import { ConnectionScheduler } from '../../net/connection-scheduler.ts'
import { connectionsThatFit, openFilesMax } from '../../net/descriptor-limit.ts'
import { Listener } from '../../net/listener.ts'
import type { ExecuteRequest } from '../../net/pipeline/exchange.ts'
import { Pipeline } from '../../net/pipeline/pipeline.ts'
import { tlsChangeProblem } from '../../net/tls-change-check.ts'
import { bindConnectionLines } from '../../observability/logs/clients.ts'
import { clientText } from '../../observability/logs/log.ts'
import { accessReporter, bindQuotas } from '../../observability/metrics/security.ts'
import { type RequestWatch, watchRequests } from '../../observability/watch-requests.ts'
import { nearestReplica } from '../../replica/follower-reader.ts'
import { type LargeBatchValidator, validateLargeBatch } from '../../replica/large-batches/validate.ts'
import { workerValidator } from '../../replica/large-batches/worker-validator.ts'
import { type Access, OPEN_ACCESS } from '../../security/access.ts'
import { sessionAccessFactory } from '../../security/acl/session-access.ts'
import { Quotas } from '../../security/quota/quotas.ts'
import type { Session } from '../../security/session.ts'
import type { ListenerSecurity } from '../startup/listener-security.ts'
import { warnOfOpenListener } from '../startup/open-ports.ts'
import type { BrokerContext, Monitoring, TestHooks } from './context.ts'
import { recordAutoCreation, withChangeReporter } from './history-sources.ts'
import type { RunningSubsystems } from './running.ts'

interface ListenersNeeds extends Pick<Monitoring, 'instruments'> {
  readonly execute: ExecuteRequest
  readonly security: ListenerSecurity
  /** The inter-broker address, or empty. The last listener serves the followers that connect there. */
  readonly clusterAddress: string
}

/** The name of the inter-broker listener, which is always the last one. */
const INTER_BROKER_LISTENER = 'CLUSTER'

export interface BrokerListener {
  readonly name: string
  readonly listener: Listener
  readonly isEncrypted: boolean
  readonly isInterBroker: boolean
  /** The listener advertises a fixed host, not the address that each client connected to. */
  readonly hasAdvertisedHost: boolean
}

/** `gateway` is the HTTP gateway, whose clients are treated like those of the listeners. */
export function connectionsOf(listeners: readonly BrokerListener[], gateway: GatewayServer | null): Connections {
  return {
    take: (socket, brokerId) => listeners.at(-1)?.listener.take(socket, brokerId),
    restrictTo(brokerIds) {
      for (const { listener } of listeners) listener.restrictTo(brokerIds)
      gateway?.setMetadataStale(brokerIds !== null)
    },
    disconnectClients() {
      for (const { name, listener } of listeners) if (name !== INTER_BROKER_LISTENER) listener.closeConnections()
      gateway?.releaseReaders()
    }
  }
}

/** Creates the client listeners and the inter-broker listener, without starting them. */
export function createListeners(context: BrokerContext, needs: ListenersNeeds): readonly BrokerListener[] {
  const { config, clock, log, repeated, audit, pool, tasks, clientBudget } = context
  const { instruments, execute, security } = needs
  const clusterAddress = parseAddress(needs.clusterAddress)
  const { values } = config
  const scheduler = new ConnectionScheduler(clock)
  let connectionCount = 0
  const connectionsMax = connectionsThatFit(values['max.connections'], openFilesMax())
  const clientListeners = config.listeners.map(({ name, host, port }) => ({
    name,
    host,
    port,
    acceptor: security.acceptorOf(name)
  }))
  const interBrokerListeners =
    clusterAddress === null
      ? []
      : [{ name: INTER_BROKER_LISTENER, host: clusterAddress.host, port: null, acceptor: handoffAcceptor }]
  return [...clientListeners, ...interBrokerListeners].map(({ name, host, port, acceptor }, index) => {
    const authenticate = port === null ? null : security.authenticateOf(name)
    if (authenticate === null && port !== null) warnOfOpenListener(name, host, log)
    const connectionLog = bindConnectionLines(name, log.named('net'), repeated)
    const listener = new Listener({
      tasks,
      name,
      host,
      port,
      advertised: port === null ? clusterAddress : (config.advertised[index] ?? null),
      nextConnectionId: () => ++connectionCount,
      limits: {
        connectionsMax,
        connectionsPerIpMax: values['max.connections.per.ip'],
        frameBytesMax: values['socket.request.max.bytes'],
        inFlightMax: values['queued.max.requests'],
        idleMs: values['connections.max.idle.ms'],
        frameStallMs: values['request.stall.ms'],
        authenticationTimeoutMs: values['authentication.timeout.ms']
      },
      execute,
      reporter: instruments.connections(name, port === null),
      clock,
      requestClock: instruments.requestClock,
      pool,
      budget: clientBudget.requests,
      responseMemory: clientBudget.responses,
      // Other brokers use reserved descriptors, so that clients cannot stop replication.
      connectionBudget: port === null ? null : clientBudget.connections,
      scheduler,
      acceptor,
      authenticate,
      log: audit?.withConnectionAudit(connectionLog) ?? connectionLog
    })
    const isEncrypted = port === null ? values['cluster.ssl.ca.location'] !== '' : acceptor !== null
    const hasAdvertisedHost = port !== null && config.advertised[index]?.host !== ''
    return { name, listener, isEncrypted, isInterBroker: port === null, hasAdvertisedHost }
  })
}

export interface RequestPipeline {
  readonly execute: ExecuteRequest
  readonly accessOf: (session: Session) => Access
  readonly quotas: Quotas
  readonly close: RequestWatch['close']
}

interface PipelineNeeds extends Pick<Monitoring, 'instruments' | 'view'> {
  readonly schemas: SchemaService
}

export async function createRequestPipeline(
  context: BrokerContext,
  running: RunningSubsystems,
  needs: PipelineNeeds
): Promise<RequestPipeline> {
  const { config, settings, clock, prng, log, metrics, repeated } = context
  const { version } = context.options
  const { instruments } = needs
  const { image } = running.controller
  const accessOf = createAccess(context, image)
  const registry = createHandlers(context, running, needs, accessOf !== null)
  const requestWatch = await watchRequests({
    config,
    settings,
    version,
    clock,
    prng,
    log,
    metrics,
    repeated,
    apis: registry.apis(),
    waits: instruments.waits,
    clusterId: image.clusterId,
    topicNames: id => image.topicById(id)?.name
  })
  const auditedReporter = context.auditTrail.withRequestAudit(requestWatch.reporter, registry.apis(), image)
  const quotas = new Quotas(image.quotas, bindQuotas(metrics, image))
  const pipeline = new Pipeline({
    registry: hookedRegistry(registry, context.options.testHooks),
    reporter: withChangeReporter(auditedReporter, context, running, registry.apis()),
    clock: instruments.requestClock,
    accessOf,
    quotas,
    onBug: (api, error, { session, correlationId, clientId }) => {
      log.error('a request handler failed', {
        event: 'handler_failed',
        request_id: `${session.connectionId}-${correlationId}`,
        api,
        client_id: clientText(clientId),
        err: error as Error
      })
    }
  })
  running.connector.attach(pipeline)
  return {
    execute: (frame, session, exchange) => pipeline.execute(frame, session, exchange),
    accessOf: session => pipeline.accessOf(session),
    quotas,
    close(shutdown) {
      instruments.clients?.stop()
      return requestWatch.close(shutdown)
    }
  }
}

function createHandlers(
  context: BrokerContext,
  running: RunningSubsystems,
  { instruments, view, schemas }: PipelineNeeds,
  hasAuthorizer: boolean
): HandlerRegistry {
  const { nodeId, config, disk, clock, log, repeated, settings } = context
  const { controller, cluster, configs, partitions, parked, directories, peers } = running
  const { groups, transactions } = running.coordinators
  const { image } = controller
  return createRegistry({
    hasAuthorizer,
    staticDefaults: staticDefaultsOf(config),
    localProblem: change => tlsChangeProblem({ config, disk, clock, configs, image }, change),
    nodeId,
    configs,
    controller,
    cluster,
    partitions,
    nearest: nearestReplica(image.brokers, nodeId),
    settled: () => peers.leadersSettled(),
    isUpToDate: () => peers.isUpToDate(),
    catchUpAfterPause: () => peers.catchUpAfterPause(),
    mayBeFenced: () => peers.mayBeFenced(),
    onAutoCreation: (topic, errorCode, call) => recordAutoCreation(context, { topic, errorCode }, call),
    followers: (request, call) => peers.replication?.serveFetch(request, call, call.session.brokerId) ?? null,
    groups: groups.coordinator,
    offsetsTopic: groups.topic,
    scheduler: running.scheduler,
    deletedTopics: running.deletedTopics,
    replicaSizes: (brokerId, ids) => running.replicaSizes.of(brokerId, ids),
    reader: running.data.reader,
    transactions,
    parked,
    leaderQueues: running.leaderQueues,
    shares: running.shares,
    finishedJobs: running.finishedJobs,
    deadJobs: running.deadJobs,
    jobIds: running.jobIds,
    mirrors: running.mirrors,
    fetchSessions: running.fetchSessions,
    fetchPositions: running.lag.local.fetchPositions,
    schemas: schemas.checks,
    quorumAdmin: running.quorumAdmin,
    directories,
    mover: running.mover,
    logDirs: () => logDirViews(directories, view.logDirectories(), running),
    reporter: instruments.partitions,
    clock,
    settings,
    validateLarge: largeBatchValidator(context),
    onStorageError: ({ topic, index }, error) => {
      const fields = { event: 'read_failed', topic, partition: index, err: error }
      repeated.remind(`read ${topic}-${index}`, { log, level: 'error', message: 'a log cannot be read', fields })
    }
  })
}

function largeBatchValidator({ options, log, repeated }: BrokerContext): LargeBatchValidator {
  if (options.hasBulkThreads !== true) return validateLargeBatch
  return workerValidator(err => {
    const message = 'the validation thread failed, so large batches are validated on the event loop for a minute'
    const fields = { event: 'validation_thread_failed', err }
    repeated.remind('validation thread', { log, level: 'warn', message, fields })
  })
}

function hookedRegistry(registry: HandlerRegistry, hooks: TestHooks | undefined): HandlerRegistry {
  if (hooks === undefined) return registry
  const handlers = registry.apis().flatMap(({ key }) => registry.find(key) ?? [])
  const withHook = (handler: AnyHandler): AnyHandler => ({ ...handler, handle: hooks.handler(handler) })
  return new HandlerRegistry(handlers.map(withHook))
}

/** Returns a function that gives each session's permissions, or null if all requests are allowed. */
function createAccess(context: BrokerContext, image: MetadataImage): ((session: Session) => Access) | null {
  const { config, metrics, repeated, audit } = context
  const log = context.log.named('security')
  for (const warning of accessControlWarnings(config, image)) log.warn(warning, { event: 'access_open' })
  const authorizer = authorizerOf(config.values, image.acls)
  if (authorizer === null) return null
  const accessOf = sessionAccessFactory(authorizer, accessReporter({ log, metrics, repeated, audit, image }))
  return session => (session.isUnrestricted === true ? OPEN_ACCESS : accessOf(session))
}
