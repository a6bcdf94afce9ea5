// Handles DescribeTopicPartitions v0 (KIP-966): describes topics and their partitions, page by page.
import {
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
  describeTopicPartitionsApi,
  Errors,
  type Input,
  ZERO_UUID
} from '@streambus/protocol'
import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import { operationsOn } from './authorized-operations.ts'
import type { Handler, RequestContext } from './handler.ts'
import { missingTopicError } from './missing-topic.ts'

const PARTITIONS_PER_PAGE_MAX = 2_000

type Answer = Input<DescribeTopicPartitionsResponse>
type TopicAnswer = Answer['topics'][number]
type PartitionAnswer = TopicAnswer['partitions'][number]
type Cursor = NonNullable<DescribeTopicPartitionsRequest['cursor']>

export interface DescribeTopicPartitionsDependencies {
  readonly image: MetadataImage
  /** The partition exists and its log cannot be used. */
  readonly isOffline: (topic: string, partition: number) => boolean
}

type Viewed = DescribeTopicPartitionsDependencies & Pick<RequestContext, 'access'>

export function describeTopicPartitionsHandler(
  dependencies: DescribeTopicPartitionsDependencies
): Handler<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse> {
  return {
    api: describeTopicPartitionsApi,
    handle(request, { access }) {
      const asked = new Set(request.topics.map(({ name }) => name))
      const { cursor } = request
      if (cursor !== null && !fits(cursor, asked)) return refuse(cursor, asked)
      return page({ ...dependencies, access }, asked, request)
    }
  }
}

/** A cursor comes from the page before: it names a topic of the same list, if there is one. */
function fits({ topicName, partitionIndex }: Cursor, asked: ReadonlySet<string>): boolean {
  return partitionIndex >= 0 && (asked.size === 0 || asked.has(topicName))
}

/** The answer has no error of its own: each topic carries it. */
function refuse({ topicName }: Cursor, asked: ReadonlySet<string>): Answer {
  const names = asked.size === 0 ? [topicName] : [...asked]
  return { topics: names.map(name => failed(name, Errors.INVALID_REQUEST.code)) }
}

function page(
  dependencies: Viewed,
  asked: ReadonlySet<string>,
  { cursor, responsePartitionLimit }: DescribeTopicPartitionsRequest
): Answer {
  let left = Math.max(Math.min(responsePartitionLimit, PARTITIONS_PER_PAGE_MAX), 1)
  const topics: TopicAnswer[] = []
  for (const name of namesFrom(dependencies, asked, cursor)) {
    if (left === 0) return { topics, nextCursor: { topicName: name, partitionIndex: 0 } }
    if (!dependencies.access.isAllowed('DESCRIBE', 'TOPIC', name)) {
      topics.push(failed(name, Errors.TOPIC_AUTHORIZATION_FAILED.code))
      continue
    }
    const topic = dependencies.image.topicByName(name)
    if (topic === undefined) {
      topics.push(failed(name, missingTopicError(name)))
      continue
    }
    const from = name === cursor?.topicName ? cursor.partitionIndex : 0
    const partitions = topic.partitions.slice(from, from + left)
    topics.push(describe(dependencies, topic, partitions))
    left -= partitions.length
    const next = from + partitions.length
    if (next < topic.partitions.length) return { topics, nextCursor: { topicName: name, partitionIndex: next } }
  }
  return { topics, nextCursor: null }
}

/** Names to describe, in order, from the cursor's on. */
function namesFrom({ image, access }: Viewed, asked: ReadonlySet<string>, cursor: Cursor | null): string[] {
  const all = (): string[] => [...image.topics()].map(({ name }) => name)
  const names = asked.size > 0 ? [...asked] : all().filter(name => access.wouldAllow('DESCRIBE', 'TOPIC', name))
  return names.filter(name => cursor === null || name >= cursor.topicName).sort()
}

function describe(
  { image, isOffline, access }: Viewed,
  { name, id }: TopicImage,
  partitions: readonly PartitionImage[]
): TopicAnswer {
  return {
    errorCode: Errors.NONE.code,
    name,
    topicId: id,
    isInternal: INTERNAL_TOPICS.has(name),
    partitions: partitions.map(partition => describePartition(image, partition, isOffline(name, partition.index))),
    topicAuthorizedOperations: operationsOn(access, 'TOPIC', name)
  }
}

function describePartition(
  { brokers }: Pick<MetadataImage, 'brokers'>,
  partition: PartitionImage,
  isOffline: boolean
): PartitionAnswer {
  const isGone = partition.leader < 0 || isOffline
  const away = partition.replicas.filter(id => brokers.get(id)?.isFenced !== false)
  return {
    errorCode: (isGone ? Errors.LEADER_NOT_AVAILABLE : Errors.NONE).code,
    partitionIndex: partition.index,
    leaderId: isGone ? -1 : partition.leader,
    leaderEpoch: partition.leaderEpoch,
    replicaNodes: [...partition.replicas],
    isrNodes: [...partition.isr],
    // Null is allowed by the protocol and fatal to Kafka's Java client.
    eligibleLeaderReplicas: [...(partition.eligible ?? [])],
    lastKnownElr: [],
    offlineReplicas: isGone && away.length === 0 ? [...partition.replicas] : away
  }
}

function failed(name: string, errorCode: number): TopicAnswer {
  return { errorCode, name, topicId: ZERO_UUID, partitions: [] }
}
