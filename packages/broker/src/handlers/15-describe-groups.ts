// Handles DescribeGroups v0–6: shows the state and members of classic groups. v3: authorized operations. v4: instance
// ids. v6: an unknown group is an error, not a dead group.
import { describeGroupsApi, type ErrorName, Errors } from '@streambus/protocol'
import { errorNameOf, type GroupCoordinator } from '../coordinator/group/group-coordinator.ts'
import { authorizedOperationsOf } from './authorized-operations.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapConcurrently } from './time-slicing.ts'

const UNKNOWN_IS_ERROR_VERSION = 6

type GroupResponse = ResponseOf<typeof describeGroupsApi>['groups'][number]

export function describeGroupsHandler(services: Services<'groups' | 'clock'>): HandlerOf<typeof describeGroupsApi> {
  const { groups, clock } = services
  return handler(describeGroupsApi, async (request, { apiVersion, access }) => {
    const { groups: groupIds, includeAuthorizedOperations } = request
    const describeIfAllowed = async (groupId: string): Promise<GroupResponse> => {
      if (!access.isAllowed('DESCRIBE', 'GROUP', groupId)) return errorResponse(groupId, 'GROUP_AUTHORIZATION_FAILED')
      const description = await describe(groups, groupId, apiVersion)
      if (description.errorCode !== Errors.NONE.code || !includeAuthorizedOperations) return description
      return { ...description, authorizedOperations: authorizedOperationsOf(access, 'GROUP', groupId) }
    }
    const descriptions = await mapConcurrently(clock, groupIds, describeIfAllowed)
    return encodeSliced(clock, describeGroupsApi, apiVersion, { groups: descriptions })
  })
}

async function describe(groups: GroupCoordinator, groupId: string, apiVersion: number): Promise<GroupResponse> {
  let group: Awaited<ReturnType<GroupCoordinator['describe']>>
  try {
    group = await groups.describe(groupId)
  } catch (error) {
    return errorResponse(groupId, errorNameOf(error))
  }
  if (group === null) {
    const deadGroup = { ...errorResponse(groupId, 'NONE'), groupState: 'Dead' }
    if (apiVersion < UNKNOWN_IS_ERROR_VERSION) return deadGroup
    return { ...deadGroup, errorCode: Errors.GROUP_ID_NOT_FOUND.code, errorMessage: `Group ${groupId} not found.` }
  }
  const { state, protocolType, protocol, members } = group
  return {
    errorCode: Errors.NONE.code,
    groupId,
    groupState: state,
    protocolType,
    protocolData: protocol,
    members: members.map(member => ({
      memberId: member.memberId,
      ...(apiVersion >= 4 ? { groupInstanceId: member.instanceId } : {}),
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: member.metadata,
      memberAssignment: member.assignment
    }))
  }
}

function errorResponse(groupId: string, errorName: ErrorName): GroupResponse {
  return { errorCode: Errors[errorName].code, groupId, groupState: '', protocolType: '', protocolData: '', members: [] }
}
