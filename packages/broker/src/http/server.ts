// The HTTP server of the admin port, with its limits, metrics and error handling.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { CLUSTER_NAME, type RequestOrigin } from '@streambus/admin/acl'
import { AssertionError, type Prng } from '@streambus/base'
import { type ClientBudget, RESPONSE_BYTES_MIN } from '@streambus/base/budget'
import type { Counter } from '@streambus/metrics'
import type { AuditEvents, AuditedRequest, Caller } from '../observability/audit/audit-events.ts'
import { clientText } from '../observability/logs/log.ts'
import type { Telemetry } from '../observability/telemetry.ts'
import { type HttpAccess, TOKEN_PRINCIPAL } from '../security/acl/http-access.ts'
import { ANONYMOUS } from '../security/session.ts'
import { type TokenCheck, tokenError, trustOf } from './access.ts'
import { readInput, send } from './body.ts'
import { handleMounted, type MountedApi, READ_METHODS } from './mounted.ts'
import { type AdminTls, type BoundHttpAddress, HttpPort, PORT_LIMITS } from './port.ts'
import { type AdminResponse, correlationId, failure, type Route, type RouteMatch, Router } from './route.ts'
import { isEncrypted } from './tls-detecting-acceptor.ts'
import type { Tokens } from './tokens.ts'
import { type AdminUsers, type Login, permissionsOf } from './users.ts'

const LIMITS = {
  ...PORT_LIMITS,
  /** Higher than the connection limit, because clients may pipeline requests. */
  inFlight: 512
}

/** The HTTP statuses of denied and rate-limited requests. */
const DENIED_STATUSES: ReadonlySet<number> = new Set([401, 403, 429])
/** After a 5xx status it is unknown whether a change took effect. */
const SERVER_ERROR = 500

export type AdminLimits = Readonly<typeof LIMITS>

export interface AdminServerOptions extends Telemetry {
  readonly host: string
  /** 0 selects an ephemeral port. */
  readonly port: number
  readonly routes: readonly Route[]
  /** APIs that do their own routing. Default: none. */
  readonly mounted?: readonly MountedApi[]
  /** The server's name in log messages. Default: "admin port". */
  readonly title?: string
  readonly prng: Prng
  readonly clientBudget: ClientBudget
  /** The audit log, if one is configured. */
  readonly audit?: AuditEvents | null
  readonly tokens: Tokens
  /** Authenticates users. If it is unset, no login is required. */
  readonly users?: AdminUsers | null
  /** Returns a caller's permissions. Unset if no authorizer is configured. */
  readonly accessOf?: ((caller: RequestOrigin) => HttpAccess) | null
  /** Whether a path is exempt from ACLs, for health probes and Prometheus. Default: no path is. */
  readonly isOpen?: (path: string) => boolean
  /** The TLS configuration. Without it, the server uses plaintext HTTP. */
  readonly tls?: AdminTls | null
  /** Where Kafka clients should connect instead, for the log: `host:port`. */
  readonly kafkaAddress: () => string
  /** Overrides the documented limits, for tests. */
  readonly limits?: Partial<AdminLimits>
}

export type { AdminTls, BoundHttpAddress }

type RouteTarget = RouteMatch | { readonly kind: 'mounted'; readonly api: MountedApi }

interface HttpExchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly id: string
  readonly path: string
  readonly query: URLSearchParams
  readonly startedMs: number
  isBeingHandled: boolean
  /** The result of password authentication, or null if none was attempted. */
  login: Login | null
}

/** Handles limits, authentication, correlation ids, metrics and errors. The endpoints are in routes/. */
export class AdminServer {
  readonly #options: AdminServerOptions
  readonly #router: Router
  readonly #port: HttpPort
  readonly #title: string
  readonly #limits: AdminLimits
  readonly #rejectedRequests: Counter
  #inFlightCount = 0

