// Restricts a handler to callers who may read records and make changes.
import { type ConsoleAnswer, type ConsoleRequest, refused } from './answer.ts'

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
