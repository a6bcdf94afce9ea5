// The schema registry inside the broker: its topic, its worker threads, its REST API and its own port.
import type { Prng } from '@streambus/base'
import type { ClientBudget } from '@streambus/base/budget'
import type { PeriodicTasks } from '@streambus/base/scheduling'
import { isLoopback } from '../../config/listeners.ts'
import type { Log } from '../../observability/logs/log.ts'
import type { Services } from '../../rpc/other-brokers.ts'
import type { RpcName } from '../../rpc/table.ts'
import type { MountedApi, MountedRequest } from '../mounted.ts'
import type { AdminResponse } from '../route.ts'
import { type HttpAccessOptions, httpSecurity, httpsOf } from '../security.ts'
import { AdminServer, type BoundHttpAddress } from '../server.ts'
import { BatchChecks } from './batch-checks.ts'
import { type SchemaChangeOptions, withSchemaEvent } from './change-events.ts'
import { bindSchemas, observeSchemas } from './metrics.ts'
import { handleWithMirrors, type RefreshSchemas } from './mirrored-schemas.ts'
import { registryError, SchemaApi } from './schema-api.ts'
import { handleAsLeader, SchemaRoute } from './schema-route.ts'
import { NOT_RUNNING, TopicLocator, type TopicLocatorOptions } from './topic-locator.ts'
import { type SchemasLeader, type SchemasRpc, SchemasTopicReader } from './topic-reader.ts'
import { RegistryWorker } from './worker-host.ts'

const BODY_BYTES_MAX = 2 * 1024 * 1024
/** A POST to these paths looks up the id of a schema, or tests its compatibility. */
const LOOKUP_PATH = /^(\/contexts\/[^/]+)?\/(subjects\/[^/]+\/?|compatibility\/.+)$/

export interface SchemaServiceOptions extends TopicLocatorOptions, Omit<HttpAccessOptions, 'running'> {
  readonly hasSchemaThread: boolean
  readonly clientBudget: ClientBudget
  readonly refreshMirrored: RefreshSchemas
  readonly prng: Prng
  readonly tasks: PeriodicTasks
  readonly addEvent: SchemaChangeOptions['add']
  readonly version: string
  /** The `host:port` that the log suggests when a Kafka client connects to the registry's port by mistake. */
  readonly kafkaAddress: () => string
}

export class SchemaService {
  /** The REST API, for mounting on the admin port. */
  readonly mounted: MountedApi
  /** Handles requests without HTTP. */
  readonly route: SchemaRoute
  /** Validates produced batches on topics that require a schema. */
  readonly checks: BatchChecks
  /** Decodes records for the console. */
  readonly recordReader: SchemaApi['recordReader']
  readonly catalogue: SchemaApi['catalogue']
  readonly #options: SchemaServiceOptions
  readonly #log: Log
  readonly #topic: TopicLocator
  readonly #worker: RegistryWorker | null
  /** Record validation has its own thread, so that producers and schema registrations do not block each other. */
  readonly #validationWorker: RegistryWorker | null
  #server: AdminServer | null = null

