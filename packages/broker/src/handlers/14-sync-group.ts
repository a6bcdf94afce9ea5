// Handles SyncGroup v0–5: returns the assignment of a classic protocol member. v3: static members (KIP-345).
// v5: protocol type and name.
import { Errors, syncGroupApi } from '@streambus/protocol'
import { errorNameOf } from '../coordinator/group/group-coordinator.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const EMPTY_ASSIGNMENT = Buffer.alloc(0)

export function syncGroupHandler({ groups }: Services<'groups'>): HandlerOf<typeof syncGroupApi> {
  return handler(syncGroupApi, async (request, { apiVersion, access }) => {
    const { groupId, generationId, memberId, groupInstanceId, protocolType, protocolName } = request
    if (groupId === '') return { errorCode: Errors.INVALID_GROUP_ID.code, assignment: EMPTY_ASSIGNMENT }
    if (!access.isAllowed('READ', 'GROUP', groupId)) {
      return { errorCode: Errors.GROUP_AUTHORIZATION_FAILED.code, assignment: EMPTY_ASSIGNMENT }
    }
    // Both fields are required from v5 on.
    if (apiVersion >= 5 && (protocolType === null || protocolName === null)) {
      return { errorCode: Errors.INCONSISTENT_GROUP_PROTOCOL.code, assignment: EMPTY_ASSIGNMENT }
    }
    try {
      return await groups.sync(groupId, {
        generation: generationId,
        memberId,
        instanceId: groupInstanceId,
        protocolType,
        protocol: protocolName,
        assignments: new Map(request.assignments.map(each => [each.memberId, each.assignment]))
      })
    } catch (error) {
      return { errorCode: Errors[errorNameOf(error)].code, assignment: EMPTY_ASSIGNMENT }
    }
  })
}
