// Handles DescribeGroups v0–6: shows the state and members of classic groups. v3: authorized operations. v4: instance
// ids. v6: an unknown group is an error, not a dead group.
import { type DescribeGroupsResponse, describeGroupsApi, type ErrorName, Errors, type Input } from '@streambus/protocol'
import { errorNameOf, type GroupCoordinator } from '../coordinator/group/group-coordinator.ts'
import { authorizedOperationsOf, OPERATIONS_OMITTED } from './authorized-operations.ts'
import type { HandlerOf } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapConcurrently } from './time-slicing.ts'

const UNKNOWN_IS_ERROR_VERSION = 6

type GroupResponse = Input<DescribeGroupsResponse>['groups'][number]

export function describeGroupsHandler(services: Services<'groups' | 'clock'>): HandlerOf<typeof describeGroupsApi> {
  const { groups, clock } = services
  return {
    api: describeGroupsApi,
    async handle({ groups: groupIds, includeAuthorizedOperations }, { apiVersion, access }) {
      const operationsOf = (groupId: string): { authorizedOperations?: number } => {
        if (apiVersion < 3) return {}
        const isRequested = includeAuthorizedOperations
        return {
          authorizedOperations: isRequested ? authorizedOperationsOf(access, 'GROUP', groupId) : OPERATIONS_OMITTED
        }
      }
      const describeIfAllowed = async (groupId: string): Promise<GroupResponse> => {
        if (!access.isAllowed('DESCRIBE', 'GROUP', groupId)) {
          return errorResponse(groupId, {
            errorName: 'GROUP_AUTHORIZATION_FAILED',
            state: '',
            message: null,
            apiVersion
          })
        }
        const described = await describe(groups, groupId, apiVersion)
        return described.errorCode === Errors.NONE.code ? { ...described, ...operationsOf(groupId) } : described
      }
      const described = await mapConcurrently(clock, groupIds, describeIfAllowed)
      return encodeSliced(clock, describeGroupsApi, apiVersion, { groups: described })
    }
  }
}

async function describe(groups: GroupCoordinator, groupId: string, apiVersion: number): Promise<GroupResponse> {
  let found: Awaited<ReturnType<GroupCoordinator['describe']>>
  try {
    found = await groups.describe(groupId)
  } catch (error) {
    return errorResponse(groupId, { errorName: errorNameOf(error), state: '', message: null, apiVersion })
  }
  if (found === null) {
    const isError = apiVersion >= UNKNOWN_IS_ERROR_VERSION
    const errorName = isError ? 'GROUP_ID_NOT_FOUND' : 'NONE'
    return errorResponse(groupId, { errorName, state: 'Dead', message: `Group ${groupId} not found.`, apiVersion })
  }
  const { state, protocolType, protocol, members } = found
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

function errorResponse(
  groupId: string,
  fields: {
    readonly errorName: ErrorName
    readonly state: string
    readonly message: string | null
    readonly apiVersion: number
  }
): GroupResponse {
  const errorCode = Errors[fields.errorName].code
  const errorMessage = fields.apiVersion >= UNKNOWN_IS_ERROR_VERSION ? { errorMessage: fields.message } : {}
  return {
    errorCode,
    ...errorMessage,
    groupId,
    groupState: fields.state,
    protocolType: '',
    protocolData: '',
    members: []
  }
}
