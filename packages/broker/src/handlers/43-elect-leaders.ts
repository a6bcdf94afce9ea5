// Handles ElectLeaders v0–2: runs preferred or unclean leader elections.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { type ErrorName, Errors, electLeadersApi } from '@streambus/protocol'
import type { TopicImage } from '../metadata/image.ts'
import { partitionErrorFields } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const PREFERRED = 0
const UNCLEAN = 1
const NO_CANDIDATE = {
  errorMessage:
    'No running replica has records, and electing an empty one would truncate the others. Start another replica, or remove each permanently lost broker with `streambus cluster leave ID --unclean`.'
}

export function electLeadersHandler(services: Services<'cluster' | 'image'>): HandlerOf<typeof electLeadersApi> {
  const { cluster, image } = services
  return handler(electLeadersApi, async ({ electionType, topicPartitions }, { access }) => {
    const errorResponse = (error: ErrorName) => ({ errorCode: Errors[error].code, replicaElectionResults: [] })
    if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) return errorResponse('CLUSTER_AUTHORIZATION_FAILED')
    if (electionType !== PREFERRED && electionType !== UNCLEAN) return errorResponse('INVALID_REQUEST')
    const requestedPartitions =
      topicPartitions?.flatMap(({ topic, partitions }) => partitions.map(index => ({ topic, index }))) ??
      [...image.topics()].flatMap(partitionsOf)
    const ids = requestedPartitions.map(({ topic, index }) => ({ topicId: image.topicByName(topic)?.id ?? '', index }))
    const errors = await cluster.electLeaders(ids, electionType === UNCLEAN)
    const results = requestedPartitions.map(({ topic, index }, i) => {
      const hasNoCandidate = electionType === UNCLEAN && errors[i] === 'ELIGIBLE_LEADERS_NOT_AVAILABLE'
      const response = { partitionId: index, ...partitionErrorFields(errors[i]), ...(hasNoCandidate && NO_CANDIDATE) }
      return { topic, response }
    })
    // The response to a request for all partitions omits those that needed no election.
    const reportedResults =
      topicPartitions === null ? results.filter(each => wasElectionNeeded(each.response.errorCode)) : results
    const byTopic = Map.groupBy(reportedResults, ({ topic }) => topic)
    const replicaElectionResults = Array.from(byTopic, ([topic, entries]) => {
      return { topic, partitionResult: entries.map(({ response }) => response) }
    })
    return { errorCode: Errors.NONE.code, replicaElectionResults }
  })
}

function partitionsOf({ name: topic, partitions }: TopicImage): readonly { topic: string; index: number }[] {
  return partitions.map(({ index }) => ({ topic, index }))
}

function wasElectionNeeded(errorCode: number): boolean {
  return errorCode !== Errors.ELECTION_NOT_NEEDED.code
}
