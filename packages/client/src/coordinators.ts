// Looks up the coordinators of groups and transactional ids.
import { findCoordinatorApi } from '@streambus/protocol'
import type { ClusterClient, Connection } from '@streambus/wire-client'
import { check } from './check.ts'

const KEY_TYPES = { group: 0, transaction: 1 } as const
type CoordinatorType = keyof typeof KEY_TYPES

/** First version of FindCoordinator that accepts several keys (KIP-699). */
const BATCHED_VERSION = 4
/** Bounds the size of FindCoordinator, and of the requests that callers send for its keys. */
const KEYS_PER_REQUEST = 500

/** Group ids or transactional ids that one broker coordinates. */
export interface CoordinatorKeys {
  readonly nodeId: number
  readonly keys: readonly string[]
}

/**
 * Groups keys by coordinator, at most 500 per entry. The group or transactional id need not exist. Throws BrokerError:
 * COORDINATOR_NOT_AVAILABLE, which is retriable, while the broker creates the coordinator's internal topic.
 */
export async function findCoordinators(
  cluster: ClusterClient,
  keys: readonly string[],
  type: CoordinatorType = 'group'
): Promise<CoordinatorKeys[]> {
  const connection = await cluster.any()
  const coordinators: { readonly key: string; readonly nodeId: number }[] = []
  for (const chunk of chunks(keys, isBatched(connection) ? KEYS_PER_REQUEST : 1)) {
    coordinators.push(...(await lookUp(connection, chunk, type)))
  }
  return [...Map.groupBy(coordinators, ({ nodeId }) => nodeId)].flatMap(([nodeId, entries]) =>
    chunks(entries, KEYS_PER_REQUEST).map(chunk => ({ nodeId, keys: chunk.map(({ key }) => key) }))
  )
}

/** The node id of one key's coordinator. Makes one attempt, and throws like `findCoordinators`. */
export async function findCoordinator(
  cluster: ClusterClient,
  key: string,
  type: CoordinatorType = 'group'
): Promise<number> {
  const [coordinator] = await findCoordinators(cluster, [key], type)
  return coordinator?.nodeId ?? -1
}

/** A connection to one key's coordinator. Makes one attempt, and throws like `findCoordinators`. */
export async function coordinatorOf(
  cluster: ClusterClient,
  key: string,
  type: CoordinatorType = 'group'
): Promise<Connection> {
  return cluster.node(await findCoordinator(cluster, key, type))
}

/** Calls `request` for each coordinator and concatenates the results. A retriable error restarts the whole round. */
export function fromCoordinators<T>(
  cluster: ClusterClient,
  keys: readonly string[],
  request: (connection: Connection, coordinator: CoordinatorKeys) => Promise<readonly T[]>,
  type: CoordinatorType = 'group'
): Promise<T[]> {
  return cluster.retry(async () => {
    const results: T[] = []
    for (const coordinator of await findCoordinators(cluster, keys, type)) {
      results.push(...(await request(await cluster.node(coordinator.nodeId), coordinator)))
    }
    return results
  })
}

function isBatched(connection: Connection): boolean {
  return connection.requireVersion(findCoordinatorApi) >= BATCHED_VERSION
}

async function lookUp(
  connection: Connection,
  keys: string[],
  type: CoordinatorType
): Promise<readonly { readonly key: string; readonly nodeId: number }[]> {
  const keyType = KEY_TYPES[type]
  const [key = ''] = keys
  const coordinators = isBatched(connection)
    ? (await connection.send(findCoordinatorApi, { keyType, coordinatorKeys: keys })).coordinators
    : [{ ...(await connection.send(findCoordinatorApi, { key, keyType, coordinatorKeys: [] })), key }]
  for (const coordinator of coordinators) check(`coordinator of ${type} ${coordinator.key}`, coordinator)
  return coordinators
}

function chunks<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, index) =>
    items.slice(index * size, (index + 1) * size)
  )
}
