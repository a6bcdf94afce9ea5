// One connection to a broker: pipelines requests and matches responses to them.
import net from 'node:net'
import type { ConnectionOptions as ConnectionOptionsOfTls } from 'node:tls'
import { assert, type Clock } from '@streambus/base'
import { nodeClock } from '@streambus/base/node'
import {
  type AnyApi,
  type ApiSchema,
  type ApiVersionsResponse,
  apiVersionsApi,
  decodeResponse,
  Errors,
  encodeRequestFrame,
  Framer,
  type Input
} from '@streambus/protocol'
import { type Address, formatAddress } from './address.ts'
import { authenticate } from './authenticate.ts'
import {
  BrokerError,
  closedEarlyError,
  connectError,
  connectTimeoutError,
  httpPeerError,
  notKafkaError,
  requestTimeoutError,
  tlsError,
  tlsPeerError,
  WireError
} from './errors.ts'
import { InFlight, type PendingRequest } from './in-flight.ts'
import { IoTimeout } from './io-timeout.ts'
import {
  decodeApiVersions,
  highestCommonVersion,
  negotiate,
  type PeerVersions,
  unsupportedError
} from './negotiation.ts'
import { type ClientLogin, type ClientSecurity, type ClientTls, normalizedLogin } from './security.ts'
import { SendGate } from './send-gate.ts'

export interface ConnectionOptions {
  readonly address: Address
  /** Sent with every request; at most 255 bytes. */
  readonly clientId: string
  /** The timeout for the TCP connect and version negotiation together. Default 10 s. */
  readonly connectTimeoutMs?: number
  /** The default timeout of `send`. Default 30 s. */
  readonly requestTimeoutMs?: number
  /** Maximum response size. Default 128 MiB. */
  readonly frameBytesMax?: number
  readonly clock?: Clock
  /** Default: neither TLS nor SASL. */
  readonly security?: ClientSecurity | null
  /** Supplies the login for the renewal of a SASL session, such as a new token. Default: that of `security`. */
  readonly currentLogin?: () => Promise<ClientLogin | null>
  /** Whether requests wait for the throttle time of earlier responses (KIP-219). Their timeouts begin afterwards. */
  readonly waitsWhileThrottled?: boolean
  /** Opens the socket, which must have no other listeners. Default: TCP to `address`. */
  readonly dial?: () => Promise<net.Socket>
  /** Supplies the response frames, if the socket from `dial` does not emit them as `data` events. */
  readonly answers?: ResponseSource
}

export interface SendOptions {
  /** The API version to send. Default: the highest common one. It is not checked against the broker's versions. */
  readonly version?: number
  readonly timeoutMs?: number
}

/** Splits a socket's bytes into response frames, without the length prefix. */
export interface ResponseSource {
  /**
   * Registers the callbacks. A frame is a buffer view, valid only until the next `await` in the code that receives it.
   */
  listen(onResponse: (frame: Buffer) => void, onError: (error: Error) => void): void
}

/** Reported to the broker in ApiVersions v3+. A share group's coordinator recognizes queue workers by this name. */
const SOFTWARE = { clientSoftwareName: 'streambus', clientSoftwareVersion: '0.4.0' } as const

const CONNECT_TIMEOUT_MS = 10_000
const REQUEST_TIMEOUT_MS = 30_000
const FRAME_BYTES_MAX = 128 * 1024 * 1024
/** The length prefix of a frame, which does not count toward its size limit. */
const LENGTH_BYTES = 4
/** Further requests are rejected while this many are in flight. */
const IN_FLIGHT_MAX = 4096
/** How long `close` waits for the peer to close its side. */
const CLOSE_GRACE_MS = 1000

const HTTP_START = Buffer.from('HTTP/')
const TLS_ALERT = 0x15
const TLS_MAJOR_VERSION = 0x03

/**
 * Responses are matched by correlation id. All failures of the connection are WireErrors. A failed or closed
 * connection is never reopened. A SASL session is renewed on the open connection (KIP-368).
 */
