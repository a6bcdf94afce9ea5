// Mounts an API with its own paths, methods and errors on the admin port: the schema registry or the console.
import type { IncomingMessage } from 'node:http'
import type { MemoryBudget } from '@streambus/base/budget'
import type { ConsoleRequest } from '@streambus/console'
import type { Caller } from '../observability/audit/audit-events.ts'
import type { HttpAccess } from '../security/acl/http-access.ts'
import { type TokenCheck, trustOf } from './access.ts'
import { readText } from './body.ts'
import type { AdminResponse } from './route.ts'

export interface MountedRequest extends ConsoleRequest {
  readonly accept: string | undefined
  readonly caller: Caller
  /** The principal of the user, the token or the client certificate, in that order. Default: `User:ANONYMOUS`. */
  readonly principal: string
  /** Whether the caller may act as an admin. False if it has logged in with a lower role. */
  readonly isAdmin: boolean
  /** The caller's permissions. Undefined if no authorizer is configured. */
  readonly access?: HttpAccess | undefined
}

export interface MountedApi {
  readonly bodyBytesMax: number
  owns(path: string): boolean
  handle(request: MountedRequest): Promise<AdminResponse>
  /** Builds an error response in this API's format. */
  errorResponse(status: number, message: string): AdminResponse
  /** Whether an accepted request on this route is audited as a change. Default: the API audits its own changes. */
  isChange?(method: string, route: string): boolean
  /** Whether a POST to this path only reads, so that it needs the same permissions as a GET. */
  isLookup?(path: string): boolean
}

export const READ_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS'])
/** Prevents CSRF: a cross-site page cannot send these content types without a CORS preflight, which is rejected. */
const CONTENT_TYPE = /^application\/(octet-stream|([\w.+-]+\+)?json)\b/i

type ResolvedField = 'path' | 'query' | 'signal' | 'caller' | 'principal' | 'isAdmin' | 'access'

/** Calls `onReceived` when the whole request has arrived, and the API begins to handle it. */
export async function handleMounted(
  api: MountedApi,
  { request, ...resolvedFields }: Pick<MountedRequest, ResolvedField> & { readonly request: IncomingMessage },
  { tokens, budget }: { readonly tokens: TokenCheck; readonly budget: MemoryBudget },
  onReceived: () => void
): Promise<AdminResponse> {
  const method = request.method ?? ''
  const { accept, authorization, 'accept-encoding': acceptEncoding } = request.headers
  const client = request.socket.remoteAddress ?? ''
  const trust = trustOf(request, tokens)
  const commonFields = { ...resolvedFields, method, accept, acceptEncoding, client, trust }
  const isRead = READ_METHODS.has(method)
  const isLookup = method === 'POST' && api.isLookup?.(resolvedFields.path) === true
  if (!isRead && !isLookup && tokens.isConfigured && !tokens.accepts(authorization)) {
    return api.errorResponse(
      401,
      'send Authorization: Bearer TOKEN with a token from admin.tokens or admin.tokens.file'
    )
  }
  if (!isRead && method !== 'DELETE' && !CONTENT_TYPE.test(request.headers['content-type'] ?? '')) {
    return api.errorResponse(415, 'HTTP 415 Unsupported Media Type: send Content-Type: application/json')
  }
  const body = await readText(request, api.bodyBytesMax, {
    failure: (status, _code, message) => api.errorResponse(status, message),
    budget
  })
  if (typeof body !== 'string') return body
  onReceived()
  return api.handle({ ...commonFields, body })
}
