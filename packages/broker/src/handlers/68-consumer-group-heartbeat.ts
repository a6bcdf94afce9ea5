// Handles ConsumerGroupHeartbeat v0–1: lets members of consumer protocol groups join, stay and leave. v1: regex
// subscriptions and client-generated member ids.
import { consumerGroupHeartbeatApi, Errors } from '@streambus/protocol'
import { fromList, toList } from '../coordinator/group/consumer/topic-partitions.ts'
import { memberHost } from '../security/session.ts'
import { coordinatorErrorFields, GROUP_DENIED, heartbeatError, invalidRequestError, TOPIC_DENIED } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

export function consumerGroupHeartbeatHandler({
  groups
}: Services<'groups'>): HandlerOf<typeof consumerGroupHeartbeatApi> {
  return handler(consumerGroupHeartbeatApi, async (request, { apiVersion, clientId, session, access }) => {
    const { groupId, subscribedTopicNames, topicPartitions, ...member } = request
    if (groupId.trim() === '') return heartbeatError(invalidRequestError('the group id is empty'))
    if (!access.isAllowed('READ', 'GROUP', groupId)) return heartbeatError(GROUP_DENIED)
    if (subscribedTopicNames?.some(name => !access.isAllowed('DESCRIBE', 'TOPIC', name)))
      return heartbeatError(TOPIC_DENIED)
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
      return heartbeatError(coordinatorErrorFields(error))
    }
  })
}
