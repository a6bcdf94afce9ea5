// Handles OffsetDelete v0 (KIP-496): deletes a group's offsets for topics to which it is not subscribed.
import { Errors, offsetDeleteApi } from '@streambus/protocol'
import { errorNameOf } from '../coordinator/group/group-coordinator.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

export function offsetDeleteHandler(services: Services<'groups' | 'image'>): HandlerOf<typeof offsetDeleteApi> {
  const { groups, image } = services
  const exists = (topic: string, partition: number): boolean =>
    image.topicByName(topic)?.partitions[partition] !== undefined
  return handler(offsetDeleteApi, async ({ groupId, topics }, { access }) => {
    if (groupId === '') return { errorCode: Errors.INVALID_GROUP_ID.code, topics: [] }
    if (!access.isAllowed('DELETE', 'GROUP', groupId)) {
      return { errorCode: Errors.GROUP_AUTHORIZATION_FAILED.code, topics: [] }
    }
    const allowedTopics = new Set(topics.filter(({ name }) => access.isAllowed('READ', 'TOPIC', name)))
    // Remember which partitions exist now, so that the coordinator's results still match them if a topic is created or
    // deleted while the offsets are being deleted.
    const existingPartitions = new Map<object, { topic: string; partition: number }>()
    for (const { name: topic, partitions } of allowedTopics) {
      for (const entry of partitions)
        if (exists(topic, entry.partitionIndex))
          existingPartitions.set(entry, { topic, partition: entry.partitionIndex })
    }
    try {
      const errors = (await groups.deleteOffsets(groupId, [...existingPartitions.values()])).values()
      const responses = topics.map(topic => ({
        name: topic.name,
        partitions: topic.partitions.map(entry => {
          const { partitionIndex } = entry
          if (!allowedTopics.has(topic)) return { partitionIndex, errorCode: Errors.TOPIC_AUTHORIZATION_FAILED.code }
          const error = existingPartitions.has(entry) ? errors.next().value : undefined
          return { partitionIndex, errorCode: Errors[error ?? 'UNKNOWN_TOPIC_OR_PARTITION'].code }
        })
      }))
      return { errorCode: Errors.NONE.code, topics: responses }
    } catch (error) {
      return { errorCode: Errors[errorNameOf(error)].code, topics: [] }
    }
  })
}
