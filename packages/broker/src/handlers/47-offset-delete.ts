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
    const allowed = new Set(topics.filter(({ name }) => access.isAllowed('READ', 'TOPIC', name)))
    const all = [...allowed].flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex }))
    )
    const known = all.filter(({ topic, partition }) => exists(topic, partition))
    try {
      const errors = (await groups.deleteOffsets(groupId, known)).values()
      const responses = topics.map(topic => ({
        name: topic.name,
        partitions: topic.partitions.map(({ partitionIndex }) => {
          if (!allowed.has(topic)) return { partitionIndex, errorCode: Errors.TOPIC_AUTHORIZATION_FAILED.code }
          const error = exists(topic.name, partitionIndex) ? errors.next().value : undefined
          return { partitionIndex, errorCode: Errors[error ?? 'UNKNOWN_TOPIC_OR_PARTITION'].code }
        })
      }))
      return { errorCode: Errors.NONE.code, topics: responses }
    } catch (error) {
      return { errorCode: Errors[errorNameOf(error)].code, topics: [] }
    }
  })
}
