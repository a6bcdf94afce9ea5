// Handles ShareGroupHeartbeat v1 (KIP-932): lets members of share groups join, stay and leave.
import { shareGroupHeartbeatApi } from '@streambus/protocol'
import { toList } from '../coordinator/group/consumer/topic-partitions.ts'
import { memberHost } from '../security/session.ts'
import {
  coordinatorErrorFields,
  type ErrorFields,
  errorFields,
  GROUP_DENIED,
  NO_ERROR,
  TOPIC_DENIED
} from './errors.ts'
import type { HandlerOf } from './handler.ts'
import type { Services } from './services.ts'

export function shareGroupHeartbeatHandler({ groups }: Services<'groups'>): HandlerOf<typeof shareGroupHeartbeatApi> {
  return {
    api: shareGroupHeartbeatApi,
    async handle({ groupId, subscribedTopicNames: subscribedTopics, ...member }, { clientId, session, access }) {
      if (!access.isAllowed('READ', 'GROUP', groupId)) return failure(GROUP_DENIED)
      if (subscribedTopics?.some(name => !access.isAllowed('DESCRIBE', 'TOPIC', name))) return failure(TOPIC_DENIED)
      if (groupId.trim() === '') return failure(errorFields('INVALID_REQUEST', "GroupId can't be empty."))
      const request = { ...member, subscribedTopics, clientId, clientHost: memberHost(session.host) }
      try {
        const { assignment, ...response } = await groups.share.heartbeat(groupId, request)
        return { ...NO_ERROR, ...response, assignment: assignment && { topicPartitions: toList(assignment) } }
      } catch (error) {
        return failure(coordinatorErrorFields(error))
      }
    }
  }
}

function failure(error: ErrorFields) {
  return { ...error, memberEpoch: 0, heartbeatIntervalMs: 0 }
}
