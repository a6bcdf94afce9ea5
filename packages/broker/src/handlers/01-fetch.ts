// Handles Fetch v4–18: reads records, and waits for new ones if there are not enough yet. v7: fetch sessions (KIP-227).
// v9: current leader epoch. v12: last fetched epoch, diverging epoch. v13: topic ids. v15–18: fields for followers;
// v16: the current leader.
import { Errors, type FetchRequest, fetchApi } from '@streambus/protocol'
import { FetchCall } from './fetch/fetch-call.ts'
import { replicaIdOf } from './fetch/fetch-partition.ts'
import type { FetchScope } from './fetch/fetch-scope.ts'
import type { SessionError } from './fetch/fetch-sessions.ts'
import type { FetchServices } from './fetch/response-builder.ts'
import type { HandlerOf, RequestContext } from './handler.ts'
import type { Services } from './services.ts'

export type FetchDependencies = FetchServices & Services<'followers' | 'fetchSessions'>

type Rejection = SessionError | 'CLUSTER_AUTHORIZATION_FAILED' | 'INVALID_REQUEST'

export function fetchHandler(services: FetchDependencies): HandlerOf<typeof fetchApi> {
  return {
    api: fetchApi,
    // A follower sends another Fetch to report its fsynced offsets while its previous Fetch is still waiting.
    pipelined: true,
    handle: (request, context) => {
      if (request.replicaState.replicaId >= 0) {
        const response = services.followers(request, context)
        if (response !== null) return response
      }
      const scope = scopeOf(request, context, services.fetchSessions)
      if (typeof scope === 'string') return { errorCode: Errors[scope].code, sessionId: 0, responses: [] }
      const response = new FetchCall(services, { request, context, scope }).run()
      if (response instanceof Promise) context.holdBack()
      return response
    }
  }
}

function scopeOf(
  request: FetchRequest,
  context: RequestContext,
  sessions: FetchDependencies['fetchSessions']
): FetchScope | Rejection {
  if (replicaIdOf(request) >= 0) return 'CLUSTER_AUTHORIZATION_FAILED'
  if (request.minBytes < 0 || request.maxBytes < 0) return 'INVALID_REQUEST'
  return sessions.scopeFor(request, context)
}
