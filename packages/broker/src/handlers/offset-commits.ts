// Parses the offsets and builds the response for OffsetCommit and TxnOffsetCommit.
import {
  type ErrorName,
  Errors,
  type Input,
  type OffsetCommitRequest,
  type OffsetCommitResponse
} from '@streambus/protocol'
import type { PartitionCommit } from '../coordinator/group/offsets/offset-metadata-manager.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import type { RequestContext } from './handler.ts'

type TopicRequest = OffsetCommitRequest['topics'][number]
type TopicResponse = Input<OffsetCommitResponse>['topics'][number]

export interface ParsedCommits {
  /** Commits for the partitions that exist and that the client may read. */
  readonly commits: readonly PartitionCommit[]
  /** The response's topics, in which all other partitions already have their errors. */
  readonly topics: readonly TopicResponse[]
  /** Writes the result of each of `commits` into `topics`. */
  setErrors(errors: readonly ErrorName[]): void
}

export interface ParseOptions extends Pick<RequestContext, 'access'> {
  readonly image: MetadataImage
  /** Whether the request's version identifies topics by id. */
  readonly isById: boolean
  /** An error that every partition gets, or null. */
  readonly requestError: ErrorName | null
}

export function parseCommits(requestedTopics: readonly TopicRequest[], options: ParseOptions): ParsedCommits {
  const commits: PartitionCommit[] = []
  const pendingResponses: { partitionIndex: number; errorCode: number }[] = []
  const topics = requestedTopics.map(({ name, topicId, partitions }): TopicResponse => {
    const topic = options.requestError ?? resolveTopic({ name, topicId }, options)
    const responses = partitions.map(partition => {
      const response = { partitionIndex: partition.partitionIndex, errorCode: Errors.NONE.code }
      if (typeof topic === 'string') response.errorCode = Errors[topic].code
      else if (topic.partitions[partition.partitionIndex] === undefined) {
        response.errorCode = Errors.UNKNOWN_TOPIC_OR_PARTITION.code
      } else {
        commits.push(commitOf(topic, partition))
        pendingResponses.push(response)
      }
      return response
    })
    return { ...(options.isById ? { topicId } : { name }), partitions: responses }
  })
  const setErrors = (errors: readonly ErrorName[]): void => {
    for (const [i, response] of pendingResponses.entries()) response.errorCode = Errors[errors[i] ?? 'NONE'].code
  }
  return { commits, topics, setErrors }
}

/** Returns the requested topic, or the error for its partitions. */
function resolveTopic(
  { name, topicId }: Pick<TopicRequest, 'name' | 'topicId'>,
  { image, isById, access }: ParseOptions
): TopicImage | ErrorName {
  const topic = isById ? image.topicById(topicId) : image.topicByName(name)
  if (topic === undefined && isById) return 'UNKNOWN_TOPIC_ID'
  if (!access.isAllowed('READ', 'TOPIC', topic?.name ?? name)) return 'TOPIC_AUTHORIZATION_FAILED'
  return topic ?? 'UNKNOWN_TOPIC_OR_PARTITION'
}

function commitOf(
  { name: topic, id: topicId }: TopicImage,
  partition: TopicRequest['partitions'][number]
): PartitionCommit {
  return {
    topic,
    topicId,
    partition: partition.partitionIndex,
    offset: partition.committedOffset,
    leaderEpoch: partition.committedLeaderEpoch,
    metadata: partition.committedMetadata
  }
}
