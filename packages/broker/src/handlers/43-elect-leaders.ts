// Handles ElectLeaders v0–2: runs preferred or unclean leader elections.
import {
  type ElectLeadersRequest,
  type ElectLeadersResponse,
  type ErrorName,
  Errors,
  electLeadersApi
} from '@streambus/protocol'
import type { ClusterCommands } from '../controller/cluster-commands.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import type { Handler } from './handler.ts'
import { answerOf, byTopic } from './partition-answers.ts'

const PREFERRED = 0
const UNCLEAN = 1
const NO_CANDIDATE = {
  errorMessage:
    'No running replica has records, and electing an empty one would truncate the others. Start another replica, or remove each permanently lost broker with `streambus cluster leave ID --unclean`.'
}

export function electLeadersHandler({
  cluster,
  image
}: {
  readonly cluster: Pick<ClusterCommands, 'electLeaders'>
  readonly image: MetadataImage
}): Handler<ElectLeadersRequest, ElectLeadersResponse> {
  return {
    api: electLeadersApi,
    async handle({ electionType, topicPartitions }, { access }) {
      const refused = (error: ErrorName) => ({ errorCode: Errors[error].code, replicaElectionResults: [] })
      if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) return refused('CLUSTER_AUTHORIZATION_FAILED')
      if (electionType !== PREFERRED && electionType !== UNCLEAN) return refused('INVALID_REQUEST')
      const asked =
        topicPartitions?.flatMap(({ topic, partitions }) => partitions.map(index => ({ topic, index }))) ??
        [...image.topics()].flatMap(allOf)
      const named = asked.map(({ topic, index }) => ({ topicId: image.topicByName(topic)?.id ?? '', index }))
      const answers = await cluster.electLeaders(named, electionType === UNCLEAN)
      const results = asked.map(({ topic, index }, i) => {
        const isRefused = electionType === UNCLEAN && answers[i] === 'ELIGIBLE_LEADERS_NOT_AVAILABLE'
        return { topic, answer: { partitionId: index, ...answerOf(answers[i]), ...(isRefused && NO_CANDIDATE) } }
      })
      // Of all partitions only those that have a new leader are of interest.
      const told = topicPartitions === null ? results.filter(each => isNews(each.answer.errorCode)) : results
      const replicaElectionResults = byTopic(told).map(([topic, partitionResult]) => ({ topic, partitionResult }))
      return { errorCode: Errors.NONE.code, replicaElectionResults }
    }
  }
}

function allOf({ name: topic, partitions }: TopicImage): readonly { topic: string; index: number }[] {
  return partitions.map(({ index }) => ({ topic, index }))
}

function isNews(errorCode: number): boolean {
  return errorCode !== Errors.ELECTION_NOT_NEEDED.code
}