  constructor(options: AdminServerOptions) {
    this.#options = options
    this.#limits = { ...LIMITS, ...options.limits }
    this.#router = new Router(options.routes)
    this.#title = options.title ?? 'admin port'
    this.#rejectedRequests = options.metrics.cells.httpRateLimited.child('requests')
    this.#port = new HttpPort({ ...options, title: this.#title, limits: this.#limits }, (request, response) => {
      void this.#handleRequest(request, response)
    })
  }

  /** The number of open connections, including half-closed ones. */
  get connectionCount(): number {
    return this.#port.connections.count
  }

  /** Rejects with the system's error when the address cannot be bound. */
  start(): Promise<BoundHttpAddress> {
    return this.#port.start()
  }

  /** Requests in flight get `graceMs` to finish. Releases all handles, and is safe if the server never started. */
  stop(graceMs: number): Promise<void> {
    return this.#port.stop(graceMs)
  }

  /** Synchronously closes the port and all connections. */
  disconnect(): void {
    this.#port.disconnect()
  }

  async #handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { clock, prng } = this.#options
    const id = correlationId(request.headers['x-correlation-id'], prng)
    const startedMs = clock.monotonicMs()
    const { path, query } = parseTarget(request.url ?? '/')
    const exchange: HttpExchange = { request, response, id, path, query, startedMs, isBeingHandled: false, login: null }
    const target = this.#find(request.method ?? '', path)
    this.#addInFlight(1)
    const result = await this.#respondOrFail(target, exchange)
    // Audit before sending, while the client's address is still available.
    this.#audit(exchange, target, result)
    const closesConnection = !this.#port.isListening
    const bodyBytes = await send({ request, response, correlationId: id, closesConnection }, result)
    this.#chargeUnsent(response)
    if (exchange.isBeingHandled) this.#port.connections.requestEnded(request.socket)
    this.#addInFlight(-1)
    this.#report(exchange, target, { ...result, bodyBytes })
  }

  /** Counts what the socket has not taken towards the response memory, which disconnects the slowest reader. */
  #chargeUnsent(response: ServerResponse): void {
    const { clientBudget, clock } = this.#options
    const { socket } = response.req
    const bytes = response.writableLength
    if (bytes < RESPONSE_BYTES_MIN || socket.destroyed) return
    const release = (): void => {
      response.off('finish', release)
      socket.off('close', release)
      clientBudget.responses.release(bytes)
      clientBudget.responses.markUnblocked(holder)
    }
    const holder = {
      evict(): void {
        release()
        socket.destroy()
      }
    }
    response.on('finish', release)
    socket.setMaxListeners(0).on('close', release)
    clientBudget.responses.take(bytes)
    clientBudget.responses.markBlocked(holder, clock.monotonicMs())
  }

  /** The gauge is shared by all HTTP servers of the broker. */
  #addInFlight(change: 1 | -1): void {
    const { httpRequestsInFlight } = this.#options.metrics.cells
    this.#inFlightCount += change
    httpRequestsInFlight.set(httpRequestsInFlight.value + change)
  }

  #find(method: string, path: string): RouteTarget {
    const api = this.#options.mounted?.find(each => each.owns(path))
    return api === undefined ? this.#router.find(method, path) : { kind: 'mounted', api }
  }

  async #respondOrFail(target: RouteTarget, exchange: HttpExchange): Promise<AdminResponse> {
    const { request, id } = exchange
    try {
      return await this.#respond(target, exchange)
    } catch (error) {
      if (error instanceof AssertionError) throw error
      const path = clientText(exchange.path)
      // A client that disconnects while it sends its body is not a server error.
      const isAborted = request.errored !== null
      if (!isAborted) {
        const fields = { event: 'admin_failed', correlation_id: id, path, err: error as Error }
        const { log, repeated } = this.#options
        repeated.write('admin-failed', { log, level: 'error', message: 'admin request failed', fields })
      }
      return failure(500, 'internal_error', 'internal error; see the broker log for the cause', {
        correlation_id: id
      })
    }
  }

  async #respond(target: RouteTarget, exchange: HttpExchange): Promise<AdminResponse> {
    const { request, response, id, path, query } = exchange
    const { tls = null } = this.#options
    if (tls !== null && !isEncrypted(request.socket) && !tls.isOpen(path)) return httpsRedirect(request)
    if (tls?.isOutdated?.(request.socket)) return reconnectResponse()
    const isLivenessProbe = target.kind === 'route' && target.route.isLivenessProbe === true
    if (!isLivenessProbe && this.#inFlightCount > this.#limits.inFlight) {
      this.#rejectedRequests.add(1)
      const busyResponse = failure(
        503,
        'too_many_requests',
        `${this.#limits.inFlight} requests are in flight; try again`
      )
      return { ...busyResponse, headers: { 'Retry-After': '1' } }
    }
    const route = target.kind === 'route' ? target.route : null
    const permissions = await this.#authenticate(exchange, route)
    if ('status' in permissions) return permissions
    const caller = this.#callerOf(exchange)
    const access = this.#options.isOpen?.(path) ? undefined : this.#accessOf(exchange)
    if (target.kind === 'mounted') {
      const isAdmin = exchange.login === null || exchange.login.result === 'admin'
      const identity = { caller, access, isAdmin, principal: this.#principalOf(exchange) }
      return handleMounted(
        target.api,
        { request, path, query, ...identity, signal: closeSignal(response) },
        { tokens: permissions, budget: this.#options.clientBudget.requests },
        () => this.#startHandling(exchange)
      )
    }
    if (target.kind === 'unknown') {
      const paths = [...new Set(this.#router.routes.map(({ path: pattern }) => pattern))]
      return failure(404, 'not_found', 'nothing is served at this path', { paths })
    }
    if (target.kind === 'wrong-method') {
      const allow = target.allow.join(', ')
      const rejection = failure(405, 'method_not_allowed', `this path allows only ${allow}`, { allow: target.allow })
      return { ...rejection, headers: { Allow: allow } }
    }
    const { params } = target
    const rejection =
      tokenError(target.route, permissions, request.headers.authorization) ?? aclError(target.route, access)
    if (rejection !== null) return rejection
    const routeRequest = {
      params,
      query,
      accept: request.headers.accept,
      acceptEncoding: request.headers['accept-encoding'],
      correlationId: id,
      caller,
      access,
      trust: trustOf(request, permissions),
      signal: closeSignal(response)
    }
    const body = await readInput(request, target.route, query)
    if ('error' in body) return body.error
    this.#startHandling(exchange)
    return target.route.handle({ ...routeRequest, body: body.value })
  }

  /** Until then the connection can be evicted, so that a client cannot hold it by withholding a body. */
  #startHandling(exchange: HttpExchange): void {
    exchange.isBeingHandled = true
    this.#port.connections.requestStarted(exchange.request.socket)
  }

  /** Returns the caller's permissions, or an error response. A valid token has every permission. */
  async #authenticate(exchange: HttpExchange, route: Route | null): Promise<TokenCheck | AdminResponse> {
    const { request, path } = exchange
    const { users = null, tokens } = this.#options
    if (users === null || (route !== null && users.isOpen(path)) || tokens.accepts(request.headers.authorization))
      return tokens
    exchange.login = await users.authenticate(request)
    const { result: role } = exchange.login
    if (typeof role !== 'string') return role
    const permissions = permissionsOf(role, route)
    if (route === null || route.access === undefined || route.access === 'open' || permissions.accepts(''))
      return permissions
    return failure(403, 'forbidden', `the role ${role} does not permit this request; roles are assigned in admin.users`)
  }

  #accessOf(exchange: HttpExchange): HttpAccess | undefined {
    const host = exchange.request.socket.remoteAddress ?? ''
    return this.#options.accessOf?.({ principal: this.#principalOf(exchange), host })
  }

  /** Call after authentication. The principal is the user, else the token, else the client certificate. */
  #principalOf({ request: { headers, socket }, login }: HttpExchange): string {
    if (login !== null) return `User:${login.user}`
    if (this.#options.tokens.accepts(headers.authorization)) return TOKEN_PRINCIPAL
    return this.#port.principalOf(socket) ?? ANONYMOUS
  }

  #callerOf({ request, login }: HttpExchange): Caller {
    const client_host = clientText(String(request.socket.remoteAddress))
    const user = login?.user ?? null
    if (user !== null) return { client_host, user: clientText(user) }
    const token = this.#options.tokens.locationOf(request.headers.authorization)
    return token === null ? { client_host } : { client_host, token }
  }

  /** Audits denials, changes and reads of sensitive data. */
  #audit(exchange: HttpExchange, target: RouteTarget, { status, route = '', changed = {} }: AdminResponse): void {
    const { request, id, isBeingHandled, login } = exchange
    const isDenied = DENIED_STATUSES.has(status)
    const isAction =
      isBeingHandled && (status < 400 || status >= SERVER_ERROR) && isAudited(target, request.method, route)
    if (!isDenied && !isAction) return
    const auditedRequest = {
      caller: this.#callerOf(exchange),
      method: clientText(request.method ?? ''),
      // An unknown path is not recorded, because it may contain a misplaced secret.
      path: target.kind === 'unknown' ? 'unmatched' : clientText(exchange.path),
      status,
      correlationId: id
    }
    const { audit } = this.#options
    if (isAction) return audit?.adminAction(auditedRequest, changed)
    audit?.adminDenied(auditedRequest, login?.isUser === true)
    // A browser asks for the login only after a first request without one.
    const { authorization, accept = '' } = request.headers
    if (status !== 401 || authorization !== undefined || !accept.includes('text/html'))
      this.#reportDenied(auditedRequest)
  }

  #reportDenied({ caller, method, path, status, correlationId: id }: AuditedRequest): void {
    const { log, repeated } = this.#options
    const fields = { event: 'admin_refused', ...caller, method, path, status, correlation_id: id }
    const line = { log, level: 'warn', message: `${this.#title}: a request was denied`, fields } as const
    repeated.remind(`admin-refused ${caller.client_host} ${status} ${caller.user ?? ''}`, line)
  }

  #report(
    { request, id, path, query, startedMs }: HttpExchange,
    target: RouteTarget,
    { status, bodyBytes, route: pattern }: Pick<AdminResponse, 'status' | 'route'> & { readonly bodyBytes: number }
  ): void {
    const { metrics, clock, log } = this.#options
    const durationMs = clock.monotonicMs() - startedMs
    // Only route patterns and known methods become label values, never client input.
    const route = target.kind === 'route' ? target.route.path : (pattern ?? 'unmatched')
    const method = route === 'unmatched' ? 'other' : (request.method ?? '')
    metrics.cells.httpRequests.child(method, route, String(status)).add(1)
    metrics.cells.httpRequestDuration.child(method, route).observe(durationMs / 1000)
    metrics.cells.httpRequestSize.observe(Number(request.headers['content-length'] ?? 0))
    metrics.cells.httpResponseSize.observe(bodyBytes)
    if (!log.isEnabled('debug')) return
    // Unknown paths and query values are not logged, because they may contain secrets.
    const names = [...new Set(query.keys())].join(',')
    log.debug('admin request', {
      event: 'admin_request',
      correlation_id: id,
      method: clientText(request.method ?? ''),
      path: target.kind === 'unknown' ? 'unmatched' : clientText(path),
      ...(names === '' || target.kind === 'unknown' ? {} : { query: clientText(names) }),
      status,
      duration_ms: durationMs
    })
  }
}

