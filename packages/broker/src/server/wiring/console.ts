// Connects the web console to the running broker.
import { loadOnce } from '@streambus/base'
import type { ConsoleApi, ConsoleResponse, ConsoleSources, Totals } from '@streambus/console'
import type { History } from '@streambus/console/history'
import type { BrokerMetrics } from '@streambus/metrics'
import type { Peers } from '../../cluster/peers.ts'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import { clientListeners } from '../../cluster-view/broker-view.ts'
import { authorizerOf } from '../../config/authorizer.ts'
import type { Config } from '../../config/load.ts'
import type { Commands } from '../../controller/controller.ts'
import type { Groups } from '../../coordinator/group/groups.ts'
import type { Transactions } from '../../coordinator/transaction/transactions.ts'
import type { ConfigCatalogue } from '../../handlers/config-catalogue.ts'
import { currentConfigs } from '../../handlers/config-catalogue.ts'
import { consoleAccess } from '../../http/console/access.ts'
import type { AdminParts, ConsoleAdminOptions } from '../../http/console/admin-tasks.ts'
import { restrictedSources } from '../../http/console/authorization.ts'
import { readBrokerSettings } from '../../http/console/broker-settings.ts'
import { abortTransaction, commitOffsets, committedOffsets } from '../../http/console/coordinator-requests.ts'
import { consoleQueues } from '../../http/console/queues.ts'
import { ConsoleLogs } from '../../http/console/record-store.ts'
import type { CheckReport, Health } from '../../http/health.ts'
import type { MountedApi, MountedRequest } from '../../http/mounted.ts'
import type { SchemaService } from '../../http/schema-registry/schema-service.ts'
import { effectiveMinInSync } from '../../metadata/min-in-sync.ts'
import { clientText } from '../../observability/logs/log.ts'
import type { DataAccess } from '../../partition-access/cluster-access.ts'
import type { HttpAccess } from '../../security/acl/http-access.ts'

const BODY_BYTES_MAX = 2 * 1024 * 1024
/** Health checks write to the disk, so their result is cached for this long. */
const HEALTH_CACHE_MS = 10_000

/** The parts of the running broker that the console uses in addition to the read-only view. */
export interface RunningParts extends AdminParts {
  readonly data: DataAccess
  readonly peers: Peers
  readonly controller: Commands
  readonly coordinators: { readonly groups: Groups; readonly transactions: Transactions }
}

export interface WebConsoleOptions extends ConsoleAdminOptions {
  readonly config: Config
  readonly view: BrokerView
  readonly health: Health
  readonly history: History
  readonly metrics: BrokerMetrics
  readonly schemas: Pick<SchemaService, 'mounted' | 'recordReader' | 'catalogue'>
  /** Returns the broker's subsystems, or null during startup and shutdown. */
  readonly running: () => RunningParts | null
}

/** Loads the console package at the first request from a browser. */
export class WebConsole {
  /** The console's routes, which the admin port mounts. */
  readonly mounted: MountedApi
  readonly #options: WebConsoleOptions
  readonly #loadApi = loadOnce(() => this.#createApi(this.#sources()))
  /** Each caller has its own ConsoleApi, because it keeps the previous sample for computing topic rates. */
  readonly #apisByCaller = new WeakMap<HttpAccess, ConsoleApi>()
  #catalogue: ConfigCatalogue | null = null
  #cachedChecks: { readonly atMs: number; readonly found: Promise<readonly CheckReport[]> } | null = null

  constructor(options: WebConsoleOptions) {
    this.#options = options
    this.mounted = {
      bodyBytesMax: BODY_BYTES_MAX,
      owns: path => path.startsWith('/console/'),
      handle: async request =>
        request.path.startsWith('/console/api/admin/')
          ? (await import('../../http/console/admin-tasks.ts')).handleConsoleAdmin(
              options,
              request,
              this.#sourcesFor(request.access)
            )
          : (await this.#apiFor(request)).handle(request),
      errorResponse: (status, message) => {
        const text = JSON.stringify({ message })
        return { status, contentType: 'application/json; charset=utf-8', text, route: '/console/' }
      }
    }
  }

  async page(acceptEncoding: string | undefined): Promise<ConsoleResponse> {
    return (await this.#loadApi()).page(acceptEncoding)
  }

  async #apiFor({ access, path }: MountedRequest): Promise<ConsoleApi> {
    if (access === undefined || !path.startsWith('/console/api/')) return this.#loadApi()
    const api = this.#apisByCaller.get(access) ?? (await this.#createApi(this.#sourcesFor(access)))
    this.#apisByCaller.set(access, api)
    return api
  }

  #sourcesFor(access: HttpAccess | undefined): ConsoleSources {
    return access === undefined ? this.#sources() : restrictedSources(this.#sources(access), this.#options, access)
  }