  constructor(options: SchemaServiceOptions) {
    this.#options = options
    this.#log = options.log.named('schemas')
    const { clock, metrics, version, running, repeated } = options
    const reporter = bindSchemas(metrics, this.#log, repeated)
    const locateLeader = (): SchemasLeader => this.#topic.locateLeader()
    const sendRpc: SchemasRpc = (...rpc) => this.#topic.sendRpc(...rpc)
    this.#topic = new TopicLocator(options)
    this.#worker = options.hasSchemaThread ? new RegistryWorker(this.#topic.local, reporter, clock) : null
    this.#validationWorker = this.#worker === null ? null : new RegistryWorker(this.#topic.local, reporter, clock)
    const api = new SchemaApi({
      worker: this.#worker,
      nextTurn: this.#worker === null ? null : () => new Promise(resolve => void clock.after(0, resolve)),
      topic: new SchemasTopicReader({
        clock,
        localTopic: this.#topic.local,
        locateLeader,
        reader: () => this.#topic.reader(),
        sendRpc
      }),
      reporter,
      monotonicMs: () => clock.monotonicMs(),
      clusterId: () => running()?.controller.image.clusterId ?? '',
      version,
      notReady: () => (running() === null ? NOT_RUNNING : null)
    })
    observeSchemas(metrics, api)
    this.checks = new BatchChecks({
      clock,
      check: () => api.recordCheck(),
      checkNow: () => api.recordCheckNow(),
      isLatest: () => locateLeader() === 'here',
      worker: this.#validationWorker,
      reporter
    })
    this.route = new SchemaRoute({
      clock,
      locateLeader,
      sendRpc,
      handle: request =>
        handleWithMirrors(
          request,
          each => handleAsLeader(this.#topic.local, api, each),
          running()?.controller.image,
          options.refreshMirrored
        )
    })
    this.recordReader = () => api.recordReader()
    this.catalogue = () => api.catalogue()
    this.mounted = {
      bodyBytesMax: BODY_BYTES_MAX,
      owns: path => SchemaApi.owns(path),
      handle: request => this.#handleHttp(request),
      isLookup: path => LOOKUP_PATH.test(path),
      errorResponse: registryError,
      // The other POST routes are lookups and compatibility tests.
      isChange: (method, route) => method !== 'POST' || route === '/subjects/:subject/versions'
    }
  }

  #handleHttp(request: MountedRequest): Promise<AdminResponse> {
    const { method, path, query, accept, body, access } = request
    const read: SchemaChangeOptions['read'] = (readPath, readQuery) =>
      this.route.handle({ method: 'GET', path: readPath, query: readQuery, accept: undefined, body: '' })
    return withSchemaEvent({ read, add: this.#options.addEvent }, request, () =>
      this.route.handle({ method, path, query, accept, body, rights: access?.registryRights() })
    )
  }

  /** The RPC handlers that serve the other brokers. */
  services(): Services {
    const page = async (fromOffset: number): Promise<unknown> => {
      await this.#topic.local.awaitEnd()
      return this.#topic.locateLeader() === 'here' ? this.#topic.local.page(fromOffset) : null
    }
    return new Map<RpcName, (...args: never[]) => Promise<unknown>>([
      ['schemaRequest', this.route.handleForwarded.bind(this.route)],
      ['schemaPage', page]
    ])
  }

  /** Opens the registry's own listener. Rejects with the system's error if a configured port is in use. */
  async start(): Promise<BoundHttpAddress | null> {
    const { config } = this.#options
    const address = config.schemaRegistryListener
    if (address === null) return null
    const security = httpSecurity('SCHEMA_REGISTRY', this.#options)
    const api: MountedApi = { ...this.mounted, owns: () => true }
    // If TLS is enabled, every route requires it, because schemas may be confidential.
    const tls = address.isTls ? await httpsOf('SCHEMA_REGISTRY', { ...this.#options, isOpen: () => false }) : null
    this.#server = new AdminServer({
      ...this.#options,
      ...address,
      log: this.#log,
      title: 'schema registry',
      routes: [],
      mounted: [api],
      ...security,
      tls
    })
    try {
      const boundAddress = await this.#server.start()
      if (!isLoopback(address.host) && security.users === null) this.#warnOfOpenAddress(address.host)
      return boundAddress
    } catch (error) {
      if (!address.isPreset) throw error
      const message = `the schema registry has no port of its own: ${address.host}:${address.port} is not available`
      this.#log.info(message, { event: 'schema_registry_port_taken', err: error as Error })
      return null
    }
  }

  async stop(graceMs: number): Promise<void> {
    await this.#server?.stop(graceMs)
    this.#worker?.stop()
    this.#validationWorker?.stop()
  }

  /** Synchronously closes the port and all connections. */
  disconnect(): void {
    this.#server?.disconnect()
    this.#worker?.stop()
    this.#validationWorker?.stop()
  }

  #warnOfOpenAddress(host: string): void {
    const message = `schema.registry.listener is bound to ${host || 'all addresses'} WITHOUT AUTHENTICATION: any client that reaches it can read, write and delete schemas`
    this.#log.warn(message, { event: 'open_listener', host })
  }
}
