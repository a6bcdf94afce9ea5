// Handles ListDeletedTopics, UndeleteTopic and PurgeTopic v0.
import { CLUSTER_NAME } from '@streambus/admin/acl'
import { listDeletedTopicsApi, purgeTopicApi, undeleteTopicApi, ZERO_UUID } from '@streambus/protocol'
import { type ApiError, apiError, NO_ERROR } from '../controller/command-queue.ts'
import { deletedRetentionMs } from '../controller/topic-deletion.ts'
import { NOT_RETAINED } from '../coordinator/deleted-topics.ts'
import { metadataLevelOf, TOPIC_RECOVERY_VERSION } from '../rpc/table.ts'
import type { Access } from '../security/access.ts'
import { QUOTA_EXCEEDED_ERROR, TOPIC_DENIED } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

type DeletedTopicServices = Services<'image' | 'settings' | 'isUpToDate' | 'deletedTopics'>

const DELETION_DISABLED = apiError('TOPIC_DELETION_DISABLED', 'topic deletion is disabled by delete.topic.enable=false')

export function listDeletedTopicsHandler(services: DeletedTopicServices): HandlerOf<typeof listDeletedTopicsApi> {
  return handler(listDeletedTopicsApi, async ({ leavingBrokers }, { access }) => {
    const error = await clusterError(services)
    const { topics, missingBrokers } =
      error === null ? await services.deletedTopics.list(leavingBrokers) : { topics: [], missingBrokers: [] }
    const visibleTopics = topics.filter(({ topic }) => access.wouldAllow('DESCRIBE', 'TOPIC', topic.name))
    const topicsAtRisk = visibleTopics.filter(({ isAtRisk }) => isAtRisk).map(({ topic }) => topic.name)
    return {
      ...(error ?? NO_ERROR),
      retentionMs: deletedRetentionMs(services.image, services.settings()),
      missingBrokers,
      topicsAtRisk: leavingBrokers.length === 0 ? null : topicsAtRisk,
      topics: visibleTopics.map(
        ({ topic: { name, id: topicId, partitions }, deletedMs, expiresMs, sizeBytes, incompletePartitions }) => {
          return {
            name,
            topicId,
            partitionCount: partitions.length,
            deletedMs,
            expiresMs,
            sizeBytes,
            incompletePartitions
          }
        }
      )
    }
  })
}

export function undeleteTopicHandler(services: DeletedTopicServices): HandlerOf<typeof undeleteTopicApi> {
  const { image, deletedTopics, settings } = services
  return handler(undeleteTopicApi, async (request, context) => {
    const { name, newName, topicId } = request
    const { access } = context
    const replacedId = request.replacedId === ZERO_UUID ? null : request.replacedId
    const isAllowed =
      mayChange(access, 'DELETE', name) &&
      mayChange(access, 'CREATE', newName) &&
      // Other ACLs apply to another name, so the caller must already be allowed to read the records.
      (newName === name || access.isAllowed('READ', 'TOPIC', name)) &&
      (replacedId === null || mayChange(access, 'DELETE', newName))
    if (!isAllowed) return TOPIC_DENIED
    if (replacedId !== null && !settings()['delete.topic.enable']) return DELETION_DISABLED
    const error = await clusterError(services)
    if (error !== null) return error
    const current = image.topicById(topicId)
    // The request is a retry after a lost response.
    if (current?.name === newName && current.undeletions !== undefined) return NO_ERROR
    const retained = image.retained.byId(topicId)
    if (retained?.topic.name !== name) return NOT_RETAINED
    if (!request.validateOnly && !context.mayChange(retained.topic.partitions.length, true)) return QUOTA_EXCEEDED_ERROR
    return deletedTopics.undelete(retained, { ...request, name: newName, replacedId })
  })
}

export function purgeTopicHandler(services: DeletedTopicServices): HandlerOf<typeof purgeTopicApi> {
  const { image, deletedTopics, settings } = services
  return handler(purgeTopicApi, async ({ name, topicId }, { access }) => {
    if (!mayChange(access, 'DELETE', name)) return TOPIC_DENIED
    if (!settings()['delete.topic.enable']) return DELETION_DISABLED
    const error = await clusterError(services)
    if (error !== null) return error
    const isKnown = image.retained.byId(topicId)?.topic.name === name || image.wasDeleted(topicId)
    return isKnown ? deletedTopics.purge(topicId) : NOT_RETAINED
  })
}

function mayChange(access: Access, operation: 'CREATE' | 'DELETE', topic: string): boolean {
  return access.wouldAllow(operation, 'CLUSTER', CLUSTER_NAME) || access.isAllowed(operation, 'TOPIC', topic)
}

async function clusterError({ image, isUpToDate }: DeletedTopicServices): Promise<ApiError | null> {
  if (!(await isUpToDate())) return apiError('NOT_CONTROLLER', 'the metadata quorum has no leader')
  if (image.protocolVersion >= TOPIC_RECOVERY_VERSION) return null
  const command = `streambus feature set metadata.version=${metadataLevelOf(TOPIC_RECOVERY_VERSION)}`
  const remedy = `upgrade all brokers, run \`${command}\`, and set delete.topic.retention.ms`
  return apiError('UNSUPPORTED_VERSION', `this cluster erases deleted topics at once: to keep them, ${remedy}`)
}
