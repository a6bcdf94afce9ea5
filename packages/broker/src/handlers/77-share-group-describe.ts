// Handles ShareGroupDescribe v1 (KIP-932): shows the state and members of share groups.
import { shareGroupDescribeApi } from '@streambus/protocol'
import { namedAssignment } from '../coordinator/group/describe.ts'
import type { Access } from '../security/access.ts'
import { authorizedOperationsOf, OPERATIONS_OMITTED } from './authorized-operations.ts'
import { coordinatorErrorFields, type ErrorFields, errorFields, GROUP_DENIED, NO_ERROR } from './errors.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapConcurrently } from './time-slicing.ts'

const TOPICS_DENIED_ERROR = errorFields(
  'TOPIC_AUTHORIZATION_FAILED',
  'The group is assigned topics that the client is not authorized to describe.'
)

type DescribedGroup = ResponseOf<typeof shareGroupDescribeApi>['groups'][number]

export function shareGroupDescribeHandler(
  services: Services<'groups' | 'image' | 'clock'>
): HandlerOf<typeof shareGroupDescribeApi> {
  const { groups, image, clock } = services
  const describe = async (groupId: string, access: Access, withOperations: boolean): Promise<DescribedGroup> => {
    if (!access.isAllowed('DESCRIBE', 'GROUP', groupId)) return errorResponse(groupId, GROUP_DENIED)
    const { state, epoch, assignor, ...group } = await groups.share.describe(groupId)
    const members = group.members.map(member => {
      const { memberId, rackId, memberEpoch, clientId, clientHost, subscribedTopics: subscribedTopicNames } = member
      const assignment = { topicPartitions: namedAssignment(member.assigned, image) }
      return { memberId, rackId, memberEpoch, clientId, clientHost, subscribedTopicNames, assignment }
    })
    const topics = members.flatMap(({ assignment }) => assignment.topicPartitions)
    if (topics.some(({ topicName }) => !access.wouldAllow('DESCRIBE', 'TOPIC', topicName))) {
      return errorResponse(groupId, TOPICS_DENIED_ERROR)
    }
    return {
      ...NO_ERROR,
      groupId,
      groupState: state,
      groupEpoch: epoch,
      assignmentEpoch: epoch,
      assignorName: assignor,
      members,
      authorizedOperations: withOperations ? authorizedOperationsOf(access, 'GROUP', groupId) : OPERATIONS_OMITTED
    }
  }
  return handler(shareGroupDescribeApi, async (request, { apiVersion, access }) => {
    const { groupIds, includeAuthorizedOperations } = request
    const descriptions = await mapConcurrently(clock, groupIds, groupId =>
      describe(groupId, access, includeAuthorizedOperations).catch((error: unknown) =>
        errorResponse(groupId, coordinatorErrorFields(error))
      )
    )
    return encodeSliced(clock, shareGroupDescribeApi, apiVersion, { groups: descriptions })
  })
}

function errorResponse(groupId: string, error: ErrorFields): DescribedGroup {
  return { ...error, groupId, groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members: [] }
}
