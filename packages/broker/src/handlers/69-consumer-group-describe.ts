// Handles ConsumerGroupDescribe v0–1: shows the state and members of consumer protocol groups. v1: the member type
// (classic or consumer).
import { consumerGroupDescribeApi, type ErrorName, Errors } from '@streambus/protocol'
import type { ConsumerMemberDescription } from '../coordinator/group/describe.ts'
import { errorNameOf, type GroupCoordinator } from '../coordinator/group/group-coordinator.ts'
import { type Access, OPEN_ACCESS } from '../security/access.ts'
import { authorizedOperationsOf, OPERATIONS_OMITTED } from './authorized-operations.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapConcurrently } from './time-slicing.ts'

const CLASSIC_MEMBER_TYPE = 0
const CONSUMER_MEMBER_TYPE = 1
const TOPICS_DENIED_MESSAGE = 'describing this group requires the Describe permission on all its assigned topics'

type GroupResponse = ResponseOf<typeof consumerGroupDescribeApi>['groups'][number]
type MemberResponse = GroupResponse['members'][number]

export function consumerGroupDescribeHandler(
  services: Services<'groups' | 'clock'>
): HandlerOf<typeof consumerGroupDescribeApi> {
  const { groups, clock } = services
  return handler(consumerGroupDescribeApi, async (request, { apiVersion, access }) => {
    const { groupIds, includeAuthorizedOperations } = request
    const describeIfAllowed = async (groupId: string): Promise<GroupResponse> => {
      if (groupId !== '' && !access.isAllowed('DESCRIBE', 'GROUP', groupId)) {
        return errorResponse(groupId, 'GROUP_AUTHORIZATION_FAILED', null)
      }
      const description = await describe(groups, groupId)
      if (description.errorCode !== Errors.NONE.code) return description
      if (!mayDescribeTopics(description, access))
        return errorResponse(groupId, 'TOPIC_AUTHORIZATION_FAILED', TOPICS_DENIED_MESSAGE)
      const isRequested = includeAuthorizedOperations
      const authorizedOperations = isRequested ? authorizedOperationsOf(access, 'GROUP', groupId) : OPERATIONS_OMITTED
      return { ...description, authorizedOperations }
    }
    const descriptions = await mapConcurrently(clock, groupIds, describeIfAllowed)
    return encodeSliced(clock, consumerGroupDescribeApi, apiVersion, { groups: descriptions })
  })
}

/** Whether the client may describe every topic in the members' current and target assignments. */
function mayDescribeTopics({ members }: GroupResponse, access: Access): boolean {
  if (access === OPEN_ACCESS) return true
  return members.every(({ assignment, targetAssignment }) =>
    [...assignment.topicPartitions, ...targetAssignment.topicPartitions].every(({ topicName }) =>
      access.wouldAllow('DESCRIBE', 'TOPIC', topicName)
    )
  )
}

async function describe(groups: GroupCoordinator, groupId: string): Promise<GroupResponse> {
  if (groupId === '') return errorResponse(groupId, 'INVALID_GROUP_ID', 'the group id is empty')
  try {
    const group = await groups.describeConsumer(groupId)
    if (group === null) {
      return errorResponse(groupId, 'GROUP_ID_NOT_FOUND', `Group ${groupId} is not a consumer group.`)
    }
    const { state, epoch, assignmentEpoch, assignor, members } = group
    return {
      errorCode: Errors.NONE.code,
      groupId,
      groupState: state,
      groupEpoch: epoch,
      assignmentEpoch,
      assignorName: assignor,
      members: members.map(memberResponse)
    }
  } catch (error) {
    return errorResponse(groupId, errorNameOf(error), null)
  }
}

function memberResponse(member: ConsumerMemberDescription): MemberResponse {
  return {
    memberId: member.memberId,
    instanceId: member.instanceId,
    rackId: member.rackId,
    memberEpoch: member.epoch,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: member.subscribedTopics,
    subscribedTopicRegex: member.subscribedRegex,
    assignment: { topicPartitions: member.assigned },
    targetAssignment: { topicPartitions: member.target },
    memberType: member.isClassic ? CLASSIC_MEMBER_TYPE : CONSUMER_MEMBER_TYPE
  }
}

function errorResponse(groupId: string, errorName: ErrorName, errorMessage: string | null): GroupResponse {
  return {
    errorCode: Errors[errorName].code,
    errorMessage,
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: []
  }
}
