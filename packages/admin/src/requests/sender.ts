// Abstracts how an admin request reaches a cluster: over the network, or inside the process of a broker.
import { type ApiSchema, exportMetadataApi, type Input } from '@streambus/protocol'
import type { Connection } from '@streambus/wire-client'
import { type ClusterClient } from '@streambus/wire-client'

export interface Sender {
  send<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>): Promise<Res>
  /** The highest version that both sides support; null if the broker lacks the API. */
  versionOf<Req, Res>(api: ApiSchema<Req, Res>): Promise<number | null>
}

/** The outcome of a request, or of one resource in it. */
export interface ResourceResult {
  readonly errorCode: number
  readonly errorMessage?: string | null
}

/** The default for how long the controller may take to complete a change. */
export const TIMEOUT_MS = 30_000

/** Sends to any broker, which forwards changes to the controller. */
export function viaAnyBroker(cluster: ClusterClient): Sender {
  return retryingSender(cluster, () => cluster.any())
}

export function viaController(cluster: ClusterClient): Sender {
  return retryingSender(cluster, () => cluster.controller())
}

/** Calls `connect` for every attempt, because the right broker can change in a failover. */
export function retryingSender(cluster: ClusterClient, connect: () => Promise<Connection>): Sender {
  return {
    send: (api, body) => cluster.retry(async () => (await connect()).send(api, body)),
    versionOf: api => cluster.retry(async () => (await connect()).versionOf(api))
  }
}

/** Sends to the broker in this process, which supports the latest version of every API. */
export function inProcessSender(connection: Pick<Sender, 'send'>): Sender {
  return { send: (api, body) => connection.send(api, body), versionOf: async api => api.accepted.max }
}

export async function isStreamBus(sender: Sender): Promise<boolean> {
  return (await sender.versionOf(exportMetadataApi)) !== null
}
