// The console's HTTP requests and responses, and what all routes share: body parsing, the trust check and auditing.

/** Whether the caller may read records and change things; else why not. */
export type Trust = 'trusted' | 'token-needed' | 'only-local'

export type Caller = Readonly<Record<string, string>>

export interface ConsoleRequest {
  readonly method: string
  /** With its escapes, without the query. */
  readonly path: string
  readonly query: URLSearchParams
  readonly acceptEncoding: string | undefined
  /** Empty when there is none. */
  readonly body: string
  readonly trust: Trust
  /** The address that it comes from. */
  readonly client: string
  /** Who has sent it, in the fields that logs have for that. */
  readonly caller: Caller
  /** Aborted when nobody waits for the answer any more. */
  readonly signal: AbortSignal
}

export interface ConsoleAnswer {
  readonly status: number
  readonly contentType: string
  readonly text: string
  /** Sent instead of `text`. */
  readonly pieces?: readonly (string | Uint8Array)[]
  /** Sent instead of `text`, as fast as the client takes it. */
  readonly stream?: AsyncIterable<Uint8Array | string>
  readonly headers?: Readonly<Record<string, string>>
  /** Its pattern, for metrics. */
  readonly route: string
}

export function json(route: string, body: unknown, status = 200): ConsoleAnswer {
  return { status, contentType: 'application/json; charset=utf-8', text: JSON.stringify(body), route }
}

/** `message` is for the person at the browser. */
export function refused(route: string, status: number, message: string): ConsoleAnswer {
  return json(route, { message }, status)
}

export type Handler = (request: ConsoleRequest) => ConsoleAnswer | Promise<ConsoleAnswer>

const ROUTE = '/console/api/'

export function forTrusted(handler: Handler): Handler {
  return request => {
    if (request.trust === 'trusted') return handler(request)
    if (request.trust === 'token-needed')
      return refused(ROUTE, 401, 'This request requires an admin token, or the role operate or admin.')
    const way = 'Set admin.tokens.file and restart the broker, or open the console on the broker’s host.'
    return refused(ROUTE, 403, `Remote requests require an admin token, and none is configured. ${way}`)
  }
}

export type ChangeDetails = Readonly<Record<string, string | number>>

export interface Journal {
  /** `what`: in a few words, such as 'record written'. */
  readonly changed: (what: string, caller: Caller, details: ChangeDetails) => void
}

export function objectOf<T>(text: string): Partial<T> {
  try {
    return (JSON.parse(text) as Partial<T> | null) ?? {}
  } catch {
    return {}
  }
}

export function isWhole(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0
}
