// Accepts client connections within limits and closes those that stall.

import net from 'node:net'
import { hostname } from 'node:os'
import type { Clock } from '@streambus/base'
import type { ConnectionBudget } from '@streambus/base/budget'
import { listen } from '@streambus/base/listen'
import { type PeriodicTask, type PeriodicTasks, waitAtMost } from '@streambus/base/scheduling'
import type { Authentication } from '../security/sasl/authentication.ts'
import { ANONYMOUS, type ClientSoftware, type Session } from '../security/session.ts'
import { Connection, type ConnectionEnd, type SharedConnectionOptions } from './connection.ts'
import type { RejectReason } from './connection-reporter.ts'
import type { RequestClock } from './pipeline/request-clock.ts'

const SWEEP_MS = 1_000
/**
 * The size of the shared read buffer, which holds several frames of a busy producer. With 64 KiB, most frames need two
 * reads and a copy, and throughput falls from 0.55 to 0.42 times that of a bare socket.
 */
const SCRATCH_BYTES = 256 * 1024
const LISTEN_BACKLOG = 1_024
/** How long a slow consumer may keep a deleted segment file open, and thereby its disk space in use. */
const DELETED_FILE_OPEN_MS_MAX = 60_000

export interface ListenerLimits {
  readonly connectionsMax: number
  readonly connectionsPerIpMax: number
  readonly frameBytesMax: number
  readonly inFlightMax: number
  readonly idleMs: number
  /** How long a partly received request may get no further bytes before its connection is closed. */
  readonly frameStallMs: number
  /** The timeout for the TLS handshake and authentication together. */
  readonly authenticationTimeoutMs: number
}

/** Logs the connections of a listener. Its methods must not throw. */
export interface ConnectionLog {
  opened(session: Session): void
  closed(session: Session, end: ConnectionEnd): void
  /** The connection was closed on accept, before any read. */
  rejected(host: string, reason: RejectReason): void
}

export interface ListenerOptions extends SharedConnectionOptions {
  readonly name: string
  readonly host: string
  /** 0 picks a free port. With null, the listener binds nothing and gets connections that another port accepted. */
  readonly port: number | null
  /** The advertised address, or null for the bound one. An empty host means the address that the client used. */
  readonly advertised: { readonly host: string; readonly port: number } | null
  /** Returns an id that is unique among the broker's connections. */
  readonly nextConnectionId: () => number
  readonly limits: ListenerLimits
  /** Null if its connections use reserved file descriptors. */
  readonly connectionBudget: ConnectionBudget | null
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly requestClock: RequestClock
  readonly log: ConnectionLog
  /** Creates the SASL state of a connection. Null if the listener does not use SASL. */
  readonly authenticate: ((session: Session) => Authentication) | null
}

/** The connections of a listener at one moment. */
export interface SocketTotals {
  connections: number
  /** Connections that are paused because their clients do not read the responses. */
  backpressured: number
  /** Connections that are muted because their clients exceeded a quota. */
  throttled: number
  /** The response bytes in the sockets' write buffers. */
  outputBytes: number
  /** Responses that wait for an earlier response on their connection. */
  queuedResponses: number
  /** The client software of each connection that has reported it. */
  readonly software: ClientSoftware[]
}

export class Listener {
  readonly #options: ListenerOptions
  readonly #server: net.Server
  readonly #connections = new Set<Connection>()
  readonly #countByIp = new Map<string, number>()
  readonly #scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES)
  #advertisedAddress: { readonly host: string; readonly port: number } = { host: '', port: 0 }
  #advertisesLocalAddress = false
  #sweepTask: PeriodicTask | null = null
  #onEmpty: (() => void) | null = null
  #acceptsHandoffs = false
  #onlyBrokerIds: ReadonlySet<number> | null = null

  constructor(options: ListenerOptions) {
    this.#options = options
    this.#server = net.createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true })
    this.#server.on('connection', socket => this.#onConnection(socket))
    options.connectionBudget?.add(this)
  }

  get chargedCount(): number {
    return this.#connections.size
  }