export class Connection {
  readonly address: Address
  readonly #options: ConnectionOptions
  readonly #clock: Clock
  readonly #socket: net.Socket
  readonly #framer: Framer
  readonly #inFlight = new InFlight()
  readonly #gate: SendGate
  #versions: PeerVersions | null = null
  /** Infinite if the broker does not report its limit. */
  #requestBytesMax = Number.POSITIVE_INFINITY
  #hasReceived = false
  #responseCount = 0
  #isClosing = false
  #failure: WireError | null = null
  #whenIdle: PromiseWithResolvers<void> | null = null
  /** The longest timeout of any request so far. A renewal may have to wait for such a request. */
  #timeoutMsMax = 0
  readonly #closed = Promise.withResolvers<void>()

  private constructor(socket: net.Socket, options: ConnectionOptions) {
    this.address = options.address
    this.#options = options
    this.#clock = options.clock ?? nodeClock
    this.#socket = socket
    this.#framer = new Framer(options.frameBytesMax ?? FRAME_BYTES_MAX)
    this.#gate = new SendGate({
      clock: this.#clock,
      waitsWhileThrottled: options.waitsWhileThrottled === true,
      renewSession: () => this.#renewSession()
    })
    socket.on('data', (chunk: Buffer) => this.#receive(chunk))
    options.answers?.listen(
      frame => this.#handleResponse(frame),
      error => this.#failNotKafka(error)
    )
    socket.on('error', error => this.#fail(this.#closedError(error)))
    socket.on('end', () => this.#fail(this.#closedError()))
    socket.on('close', () => {
      this.#fail(this.#closedError())
      this.#closed.resolve()
    })
  }

  /** Connects and negotiates versions. Rejects with a WireError. */
  static async open(options: ConnectionOptions): Promise<Connection> {
    try {
      return await Connection.#open(options)
    } catch (error) {
      const security = (error as WireError).failure === 'authentication' ? normalizedLogin(options.security) : null
      if (security === null) throw error
      const currentLogin = async (): Promise<ClientLogin | null> => {
        const login = (await options.currentLogin?.()) ?? null
        return normalizedLogin({ ...security, login })?.login ?? login
      }
      return Connection.#open({ ...options, security, currentLogin })
    }
  }

  static async #open(options: ConnectionOptions): Promise<Connection> {
    const clock = options.clock ?? nodeClock
    const timeoutMs = options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS
    const attempt = { address: options.address, timeoutMs, clock }
    const { tls = null, login = null } = options.security ?? {}
    const timeout = new IoTimeout(clock, timeoutMs)
    let socket: net.Socket
    try {
      socket = await (options.dial?.() ?? dial(attempt))
      if (tls !== null) socket = await startTls(socket, tls, attempt)
    } finally {
      timeout.cancel()
    }
    const connection = new Connection(socket, options)
    try {
      await connection.#negotiate(Math.max(1, timeout.remainingMs))
      if (login !== null) connection.#gate.startSession(await connection.#authenticate(login, connection.#timeoutMs))
      return connection
    } catch (error) {
      socket.destroy()
      throw error
    }
  }

  /** False once the connection has failed or `close` was called. */
  get isOpen(): boolean {
    return this.#failure === null && !this.#isClosing
  }

  /** Requests whose caller still awaits the response. */
  get inFlightCount(): number {
    return this.#inFlight.waitingCount
  }

  /** Whether the oldest request has timed out and its response has still not arrived. */
  get isStalled(): boolean {
    return this.#inFlight.hasOldestTimedOut
  }

  /** For how much longer the broker throttles this connection, according to its responses. */
  get throttleMs(): number {
    return this.#gate.throttleMs
  }

  /** The version `send` would use, or null when the peer does not speak this API. */
  versionOf(api: Pick<AnyApi, 'key' | 'accepted' | 'namesUntil'>): number | null {
    return this.#versions === null ? null : highestCommonVersion(api, this.#versions)
  }

  /** Like `versionOf`, but throws a WireError if there is no common version. */
  requireVersion(api: Pick<AnyApi, 'key' | 'name' | 'accepted' | 'namesUntil'>): number {
    const version = this.versionOf(api)
    if (version === null) throw unsupportedError(this.address, api, this.#versions ?? new Map())
    return version
  }

  /**
   * Sends one request. Responses arrive in request order, so a long poll delays later ones. On a timeout the promise
   * rejects and the late response is dropped. Throws EncodeError for an invalid body, and the BrokerError
   * MESSAGE_TOO_LARGE, without sending, for a request above the limit that the broker has reported.
   */
  async send<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>, options: SendOptions = {}): Promise<Res> {
    this.#throwUnlessOpen()
    const version = options.version ?? this.requireVersion(api)
    const timeoutMs = (options.timeoutMs ?? this.#timeoutMs) + this.#gate.delayMs
    const { chunks, response } = this.#register(api, body, version, timeoutMs)
    this.#timeoutMsMax = Math.max(this.#timeoutMsMax, timeoutMs)
    this.#writeWhenAllowed(chunks)
    return response
  }

  /** Sends a request that has no response (Produce with acks=0). Resolves when its bytes reach the kernel. */
  async sendOneWay<Req>(api: ApiSchema<Req, unknown>, body: Input<Req>, options: SendOptions = {}): Promise<void> {
    this.#throwUnlessOpen()
    const version = options.version ?? this.requireVersion(api)
    const correlationId = this.#inFlight.nextCorrelationId()
    const chunks = encodeRequestFrame({ api, version, correlationId, clientId: this.#options.clientId, body })
    this.#checkSize(api.name, chunks)
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#writeWhenAllowed(chunks, error => (error ? reject(this.#failure ?? this.#closedError(error)) : resolve()))
    return promise
  }

  /** Rejects new requests, waits for in-flight ones, then closes. Never rejects. */
  async close(): Promise<void> {
    this.#isClosing = true
    if (this.#gate.isHolding) await new Promise<void>(resolve => this.#gate.hold(resolve))
    if (this.#failure === null && this.#inFlight.waitingCount > 0) {
      this.#whenIdle ??= Promise.withResolvers()
      await this.#whenIdle.promise
    }
    this.#socket.end()
    const timer = this.#clock.after(CLOSE_GRACE_MS, () => this.#socket.destroy())
    await this.#closed.promise
    timer.cancel()
  }

  /** Closes immediately and rejects in-flight requests. */
  destroy(): void {
    this.#fail(
      new WireError('closed', this.address, `the connection to ${formatAddress(this.address)} was closed by the client`)
    )
  }

  async #negotiate(timeoutMs: number): Promise<void> {
    this.#versions = await negotiate(this.address, async version => {
      const response = await this.send(apiVersionsApi, version >= 3 ? SOFTWARE : {}, { version, timeoutMs })
      if (response.requestBytesMax > 0) this.#requestBytesMax = response.requestBytesMax
      return response
    })
  }

  /** The broker would close the connection for a request above its limit, which would fail the other requests too. */
  #checkSize(apiName: string, chunks: readonly Buffer[]): void {
    const bytes = chunks.reduce((sum, { length }) => sum + length, -LENGTH_BYTES)
    if (bytes <= this.#requestBytesMax) return
    const limit = `socket.request.max.bytes of the broker at ${formatAddress(this.address)} is ${this.#requestBytesMax}`
    throw new BrokerError(Errors.MESSAGE_TOO_LARGE, `the ${apiName} request`, `it has ${bytes} bytes, and ${limit}`)
  }

  get #timeoutMs(): number {
    return this.#options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS
  }

  /** Encodes a request and starts its timeout. The caller must write the chunks. */
  #register<Req, Res>(
    api: ApiSchema<Req, Res>,
    body: Input<Req>,
    version: number,
    timeoutMs: number
  ): { readonly chunks: readonly Buffer[]; readonly response: Promise<Res> } {
    const correlationId = this.#inFlight.nextCorrelationId()
    const chunks = encodeRequestFrame({ api, version, correlationId, clientId: this.#options.clientId, body })
    this.#checkSize(api.name, chunks)
    const { promise, resolve, reject } = Promise.withResolvers<unknown>()
    const timer = new IoTimeout(this.#clock, timeoutMs, () => this.#timeOutRequest(correlationId, timeoutMs))
    this.#inFlight.add(correlationId, { api, version, resolve, reject, timer })
    return { chunks, response: promise as Promise<Res> }
  }

  /** Its requests bypass the gate. Resolves with the session's lifetime. */
  #authenticate(login: ClientLogin, timeoutMs: number): Promise<number> {
    return authenticate(this.address, login, async (api, body) => {
      if (this.#failure !== null) throw this.#failure
      const { chunks, response } = this.#register(api, body, this.requireVersion(api), timeoutMs)
      this.#write(chunks)
      return response
    })
  }

  /** A failure is retriable: a new connection may log in as another user, or reports why the login is rejected. */
  async #renewSession(): Promise<number> {
    const { security, currentLogin } = this.#options
    try {
      const login = (await currentLogin?.().catch(() => null)) ?? security?.login
      assert(login !== null && login !== undefined, 'a session has a login')
      return await this.#authenticate(login, this.#timeoutMs + this.#timeoutMsMax)
    } catch (error) {
      const message = `the connection to ${formatAddress(this.address)} was closed: its SASL session was not renewed`
      this.#fail(new WireError('closed', this.address, message, error))
      return 0
    }
  }

  #writeWhenAllowed(chunks: readonly Buffer[], done?: (error?: Error | null) => void): void {
    if (this.#gate.isOpen) this.#write(chunks, done)
    else this.#gate.hold(() => (this.#failure === null ? this.#write(chunks, done) : done?.(this.#failure)))
  }

  #write(chunks: readonly Buffer[], done?: (error?: Error | null) => void): void {
    const lastIndex = chunks.length - 1
    if (lastIndex > 0) this.#socket.cork()
    for (let index = 0; index < lastIndex; index++) this.#socket.write(chunks[index] as Buffer)
    this.#socket.write(chunks[lastIndex] as Buffer, done)
    if (lastIndex > 0) this.#socket.uncork()
  }

  #receive(chunk: Buffer): void {
    if (this.#failure !== null) return
    const wrongProtocol = this.#hasReceived ? null : wrongProtocolError(chunk, this.address)
    this.#hasReceived = true
    if (wrongProtocol !== null) return this.#fail(wrongProtocol)
    try {
      for (const frame of this.#framer.push(chunk)) this.#handleResponse(frame)
    } catch (error) {
      this.#failNotKafka(error as Error)
    }
  }

  /** Fails the connection after a FrameError or DecodeError, because the rest of the stream cannot be parsed. */
  #failNotKafka(error: Error): void {
    this.#fail(notKafkaError(this.address, error.message, error))
  }

  #handleResponse(frame: Buffer): void {
    if (frame.length < 4) throw new RangeError(`a response of ${frame.length} bytes has no correlation id`)
    const correlationId = frame.readInt32BE(0)
    const request = this.#inFlight.take(correlationId)
    if (request === undefined) throw new RangeError(`a response has the unexpected correlation id ${correlationId}`)
    this.#responseCount++
    if (request === null) return
    let body: unknown
    try {
      body = decodeResponseBody(request, frame)
    } catch (error) {
      request.reject(notKafkaError(this.address, (error as Error).message, error))
      throw error
    }
    const { throttleTimeMs = 0 } = body as { readonly throttleTimeMs?: number }
    if (throttleTimeMs > 0) this.#gate.throttle(throttleTimeMs)
    request.resolve(body)
    if (this.#inFlight.waitingCount === 0) this.#notifyIdle()
  }

  #timeOutRequest(correlationId: number, timeoutMs: number): void {
    const request = this.#inFlight.markTimedOut(correlationId)
    if (request !== null) request.reject(requestTimeoutError(this.address, request.api.name, timeoutMs))
    if (this.#inFlight.waitingCount === 0) this.#notifyIdle()
  }

  #throwUnlessOpen(): void {
    if (this.#failure !== null) throw this.#failure
    if (this.#isClosing) throw this.#closedError()
    if (this.#inFlight.count >= IN_FLIGHT_MAX) {
      const addressText = formatAddress(this.address)
      const message = `${addressText} has ${IN_FLIGHT_MAX} requests in flight; reduce concurrency`
      throw new WireError('overloaded', this.address, message)
    }
  }

  #closedError(cause?: NodeJS.ErrnoException | null): WireError {
    if (this.#versions === null && !this.#isClosing) return closedEarlyError(this.address, cause)
    const reason = cause ? ` (${cause.code ?? cause.message})` : ''
    const addressText = formatAddress(this.address)
    // A SASL listener closes an unauthenticated connection at the first request after ApiVersions. A broker that is
    // shutting down can look the same, so the error only suggests SASL.
    const mayNeedSasl = !this.#isClosing && this.#responseCount === 1 && !this.#options.security?.login
    const hint = mayNeedSasl
      ? '; if the listener requires SASL, set sasl.mechanism, sasl.username and sasl.password'
      : ''
    return new WireError('closed', this.address, `the connection to ${addressText} was closed${reason}${hint}`, cause)
  }

  #fail(error: WireError): void {
    if (this.#failure !== null) return
    this.#failure = error
    this.#socket.destroy()
    this.#inFlight.failAll(error)
    this.#gate.release()
    this.#notifyIdle()
  }

  #notifyIdle(): void {
    this.#whenIdle?.resolve()
    this.#whenIdle = null
  }
}

