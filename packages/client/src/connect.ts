// Creates the cluster client that producers, consumers and admin requests share.
import { nodeClock } from '@streambus/base/node'
import {
  type Address,
  ClusterClient,
  type ClusterClientOptions,
  Connection,
  type ConnectionOptions,
  parseBootstrap
} from '@streambus/wire-client'

export interface ClientOptions
  extends Pick<ConnectionOptions, 'clientId' | 'clock' | 'connectTimeoutMs' | 'requestTimeoutMs' | 'security'>,
    Pick<ClusterClientOptions, 'retry' | 'onRetry'> {
  /** `host:port,host:port`, or parsed addresses. */
  readonly bootstrap: string | readonly Address[]
  /** Opens the socket to a broker. Default: TCP. */
  readonly dial?: ((address: Address) => ReturnType<NonNullable<ConnectionOptions['dial']>>) | undefined
}

/** Connections open on first use. The caller must `close` or `destroy` the client. */
export function createClient(options: ClientOptions): ClusterClient {
  const { bootstrap, dial, clock = nodeClock, ...commonOptions } = options
  return new ClusterClient({
    ...commonOptions,
    bootstrap: typeof bootstrap === 'string' ? parseBootstrap(bootstrap) : bootstrap,
    clock,
    open: address => Connection.open({ ...commonOptions, address, clock, ...(dial && { dial: () => dial(address) }) })
  })
}

/** Runs `run` with a new client. Waits for in-flight requests if `run` succeeds, and aborts them if it fails. */
export async function withClient<T>(options: ClientOptions, run: (cluster: ClusterClient) => Promise<T>): Promise<T> {
  const cluster = createClient(options)
  try {
    const result = await run(cluster)
    await cluster.close()
    return result
  } finally {
    await cluster.destroy()
  }
}
