// Sends schema registry requests to simulated brokers, as their HTTP listener would.
import type { SimCluster } from './sim-cluster.ts'

/** Longer than a broker waits for a leader of `_schemas`. */
const TIMEOUT_MS = 12_000

export interface RegistryResponse {
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number
  readonly body: { readonly id?: number; readonly version?: number; readonly schema?: string }
}

export function schemaNamed(name: string): string {
  return JSON.stringify({ type: 'record', name, fields: [] })
}

/** `line` is the method and the target, such as `GET /subjects`. */
export async function callRegistry(
  cluster: SimCluster,
  brokerId: number,
  line: string,
  schema?: string
): Promise<RegistryResponse> {
  const [method = '', path = '', query] = line.split(/[ ?]/)
  const body = schema === undefined ? '' : JSON.stringify({ schema })
  const { life, isServing, broker } = cluster.machine(brokerId)
  if (life === null || broker === null || !isServing) return { status: 0, body: {} }
  const { promise, resolve, reject } = Promise.withResolvers<RegistryResponse>()
  life.after(0, () => {
    broker.schemas.route
      .handle({ method, path, query: new URLSearchParams(query), accept: undefined, body })
      .then(({ status, text }) => resolve({ status, body: JSON.parse(text) as RegistryResponse['body'] }), reject)
  })
  return Promise.race([promise, cluster.sleep(TIMEOUT_MS).then(() => ({ status: 0, body: {} }))])
}

export function schemasLeader(cluster: SimCluster): number {
  return cluster.image.topicByName('_schemas')?.partitions[0]?.leader ?? -1
}