function decodeResponseBody({ api, version }: PendingRequest, frame: Buffer): unknown {
  if (api.key === apiVersionsApi.key) return decodeApiVersions(version, frame) satisfies ApiVersionsResponse
  return decodeResponse(api as ApiSchema<never, unknown>, version, frame).body
}

/** Recognises HTTP and TLS, the most common responses from a wrong port. */
function wrongProtocolError(chunk: Buffer, address: Address): WireError | null {
  if (chunk.subarray(0, HTTP_START.length).equals(HTTP_START)) return httpPeerError(address)
  if (chunk[0] === TLS_ALERT && chunk[1] === TLS_MAJOR_VERSION) return tlsPeerError(address)
  return null
}

interface ConnectAttempt {
  readonly address: Address
  readonly timeoutMs: number
  readonly clock: Clock
}

function dial(attempt: ConnectAttempt): Promise<net.Socket> {
  const { host, port } = attempt.address
  return waitForHandshake(net.connect({ host, port, noDelay: true }), 'connect', attempt)
}

/** Waits for the TCP or the TLS handshake. Rejects with a WireError. */
function waitForHandshake(
  socket: net.Socket,
  event: 'connect' | 'secureConnect',
  { address, timeoutMs, clock }: ConnectAttempt
): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    const timer = new IoTimeout(clock, timeoutMs, () => {
      socket.destroy()
      reject(connectTimeoutError(address, timeoutMs))
    })
    const onError = (error: NodeJS.ErrnoException): void => {
      timer.cancel()
      reject(event === 'connect' ? connectError(address, error) : tlsError(address, error))
    }
    socket.once('error', onError)
    socket.once(event, () => {
      timer.cancel()
      socket.off('error', onError)
      resolve(socket)
    })
  })
}

/** Converts TLS settings to the options of `tls.connect` and `https.request`. */
export function tlsOptionsOf(
  { checksHostName, checksCertificate, ...material }: ClientTls,
  host: string
): ConnectionOptionsOfTls {
  return {
    ...material,
    // As in Java, an intermediate CA or the broker's own certificate may be the trust anchor.
    allowPartialTrustChain: material.ca !== undefined,
    ...(net.isIP(host) === 0 ? { servername: host } : {}),
    ...(checksHostName ? {} : { checkServerIdentity: () => undefined }),
    rejectUnauthorized: checksCertificate
  }
}

/** Performs the TLS handshake. `node:tls` is loaded on first use. */
async function startTls(socket: net.Socket, settings: ClientTls, attempt: ConnectAttempt): Promise<net.Socket> {
  const { default: tls } = await import('node:tls')
  const { host } = attempt.address
  return waitForHandshake(tls.connect({ socket, host, ...tlsOptionsOf(settings, host) }), 'secureConnect', attempt)
}
