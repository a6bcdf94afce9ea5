// The connections of a simulated client, which uses the product's own client.
import type { Clock } from '@streambus/base'
import { connectToPeer, type Socket, type Sockets } from '@streambus/raft/network'
import { type Address, ClusterClient, Connection } from '@streambus/wire-client'
import { addressOf, nameOf } from './machine.ts'

/** A response may still arrive after this timeout. */
const REQUEST_TIMEOUT_MS = 2_000

export interface ClientOptions {
  readonly id: number
  readonly clock: Clock
  readonly sockets: Sockets
  readonly brokers: readonly number[]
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

export function openClient({ id, clock, sockets, brokers }: ClientOptions): ClusterClient {
  const dial = dialerOf(id, sockets)
  const port = Number(addressOf(0).split(':')[1])
  return new ClusterClient({
    bootstrap: brokers.map(broker => ({ host: nameOf(broker), port })),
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
