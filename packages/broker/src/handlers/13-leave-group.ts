// Handles LeaveGroup v0–5: removes members from a group. v3: many members at once, static ones by their instance ids
// alone. v5: reason.
import { Errors, leaveGroupApi } from '@streambus/protocol'
import { errorNameOf } from '../coordinator/group/group-coordinator.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const BATCHED_VERSION = 3

export function leaveGroupHandler({ groups }: Services<'groups'>): HandlerOf<typeof leaveGroupApi> {
  return handler(leaveGroupApi, async ({ groupId, memberId, members }, { apiVersion, access }) => {
    if (groupId === '') return { errorCode: Errors.INVALID_GROUP_ID.code }
    if (!access.isAllowed('READ', 'GROUP', groupId)) return { errorCode: Errors.GROUP_AUTHORIZATION_FAILED.code }
    const isBatched = apiVersion >= BATCHED_VERSION
    const identities = isBatched
      ? members.map(member => ({ memberId: member.memberId, instanceId: member.groupInstanceId }))
      : [{ memberId, instanceId: null }]
    try {
      const errors = await groups.leave(groupId, identities)
      if (!isBatched) return { errorCode: Errors[errors[0] ?? 'NONE'].code }
      const results = identities.map((identity, i) => {
        const errorCode = Errors[errors[i] ?? 'NONE'].code
        return { memberId: identity.memberId, groupInstanceId: identity.instanceId, errorCode }
      })
      return { errorCode: Errors.NONE.code, members: results }
    } catch (error) {
      const errorName = errorNameOf(error)
      if (!isBatched || errorName !== 'UNKNOWN_MEMBER_ID') return { errorCode: Errors[errorName].code }
      // The group does not exist, so every member is unknown.
      const { code: errorCode } = Errors[errorName]
      const results = identities.map(identity => {
        return { memberId: identity.memberId, groupInstanceId: identity.instanceId, errorCode }
      })
      return { errorCode: Errors.NONE.code, members: results }
    }
  })
}
