// The routes of the admin port: their request and response types, shared helpers, and lookup by method and path.
import type { Operation } from '@streambus/admin/acl'
import { assert, type Prng } from '@streambus/base'
import { type InputProblem, type RouteInput, TEXT } from '@streambus/base/route-input'
import type { ConsoleResponse, Trust } from '@streambus/console'
import type { Caller } from '../observability/audit/audit-events.ts'
import type { HttpAccess } from '../security/acl/http-access.ts'

/** An HTTP request as route handlers receive it, without access to the socket. */
export interface AdminRequest {
  /** The decoded values of the path's `:name` segments. */
  readonly params: ReadonlyMap<string, string>
  readonly query: URLSearchParams
  readonly accept: string | undefined
  readonly acceptEncoding: string | undefined
  /** The parsed JSON of a PUT; undefined otherwise. */
  readonly body: unknown
  readonly correlationId: string
  readonly caller: Caller
  /** The caller's permissions. Undefined if no authorizer is configured. */
  readonly access?: HttpAccess | undefined
  /** Whether the caller may see the contents of records. Default: it may not. */
  readonly trust?: Trust
  /** Aborted when the response is complete or the client disconnects. */
  readonly signal: AbortSignal
}

export interface AdminResponse extends Omit<ConsoleResponse, 'route'> {
  /** The matched path pattern, for metric labels. Set by mounted APIs, which do their own routing. */
  readonly route?: string
  /** What the request has changed, for the audit log: no secrets. */
  readonly changed?: Readonly<Record<string, string | null>>
}

export type AdminMethod = 'GET' | 'PUT'

/** 'token' always requires a bearer token. 'token-if-set' requires one only if tokens are configured. */
export type Access = 'open' | 'token' | 'token-if-set'

export interface Route {
  readonly method: AdminMethod
  /** The path pattern. A `:name` segment matches any single segment. */
  readonly path: string
  /** A one-line description, which `GET /` lists. */
  readonly summary: string
  /**
   * The server rejects other input. Default: the route takes none. Probes, scrapes and pages are 'unchecked', because
   * their clients add parameters, and a rejection would take a healthy broker out of service.
   */
  readonly input?: RouteInput | 'unchecked'
  /** The responses to rejected input, if the route has its own error codes. */
  readonly inputErrors?: { readonly [Part in InputProblem['part']]?: (message: string) => AdminResponse }
  /** Whether the route requires a bearer token. Default: 'open'. */
  readonly access?: Access
  /**
   * The ACL operation required on the cluster. Unset for health probes and routes that filter their response by ACL.
   */
  readonly clusterOperation?: Operation
  /** Rejects HEAD, because the route is too expensive to run for a response without a body. */
  readonly hasNoHead?: true
  /** The response may contain secrets, so every request is audited. */
  readonly isAudited?: true
  /** Exempts a liveness probe from the in-flight limit, because a rejection would get the broker restarted. */
  readonly isLivenessProbe?: true
  /** The route responds with 503 while the broker starts. */
  readonly hasStartupGuard?: true
  handle(request: AdminRequest): AdminResponse | Promise<AdminResponse>
}

/** The JSON is indented, because it is mostly read with curl. */
export function json(status: number, body: unknown): AdminResponse {
  return { status, contentType: 'application/json; charset=utf-8', text: `${JSON.stringify(body, null, 2)}\n` }
}

/** An error response. `code` is stable, for programs; `message` explains the remedy. */
export function failure(status: number, code: string, message: string, details: object = {}): AdminResponse {
  return json(status, { error: code, message, ...details })
}

/** RFC 3339 in UTC with whole seconds. */
export function timestamp(wallMs: number): string {
  return `${new Date(wallMs).toISOString().slice(0, 19)}Z`
}

/** Whether a query flag such as `?verbose=1` is set. */
export function isFlagSet(flag: string | null): boolean {
  return flag !== null && !/^(0|false|no|off)$/i.test(flag)
}

/** The maximum and default page size. */
export const PAGE_LIMIT_MAX = 1_000

/** The parameters of `pageLimit` and `pageAfter`. */
export const PAGING = { limit: TEXT, after: TEXT }

