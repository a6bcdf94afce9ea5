// Handles AcquireJobPermits v0: lets a worker start jobs within the rate limit of its share group.
import { acquireJobPermitsApi } from '@streambus/protocol'
import { coordinatorErrorFields, GROUP_DENIED, invalidRequestError, NO_ERROR } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const NO_PERMITS = { count: 0, waitMs: 0 }

export function acquireJobPermitsHandler({ groups }: Services<'groups'>): HandlerOf<typeof acquireJobPermitsApi> {
  return handler(acquireJobPermitsApi, async (request, { access }) => {
    if (!access.isAllowed('READ', 'GROUP', request.groupId)) return { ...GROUP_DENIED, ...NO_PERMITS }
    if (Math.min(request.count, request.limit, request.windowMs) < 1)
      return { ...invalidRequestError('the count, the limit and the window must be positive'), ...NO_PERMITS }
    try {
      return { ...NO_ERROR, ...(await groups.share.acquirePermits(request)) }
    } catch (error) {
      return { ...coordinatorErrorFields(error), ...NO_PERMITS }
    }
  })
}
