// Parses the offsets and builds the response for OffsetCommit and TxnOffsetCommit.
import {
  type ErrorName,
  Errors,
  type Input,
  type OffsetCommitRequest,
  type OffsetCommitResponse
} from '@streambus/protocol'
import type { Commit } from '../coordinator/group/offsets/offset-verbs.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import type { RequestContext } from './handler.ts'

type TopicRequest = OffsetCommitRequest['topics'][number]
type TopicAnswer = Input<OffsetCommitResponse>['topics'][number]

export interface AskedCommits {
  /** Commits for the partitions that exist and that the client may read. */
  readonly commits: readonly Commit[]
  /** With the errors of all others. */
  readonly topics: readonly TopicAnswer[]
  /** `errors`: one for each of the commits. */
  fail(errors: readonly ErrorName[]): void
}

export interface AskedOptions extends Pick<RequestContext, 'access'> {
  readonly image: MetadataImage
  /** The version of the request has ids of topics, not names. */
  readonly isById: boolean
  /** Why the client may not commit anything; null: it may. */
  readonly refusal: ErrorName | null
}

export function askedCommits(asked: readonly TopicRequest[], options: AskedOptions): AskedCommits {
  const commits: Commit[] = []
  const answered: { partitionIndex: number; errorCode: number }[] = []
  const topics = asked.map(({ name, topicId, partitions }): TopicAnswer => {
    const topic = options.refusal ?? find({ name, topicId }, options)
    const answers = partitions.map(partition => {
      const answer = { partitionIndex: partition.partitionIndex, errorCode: Errors.NONE.code }
      if (typeof topic === 'string') answer.errorCode = Errors[topic].code
      else if (topic.partitions[partition.partitionIndex] === undefined) {
        answer.errorCode = Errors.UNKNOWN_TOPIC_OR_PARTITION.code
      } else {
        commits.push(commitOf(topic, partition))
        answered.push(answer)
      }
      return answer
    })
    return { ...(options.isById ? { topicId } : { name }), partitions: answers }
  })
  const fail = (errors: readonly ErrorName[]): void => {
    for (const [i, answer] of answered.entries()) answer.errorCode = Errors[errors[i] ?? 'NONE'].code
  }
  return { commits, topics, fail }
}

/** The topic that is meant, or why its offsets cannot be committed. */
function find(
  { name, topicId }: Pick<TopicRequest, 'name' | 'topicId'>,
  { image, isById, access }: AskedOptions
): TopicImage | ErrorName {
  const topic = isById ? image.topicById(topicId) : image.topicByName(name)
  if (topic === undefined && isById) return 'UNKNOWN_TOPIC_ID'
  if (!access.isAllowed('READ', 'TOPIC', topic?.name ?? name)) return 'TOPIC_AUTHORIZATION_FAILED'
  return topic ?? 'UNKNOWN_TOPIC_OR_PARTITION'
}

function commitOf({ name: topic, id: topicId }: TopicImage, partition: TopicRequest['partitions'][number]): Commit {
  return {
    topic,
    topicId,
    partition: partition.partitionIndex,
    offset: partition.committedOffset,
    leaderEpoch: partition.committedLeaderEpoch,
    metadata: partition.committedMetadata
  }
}
