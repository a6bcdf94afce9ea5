// Handles DeleteTopics v0–6: deletes topics by name or id. v3: TOPIC_DELETION_DISABLED. v5: messages. v6: topics by
// name or id.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { deleteTopicsApi, Errors, ZERO_UUID } from '@streambus/protocol'
import type { ApiError, Commands } from '../controller/controller.ts'
import { undeletionEpochOf } from '../controller/topic-deletion.ts'
import type { TopicImage } from '../metadata/image.ts'
import type { Access } from '../security/access.ts'
import { invalidRequestError, QUOTA_EXCEEDED_ERROR, TOPIC_DENIED } from './errors.ts'
import { type HandlerOf, handler, type RequestContext, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { mapSequentially } from './time-slicing.ts'

const TOPIC_ID_SINCE = 6
const DISABLED_SINCE = 3
/** Older versions do not have THROTTLING_QUOTA_EXCEEDED. */
const THROTTLED_SINCE = 5
const STALE_METADATA_ERROR = {
  errorCode: Errors.NOT_CONTROLLER.code,
  errorMessage: 'this broker does not know the topic, and no active controller confirms that its metadata is current'
}

type TopicResponse = ResponseOf<typeof deleteTopicsApi>['responses'][number]

interface TopicRequest {
  readonly name: string | null
  readonly topicId: string
}

export function deleteTopicsHandler(
  services: Services<'clock' | 'controller' | 'settings' | 'isUpToDate'>
): HandlerOf<typeof deleteTopicsApi> {
  return handler(deleteTopicsApi, async (request, context) => {
    const targets =
      context.apiVersion >= TOPIC_ID_SINCE
        ? request.topics
        : request.topicNames.map(name => ({ name, topicId: ZERO_UUID }))
    if (!services.settings()['delete.topic.enable'])
      return { responses: targets.map(target => ({ ...target, ...deletionDisabledError(context) })) }
    const { image } = services.controller
    const find = ({ name, topicId }: TopicRequest): TopicImage | undefined =>
      name === null ? image.topicById(topicId) : image.topicByName(name)
    // Unless all topics were found by id, the metadata must be up to date. A stale image may lack a new topic, which
    // the client would then treat as deleted, or map a name to an older topic.
    const isResolved = targets.every(target => target.name === null && find(target) !== undefined)
    const isMetadataCurrent = isResolved || (await services.isUpToDate())
    const topics = targets.map(find)
    const duplicates = duplicateIndexes(targets, topics)
    const deleteOne = ([i, target]: readonly [number, TopicRequest]): TopicResponse | Promise<TopicResponse> => {
      const failure = duplicates.has(i)
        ? invalidRequestError('the topic appears twice in the request')
        : identifierError(target)
      if (failure !== null) return { ...target, ...failure }
      const denial = authorizationError(context.access, target, topics[i])
      if (denial !== null) return denial
      const count = topics[i]?.partitions.length ?? 0
      const isWithinQuota = count === 0 || context.mayChange(count, context.apiVersion >= THROTTLED_SINCE)
      return isWithinQuota
        ? deleteTopic(services.controller, target, topics[i], isMetadataCurrent)
        : { ...target, ...QUOTA_EXCEEDED_ERROR }
    }
    return { responses: await mapSequentially(services.clock, targets.entries(), deleteOne) }
  })
}

/** The indexes of the entries that refer to the same topic as another entry, by name or by id. */
function duplicateIndexes(
  targets: readonly TopicRequest[],
  topics: readonly (TopicImage | undefined)[]
): ReadonlySet<number> {
  const firstIndexByKey = new Map<string, number>()
  const duplicates = new Set<number>()
  targets.forEach((target, i) => {
    const key = topics[i]?.id ?? target.name ?? target.topicId
    const firstIndex = firstIndexByKey.get(key)
    if (firstIndex === undefined) firstIndexByKey.set(key, i)
    else duplicates.add(firstIndex).add(i)
  })
  return duplicates
}

function identifierError({ name, topicId }: TopicRequest): ApiError | null {
  const hasName = name !== null
  const hasId = topicId !== ZERO_UUID
  if (hasName === hasId) return invalidRequestError('specify either the topic name or the topic id, not both')
  return null
}

/** Returns null if the deletion is authorized. Without Describe, a client does not learn the name for an id. */
function authorizationError(access: Access, target: TopicRequest, topic: TopicImage | undefined): TopicResponse | null {
  const name = topic?.name ?? target.name
  if (name === null || access.wouldAllow('DELETE', 'CLUSTER', CLUSTER_NAME)) return null
  if (access.isAllowed('DELETE', 'TOPIC', name)) return null
  const mayDescribe = access.wouldAllow('DESCRIBE', 'TOPIC', name)
  // A client with the Describe permission may learn that the topic does not exist.
  if (topic === undefined && mayDescribe) return null
  const isNameVisible = target.name !== null || mayDescribe
  return { name: isNameVisible ? name : null, topicId: target.topicId, ...TOPIC_DENIED }
}

async function deleteTopic(
  controller: Commands,
  target: TopicRequest,
  topic: TopicImage | undefined,
  isMetadataCurrent: boolean
): Promise<TopicResponse> {
  const result = topic === undefined ? null : await controller.deleteTopic(topic.id, undeletionEpochOf(topic))
  if (topic !== undefined && result?.errorCode === Errors.NONE.code) {
    return { name: topic.name, topicId: topic.id, errorCode: Errors.NONE.code }
  }
  // Return the controller's error. An unknown-topic error would stop the client from retrying the failed deletion.
  if (result !== null && result.errorCode !== Errors.UNKNOWN_TOPIC_ID.code) return { ...target, ...result }
  if (!isMetadataCurrent) return { ...target, ...STALE_METADATA_ERROR }
  const error = target.name === null ? Errors.UNKNOWN_TOPIC_ID : Errors.UNKNOWN_TOPIC_OR_PARTITION
  const errorMessage =
    target.name === null ? `no topic has the id ${target.topicId}` : `topic ${target.name} does not exist`
  return { ...target, errorCode: error.code, errorMessage }
}

function deletionDisabledError({ apiVersion }: RequestContext): ApiError {
  const error = apiVersion < DISABLED_SINCE ? Errors.INVALID_REQUEST : Errors.TOPIC_DELETION_DISABLED
  return {
    errorCode: error.code,
    errorMessage: 'topic deletion is disabled; set delete.topic.enable=true to allow it'
  }
}
