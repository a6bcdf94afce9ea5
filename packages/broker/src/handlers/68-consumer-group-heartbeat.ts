// Handles ConsumerGroupHeartbeat v0–1: lets members of consumer protocol groups join, stay and leave. v1: regex
// subscriptions and client-generated member ids.
import {
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
  consumerGroupHeartbeatApi,
  Errors
} from '@streambus/protocol'
import { fromList, toList } from '../coordinator/group/consumer/topic-partitions.ts'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { memberHost } from '../security/session.ts'
import type { Handler } from './handler.ts'

export function consumerGroupHeartbeatHandler({
  groups
}: {
  readonly groups: GroupCoordinator
}): Handler<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse> {
  return {
    api: consumerGroupHeartbeatApi,
    async handle(request, { apiVersion, clientId, session, access }) {
      const { groupId, subscribedTopicNames, topicPartitions, ...member } = request
      if (groupId.trim() === '') return failure(Errors.INVALID_REQUEST.code, "GroupId can't be empty.")
      if (!access.isAllowed('READ', 'GROUP', groupId)) {
        return failure(Errors.GROUP_AUTHORIZATION_FAILED.code, 'Group authorization failed.')
      }
      if (subscribedTopicNames?.some(name => !access.isAllowed('DESCRIBE', 'TOPIC', name))) {
        return failure(Errors.TOPIC_AUTHORIZATION_FAILED.code, 'Topic authorization failed.')
      }
      try {
        const { assignment, ...response } = await groups.consumerHeartbeat(groupId, {
          ...member,
          apiVersion,
          clientId,
          clientHost: memberHost(session.host),
          subscribedTopics: subscribedTopicNames,
          subscribedRegex: member.subscribedTopicRegex,
          isVisible: topic => access.wouldAllow('DESCRIBE', 'TOPIC', topic),
          owned: topicPartitions && fromList(topicPartitions)
        })
        return {
          errorCode: Errors.NONE.code,
          ...response,
          assignment: assignment && { topicPartitions: toList(assignment) }
        }
      } catch (error) {
        if (!(error instanceof CoordinatorError)) throw error
        return failure(Errors[error.errorName].code, error.message)
      }
    }
  }
}

function failure(errorCode: number, errorMessage: string) {
  return { errorCode, errorMessage, memberEpoch: 0, heartbeatIntervalMs: 0 }
}
