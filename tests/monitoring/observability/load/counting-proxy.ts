// A proxy between clients and a broker that counts everything that passes.
import { once } from 'node:events'
import net from 'node:net'
import { type EndedBy, WireConnection } from './wire-connection.ts'
import { WireTally } from './wire-tally.ts'

/** The default of `socket.request.max.bytes`. */
const FRAME_BYTES_MAX = 100 * 1024 * 1024

export interface BrokerAddress {
  readonly host: string
  readonly port: number
}

/**
 * The broker must advertise this proxy's port. Each direction of a connection is closed separately, so that a response
 * is counted even if its client has disconnected.
 */
export class CountingProxy {
  readonly tally = new WireTally()
  readonly port: number
  readonly #server: net.Server
  readonly #links = new Set<Link>()
  #broker: BrokerAddress | null = null

  private constructor(server: net.Server) {
    this.#server = server
    this.port = (server.address() as net.AddressInfo).port
    server.on('connection', client => this.#connect(client))
  }

  /** Listens on a free loopback port. Closes all connections until `lead` has set the broker. */
  static async start(): Promise<CountingProxy> {
    const server = net.createServer({ allowHalfOpen: true, noDelay: true })
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    return new CountingProxy(server)
  }

  /** The proxy's address as 'host:port'. */
  get bootstrap(): string {
    return `127.0.0.1:${this.port}`
  }

  /** The value for the broker's `advertised.listeners`. */
  get advertised(): string {
    return `PLAINTEXT://${this.bootstrap}`
  }

  get openCount(): number {
    return this.#links.size
  }

  /** Sets the broker to forward to, as 'host:port'. */
  lead(bootstrap: string): void {
    const colon = bootstrap.lastIndexOf(':')
    this.#broker = { host: bootstrap.slice(0, colon), port: Number(bootstrap.slice(colon + 1)) }
  }

  async close(): Promise<void> {
    const closed = once(this.#server, 'close')
    this.#server.close()
    for (const link of this.#links) link.destroy()
    await closed
  }

  #connect(client: net.Socket): void {
    if (this.#broker === null) {
      client.on('error', () => undefined)
      client.destroy()
      return
    }
    const link: Link = new Link(client, this.#broker, this.tally, () => this.#links.delete(link))
    this.#links.add(link)
  }
}

/** A client connection and its upstream connection to the broker. */
class Link {
  readonly #client: net.Socket
  readonly #broker: net.Socket
  readonly #tally: WireTally
  readonly #onClosed: () => void
  #wire: WireConnection | null = null
  #endedBy: EndedBy | null = null
  #hasClientEnded = false

  constructor(client: net.Socket, address: BrokerAddress, tally: WireTally, onClosed: () => void) {
    this.#client = client
    this.#tally = tally
    this.#onClosed = onClosed
    client.pause()
    this.#broker = net.connect({ ...address, allowHalfOpen: true, noDelay: true })
    this.#broker.once('connect', () => this.#begin())
    this.#broker.on('error', () => undefined)
    this.#broker.on('close', () => this.#brokerClosed())
    // The client may disconnect before the upstream connection is open.
    client.on('end', () => this.#clientEnded())
    client.on('close', () => this.#clientEnded())
    client.on('error', error => this.#clientFailed((error as NodeJS.ErrnoException).code))
  }

  destroy(): void {
    this.#client.destroy()
    this.#broker.destroy()
  }

  #begin(): void {
    const wire = new WireConnection(this.#tally, FRAME_BYTES_MAX)
    this.#wire = wire
    this.#client.on('data', (chunk: Buffer) => {
      wire.clientSent(chunk)
      forward(chunk, this.#client, this.#broker)
    })
    this.#broker.on('data', (chunk: Buffer) => {
      wire.brokerSent(chunk)
      // Responses to a disconnected client are counted, but not forwarded.
      if (!this.#client.destroyed && this.#client.writable) forward(chunk, this.#broker, this.#client)
    })
    this.#broker.on('end', () => this.#brokerEnded())
    if (!this.#hasClientEnded) this.#client.resume()
  }

  #clientEnded(): void {
    if (this.#hasClientEnded) return
    this.#hasClientEnded = true
    this.#endedBy ??= 'client'
    if (this.#endedBy !== 'reset') this.#broker.end()
    // The client will never drain, so stop applying backpressure.
    this.#broker.resume()
  }

  /** Forwards a reset only if no request is in flight, so that no counted bytes are lost. */
  #clientFailed(code: string | undefined): void {
    if (code !== 'ECONNRESET' || this.#hasClientEnded || this.#wire?.isSettled !== true) return
    this.#endedBy = 'reset'
    this.#broker.resetAndDestroy()
  }

  #brokerEnded(): void {
    this.#endedBy ??= 'broker'
    this.#client.end()
    this.#broker.end()
  }

  #brokerClosed(): void {
    this.#client.destroySoon()
    this.#wire?.ended(this.#endedBy ?? 'broker')
    this.#onClosed()
  }
}

function forward(chunk: Buffer, from: net.Socket, to: net.Socket): void {
  if (to.write(chunk)) return
  from.pause()
  to.once('drain', () => from.resume())
}