  async #createApi(sources: ConsoleSources): Promise<ConsoleApi> {
    const { ConsoleApi: Api } = await import('@streambus/console')
    return new Api(sources)
  }

  #sources(access?: HttpAccess): ConsoleSources {
    const { view, metrics, clock } = this.#options
    const log = this.#options.log.named('admin.console')
    return {
      facts: view,
      cluster: this.#options.cluster,
      queues: consoleQueues(this.#options.cluster),
      history: this.#options.history,
      totals: () => this.#totals(),
      checks: () => this.#runHealthChecks(),
      hasMetrics: () => metrics.isEnabled,
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      pause: ms => new Promise(resolve => void clock.after(ms, resolve)),
      logs: new ConsoleLogs(this.#options, access),
      schemas: () => this.#options.schemas.recordReader(),
      catalogue: () => this.#options.schemas.catalogue(),
      committedOffsets: groupId => committedOffsets(this.#options.running(), groupId, access),
      commitOffsets: (groupId, offsets) => commitOffsets(this.#options.running(), groupId, offsets),
      abortTransaction: target => abortTransaction(this.#options.running(), target),
      changed: (action, caller, details) => {
        const safeEntries = Object.entries(details).map(([name, value]) => [
          name,
          typeof value === 'string' ? clientText(value) : value
        ])
        const fields = { ...caller, ...(Object.fromEntries(safeEntries) as typeof details) }
        log.info(`${action} in the console`, { event: 'console_change', ...fields })
        this.#options.audit?.consoleChanged(action, fields)
      },
      recordsRead: (caller, topic) => this.#options.audit?.consoleRead(caller, topic),
      access: () => {
        const image = this.#options.running()?.controller.image
        const { values } = this.#options.config
        return image === undefined ? null : consoleAccess(values, image, authorizerOf(values, image.acls))
      },
      brokerSettings: async id => {
        const broker = this.#options.running()
        if (broker === null) return null
        const { configs, controller, peers: others } = broker
        return readBrokerSettings(id, { nodeId: view.brokerId, clock, others, configs, image: controller.image })
      },
      minInSync: (name, index) => {
        const broker = this.#options.running()
        const topic = broker?.controller.image.topicByName(name)
        const partition = topic?.partitions[index]
        return broker && topic && partition
          ? effectiveMinInSync(broker.settingsOf(topic).minInsyncReplicas, partition)
          : 1
      },
      topicSettings: (overrides, name) =>
        this.#configs()?.describeTopic(overrides, this.#options.running()?.controller.image.topicByName(name)) ?? []
    }
  }

  #configs(): ConfigCatalogue | null {
    const { config, running } = this.#options
    const image = running()?.controller.image
    this.#catalogue ??= image === undefined ? null : currentConfigs({ config, image })
    return this.#catalogue
  }

  #runHealthChecks(): Promise<readonly CheckReport[]> {
    const atMs = this.#options.clock.monotonicMs()
    if (this.#cachedChecks === null || atMs - this.#cachedChecks.atMs >= HEALTH_CACHE_MS) {
      this.#cachedChecks = { atMs, found: this.#options.health.run().then(({ checks }) => checks) }
    }
    return this.#cachedChecks.found
  }

  #totals(): Totals {
    const { cells } = this.#options.metrics
    return {
      recordsIn: cells.messagesProduced.value,
      recordsOut: cells.messagesConsumed.value,
      bytesIn: cells.bytesProduced.value,
      bytesOut: cells.bytesConsumed.value,
      connections: clientListeners(this.#options.view.listeners()).reduce(
        (sum, { connections }) => sum + connections,
        0
      )
    }
  }
}
