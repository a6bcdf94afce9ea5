// Handles ShareGroupHeartbeat v1 (KIP-932): lets members of share groups join, stay and leave.
import { shareGroupHeartbeatApi } from '@streambus/protocol'
import { toList } from '../coordinator/group/consumer/topic-partitions.ts'
import { memberHost } from '../security/session.ts'
import {
  coordinatorErrorFields,
  GROUP_DENIED,
  heartbeatError,
  invalidRequestError,
  NO_ERROR,
  TOPIC_DENIED
} from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

/**
 * The client software name (KIP-511) of every release of `streambus/queue`. Its workers get all partitions, because
 * they divide their capacity among the leaders, and renew the locks of the records that they buffer.
 */
const WORKER_SOFTWARE = 'streambus'

export function shareGroupHeartbeatHandler({ groups }: Services<'groups'>): HandlerOf<typeof shareGroupHeartbeatApi> {
  return handler(shareGroupHeartbeatApi, async (request, { clientId, session, access }) => {
    const { groupId, subscribedTopicNames: subscribedTopics, ...member } = request
    if (!access.isAllowed('READ', 'GROUP', groupId)) return heartbeatError(GROUP_DENIED)
    if (subscribedTopics?.some(name => !access.isAllowed('DESCRIBE', 'TOPIC', name)))
      return heartbeatError(TOPIC_DENIED)
    if (groupId.trim() === '') return heartbeatError(invalidRequestError('the group id is empty'))
    const wantsAllPartitions = session.software?.name === WORKER_SOFTWARE
    const heartbeat = {
      ...member,
      wantsAllPartitions,
      subscribedTopics,
      clientId,
      clientHost: memberHost(session.host)
    }
    try {
      const { assignment, ...response } = await groups.share.heartbeat(groupId, heartbeat)
      return { ...NO_ERROR, ...response, assignment: assignment && { topicPartitions: toList(assignment) } }
    } catch (error) {
      return heartbeatError(coordinatorErrorFields(error))
    }
  })
}
