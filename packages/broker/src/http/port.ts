// An HTTP port of the broker: its socket, TLS, timeouts and connection limit.
import type { RequestListener, Server } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { Prng } from '@streambus/base'
import type { ClientBudget } from '@streambus/base/budget'
import { listen } from '@streambus/base/listen'
import { clientText } from '../observability/logs/log.ts'
import type { Telemetry } from '../observability/telemetry.ts'
import { ClientErrors } from './client-errors.ts'
import { AdminConnections } from './connections.ts'
import { TlsDetectingAcceptor, type TlsHandshaker } from './tls-detecting-acceptor.ts'

export const PORT_LIMITS = {
  /** At this limit, the longest idle connection is closed. */
  connections: 256,
  /** These do not count towards the budget of all ports, so that probes connect however many clients there are. */
  reservedConnections: 8,
  headerBytes: 16 * 1024,
  headersMs: 10_000,
  requestMs: 30_000,
  keepAliveMs: 75_000,
  idleMs: 90_000,
  /** How often Node checks the header and request timeouts. With its default, a 10 s timeout could take 40 s. */
  checkMs: 1_000
}

/** The readers of a broker that has stopped all reconnect at once. */
const LISTEN_BACKLOG = 4_096

export interface HttpPortOptions extends Telemetry {
  readonly host: string
  /** 0 selects an ephemeral port. */
  readonly port: number
  /** The port's name in log messages. */
  readonly title: string
  readonly prng: Prng
  /** The TLS configuration. Without it, the port uses plaintext HTTP. */
  readonly tls?: AdminTls | null
  /** Where Kafka clients should connect instead, for the log: `host:port`. */
  readonly kafkaAddress: () => string
  readonly limits: Readonly<typeof PORT_LIMITS>
  readonly clientBudget: ClientBudget
  /** Whether the handler responds to `Expect: 100-continue` itself. Default: Node sends the 100 at once. */
  readonly handlesContinue?: boolean
  /** Default: no limit. */
  readonly connectionsPerIpMax?: number
}

export interface BoundHttpAddress {
  readonly host: string
  readonly port: number
  readonly isTls: boolean
}

export interface AdminTls {
  readonly handshaker: TlsHandshaker
  /** Whether a path is also served in plaintext. Other plaintext requests are redirected to https. */
  readonly isOpen: (path: string) => boolean
  /** Whether the socket's handshake used static TLS settings that dynamic ones have since replaced. Default: false. */
  readonly isOutdated?: (socket: Socket) => boolean
  /** Called when the server stops. */
  readonly close: () => void
}

export class HttpPort {
  readonly connections: AdminConnections
  readonly #options: HttpPortOptions
  readonly #server: Server
  readonly #countByIp = new Map<string | undefined, number>()
  readonly #acceptor: TlsDetectingAcceptor | null

  constructor(options: HttpPortOptions, onRequest: RequestListener) {
    const { limits, metrics, clientBudget } = options
    this.#options = options
    this.connections = new AdminConnections(limits.connections, clientBudget.connections, limits.reservedConnections)
    // An import would evaluate every export of node:http, including WebSocket, which loads undici (25 ms and 11 MB
    // instead of 3 ms and 4 MB, on Node 24).
    const { createServer } = process.getBuiltinModule('node:http')
    this.#server = createServer(
      {
        maxHeaderSize: limits.headerBytes,
        headersTimeout: limits.headersMs,
        requestTimeout: limits.requestMs,
        keepAliveTimeout: limits.keepAliveMs,
        connectionsCheckingInterval: limits.checkMs
      },
      onRequest
    )
    if (options.handlesContinue === true) this.#server.on('checkContinue', onRequest)
    this.#server.timeout = limits.idleMs
    this.#acceptor = this.#createAcceptor(options)
    const rejectedConnections = metrics.cells.httpRateLimited.child('connections')
    const clientErrors = new ClientErrors(options)
    this.#server.on('clientError', (error, socket) => clientErrors.handle(error, socket))
    this.#server.on('connection', (socket: Socket) => {
      const isAdmitted = this.#admit(socket)
      if (isAdmitted && !this.connections.add(socket)) return
      rejectedConnections.add(1)
      if (isAdmitted) this.#reportFull()
    })
  }

  /** Closes the socket if its address has too many connections. */
  #admit(socket: Socket): boolean {
    const { remoteAddress: host } = socket
    const add = (change: number): number => {
      const count = (this.#countByIp.get(host) ?? 0) + change
      if (count === 0) this.#countByIp.delete(host)
      else this.#countByIp.set(host, count)
      return count
    }
    socket.once('close', () => add(-1))
    if (add(1) > (this.#options.connectionsPerIpMax ?? Number.POSITIVE_INFINITY)) socket.destroy()
    return !socket.destroyed
  }

  get isListening(): boolean {
    return this.#server.listening
  }

  /** The principal of the client's certificate, if it has presented one. */
  principalOf(socket: Socket): string | undefined {
    return this.#acceptor?.principalOf(socket)
  }

  #createAcceptor({ tls = null, clock }: HttpPortOptions): TlsDetectingAcceptor | null {
    if (tls === null) return null
    return new TlsDetectingAcceptor(this.#server, {
      handshaker: tls.handshaker,
      clock,
      limitMs: this.#options.limits.headersMs,
      onSecure: (tcpSocket, socket) => this.connections.replace(tcpSocket, socket),
      onHandshakeFailed: (tcpSocket, reason) => this.#reportHandshakeFailure(tcpSocket, reason)
    })
  }

  #reportAccept(error: Error): void {
    const { log, repeated } = this.#options
    const fields = { event: 'admin_accept_failed', err: error }
    repeated.remind('admin-accept', { log, level: 'warn', message: `${this.#options.title}: accept failed`, fields })
  }

  #reportHandshakeFailure({ remoteAddress }: Socket, reason: string): void {
    const { log, repeated } = this.#options
    const host = clientText(String(remoteAddress))
    const message = `${this.#options.title}: TLS handshake failed`
    const fields = { event: 'admin_tls_failed', client_host: host, reason }
    repeated.remind(`admin-tls ${host} ${reason}`, { log, level: 'warn', message, fields })
  }

  #reportFull(): void {
    const { log, repeated } = this.#options
    const message = `${this.#options.title}: more than ${this.connections.countMax} connections; closing the longest idle`
    const fields = { event: 'admin_connections_full' }
    repeated.remind('admin-connections', { log, level: 'warn', message, fields })
  }

  /** Rejects with the system's error when the address cannot be bound. */
  async start(): Promise<BoundHttpAddress> {
    await listen(this.#server, { host: this.#options.host, port: this.#options.port, backlog: LISTEN_BACKLOG })
    // The event loop retries a failed accept, but without a listener the error would crash the process.
    this.#server.on('error', error => this.#reportAccept(error))
    const { address, port } = this.#server.address() as AddressInfo
    return { host: address, port, isTls: this.#acceptor !== null }
  }

  /** Requests in flight get `graceMs` to finish. Releases all handles, and is safe if the server never started. */
  async stop(graceMs: number): Promise<void> {
    this.#options.tls?.close()
    if (!this.#server.listening) return
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#server.close(() => resolve())
    this.#server.closeIdleConnections()
    this.#acceptor?.close()
    const timer = this.#options.clock.after(graceMs, () => this.#server.closeAllConnections())
    await promise
    timer.cancel()
  }

  /** Synchronously closes the port and all connections. */
  disconnect(): void {
    this.#server.close()
    this.#server.closeAllConnections()
    this.#acceptor?.close()
  }
}
