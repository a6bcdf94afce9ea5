// Handles Heartbeat v0–4: keeps a classic protocol member in its group and reports rebalances. v3: static members
// (KIP-345).
import { Errors, heartbeatApi } from '@streambus/protocol'
import { errorNameOf } from '../coordinator/group/group-coordinator.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

export function heartbeatHandler({ groups }: Services<'groups'>): HandlerOf<typeof heartbeatApi> {
  return handler(heartbeatApi, async ({ groupId, memberId, groupInstanceId, generationId }, { access }) => {
    if (groupId === '') return { errorCode: Errors.INVALID_GROUP_ID.code }
    if (!access.isAllowed('READ', 'GROUP', groupId)) return { errorCode: Errors.GROUP_AUTHORIZATION_FAILED.code }
    try {
      await groups.heartbeat(groupId, { memberId, instanceId: groupInstanceId }, generationId)
      return { errorCode: Errors.NONE.code }
    } catch (error) {
      return { errorCode: Errors[errorNameOf(error)].code }
    }
  })
}
