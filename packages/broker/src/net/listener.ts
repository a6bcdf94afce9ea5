// Accepts client connections within limits and closes those that stall.
import net from 'node:net'
import { hostname } from 'node:os'
import type { BufferPool, Clock, Timer } from '@streambus/base'
import type { Authentication } from '../security/sasl/authentication.ts'
import { ANONYMOUS, type ClientSoftware, type Session } from '../security/session.ts'
import type { Door } from './acceptor.ts'
import { Connection, type ConnectionEnd } from './connection.ts'
import type { ConnectionLog } from './connection-log.ts'
import type { ConnectionProbe, RejectReason } from './connection-probe.ts'
import type { MemoryBudget } from './memory-budget.ts'
import type { Execute } from './pipeline/exchange.ts'
import type { RequestClock } from './pipeline/request-clock.ts'
import type { ResponseMemoryLimit } from './response-memory-limit.ts'
import type { Turns } from './turns.ts'

const SWEEP_MS = 1_000
/**
 * Shared by all connections. Several frames of a busy producer fit: with 64 KiB, which most frames just miss, each
 * frame cost two reads and a copy (0.42× the bare ceiling instead of 0.55×).
 */
const SCRATCH_BYTES = 256 * 1024
const BACKLOG = 1_024
/** So long a slow reader may keep the space of a file that retention, compaction or a deletion has taken. */
const DELETED_KEPT_MS = 60_000

export interface ListenerLimits {
  readonly connectionsMax: number
  readonly connectionsPerIpMax: number
  readonly frameBytesMax: number
  readonly inFlightMax: number
  readonly idleMs: number
  /** How long a frame may make no progress. */
  readonly frameStallMs: number
  /** For the TLS handshake and the authentication together. */
  readonly entryMs: number
}

export interface ListenerOptions {
  readonly name: string
  readonly host: string
  /** 0 takes a free port; null: it has none, and is given connections that another port has accepted. */
  readonly port: number | null
  /**
   * What clients of this listener are told to connect to; null: the bound address. Without a host each is told the
   * address at which it has reached this one.
   */
  readonly advertised: { readonly host: string; readonly port: number } | null
  /** Another number for every connection of the broker. */
  readonly nextConnectionId: () => number
  readonly limits: ListenerLimits
  readonly execute: Execute
  readonly probe: ConnectionProbe
  readonly clock: Clock
  readonly requestClock: RequestClock
  readonly pool: BufferPool
  /** The memory budget for requests. */
  readonly budget: MemoryBudget
  readonly answerBudget: ResponseMemoryLimit
  /** One for all listeners of the process. */
  readonly turns: Turns
  readonly log: ConnectionLog
  /** Null: it speaks without TLS. */
  readonly door: Door | null
  /** Null: clients need not say who they are. */
  readonly authenticate: ((session: Session) => Authentication) | null
}

/** The connections of a listener at one moment. */
export interface SocketTotals {
  connections: number
  /** Not read, because their peers do not take their answers. */
  backpressured: number
  /** Not read, because their peers have used more than their quotas. */
  throttled: number
  /** Bytes of answers that sockets have not taken yet. */
  outputBytes: number
  /** Answers that wait for an earlier one of their connection. */
  queuedAnswers: number
  /** What their clients say they are, one entry for each connection that does. */
  readonly software: ClientSoftware[]
}

/** Accepts client connections within limits and closes those that stall. */
export class Listener {
  readonly #options: ListenerOptions
  readonly #server: net.Server
  readonly #connections = new Set<Connection>()
  readonly #countByIp = new Map<string, number>()
  readonly #scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES)
  #advertised: { readonly host: string; readonly port: number } = { host: '', port: 0 }
  #isReachedAddressTold = false
  #sweep: Timer | null = null
  #onEmpty: (() => void) | null = null
  #isGiven = false
  #onlyBrokerIds: ReadonlySet<number> | null = null

  constructor(options: ListenerOptions) {
    this.#options = options
    this.#server = net.createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true })
    this.#server.on('connection', socket => this.#onConnection(socket))
  }

  get connectionCount(): number {
    return this.#connections.size
  }

  get isListening(): boolean {
    return this.#server.listening || this.#isGiven
  }

  get advertised(): { readonly host: string; readonly port: number } {
    return this.#advertised
  }

