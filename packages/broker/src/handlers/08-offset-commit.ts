// Handles OffsetCommit v2–10: stores the offsets up to which a group has read. v5: no retention time. v6: leader
// epochs. v7: static members. v9: members of the consumer protocol. v10: topic ids instead of names.
import { type OffsetCommitRequest, type OffsetCommitResponse, offsetCommitApi } from '@streambus/protocol'
import { errorNameOf, type GroupCoordinator } from '../coordinator/group/group-coordinator.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { Handler } from './handler.ts'
import { parseCommits } from './offset-commits.ts'

const TOPIC_ID_VERSION = 10

export function offsetCommitHandler({
  groups,
  image
}: {
  readonly groups: GroupCoordinator
  readonly image: MetadataImage
}): Handler<OffsetCommitRequest, OffsetCommitResponse> {
  return {
    api: offsetCommitApi,
    async handle(request, { apiVersion, access }) {
      const { groupId, memberId, groupInstanceId: instanceId, generationIdOrMemberEpoch: epoch } = request
      const requestError = access.isAllowed('READ', 'GROUP', groupId) ? null : 'GROUP_AUTHORIZATION_FAILED'
      const isById = apiVersion >= TOPIC_ID_VERSION
      const { commits, topics, setErrors } = parseCommits(request.topics, { image, access, isById, requestError })
      if (requestError !== null) return { topics }
      try {
        const caller = { memberId, instanceId, epoch, apiVersion }
        setErrors(await groups.commitOffsets(groupId, caller, { commits, retentionMs: request.retentionTimeMs }))
      } catch (error) {
        const errorName = errorNameOf(error)
        setErrors(commits.map(() => errorName))
      }
      return { topics }
    }
  }
}
