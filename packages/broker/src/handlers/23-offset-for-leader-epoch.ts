// Handles OffsetForLeaderEpoch v2–4: returns a leader epoch's end offset, so that clients detect truncation. Needs
// no more than Describe; v3 adds the replica id, which only followers set.
import { type ErrorName, Errors, type OffsetForLeaderEpochRequest, offsetForLeaderEpochApi } from '@streambus/protocol'
import { epochEnd, whenLoaded } from '../replica/across-tiers.ts'
import { RemoteMiss } from '../replica/remote-tier.ts'
import type { Access } from '../security/access.ts'
import { confirmLeaders, type UnconfirmedResponse } from './current-leaders.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'

/** How long a lookup waits for a remote segment's index. The wait delays the whole response. */
const REMOTE_WAIT_MS = 1_000

type PartitionRequest = OffsetForLeaderEpochRequest['topics'][number]['partitions'][number]
type PartitionResponse = ResponseOf<typeof offsetForLeaderEpochApi>['topics'][number]['partitions'][number]

/** Clients use the end offset of an epoch to detect log truncation (KIP-101, KIP-320). */
export function offsetForLeaderEpochHandler(
  services: Services<'partitions' | 'clock'>
): HandlerOf<typeof offsetForLeaderEpochApi> {
  const lookUp = (
    access: Access,
    topic: string,
    request: PartitionRequest,
    unconfirmedResponses: UnconfirmedResponse[]
  ): PartitionResponse => {
    const { partition, currentLeaderEpoch } = request
    const leader = access.isAllowed('DESCRIBE', 'TOPIC', topic)
      ? services.partitions.leader(topic, partition, currentLeaderEpoch)
      : 'TOPIC_AUTHORIZATION_FAILED'
    if (typeof leader === 'string') return errorResponse(request, leader)
    const { epoch, endOffset } = epochEnd(leader.replica, request.leaderEpoch)
    const response = { partition, errorCode: Errors.NONE.code, leaderEpoch: epoch, endOffset }
    // If the client knows a later leader epoch, confirm that this broker is still the leader before responding.
    if (request.leaderEpoch > leader.epoch && leader.inSync !== null) unconfirmedResponses.push({ leader, response })
    return response
  }
  return handler(offsetForLeaderEpochApi, (request, { access }) => {
    const unconfirmedResponses: UnconfirmedResponse[] = []
    const downloads: Promise<void>[] = []
    const topics = request.topics.map(({ topic, partitions: partitionRequests }) => {
      const partitions = partitionRequests.map((partition, position): PartitionResponse => {
        const attempt = (): PartitionResponse => lookUp(access, topic, partition, unconfirmedResponses)
        try {
          return attempt()
        } catch (error) {
          if (!(error instanceof RemoteMiss)) throw error
          const remoteLookup = whenLoaded(services.clock, REMOTE_WAIT_MS, attempt)
          downloads.push(remoteLookup.then(result => void (partitions[position] = result), ignoreRemoteMiss))
          return errorResponse(partition, 'KAFKA_STORAGE_ERROR')
        }
      })
      return { topic, partitions }
    })
    if (unconfirmedResponses.length + downloads.length === 0) return { topics }
    return Promise.all(downloads)
      .then(() => confirmLeaders(unconfirmedResponses))
      .then(() => ({ topics }))
  })
}

function errorResponse({ partition }: PartitionRequest, error: ErrorName): PartitionResponse {
  return { partition, errorCode: Errors[error].code, leaderEpoch: -1, endOffset: -1 }
}

/** Ignores the error for remote data that is not downloaded yet. The download continues, and the client retries. */
function ignoreRemoteMiss(error: unknown): void {
  if (!(error instanceof RemoteMiss)) throw error
}
