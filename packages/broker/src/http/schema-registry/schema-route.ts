// Routes schema registry requests: the leader of `_schemas` handles them, and other brokers forward them to it.
import type { Clock } from '@streambus/base'
import type { RegistryRequest, RegistryResponse } from '@streambus/schema-registry'
import { registryError, type SchemaApi } from './schema-api.ts'
import type { SchemaTopic } from './topic-log.ts'
import type { SchemasLeader, SchemasRpc } from './topic-reader.ts'

/**
 * How long a request is retried. Even after a network partition, a failover takes only a few seconds. The time counts
 * from the first failure, because the first request of a cluster may be slow: it starts a worker and creates the topic.
 */
const WAIT_MS_MAX = 10_000
const RETRY_MS = 50
/** The first HTTP status of a server error. */
const SERVER_ERROR = 500

export interface SchemaRouteOptions {
  readonly clock: Clock
  readonly locateLeader: () => SchemasLeader
  readonly sendRpc: SchemasRpc
  /** Handles a request on this broker. */
  readonly handle: (request: RegistryRequest) => Promise<RegistryResponse>
}

export class SchemaRoute {
  readonly #options: SchemaRouteOptions

  constructor(options: SchemaRouteOptions) {
    this.#options = options
  }

  async handle(request: RegistryRequest): Promise<RegistryResponse> {
    const { clock, locateLeader, handle } = this.#options
    let deadlineMs: number | null = null
    for (;;) {
      const leader = locateLeader()
      const response = leader === 'here' ? await handle(request) : await this.#forward(leader, request)
      // Retry a 5xx response only if the leader has changed, as after a failover or the topic's creation.
      if (response !== null && (response.status < SERVER_ERROR || locateLeader() === leader)) return response
      // Do not retry a forwarded DELETE: if it took effect, the retry would fail with 404.
      if (typeof leader === 'number' && request.method === 'DELETE')
        return registryError(503, `broker ${leader} has not responded: check whether the deletion took effect`)
      deadlineMs ??= clock.monotonicMs() + WAIT_MS_MAX
      if (clock.monotonicMs() > deadlineMs) return registryError(503, `${problemOf(leader)}: try again`)
      await new Promise<void>(resolve => void clock.after(RETRY_MS, resolve))
    }
  }

  /** Handles a forwarded request. Returns null if this broker is not the leader of `_schemas`. */
  async handleForwarded(request: Omit<RegistryRequest, 'query'>, query: string): Promise<RegistryResponse | null> {
    const { locateLeader, handle } = this.#options
    return locateLeader() === 'here' ? handle({ ...request, query: new URLSearchParams(query) }) : null
  }

  async #forward(leader: 'offline' | number, { query, ...request }: RegistryRequest): Promise<RegistryResponse | null> {
    if (leader === 'offline') return null
    return this.#options.sendRpc(leader, 'schemaRequest', [request, query.toString()])
  }
}

function problemOf(leader: SchemasLeader): string {
  if (typeof leader === 'number') return `broker ${leader}, which leads the topic _schemas, does not respond`
  return 'the topic _schemas has no leader'
}

const NOT_FOUND = 404

/**
 * Keeps a new or stale leader of `_schemas` from returning 404 for a schema that another leader has registered. Before
 * a 404, it confirms with the controller that it has all records, and otherwise returns 503: deserializers treat 404 as
 * final, but retry 503. Other responses need no such round trip.
 */
export async function handleAsLeader(
  topic: Pick<SchemaTopic, 'awaitEnd' | 'isHighWatermarkCurrent' | 'isComplete'>,
  api: Pick<SchemaApi, 'handle'>,
  request: RegistryRequest
): Promise<RegistryResponse> {
  await topic.awaitEnd()
  const { isHighWatermarkCurrent } = topic
  const response = await api.handle(request)
  if (response.status !== NOT_FOUND || response.route === 'unmatched') return response
  if (isHighWatermarkCurrent && (await topic.isComplete())) return response
  return registryError(503, 'this broker cannot confirm that it has all records of _schemas: try again')
}
