// The clients with which this broker reads the sources of its mirrors.
import type { Clock } from '@streambus/base'
import type { Socket } from '@streambus/raft/network'
import { type Address, ClusterClient, Connection, parseBootstrap } from '@streambus/wire-client'
import type { MirrorLink } from '../rpc/mirror/link-shapes.ts'

export interface SourceOptions {
  readonly clock: Clock
  /** Connects to a broker of a mirror's source. Default: TCP. */
  readonly dialSource?: (address: Address) => Promise<Socket>
}

// NOT BUILT: credentials, the cluster id check, changed and deleted links.
export class Sources {
  readonly #options: SourceOptions
  readonly #clients = new Map<string, ClusterClient>()

  constructor(options: SourceOptions) {
    this.#options = options
  }

  clientOf({ bootstrap }: MirrorLink): ClusterClient {
    const name = bootstrap.join()
    const { clock, dialSource } = this.#options
    const open = (address: Address): Promise<Connection> =>
      Connection.open({
        address,
        clock,
        clientId: 'streambus-mirror',
        ...(dialSource && { dial: () => dialSource(address) })
      })
    const client =
      this.#clients.get(name) ?? new ClusterClient({ bootstrap: parseBootstrap(bootstrap.join()), clock, open })
    this.#clients.set(name, client)
    return client
  }

  stop(): void {
    for (const client of this.#clients.values()) void client.destroy()
  }
}
