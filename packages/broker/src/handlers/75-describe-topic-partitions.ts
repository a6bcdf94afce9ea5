// Handles DescribeTopicPartitions v0 (KIP-966): describes topics and their partitions, page by page.
import { type DescribeTopicPartitionsRequest, describeTopicPartitionsApi, Errors, ZERO_UUID } from '@streambus/protocol'
import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import { authorizedOperationsOf } from './authorized-operations.ts'
import { missingTopicError } from './errors.ts'
import { type HandlerOf, handler, type RequestContext, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'

const PARTITIONS_PER_PAGE_MAX = 2_000

type Response = ResponseOf<typeof describeTopicPartitionsApi>
type TopicResponse = Response['topics'][number]
type PartitionResponse = TopicResponse['partitions'][number]
type Cursor = NonNullable<DescribeTopicPartitionsRequest['cursor']>

type DescribeTopicPartitionsServices = Services<'image' | 'partitions' | 'nodeId'>

type DescribeContext = DescribeTopicPartitionsServices & Pick<RequestContext, 'access'>

export function describeTopicPartitionsHandler({
  image,
  partitions,
  nodeId
}: DescribeTopicPartitionsServices): HandlerOf<typeof describeTopicPartitionsApi> {
  return handler(describeTopicPartitionsApi, (request, { access }) => {
    const requestedNames = new Set(request.topics.map(({ name }) => name))
    const { cursor } = request
    if (cursor !== null && !isValidCursor(cursor, requestedNames)) return invalidCursorResponse(cursor, requestedNames)
    return buildPage({ image, partitions, nodeId, access }, requestedNames, request)
  })
}

/** A cursor comes from the previous page, so it must name a requested topic, unless all topics are requested. */
function isValidCursor({ topicName, partitionIndex }: Cursor, requestedNames: ReadonlySet<string>): boolean {
  return partitionIndex >= 0 && (requestedNames.size === 0 || requestedNames.has(topicName))
}

/** The response has no top-level error code, so each topic carries the error. */
function invalidCursorResponse({ topicName }: Cursor, requestedNames: ReadonlySet<string>): Response {
  const names = requestedNames.size === 0 ? [topicName] : [...requestedNames]
  return { topics: names.map(name => errorResponse(name, Errors.INVALID_REQUEST.code)) }
}

function buildPage(
  services: DescribeContext,
  requestedNames: ReadonlySet<string>,
  { cursor, responsePartitionLimit }: DescribeTopicPartitionsRequest
): Response {
  let remainingCount = Math.max(Math.min(responsePartitionLimit, PARTITIONS_PER_PAGE_MAX), 1)
  const topics: TopicResponse[] = []
  for (const name of namesFrom(services, requestedNames, cursor)) {
    if (remainingCount === 0) return { topics, nextCursor: { topicName: name, partitionIndex: 0 } }
    if (!services.access.isAllowed('DESCRIBE', 'TOPIC', name)) {
      topics.push(errorResponse(name, Errors.TOPIC_AUTHORIZATION_FAILED.code))
      continue
    }
    const topic = services.image.topicByName(name)
    if (topic === undefined) {
      topics.push(errorResponse(name, missingTopicError(name)))
      continue
    }
    const startIndex = name === cursor?.topicName ? cursor.partitionIndex : 0
    const partitions = topic.partitions.slice(startIndex, startIndex + remainingCount)
    topics.push(describe(services, topic, partitions))
    remainingCount -= partitions.length
    const nextIndex = startIndex + partitions.length
    if (nextIndex < topic.partitions.length)
      return { topics, nextCursor: { topicName: name, partitionIndex: nextIndex } }
  }
  return { topics, nextCursor: null }
}

/** The sorted names of the topics to describe, starting at the cursor. */
function namesFrom(
  { image, access }: DescribeContext,
  requestedNames: ReadonlySet<string>,
  cursor: Cursor | null
): string[] {
  const allNames = (): string[] => [...image.topics()].map(({ name }) => name)
  const names =
    requestedNames.size > 0
      ? [...requestedNames]
      : allNames().filter(name => access.wouldAllow('DESCRIBE', 'TOPIC', name))
  return names.filter(name => cursor === null || name >= cursor.topicName).sort()
}

function describe(
  { image, partitions: replicas, access, nodeId }: DescribeContext,
  { name, id }: TopicImage,
  partitions: readonly PartitionImage[]
): TopicResponse {
  return {
    errorCode: Errors.NONE.code,
    name,
    topicId: id,
    isInternal: INTERNAL_TOPICS.has(name),
    partitions: partitions.map(partition =>
      describePartition(image, partition, replicas.isOffline(name, partition.index) ? nodeId : null)
    ),
    topicAuthorizedOperations: authorizedOperationsOf(access, 'TOPIC', name)
  }
}

function describePartition(
  { brokers }: Pick<MetadataImage, 'brokers'>,
  partition: PartitionImage,
  offlineId: number | null
): PartitionResponse {
  const isLeaderless = partition.leader < 0 || partition.leader === offlineId
  const offlineIds = partition.replicas.filter(id => id === offlineId || brokers.get(id)?.isFenced !== false)
  return {
    errorCode: (isLeaderless ? Errors.LEADER_NOT_AVAILABLE : Errors.NONE).code,
    partitionIndex: partition.index,
    leaderId: isLeaderless ? -1 : partition.leader,
    leaderEpoch: partition.leaderEpoch,
    replicaNodes: [...partition.replicas],
    isrNodes: [...partition.isr],
    // Never send null: the protocol allows it, but Kafka's Java client fails on it.
    eligibleLeaderReplicas: [...(partition.eligible ?? [])],
    lastKnownElr: [],
    offlineReplicas: isLeaderless && offlineIds.length === 0 ? [...partition.replicas] : offlineIds
  }
}

function errorResponse(name: string, errorCode: number): TopicResponse {
  return { errorCode, name, topicId: ZERO_UUID, partitions: [] }
}
