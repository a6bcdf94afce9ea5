// The cluster that is exported or changed, reached over the network or inside a broker's process.
import type { Clock } from '@streambus/base'
import { type ApiSchema, exportMetadataApi, type Input } from '@streambus/protocol'
import type { ClusterClient, ScramName } from '@streambus/wire-client'

/** One request to a schema registry's REST API. */
export type Registry = (
  method: 'GET' | 'POST' | 'PUT' | 'DELETE',
  path: string,
  body?: unknown
) => Promise<{ readonly status: number; readonly json: unknown }>

export interface Target {
  readonly clock: Clock
  /** Null if no schema registry is known. */
  readonly registry: Registry | null
  /** The caller, whose own access is never pruned; null if unknown. */
  readonly principal: string | null
  /** Sends to any broker, which forwards to the controller. */
  send<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>): Promise<Res>
  /** The highest common version; null if the broker lacks the API. */
  versionOf<Req, Res>(api: ApiSchema<Req, Res>): Promise<number | null>
  /** Whether the stored credential matches the password; null if that cannot be checked. */
  hasPassword(user: string, mechanism: ScramName, password: string): Promise<boolean | null>
}

export async function isStreamBus(target: Target): Promise<boolean> {
  return (await target.versionOf(exportMetadataApi)) !== null
}

/** A target without a registry or a known principal. */
export function clientTarget(cluster: ClusterClient): Target {
  return {
    clock: cluster.clock,
    registry: null,
    principal: null,
    send: (api, body) => cluster.sendToAny(api, body),
    versionOf: api => cluster.retry(async () => (await cluster.any()).versionOf(api)),
    hasPassword: async () => null
  }
}