  /** Requests that were decoded and whose answer has not been handed to the socket. */
  get pendingCount(): number {
    let count = 0
    for (const connection of this.#connections) count += connection.pendingCount
    return count
  }

  /** Looks at every connection. */
  sockets(): SocketTotals {
    const totals: SocketTotals = {
      connections: this.#connections.size,
      backpressured: 0,
      throttled: 0,
      outputBytes: 0,
      queuedAnswers: 0,
      software: []
    }
    for (const connection of this.#connections) {
      if (connection.isBackpressured) totals.backpressured++
      if (connection.isThrottled) totals.throttled++
      totals.outputBytes += connection.outputBytes
      totals.queuedAnswers += connection.queuedCount
      const { software } = connection.session
      if (software !== null) totals.software.push(software)
    }
    return totals
  }

  /** Rejects with the system's error when the address cannot be bound. */
  start(): Promise<{ host: string; port: number }> {
    const { host, port, advertised } = this.#options
    if (port === null) {
      this.#isGiven = true
      this.#advertised = advertised ?? { host, port: 0 }
      this.#planSweep()
      return Promise.resolve(this.#advertised)
    }
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject)
      this.#server.listen({ host, port, backlog: BACKLOG }, () => {
        this.#server.off('error', reject)
        // Accept errors (EMFILE and kin) are libuv's to retry; without a listener they would end the process.
        this.#server.on('error', () => this.#options.probe.rejected('descriptors'))
        const bound = this.#server.address() as net.AddressInfo
        const told = this.#options.advertised ?? { host, port: 0 }
        this.#advertised = { host: told.host || hostname(), port: told.port || bound.port }
        this.#isReachedAddressTold = told.host === ''
        this.#planSweep()
        resolve({ host: bound.address, port: bound.port })
      })
    })
  }

  /** A connection of another broker. */
  take(socket: net.Socket, brokerId: number): void {
    if (this.#isGiven) this.#onConnection(socket, brokerId)
    else socket.destroy()
  }

  /**
   * No new connections or requests; pending answers leave. Resolves when all connections are gone or after `graceMs`.
   */
  async stop(graceMs: number): Promise<void> {
    this.#sweep?.cancel()
    this.#isGiven = false
    const closed = new Promise<void>(resolve => this.#server.close(() => resolve()))
    for (const connection of this.#connections) connection.finish()
    if (this.#connections.size > 0) {
      await new Promise<void>(resolve => {
        const timer = this.#options.clock.after(graceMs, resolve)
        this.#onEmpty = () => {
          timer.cancel()
          resolve()
        }
      })
    }
    for (const connection of this.#connections) connection.close('shutdown', 'broker is stopping')
    await closed
  }

  /** Ends all connections, also those that wait for an answer. Clients may come again. */
  dismiss(): void {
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

  /** Closes port and connections before it returns; answers under way are lost. */
  disconnect(): void {
    this.#server.close()
    for (const connection of this.#connections) connection.close('shutdown', 'broker is exiting')
  }

  #onConnection(socket: net.Socket, brokerId: number | null = null): void {
    if (this.#isExcluded(brokerId)) return void socket.destroy()
    const host = socket.remoteAddress
    const { limits, probe, log } = this.#options
    const fromHere = this.#countByIp.get(host ?? '') ?? 0
    const isOverAll = this.#connections.size >= limits.connectionsMax
    if (host === undefined || isOverAll || fromHere >= limits.connectionsPerIpMax) {
      if (host !== undefined) this.#reject(host, isOverAll ? 'connections-max' : 'connections-per-ip')
      socket.destroy()
      return
    }
    this.#countByIp.set(host, fromHere + 1)
    probe.opened()
    const session: Session = {
      connectionId: this.#options.nextConnectionId(),
      listener: this.#options.name,
      host,
      port: socket.remotePort ?? 0,
      principal: ANONYMOUS,
      brokerId,
      authentication: null,
      software: null,
      onEnded: null,
      advertised: this.#isReachedAddressTold ? reached(socket, this.#advertised) : this.#advertised
    }
    const { authenticate } = this.#options
    if (authenticate !== null) session.authentication = authenticate(session)
    log.opened(session)
    this.#connections.add(
      new Connection(socket, {
        execute: this.#options.execute,
        session,
        door: this.#options.door,
        probe,
        scratch: this.#scratch,
        pool: this.#options.pool,
        budget: this.#options.budget,
        answerBudget: this.#options.answerBudget,
        turns: this.#options.turns,
        frameBytesMax: limits.frameBytesMax,
        inFlightMax: limits.inFlightMax,
        clock: this.#options.requestClock,
        after: (delayMs, run) => this.#options.clock.after(delayMs, run),
        onClosed: (connection, end) => this.#onClosed(connection, end)
      })
    )
  }

  #reject(host: string, reason: RejectReason): void {
    this.#options.probe.rejected(reason)
    this.#options.log.rejected(host, reason)
  }

  #onClosed(connection: Connection, end: ConnectionEnd): void {
    if (!this.#connections.delete(connection)) return
    const { host } = connection.session
    const left = (this.#countByIp.get(host) ?? 1) - 1
    if (left === 0) this.#countByIp.delete(host)
    else this.#countByIp.set(host, left)
    this.#options.probe.closed(end.reason)
    this.#options.log.closed(connection.session, end)
    if (this.#connections.size === 0) this.#onEmpty?.()
  }

  #planSweep(): void {
    this.#sweep = this.#options.clock.after(SWEEP_MS, () => {
      this.#closeStalled()
      this.#planSweep()
    })
  }

  #closeStalled(): void {
    const { limits, budget, clock } = this.#options
    const nowMs = clock.monotonicMs()
    // When others wait for memory, a frame that does not grow has to make room sooner.
    const stallMs = budget.isContended ? limits.frameStallMs / 3 : limits.frameStallMs
    for (const connection of this.#connections) {
      if (connection.isThrottled) continue
      const quietMs = nowMs - connection.lastActivityMs
      const entryMs = nowMs - (connection.enteringSinceMs ?? nowMs)
      const isReading = connection.pendingCount === 0 && !connection.isBackpressured
      if (entryMs > limits.entryMs) {
        connection.close('timeout', `the client did not authenticate within ${limits.entryMs} ms`)
      } else if (connection.isMidFrame && isReading && quietMs > stallMs) {
        connection.close('timeout', `a request stayed incomplete for ${Math.round(quietMs)} ms`)
      } else if (connection.keepsDeletedMs(nowMs) > DELETED_KEPT_MS) {
        connection.close('timeout', `a response from a deleted segment was not read within ${DELETED_KEPT_MS} ms`)
      } else if (!connection.owesAnswer && quietMs > limits.idleMs) {
        connection.close('idle', `idle for ${Math.round(quietMs)} ms`)
      }
    }
  }
}

/** The address that the client has used, unless it means nothing without the name of an interface. */
function reached({ localAddress = '' }: net.Socket, advertised: { host: string; port: number }): typeof advertised {
  const host = localAddress.replace(/^::ffff:(?=[\d.]+$)/i, '')
  return host === '' || /^fe80:/i.test(host) ? advertised : { host, port: advertised.port }
}
