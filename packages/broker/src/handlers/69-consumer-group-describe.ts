// Handles ConsumerGroupDescribe v0–1: shows the state and members of consumer protocol groups. v1: which protocol a
// member speaks.
import type { Clock } from '@streambus/base'
import {
  type ConsumerGroupDescribeRequest,
  type ConsumerGroupDescribeResponse,
  consumerGroupDescribeApi,
  type ErrorName,
  Errors,
  type Input
} from '@streambus/protocol'
import type { ConsumerMemberDescription } from '../coordinator/group/describe.ts'
import { errorNameOf, type GroupCoordinator } from '../coordinator/group/group-coordinator.ts'
import { type Access, OPEN_ACCESS } from '../security/access.ts'
import { OPERATIONS_NOT_ASKED, operationsOn } from './authorized-operations.ts'
import type { Handler } from './handler.ts'
import { eachInTurns, encodedInTurns } from './one-by-one.ts'

const CLASSIC = 0
const CONSUMER = 1
const HIDDEN_TOPICS = 'The group has described topic(s) that the client is not authorized to describe.'

type GroupAnswer = Input<ConsumerGroupDescribeResponse>['groups'][number]
type MemberAnswer = GroupAnswer['members'][number]

export function consumerGroupDescribeHandler({
  groups,
  clock
}: {
  readonly groups: GroupCoordinator
  readonly clock: Clock
}): Handler<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse> {
  return {
    api: consumerGroupDescribeApi,
    async handle({ groupIds, includeAuthorizedOperations }, { apiVersion: version, access }) {
      const answer = async (groupId: string): Promise<GroupAnswer> => {
        if (groupId !== '' && !access.isAllowed('DESCRIBE', 'GROUP', groupId)) {
          return noGroup(groupId, 'GROUP_AUTHORIZATION_FAILED', null)
        }
        const described = await describe(groups, groupId)
        if (described.errorCode !== Errors.NONE.code) return described
        if (!seesTopicsOf(described, access)) return noGroup(groupId, 'TOPIC_AUTHORIZATION_FAILED', HIDDEN_TOPICS)
        const isAsked = includeAuthorizedOperations
        const authorizedOperations = isAsked ? operationsOn(access, 'GROUP', groupId) : OPERATIONS_NOT_ASKED
        return { ...described, authorizedOperations }
      }
      const described = await eachInTurns(clock, groupIds, answer)
      return encodedInTurns(clock, { response: consumerGroupDescribeApi.response, version }, { groups: described })
    }
  }
}

/** Whether the client may describe every topic in the members' current and target assignments. */
function seesTopicsOf({ members }: GroupAnswer, access: Access): boolean {
  if (access === OPEN_ACCESS) return true
  return members.every(({ assignment, targetAssignment }) =>
    [...assignment.topicPartitions, ...targetAssignment.topicPartitions].every(({ topicName }) =>
      access.wouldAllow('DESCRIBE', 'TOPIC', topicName)
    )
  )
}

async function describe(groups: GroupCoordinator, groupId: string): Promise<GroupAnswer> {
  if (groupId === '') return noGroup(groupId, 'INVALID_GROUP_ID', "GroupId can't be empty.")
  try {
    const found = await groups.describeConsumer(groupId)
    if (found === null) {
      return noGroup(groupId, 'GROUP_ID_NOT_FOUND', `Group ${groupId} is not a consumer group.`)
    }
    const { state, epoch, assignmentEpoch, assignor, members } = found
    return {
      errorCode: Errors.NONE.code,
      groupId,
      groupState: state,
      groupEpoch: epoch,
      assignmentEpoch,
      assignorName: assignor,
      members: members.map(memberAnswer)
    }
  } catch (error) {
    return noGroup(groupId, errorNameOf(error), null)
  }
}

function memberAnswer(member: ConsumerMemberDescription): MemberAnswer {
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
    memberType: member.isClassic ? CLASSIC : CONSUMER
  }
}

function noGroup(groupId: string, errorName: ErrorName, errorMessage: string | null): GroupAnswer {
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
