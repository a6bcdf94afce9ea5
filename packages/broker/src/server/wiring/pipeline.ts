// Creates the request handlers and the pipeline that authorizes, throttles and measures their requests.
import { tellLeaders } from '../../handlers/current-leaders.ts'
import { createRegistry } from '../../handlers/index.ts'
import type { HandlerRegistry } from '../../handlers/registry.ts'
import type { Execute } from '../../net/pipeline/exchange.ts'
import { Pipeline } from '../../net/pipeline/pipeline.ts'
import { tlsChangeProblem } from '../../net/tls-change-check.ts'
import { logDirViews } from '../../observability/log-dir-views.ts'
import { clientText } from '../../observability/logs/log.ts'
import { bindQuotas } from '../../observability/metrics/security.ts'
import { type RequestWatch, watchRequests } from '../../observability/watch-requests.ts'
import { nearestReplica } from '../../replica/replication/nearest-replica.ts'
import { Quotas } from '../../security/quota/quotas.ts'
import { createAccess } from './access.ts'
import type { BrokerContext } from './context.ts'
import type { Monitoring } from './monitoring.ts'
import type { Running } from './running.ts'
import type { SchemaService } from './schemas.ts'
import { hookedRegistry } from './test-hooks.ts'

export interface RequestPipeline {
  readonly execute: Execute
  readonly close: RequestWatch['close']
}

export async function createRequestPipeline(
  context: BrokerContext & Monitoring,
  running: Running,
  schemas: SchemaService
): Promise<RequestPipeline> {
  const { config, log, metrics, repeated, audit, instruments } = context
  const { image } = running.controller
  const accessOf = createAccess({ config, metrics, audit, log: log.named('security'), repeated, image })
  const registry = createHandlers({ ...context, schemas, hasAuthorizer: accessOf !== null }, running)
  const requests = await watchRequests({
    ...context,
    apis: registry.apis(),
    waits: instruments.waits,
    clusterId: image.clusterId,
    topicNames: id => image.topicById(id)?.name
  })
  const pipeline = new Pipeline({
    registry: hookedRegistry(registry, context.testHooks),
    probe: context.auditTrail.watching(requests.probe, registry.apis(), image),
    clock: instruments.requestClock,
    accessOf,
    quotas: new Quotas(image.quotas, bindQuotas(metrics, image)),
    onBug: (api, error, { session, correlationId, clientId }) => {
      const request = { request_id: `${session.connectionId}-${correlationId}`, api, client_id: clientText(clientId) }
      log.error('a request handler failed', { event: 'handler_failed', ...request, err: error as Error })
    }
  })
  running.connector.attach(pipeline)
  return {
    execute: (frame, session, exchange) => pipeline.execute(frame, session, exchange),
    close: how => requests.close(how)
  }
}

interface HandlerOptions extends BrokerContext, Monitoring {
  readonly schemas: SchemaService
  readonly hasAuthorizer: boolean
}

function createHandlers(options: HandlerOptions, running: Running): HandlerRegistry {
  const { config, clock, log, repeated, settings, view } = options
  const { controller, cluster, configs, partitions, parked, directories, peers } = running
  const { groups, transactions } = running.coordinators
  const { image } = controller
  const nodeId = config.values['node.id']
  return createRegistry({
    hasAuthorizer: options.hasAuthorizer,
    localProblem: change => tlsChangeProblem({ ...options, configs, image }, change),
    nodeId,
    configs,
    controller,
    cluster,
    partitions,
    tellLeaders: tellLeaders(image, nodeId),
    nearest: nearestReplica(image.brokers, nodeId),
    settled: () => peers.leadersSettled(),
    isUpToDate: () => peers.isUpToDate(),
    followers: (request, context) => peers.replication?.serveFetch(request, context, context.session.brokerId) ?? null,
    groups: groups.coordinator,
    offsetsTopic: groups.topic,
    reader: running.data.reader,
    transactions,
    parked,
    shares: running.shares,
    fetchSessions: running.fetchSessions,
    schemas: options.schemas.checks,
    quorumAdmin: running.quorumAdmin,
    directories,
    mover: running.mover,
    logDirs: () => logDirViews(directories, view.logDirectories(), running),
    probe: options.instruments.partitions,
    clock,
    settings,
    onStorageError: ({ topic, index }, error) => {
      const fields = { event: 'read_failed', topic, partition: index, err: error }
      repeated.remind(`read ${topic}-${index}`, { log, level: 'error', message: 'a log cannot be read', fields })
    }
  })
}
