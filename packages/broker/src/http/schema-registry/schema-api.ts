// The schema registry as the broker serves it. Its code is loaded, and its topic read, by the first request.
import { loadOnce } from '@streambus/base'
import type {
  Catalogue,
  IdConflict,
  RecordCheck,
  RecordReader,
  Registry,
  RegistryApi,
  RegistryReporter,
  RegistryRequest,
  RegistryResponse,
  SchemaCounts,
  SchemaTask
} from '@streambus/schema-registry'
import { loadRegistry } from '@streambus/schema-registry/log'
import type { SchemasTopicReader } from './topic-reader.ts'

/** The first segments of the registry's paths: the admin port serves other paths too. */
const REGISTRY_PATH_PATTERN = /^\/(schemas|subjects|compatibility|config|mode|contexts|v1)(\/|$)/

export interface SchemaReporter extends RegistryReporter {
  responded(route: string, status: number, durationMs: number): void
  /** A record of the topic cannot be read, and is skipped. */
  corruptRecord(offset: number, error: Error): void
  conflict(conflict: IdConflict): void
  bug(error: Error): void
  /** The schemas could not be counted, because `_schemas` is unreadable. */
  countFailed(error: Error): void
}

export interface SchemaApiOptions {
  readonly topic: SchemasTopicReader
  readonly reporter: SchemaReporter
  readonly monotonicMs: () => number
  readonly clusterId: () => string
  readonly version: string
  /** A worker thread for requests that may parse schemas, so that they do not block the event loop. */
  readonly worker?: {
    handle(request: RegistryRequest): Promise<RegistryResponse>
    run(task: SchemaTask): Promise<readonly string[]>
  } | null
  /** Resolves in the next turn of the event loop. With it, the registry's code is loaded over several turns. */
  readonly nextTurn?: (() => Promise<void>) | null
  /** Why the registry is unavailable; null if it is available. */
  readonly notReady: () => string | null
}

/** If `problem` is set, the schemas could not be read and the value is empty. */
type OrProblem<T> = T & { readonly problem?: string }
type Subjects = Pick<Catalogue, 'subjects' | 'versions' | 'levelOf' | 'referrers' | 'compare'> &
  Partial<Pick<Catalogue, 'encode'>>
type Decoder = Pick<RecordReader, 'jsonOf' | 'idOfGuid'>

const NO_SUBJECTS: Subjects = {
  subjects: [],
  versions: () => [],
  levelOf: () => '',
  referrers: () => [],
  compare: async () => []
}

interface LoadedRegistry {
  readonly registry: Registry
  readonly api: RegistryApi
}

export class SchemaApi {
  readonly #options: SchemaApiOptions
  readonly #load = loadOnce(() => this.#create())
  #registry: Registry | null = null

  constructor(options: SchemaApiOptions) {
    this.#options = options
  }

  static owns(path: string): boolean {
    return REGISTRY_PATH_PATTERN.test(path)
  }

  async handle(request: RegistryRequest): Promise<RegistryResponse> {
    const { reporter, monotonicMs, notReady, worker } = this.#options
    const startedMs = monotonicMs()
    const problem = notReady()
    if (problem !== null) return registryError(503, problem)
    const api = worker && !isPlainRead(request) ? worker : (await this.#load()).api
    const response = await api.handle(request)
    reporter.responded(response.route, response.status, monotonicMs() - startedMs)
    return response
  }

  /**
   * Counts the schemas. Null on failure, or if this broker is not the leader of `_schemas`. Does not load the registry
   * if that topic is empty.
   */
  async count(): Promise<SchemaCounts | null> {
    const { topic, notReady, reporter } = this.#options
    if (notReady() !== null || !topic.isLocal) return null
    try {
      if (topic.endOffset === 0) return { subjects: 0, schemas: new Map() }
      const { registry } = await this.#load()
      return (await registry.state()).count()
    } catch (error) {
      reporter.countFailed(error as Error)
      return null
    }
  }

  /** Returns the record validator. Rejects while the registry is unavailable. */
  async recordCheck(): Promise<RecordCheck> {
    await this.#options.topic.refresh()
    return (await this.#load()).registry.recordCheck()
  }

  /** Returns the record decoder, or null if there are no schemas. */
  recordReader(): Promise<OrProblem<Decoder> | null> {
    return this.#readIfAny<Decoder>(registry => registry.recordReader(), { jsonOf: () => null, idOfGuid: () => null })
  }

  /** Returns the subjects and their versions, or null if there are no schemas. */
  catalogue(): Promise<OrProblem<Subjects> | null> {
    const { worker } = this.#options
    return this.#readIfAny(registry => registry.catalogue(worker ? task => worker.run(task) : null), NO_SUBJECTS)
  }

  async #readIfAny<T>(read: (registry: Registry) => Promise<T>, emptyValue: T): Promise<OrProblem<T> | null> {
    const { topic, notReady } = this.#options
    try {
      const problem = notReady()
      if (problem !== null) return { ...emptyValue, problem }
      await topic.refresh()
      if (topic.endOffset === 0) return null
      return (await read((await this.#load()).registry)) as OrProblem<T>
    } catch (error) {
      return { ...emptyValue, problem: (error as Error).message }
    }
  }

  /** Returns the record validator, or null until the registry is loaded and has caught up with `_schemas`. */
  recordCheckNow(): RecordCheck | null {
    return this.#options.topic.isFresh ? (this.#registry?.recordCheckNow() ?? null) : null
  }

  async #create(): Promise<LoadedRegistry> {
    const { topic, reporter, clusterId, version, nextTurn = null } = this.#options
    const { Registry, RegistryApi: Api } =
      nextTurn === null ? await import('@streambus/schema-registry') : await loadRegistry(nextTurn)
    const registry = new Registry(
      topic,
      (offset, error) => reporter.corruptRecord(offset, error),
      conflict => reporter.conflict(conflict)
    )
    const api = new Api({ registry, reporter, clusterId, version }, error => reporter.bug(error))
    this.#registry = registry
    return { registry, api }
  }
}

/** Whether the request can be served from stored text, without parsing a schema. */
function isPlainRead({ method, query }: RegistryRequest): boolean {
  return (method === 'GET' || method === 'HEAD') && !query.has('format')
}

/** An error in the registry's JSON format. */
export function registryError(status: number, message: string): RegistryResponse {
  const text = JSON.stringify({ error_code: status, message })
  return { status, contentType: 'application/vnd.schemaregistry.v1+json', text, route: 'unmatched' }
}
