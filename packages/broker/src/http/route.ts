// Types for the routes of the admin port, their requests and their responses.
import type { Caller } from '../observability/audit-events.ts'
import type { HttpAccess } from '../security/acl/http-access.ts'
import type { Operation } from '../security/acl/terms.ts'

/** One request as routes see it: no sockets, no streams. */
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
  /** The caller's ACLs. Missing: there is no authorizer. */
  readonly access?: HttpAccess | undefined
  /** Aborted when the response is complete or the client disconnects. */
  readonly signal: AbortSignal
}

export interface AdminResponse {
  readonly status: number
  readonly contentType: string
  readonly text: string
  /** A body that is sent instead of `text`, one piece per event loop turn. */
  readonly pieces?: readonly (string | Uint8Array)[]
  /** A body that is streamed instead of `text`, with backpressure. */
  readonly stream?: AsyncIterable<Uint8Array | string>
  readonly headers?: Readonly<Record<string, string>>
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
  /** Segments of text or `:name`, which matches one segment. */
  readonly path: string
  /** A one-line description, which `GET /` lists. */
  readonly summary: string
  /** Default 'open'. */
  readonly access?: Access
  /** What the ACLs have to allow on the cluster. Default: the route filters its response, or is open to probes. */
  readonly clusterOperation?: Operation
  /** Rejects HEAD, because the route is too expensive to run for a response without a body. */
  readonly hasNoHead?: true
  /** The response may contain secrets, so every request is audited. */
  readonly isAudited?: true
  /** Exempts a liveness probe from the in-flight limit, because a rejection would get the broker restarted. */
  readonly isVital?: true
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
export function isAsked(flag: string | null): boolean {
  return flag !== null && flag !== '0' && flag !== 'false'
}
