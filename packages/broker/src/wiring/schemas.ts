// Connects the schema registry to the running broker: its topic, its place on the admin port, and its own port.
import type { Clock, Disk, Prng } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import { errorByCode } from '@streambus/protocol'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import { httpsOf } from '../admin/https.ts'
import type { MountedApi } from '../admin/mounted.ts'
import { AdminServer, type BoundHttp } from '../admin/server.ts'
import type { Peers } from '../cluster/peers.ts'
import { isLoopback } from '../config/listeners.ts'
import type { Config } from '../config/load.ts'
import type { ConfigValues } from '../config/schema.ts'
import type { Commands } from '../controller/controller.ts'
import { CoordinatorError } from '../coordinator/runtime/coordinator-error.ts'
import type { Services } from '../inter-broker/other-brokers.ts'
import type { RpcName } from '../inter-broker/table.ts'
import type { AuditEvents } from '../observability/audit-events.ts'
import { bindSchemas, observeSchemas } from '../observability/bind-schemas.ts'
import type { Log } from '../observability/log.ts'
import type { RepeatedLines } from '../observability/repeated-lines.ts'
import type { PartitionSet } from '../partition/partition-set.ts'
import { AnywhereLog, type AskSchemas, type SchemaPlace } from '../schemas/anywhere-log.ts'
import { BatchChecks } from '../schemas/batch-checks.ts'
import { handleAsLeader } from '../schemas/leader-answer.ts'
import { refusal, SchemaApi } from '../schemas/schema-api.ts'
import { SchemaRoute } from '../schemas/schema-route.ts'
import { SchemaTopic } from '../schemas/topic-log.ts'
import { RegistryWorker } from '../schemas/worker-host.ts'
import { httpSecurity } from './http-access.ts'

const BODY_BYTES_MAX = 2 * 1024 * 1024
/** A POST there finds the id of a schema, or tests its compatibility. */
const LOOKUP_PATH = /^(\/contexts\/[^/]+)?\/(subjects\/[^/]+\/?|compatibility\/.+)$/

export interface SchemaServiceOptions {
  readonly hasSchemaThread?: boolean
  readonly config: Config
  /** In force now. */
  readonly settings: () => ConfigValues
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  readonly log: Log
  readonly repeated: RepeatedLines
  readonly audit: AuditEvents | null
  readonly metrics: BrokerMetrics
  readonly version: string
  /** Where Kafka clients should connect instead, for the log: `host:port`. */
  readonly kafkaAddress: () => string
  /** Null while the broker starts or stops. */
  readonly running: () => {
    readonly controller: Commands
    readonly partitions: PartitionSet
    readonly peers: Peers
  } | null
}

export class SchemaService {
  /** For the admin port, beside its own routes. */
  readonly mounted: MountedApi
  /** Answers requests without HTTP. */
  readonly route: SchemaRoute
  /** For topics whose records need a schema. */
  readonly checks: BatchChecks
  /** For people who look at records. */
  readonly recordReader: SchemaApi['recordReader']
  readonly catalogue: SchemaApi['catalogue']
  readonly #options: SchemaServiceOptions
  readonly #log: Log
  readonly #own: SchemaTopic
  readonly #worker: RegistryWorker | null
  /** A second thread, so that producers and registrations do not wait for each other. */
  readonly #validator: RegistryWorker | null
  #server: AdminServer | null = null

