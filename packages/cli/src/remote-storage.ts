// Reads the state of tiered storage and the continuous backup, which only the admin API reports.

import { formatBytes, formatDuration } from '@streambus/admin/format'
import { getInCamelCase } from '@streambus/admin/monitoring'
import type { ClusterClient } from '@streambus/wire-client'
import { type AdminOption, findAdminPort } from './admin-port.ts'
import type { Call } from './io.ts'

/** Above the time for which a broker waits for the others. */
const ADMIN_MS = 10_000

/** Null: unknown. */
export interface UploadLag {
  readonly uploadLagBytes: number | null
  readonly uploadLagMs: number | null
}

export interface RemoteSize {
  readonly sizeBytes: number
  readonly segments: number
  readonly originSegments: number
}

export interface RemoteLog extends RemoteSize, UploadLag {
  readonly localStartOffset: number
}

interface Failure {
  readonly error?: string
  readonly message?: string
}

/** Rejects with the reason if the admin port is unavailable, denies the request or belongs to another cluster. */
export async function readFromAdmin<Body>(
  call: Call<AdminOption>,
  cluster: ClusterClient,
  path: string
): Promise<Body> {
  const { address, missing } = await findAdminPort(call)
  if (address === null) throw new Error(`the admin port ${missing}`)
  const request = { address, timeoutMs: Math.min(call.options.timeout, ADMIN_MS) }
  const [{ clusterId }, served, body] = await Promise.all([
    cluster.metadata([]),
    getInCamelCase<{ readonly clusterId?: string }>(request, '/api/v1/cluster'),
    getInCamelCase<Body & Failure>(request, path)
  ])
  // The ACLs may hide the cluster id.
  if ((served.clusterId ?? clusterId) !== clusterId) throw new Error('the admin port belongs to another cluster')
  if (body.error !== undefined) throw new Error(`the admin port responded: ${body.message ?? body.error}`)
  return body
}

/** By partition; null where the leader did not respond or has nothing tiered. Rejects like `readFromAdmin`. */
export async function readRemoteLogs(
  call: Call<AdminOption>,
  cluster: ClusterClient,
  topic: string
): Promise<ReadonlyMap<number, RemoteLog | null>> {
  const { partitions } = await readFromAdmin<{
    readonly partitions: readonly { readonly partition: number; readonly log: { remote?: RemoteLog | null } | null }[]
  }>(call, cluster, `/api/v1/topics/${encodeURIComponent(topic)}`)
  return new Map(partitions.map(({ partition, log }) => [partition, log?.remote ?? null]))
}

export function uploadLagText(lag: UploadLag | null | undefined): string {
  const { uploadLagBytes: bytes = null, uploadLagMs: ms = null } = lag ?? {}
  if (bytes === null || ms === null) return '?'
  return bytes === 0 ? 'none' : `${formatBytes(bytes)}, ${formatDuration(ms)}`
}
