// Handles RestoreGroupOffsets v0: sets the offsets of a consumer group or a share group in a hidden topic.
import { restoreGroupOffsetsApi } from '@streambus/protocol'
import { isHidden } from '../metadata/hidden-topics.ts'
import { mayRestore, NOT_HIDDEN, RESTORE_DENIED } from './1010-topic-restores.ts'
import { coordinatorErrorFields, GROUP_DENIED, invalidRequestError, NO_ERROR, standardError } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const NO_MEMBER = { memberId: '', instanceId: null, epoch: -1, apiVersion: 0 }

export function restoreGroupOffsetsHandler({
  groups,
  image
}: Services<'groups' | 'image'>): HandlerOf<typeof restoreGroupOffsetsApi> {
  return handler(restoreGroupOffsetsApi, async ({ groupId, isShareGroup, topicId, offsets }, { access }) => {
    if (!mayRestore(access)) return RESTORE_DENIED
    if (!access.isAllowed('READ', 'GROUP', groupId)) return GROUP_DENIED
    const topic = image.topicById(topicId)
    if (topic === undefined) return standardError('UNKNOWN_TOPIC_ID')
    if (!isHidden(topic)) return NOT_HIDDEN
    if (offsets.some(({ partition, offset }) => topic.partitions[partition] === undefined || offset < 0))
      return invalidRequestError('a partition does not exist, or an offset is negative')
    try {
      if (isShareGroup) {
        const startOffsets = new Map(offsets.map(({ partition, offset }) => [partition, offset]))
        await groups.share.alterOffsets(groupId, [{ topic, offsets: startOffsets }])
        return NO_ERROR
      }
      // The saved leader epochs are not those of the restored batches.
      const commits = offsets.map(each => ({ ...each, topic: topic.name, topicId, leaderEpoch: -1 }))
      const errors = await groups.commitOffsets(groupId, NO_MEMBER, { commits, retentionMs: -1, isTopicHidden: true })
      const error = errors.find(each => each !== 'NONE')
      return error === undefined ? NO_ERROR : standardError(error)
    } catch (error) {
      return coordinatorErrorFields(error)
    }
  })
}
