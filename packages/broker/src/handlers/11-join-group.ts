// Handles JoinGroup v0–9: adds a member that uses the classic protocol to a group. v1: rebalance timeout. v4: a member
// without an id is given one first (KIP-394). v5: static members (KIP-345). v7: protocol type in the response. v8:
// reason. v9: a leader that need not assign (KIP-814).
import { Errors, joinGroupApi } from '@streambus/protocol'
import { memberHost } from '../security/session.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const NULLABLE_PROTOCOL_VERSION = 7

export function joinGroupHandler({ groups }: Services<'groups'>): HandlerOf<typeof joinGroupApi> {
  return handler(joinGroupApi, async (request, { apiVersion, clientId, session, access }) => {
    const { groupId, memberId, groupInstanceId, sessionTimeoutMs, protocolType } = request
    const mayJoin = groupId === '' || access.isAllowed('READ', 'GROUP', groupId)
    if (groupId === '' || !mayJoin) {
      const errorCode = (mayJoin ? Errors.INVALID_GROUP_ID : Errors.GROUP_AUTHORIZATION_FAILED).code
      const protocolName = apiVersion < NULLABLE_PROTOCOL_VERSION ? '' : null
      return { errorCode, protocolName, leader: '', memberId, members: [] }
    }
    const response = await groups.join(groupId, {
      apiVersion,
      clientId,
      clientHost: memberHost(session.host),
      memberId,
      instanceId: groupInstanceId,
      sessionTimeoutMs,
      rebalanceTimeoutMs: request.rebalanceTimeoutMs === -1 ? sessionTimeoutMs : request.rebalanceTimeoutMs,
      protocolType,
      protocols: request.protocols
    })
    if (apiVersion >= NULLABLE_PROTOCOL_VERSION) return response
    return { ...response, protocolName: response.protocolName ?? '' }
  })
}