  constructor(options: SchemaServiceOptions) {
    this.#options = options
    this.#log = options.log.named('schemas')
    const { clock, metrics, version, running, repeated } = options
    const probe = bindSchemas(metrics, this.#log, repeated)
    const place = (): SchemaPlace => this.#place()
    const ask: AskSchemas = (...question) => this.#ask(...question)
    this.#own = this.#topic()
    this.#worker = options.hasSchemaThread === true ? new RegistryWorker(this.#own, probe, clock) : null
    this.#validator = this.#worker === null ? null : new RegistryWorker(this.#own, probe, clock)
    const api = new SchemaApi({
      worker: this.#worker,
      nextTurn: this.#worker === null ? null : () => new Promise(resolve => void clock.after(0, resolve)),
      topic: new AnywhereLog({ clock, own: this.#own, place, ask }),
      probe,
      monotonicMs: () => clock.monotonicMs(),
      clusterId: () => running()?.controller.image.clusterId ?? '',
      version,
      notReady: () => (running() === null ? 'the broker starts or stops: try again' : null)
    })
    observeSchemas(metrics, api)
    this.checks = new BatchChecks({
      clock,
      check: () => api.recordCheck(),
      checkNow: () => api.recordCheckNow(),
      isLatest: () => place() === 'here',
      worker: this.#validator,
      probe
    })
    this.route = new SchemaRoute({ clock, place, ask, handle: request => handleAsLeader(this.#own, api, request) })
    this.recordReader = () => api.recordReader()
    this.catalogue = () => api.catalogue()
    this.mounted = {
      bodyBytesMax: BODY_BYTES_MAX,
      owns: path => SchemaApi.owns(path),
      handle: ({ method, path, query, accept, body, access }) =>
        this.route.handle({ method, path, query, accept, body, rights: access?.registryRights() }),
      isLookup: path => LOOKUP_PATH.test(path),
      refuse: refusal,
      // The others that are sent with POST ask whether a schema is there, or would fit.
      isChange: (method, route) => method !== 'POST' || route === '/subjects/:subject/versions'
    }
  }

  /** For the other brokers of a cluster. */
  services(): Services {
    const page = async (fromOffset: number): Promise<unknown> => {
      await this.#own.awaitEnd()
      return this.#place() === 'here' ? this.#own.page(fromOffset) : null
    }
    return new Map<RpcName, (...args: never[]) => Promise<unknown>>([
      ['schemaRequest', this.route.answer.bind(this.route)],
      ['schemaPage', page]
    ])
  }

  /** The port that it opened. Rejects with the system's error when one that was asked for is taken. */
  async start(): Promise<BoundHttp | null> {
    const { config } = this.#options
    const address = config.schemaRegistryListener
    if (address === null) return null
    const security = httpSecurity('SCHEMA_REGISTRY', this.#options)
    const mounted: MountedApi = { ...this.mounted, owns: () => true }
    // Whatever it serves may be secret: nothing is answered without TLS.
    const tls = address.isTls ? await httpsOf('SCHEMA_REGISTRY', { ...this.#options, isOpen: () => false }) : null
    this.#server = new AdminServer({
      ...this.#options,
      ...address,
      log: this.#log,
      title: 'schema registry',
      routes: [],
      mounted: [mounted],
      ...security,
      tls
    })
    try {
      const bound = await this.#server.start()
      if (!isLoopback(address.host) && security.users === null) this.#warnOfOpenAddress(address.host)
      return bound
    } catch (error) {
      if (!address.isPreset) throw error
      const message = `the schema registry has no port of its own: ${address.host}:${address.port} cannot be taken`
      this.#log.info(message, { event: 'schema_registry_port_taken', err: error as Error })
      return null
    }
  }

  async stop(graceMs: number): Promise<void> {
    await this.#server?.stop(graceMs)
    this.#worker?.stop()
    this.#validator?.stop()
  }

  /** Closes port and connections before it returns. */
  disconnect(): void {
    this.#server?.disconnect()
    this.#worker?.stop()
    this.#validator?.stop()
  }

  #warnOfOpenAddress(host: string): void {
    const message = `schema.registry.listener is bound to ${host || 'all addresses'} WITHOUT AUTHENTICATION: whoever reaches it can read, write and delete schemas`
    this.#log.warn(message, { event: 'open_listener', host })
  }

  #place(): SchemaPlace {
    const { controller, partitions, peers } = this.#options.running() ?? {}
    const partition = controller?.image.topicByName(SCHEMAS_TOPIC)?.partitions[0]
    if (!peers?.replication || partition === undefined || typeof partitions?.leader(SCHEMAS_TOPIC, 0) !== 'string')
      return 'here'
    return peers.leaderOf(SCHEMAS_TOPIC, 0) ?? 'nobody'
  }

  async #ask(...question: Parameters<AskSchemas>): Promise<unknown> {
    try {
      return await this.#options.running()?.peers.ask(...question)
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      return null
    }
  }

  #topic(): SchemaTopic {
    const { clock, running, settings } = this.#options
    return new SchemaTopic({
      clock,
      leader: () => running()?.partitions.leader(SCHEMAS_TOPIC, 0) ?? 'NOT_LEADER_OR_FOLLOWER',
      partitionCount: () => running()?.controller.image.topicByName(SCHEMAS_TOPIC)?.partitions.length ?? 0,
      catchUp: async () => (await running()?.peers.isUpToDate()) ?? true,
      ensure: () => this.#ensureTopic(),
      commitTimeoutMs: () => settings()['offsets.commit.timeout.ms']
    })
  }

  /** Null when the topic is there; else why not. */
  async #ensureTopic(): Promise<string | null> {
    const running = this.#options.running()
    if (running === null) return 'the broker stops'
    const { controller } = running
    if (controller.image.topicByName(SCHEMAS_TOPIC) !== undefined) return null
    const configs = new Map([
      ['cleanup.policy', 'compact'],
      // Whatever the cluster's default: a leader without the last records would assign their ids again.
      ['unclean.leader.election.enable', 'false']
    ])
    const topic = { name: SCHEMAS_TOPIC, partitionCount: 1, replicationFactor: -1, assignments: null, configs }
    const [created] = await controller.createTopics([topic], { validateOnly: false })
    if (created === undefined || !('errorMessage' in created)) return null
    const errorName = errorByCode(created.errorCode)?.name
    return errorName === 'TOPIC_ALREADY_EXISTS' ? null : `it cannot be created: ${created.errorMessage}`
  }
}