function aclError({ clusterOperation }: Route, access: HttpAccess | undefined): AdminResponse | null {
  if (clusterOperation === undefined || (access?.isAllowed(clusterOperation, 'CLUSTER', CLUSTER_NAME) ?? true))
    return null
  return failure(403, 'forbidden', `the ACLs do not allow ${clusterOperation} on the cluster`)
}

function isAudited(target: RouteTarget, method = '', route: string): boolean {
  if (target.kind === 'mounted') return !READ_METHODS.has(method) && target.api.isChange?.(method, route) === true
  return target.kind === 'route' && (target.route.method !== 'GET' || target.route.isAudited === true)
}

/** Redirects a plaintext request to https. */
function httpsRedirect({ headers: { host = '' }, url = '' }: IncomingMessage): AdminResponse {
  const result = failure(307, 'tls_needed', 'this port requires TLS: use https')
  if (!/^[\w.:[\]-]+$/.test(host) || !url.startsWith('/')) return result
  return { ...result, headers: { Location: `https://${host}${url}` } }
}

function reconnectResponse(): AdminResponse {
  const result = failure(503, 'tls_outdated', 'the broker has loaded its dynamic TLS settings: reconnect')
  return { ...result, headers: { Connection: 'close', 'Retry-After': '0' } }
}

/** Splits the path from the query. The URL parser would throw for targets that clients send, such as `//`. */
function parseTarget(target: string): { readonly path: string; readonly query: URLSearchParams } {
  const queryStart = target.indexOf('?')
  if (queryStart === -1) return { path: target, query: new URLSearchParams() }
  return { path: target.slice(0, queryStart), query: new URLSearchParams(target.slice(queryStart + 1)) }
}

/** Aborted when the response is complete or the connection closes. */
function closeSignal(response: ServerResponse): AbortSignal {
  const controller = new AbortController()
  response.once('close', () => controller.abort())
  return controller.signal
}
