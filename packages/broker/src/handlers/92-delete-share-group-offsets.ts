// Handles DeleteShareGroupOffsets v0: deletes the state that a share group without members has for some topics.
import { deleteShareGroupOffsetsApi, ZERO_UUID } from '@streambus/protocol'
import {
  coordinatorErrorFields,
  errorFields,
  GROUP_DENIED,
  NO_ERROR,
  TOPIC_DENIED,
  UNKNOWN_PARTITION
} from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const NO_STATE = errorFields('UNKNOWN_TOPIC_OR_PARTITION', 'The share group has no offsets for this topic.')

export function deleteShareGroupOffsetsHandler(
  services: Services<'groups' | 'image'>
): HandlerOf<typeof deleteShareGroupOffsetsApi> {
  const { groups, image } = services
  return handler(deleteShareGroupOffsetsApi, async ({ groupId, topics }, { access }) => {
    if (!access.isAllowed('DELETE', 'GROUP', groupId)) return { ...GROUP_DENIED, responses: [] }
    const resolvedTopics = topics.map(({ topicName }) => {
      if (!access.isAllowed('READ', 'TOPIC', topicName)) return { topicName, topicId: ZERO_UUID, error: TOPIC_DENIED }
      const topicId = image.topicByName(topicName)?.id ?? ZERO_UUID
      return { topicName, topicId, error: topicId === ZERO_UUID ? UNKNOWN_PARTITION : null }
    })
    try {
      const topicIds = resolvedTopics.flatMap(({ topicId, error }) => (error === null ? [topicId] : []))
      const deletedIds = await groups.share.deleteOffsets(groupId, topicIds)
      const responses = resolvedTopics.map(({ error, ...topic }) => {
        return { ...topic, ...(error ?? (deletedIds.has(topic.topicId) ? NO_ERROR : NO_STATE)) }
      })
      return { ...NO_ERROR, responses }
    } catch (error) {
      return { ...coordinatorErrorFields(error), responses: [] }
    }
  })
}