/** Parses `?limit=`. Returns an error response unless it is between 1 and PAGE_LIMIT_MAX. */
export function pageLimit(query: URLSearchParams): number | AdminResponse {
  const text = query.get('limit')
  if (text === null) return PAGE_LIMIT_MAX
  const limit = /^\d{1,4}$/.test(text) ? Number(text) : 0
  if (limit >= 1 && limit <= PAGE_LIMIT_MAX) return limit
  return failure(400, 'invalid_limit', `limit must be a whole number from 1 to ${PAGE_LIMIT_MAX}`)
}

/** Returns the page after the id in `?after=`, and the response's paging fields. `items` must be sorted by id. */
export function pageAfter<T>(items: readonly T[], query: URLSearchParams, limit: number, idOf: (item: T) => string) {
  const afterId = query.get('after') ?? ''
  const remainingItems = afterId === '' ? items : items.filter(item => idOf(item) > afterId)
  const nextAfter = remainingItems.length > limit ? idOf(remainingItems[limit - 1] as T) : null
  return { page: remainingItems.slice(0, limit), paging: { total: items.length, next_after: nextAfter } }
}

/** Letters, digits and common separators, which are safe in headers, log lines and queries. */
const CORRELATION_ID_PATTERN = /^[A-Za-z0-9._:-]{1,64}$/

/** The caller's correlation id if it is valid, otherwise a new one of 8 hexadecimal digits. */
export function correlationId(header: string | readonly string[] | undefined, prng: Prng): string {
  if (typeof header === 'string' && CORRELATION_ID_PATTERN.test(header)) return header
  return prng.u32().toString(16).padStart(8, '0')
}

export type RouteMatch =
  | { readonly kind: 'route'; readonly route: Route; readonly params: ReadonlyMap<string, string> }
  | { readonly kind: 'wrong-method'; readonly allow: readonly string[] }
  | { readonly kind: 'unknown' }

interface RouteEntry {
  readonly route: Route
  readonly segments: readonly string[]
}

/** HEAD is served wherever GET is, unless the route has `hasNoHead`. Throws if two routes have the same pattern. */
export class Router {
  readonly routes: readonly Route[]
  readonly #entries: readonly RouteEntry[]

  constructor(routes: readonly Route[]) {
    this.routes = routes
    this.#entries = routes.map(route => ({ route, segments: splitPath(route.path) }))
    const patterns = new Set(routes.map(({ method, path }) => `${method} ${path.replace(/:[^/]+/g, ':')}`))
    assert(patterns.size === routes.length, 'each route has its own pattern')
  }

  find(method: string, path: string): RouteMatch {
    const segments = splitPath(path)
    const routeMethod = method === 'HEAD' ? 'GET' : method
    const allow = new Set<string>()
    for (const { route, segments: pattern } of this.#entries) {
      const params = match(pattern, segments)
      if (params === null) continue
      const isHeadRejected = method === 'HEAD' && route.hasNoHead === true
      if (route.method === routeMethod && !isHeadRejected) return { kind: 'route', route, params }
      allow.add(route.method)
      if (route.method === 'GET' && route.hasNoHead !== true) allow.add('HEAD')
    }
    return allow.size > 0 ? { kind: 'wrong-method', allow: [...allow] } : { kind: 'unknown' }
  }
}

/** Splits a path into segments, ignoring a trailing slash. */
function splitPath(path: string): string[] {
  const segments = path.split('/').slice(1)
  if (segments.at(-1) === '') segments.pop()
  return segments
}

function match(pattern: readonly string[], segments: readonly string[]): Map<string, string> | null {
  if (pattern.length !== segments.length) return null
  const params = new Map<string, string>()
  for (const [index, patternSegment] of pattern.entries()) {
    const pathSegment = segments[index] as string
    if (!patternSegment.startsWith(':')) {
      if (patternSegment !== pathSegment) return null
      continue
    }
    const value = decode(pathSegment)
    if (value === null) return null
    params.set(patternSegment.slice(1), value)
  }
  return params
}

function decode(segment: string): string | null {
  try {
    return decodeURIComponent(segment)
  } catch {
    return null
  }
}
