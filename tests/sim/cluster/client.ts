// The connections of a simulated client, which uses the product's own client.
import type { Clock } from '@streambus/base'
import { connectToPeer, type Socket, type Sockets } from '@streambus/raft/network'
import { type Address, ClusterClient, Connection, parseBootstrap } from '@streambus/wire-client'

/** A response may still arrive after this timeout. */
const REQUEST_TIMEOUT_MS = 2_000

export interface ClientOptions {
  readonly id: number
  readonly clock: Clock
  readonly sockets: Sockets
  readonly bootstrap: readonly string[]
}

/** Clients connect to the inter-broker listener, where the same requests reach the same handlers. */
export function dialerOf(id: number, sockets: Sockets): (address: Address) => Promise<Socket> {
  const hello = {
    protocol: 'streambus-raft',
    version: 1,
    cluster: '',
    from: `${1_000 + id}-client`,
    address: '',
    to: null,
    isForProgram: true
  } as const
  return async ({ host, port }) => (await connectToPeer(`${host}:${port}`, hello, sockets)).socket
}

export function openClient({ id, clock, sockets, bootstrap }: ClientOptions): ClusterClient {
  const dial = dialerOf(id, sockets)
  return new ClusterClient({
    bootstrap: parseBootstrap(bootstrap.join()),
    clock,
    open: address =>
      Connection.open({
        address,
        clientId: `client-${id}`,
        clock,
        connectTimeoutMs: REQUEST_TIMEOUT_MS,
        requestTimeoutMs: REQUEST_TIMEOUT_MS,
        dial: () => dial(address)
      })
  })
}
