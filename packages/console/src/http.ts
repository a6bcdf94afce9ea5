// The console's HTTP requests and responses, and what all routes share: body parsing, access checks and auditing.

/** `trusted` callers may read records and make changes. The other values give the reason why a caller may not. */
export type Trust = 'trusted' | 'token-needed' | 'only-local'

export type Caller = Readonly<Record<string, string>>

export interface ConsoleRequest {
  readonly method: string
  /** The percent-encoded path, without the query. */
  readonly path: string
  readonly query: URLSearchParams
  readonly acceptEncoding: string | undefined
  /** Empty if the request has no body. */
  readonly body: string
  readonly trust: Trust
  /** The client's IP address; empty if it has disconnected. */
  readonly client: string
  /** The log fields that identify the caller. */
  readonly caller: Caller
  /** Aborted when the response is complete or the client disconnects. */
  readonly signal: AbortSignal
}

export interface ConsoleResponse {
  readonly status: number
  readonly contentType: string
  readonly text: string
  /** A body that is sent instead of `text`, one piece per event loop turn. */
  readonly pieces?: readonly (string | Uint8Array)[]
  /** A body that is streamed with backpressure, instead of `text`. */
  readonly stream?: AsyncIterable<Uint8Array | string>
  readonly headers?: Readonly<Record<string, string>>
  /** The route pattern, used as a metric label. */
  readonly route: string
}

export function json(route: string, body: unknown, status = 200): ConsoleResponse {
  return { status, contentType: 'application/json; charset=utf-8', text: JSON.stringify(body), route }
}

/** An error response whose `message` is shown to the user. */
export function errorResponse(route: string, status: number, message: string): ConsoleResponse {
  return json(route, { message }, status)
}

export type Handler = (request: ConsoleRequest) => ConsoleResponse | Promise<ConsoleResponse>

const ROUTE = '/console/api/'

export function forTrusted(handler: Handler): Handler {
  return request => {
    if (request.trust === 'trusted') return handler(request)
    if (request.trust === 'token-needed')
      return errorResponse(ROUTE, 401, 'This request requires an admin token, or the role operate or admin.')
    const remedy = 'Set admin.tokens.file and restart the broker, or open the console on the broker’s host.'
    return errorResponse(ROUTE, 403, `Remote requests require an admin token, and none is configured. ${remedy}`)
  }
}

export type ChangeDetails = Readonly<Record<string, string | number>>

export interface ChangeAudit {
  /** Audits a change. `what` is a short description, such as 'record written'. */
  readonly changed: (what: string, caller: Caller, details: ChangeDetails) => void
}

export function parseJsonObject<T>(text: string): Partial<T> {
  try {
    return (JSON.parse(text) as Partial<T> | null) ?? {}
  } catch {
    return {}
  }
}

export function isNonNegativeInteger(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0
}