  /** Its limit, or fewer if other ports have taken the file descriptors. */
  get connectionsMax(): number {
    const { limits, connectionBudget } = this.#options
    const freeCount = connectionBudget?.freeCount ?? Number.POSITIVE_INFINITY
    return Math.max(1, Math.min(limits.connectionsMax, this.#connections.size + freeCount))
  }

  get connectionCount(): number {
    return this.#connections.size
  }

  get isListening(): boolean {
    return this.#server.listening || this.#acceptsHandoffs
  }

  get advertised(): { readonly host: string; readonly port: number } {
    return this.#advertisedAddress
  }

  /** The number of requests whose responses have not been written to the socket. */
  get pendingCount(): number {
    let count = 0
    for (const connection of this.#connections) count += connection.pendingCount
    return count
  }

  /** Computes the totals by visiting every connection. */
  sockets(): SocketTotals {
    const totals: SocketTotals = {
      connections: this.#connections.size,
      backpressured: 0,
      throttled: 0,
      outputBytes: 0,
      queuedResponses: 0,
      software: []
    }
    for (const connection of this.#connections) {
      if (connection.isBackpressured) totals.backpressured++
      if (connection.isThrottled) totals.throttled++
      totals.outputBytes += connection.outputBytes
      totals.queuedResponses += connection.queuedCount
      const { software } = connection.session
      if (software !== null) totals.software.push(software)
    }
    return totals
  }

  /** Rejects with the system's error when the address cannot be bound. */
  async start(): Promise<{ host: string; port: number }> {
    const { host, port, advertised } = this.#options
    if (port === null) {
      this.#acceptsHandoffs = true
      this.#advertisedAddress = advertised ?? { host, port: 0 }
      this.#startSweeps()
      return this.#advertisedAddress
    }
    await listen(this.#server, { host, port, backlog: LISTEN_BACKLOG })
    // libuv retries accept errors such as EMFILE. Without an 'error' listener, they would crash the process.
    this.#server.on('error', () => this.#options.reporter.rejected('descriptors'))
    const boundAddress = this.#server.address() as net.AddressInfo
    const configuredAddress = advertised ?? { host, port: 0 }
    this.#advertisedAddress = {
      host: configuredAddress.host || hostname(),
      port: configuredAddress.port || boundAddress.port
    }
    this.#advertisesLocalAddress = configuredAddress.host === ''
    this.#startSweeps()
    return { host: boundAddress.address, port: boundAddress.port }
  }

  /** Adopts a connection from another broker, which the inter-broker port has accepted. */
  take(socket: net.Socket, brokerId: number): void {
    if (this.#acceptsHandoffs) this.#onConnection(socket, brokerId)
    else socket.destroy()
  }

  /** Stops gracefully, sending pending responses. Resolves when all connections have closed, or after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    this.#sweepTask?.stop()
    this.#acceptsHandoffs = false
    const serverClosed = new Promise<void>(resolve => this.#server.close(() => resolve()))
    for (const connection of this.#connections) connection.finish()
    if (this.#connections.size > 0) {
      await waitAtMost(this.#options.clock, graceMs, new Promise<void>(resolve => (this.#onEmpty = resolve)))
    }
    for (const connection of this.#connections) connection.close('shutdown', 'broker is stopping')
    await serverClosed
  }

  /** Closes all connections, even those with pending requests. Clients may reconnect. */
  closeConnections(): void {
    for (const connection of this.#connections)
      connection.close('policy', 'this broker lost contact with the active controller')
  }

  /** Closes all current and future connections except those of these brokers. Null lifts the restriction. */
  restrictTo(brokerIds: ReadonlySet<number> | null): void {
    this.#onlyBrokerIds = brokerIds
    for (const connection of this.#connections) {
      if (this.#isExcluded(connection.session.brokerId)) connection.close('policy', 'this broker has stale metadata')
    }
  }

  #isExcluded(brokerId: number | null | undefined): boolean {
    return this.#onlyBrokerIds?.has(brokerId ?? -1) === false
  }

  /** Closes the port and all connections synchronously. Pending responses are lost. */
  disconnect(): void {
    this.#server.close()
    for (const connection of this.#connections) connection.close('shutdown', 'broker is exiting')
  }

  #onConnection(socket: net.Socket, brokerId: number | null = null): void {
    if (this.#isExcluded(brokerId)) return void socket.destroy()
    const host = socket.remoteAddress
    const { limits, reporter, log } = this.#options
    const countFromHost = this.#countByIp.get(host ?? '') ?? 0
    const reason = this.#exceededLimit(countFromHost)
    if (host === undefined || reason !== null) {
      if (host !== undefined && reason !== null) this.#reject(host, reason)
      socket.destroy()
      return
    }
    this.#countByIp.set(host, countFromHost + 1)
    reporter.opened()
    const session: Session = {
      connectionId: this.#options.nextConnectionId(),
      listener: this.#options.name,
      host,
      port: socket.remotePort ?? 0,
      principal: ANONYMOUS,
      brokerId,
      authentication: null,
      software: null,
      client: null,
      onEnded: null,
      advertised: this.#advertisesLocalAddress
        ? localAddressOf(socket, this.#advertisedAddress)
        : this.#advertisedAddress
    }
    session.client = reporter.track?.(session) ?? null
    const { authenticate } = this.#options
    if (authenticate !== null) session.authentication = authenticate(session)
    log.opened(session)
    this.#connections.add(
      new Connection(socket, {
        execute: this.#options.execute,
        session,
        acceptor: this.#options.acceptor,
        reporter,
        scratch: this.#scratch,
        pool: this.#options.pool,
        budget: this.#options.budget,
        responseMemory: this.#options.responseMemory,
        scheduler: this.#options.scheduler,
        frameBytesMax: limits.frameBytesMax,
        inFlightMax: limits.inFlightMax,
        clock: this.#options.requestClock,
        after: (delayMs, run) => this.#options.clock.after(delayMs, run),
        onClosed: (connection, end) => this.#onClosed(connection, end)
      })
    )
  }

  #exceededLimit(countFromHost: number): RejectReason | null {
    const { limits, connectionBudget } = this.#options
    if (this.#connections.size >= limits.connectionsMax) return 'connections-max'
    if (countFromHost >= limits.connectionsPerIpMax) return 'connections-per-ip'
    return connectionBudget?.makeRoom() === false ? 'descriptors' : null
  }

  #reject(host: string, reason: RejectReason): void {
    this.#options.reporter.rejected(reason)
    this.#options.log.rejected(host, reason)
  }

  #onClosed(connection: Connection, end: ConnectionEnd): void {
    if (!this.#connections.delete(connection)) return
    const { host } = connection.session
    const remainingCount = (this.#countByIp.get(host) ?? 1) - 1
    if (remainingCount === 0) this.#countByIp.delete(host)
    else this.#countByIp.set(host, remainingCount)
    this.#options.reporter.closed(end.reason)
    connection.session.client?.closed(end.reason, end.detail, end.request?.clientId)
    this.#options.log.closed(connection.session, end)
    if (this.#connections.size === 0) this.#onEmpty?.()
  }

  #startSweeps(): void {
    this.#sweepTask = this.#options.tasks.repeat(
      { name: 'connection_timeouts', isCritical: false, intervalMs: SWEEP_MS },
      () => this.#closeStalled()
    )
  }

  #closeStalled(): void {
    const { limits, budget, clock } = this.#options
    const nowMs = clock.monotonicMs()
    // While other connections wait for memory, a stalled frame times out sooner.
    const stallMs = budget.isContended ? limits.frameStallMs / 3 : limits.frameStallMs
    for (const connection of this.#connections) {
      if (connection.isThrottled) continue
      const inactiveMs = nowMs - connection.lastActivityMs
      const unauthenticatedMs = nowMs - (connection.unauthenticatedSinceMs ?? nowMs)
      const isReading = connection.pendingCount === 0 && !connection.isBackpressured
      if (unauthenticatedMs > limits.authenticationTimeoutMs) {
        connection.close('timeout', `the client did not authenticate within ${limits.authenticationTimeoutMs} ms`)
      } else if (connection.isMidFrame && isReading && inactiveMs > stallMs) {
        connection.close('timeout', `a request stayed incomplete for ${Math.round(inactiveMs)} ms`)
      } else if (connection.deletedFilesOpenMs(nowMs) > DELETED_FILE_OPEN_MS_MAX) {
        connection.close(
          'timeout',
          `a response from a deleted segment was not read within ${DELETED_FILE_OPEN_MS_MAX} ms`
        )
      } else if (!connection.isHandlingRequest && inactiveMs > limits.idleMs) {
        connection.close('idle', `idle for ${Math.round(inactiveMs)} ms`)
      }
    }
  }
}

/** The address that the client connected to, unless it is link-local and so useless without an interface name. */
function localAddressOf(
  { localAddress = '' }: net.Socket,
  advertised: { host: string; port: number }
): typeof advertised {
  const host = localAddress.replace(/^::ffff:(?=[\d.]+$)/i, '')
  return host === '' || /^fe80:/i.test(host) ? advertised : { host, port: advertised.port }
}
