// Handles CreatePartitions v0–3: adds partitions to existing topics. `count` is the new total, which cannot decrease.
import { type CreatePartitionsRequest, createPartitionsApi, Errors } from '@streambus/protocol'
import { type ApiError, type Commands, PARTITIONS_PER_REQUEST_MAX } from '../controller/controller.ts'
import { isReadOnly } from '../metadata/mirror-table.ts'
import { invalidRequestError, QUOTA_EXCEEDED_ERROR, TOPIC_CHANGE_DENIED } from './errors.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { mapSequentially } from './time-slicing.ts'

/** Older versions do not have THROTTLING_QUOTA_EXCEEDED. */
const THROTTLED_SINCE = 3

type TopicRequest = CreatePartitionsRequest['topics'][number]
type TopicResponse = ResponseOf<typeof createPartitionsApi>['results'][number]

export function createPartitionsHandler(
  services: Services<'controller' | 'clock'>
): HandlerOf<typeof createPartitionsApi> {
  const { controller, clock } = services
  return handler(createPartitionsApi, async ({ topics, validateOnly }, context) => {
    const errors = validateRequest(controller, topics)
    const errorOf = ({ name, count }: TopicRequest): ApiError | undefined => {
      const error =
        errors.get(name) ??
        (context.access.isAllowed('ALTER', 'TOPIC', name) ? readOnlyError(controller, name) : TOPIC_CHANGE_DENIED)
      const addedCount = count - (controller.image.topicByName(name)?.partitions.length ?? count)
      if (error !== undefined || validateOnly || addedCount <= 0) return error
      return context.mayChange(addedCount, context.apiVersion >= THROTTLED_SINCE) ? undefined : QUOTA_EXCEEDED_ERROR
    }
    const addPartitions = async (topic: TopicRequest): Promise<TopicResponse> => {
      const { name, count, assignments } = topic
      const replicas = assignments?.map(({ brokerIds }) => brokerIds) ?? null
      const { errorCode, errorMessage } =
        errorOf(topic) ??
        (await controller.createPartitions({ name, partitionCount: count, assignments: replicas, validateOnly }))
      return { name, errorCode, errorMessage: errorCode === Errors.NONE.code ? null : errorMessage }
    }
    const uniqueTopics = new Map(topics.map(topic => [topic.name, topic])).values()
    return { results: await mapSequentially(clock, uniqueTopics, addPartitions) }
  })
}

function readOnlyError({ image }: Commands, name: string): ApiError | undefined {
  if (!isReadOnly(image.topicByName(name))) return undefined
  const errorMessage = `topic ${name} is a read-only copy: add the partitions at its source, or promote it first`
  return { errorCode: Errors.POLICY_VIOLATION.code, errorMessage }
}

/** Finds the topics that appear twice, or that exceed the request's limit on new partitions. */
function validateRequest({ image }: Commands, topics: readonly TopicRequest[]): ReadonlyMap<string, ApiError> {
  const errors = new Map<string, ApiError>()
  const seenNames = new Set<string>()
  let addedCount = 0
  for (const { name, count } of topics) {
    if (seenNames.has(name)) errors.set(name, invalidRequestError(`topic ${name} appears twice in the request`))
    seenNames.add(name)
    const newPartitionCount = Math.max(count - (image.topicByName(name)?.partitions.length ?? count), 0)
    if (addedCount + newPartitionCount <= PARTITIONS_PER_REQUEST_MAX) addedCount += newPartitionCount
    else if (!errors.has(name)) {
      const errorMessage = `${newPartitionCount} more partitions: a request may add at most ${PARTITIONS_PER_REQUEST_MAX} in all`
      errors.set(name, { errorCode: Errors.INVALID_PARTITIONS.code, errorMessage })
    }
  }
  return errors
}
