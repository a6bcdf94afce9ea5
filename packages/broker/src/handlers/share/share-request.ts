// What ShareFetch and ShareAcknowledge have in common: topic ACLs, acknowledgements, and the parts of their responses.
import { Errors, type ShareAcknowledgeRequest } from '@streambus/protocol'
import type { SharePartitionId } from '../../rpc/share-state.ts'
import { type AcknowledgementBatch, type ShareError, validateAcknowledgements } from '../../share/acknowledge.ts'
import { delayLeaderHint, type LeaderIdAndEpoch, type NodeEndpoint } from '../current-leaders.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import type { ShareSession } from './share-session.ts'
import { CLOSE_EPOCH, type ShareSessions } from './share-sessions.ts'

export interface ShareServices extends Services<'clock' | 'image' | 'parked' | 'shares' | 'addCurrentLeaders'> {
  readonly shareSessions: ShareSessions
  /** The broker's `fetch.max.bytes`. */
  readonly bytesMax: () => number
}

export interface ShareRequest<Request> {
  readonly request: Request
  readonly context: RequestContext
  readonly session: ShareSession
}

export interface PartitionAckResult {
  readonly id: SharePartitionId
  /** Null if the acknowledgements were committed. */
  readonly error: ShareError | null
}

export const NO_LEADER: LeaderIdAndEpoch = { leaderId: -1, leaderEpoch: -1 }

export function topicError({ image }: ShareServices, topicId: string, context: RequestContext): ShareError | null {
  const name = image.topicById(topicId)?.name
  if (name === undefined) return { errorName: 'UNKNOWN_TOPIC_ID', message: null }
  return context.access.isAllowed('READ', 'TOPIC', name)
    ? null
    : { errorName: 'TOPIC_AUTHORIZATION_FAILED', message: null }
}

/**
 * Applies the request's acknowledgements. This is synchronous unless a partition is still loading, so that one write to
 * the coordinator stores both them and the records that the request acquires. A request that closes its session also
 * releases the member's remaining acquisition locks.
 */
export async function acknowledgeAll(
  services: ShareServices,
  call: ShareRequest<ShareAcknowledgeRequest>
): Promise<PartitionAckResult[]> {
  const { request, session } = call
  const results = request.topics.flatMap(({ topicId, partitions }) =>
    partitions
      .filter(({ acknowledgementBatches }) => acknowledgementBatches.length > 0)
      .map(async ({ partitionIndex: partition, acknowledgementBatches }) => {
        const id = { groupId: session.groupId, topicId, partition }
        return { id, error: await acknowledgePartition(services, call, id, acknowledgementBatches) }
      })
  )
  if (request.shareSessionEpoch === CLOSE_EPOCH) session.releaseLocks(false)
  return Promise.all(results)
}

async function acknowledgePartition(
  services: ShareServices,
  { request, context, session }: ShareRequest<ShareAcknowledgeRequest>,
  id: SharePartitionId,
  batches: readonly AcknowledgementBatch[]
): Promise<ShareError | null> {
  const error = topicError(services, id.topicId, context) ?? validateAcknowledgements(batches, request.isRenewAck)
  if (error !== null) return error
  const queue = services.shares.open(id)
  if (typeof queue === 'string') return { errorName: queue, message: null }
  if (queue.isLoading) await queue.settled
  const rejection = queue.acknowledge(session.memberHash, batches)
  // Commit the share state even before returning a rejection, to confirm that this broker is still the leader. A stale
  // leader would wrongly reject acknowledgements of records acquired from the new leader.
  return queue.closedBy ?? (await queue.commit()) ?? rejection
}

export function shareErrorFields(error: ShareError | null): { errorCode: number; errorMessage: string | null } {
  return { errorCode: Errors[error?.errorName ?? 'NONE'].code, errorMessage: error?.message ?? null }
}

interface PartitionResponse {
  readonly partitionIndex: number
  readonly errorCode: number
  currentLeader: LeaderIdAndEpoch
}

interface ShareResponse<Partition> {
  readonly errorCode: number
  readonly errorMessage: string | null
  readonly acquisitionLockTimeoutMs: number
  readonly responses: readonly { readonly topicId: string; readonly partitions: readonly Partition[] }[]
  readonly nodeEndpoints: readonly NodeEndpoint[]
}

export function errorResponse(error: ShareError): ShareResponse<never> {
  return { ...shareErrorFields(error), acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] }
}

/** Groups the partitions' responses by topic, and names the new leaders of those that have moved. */
export function shareResponse<Partition extends PartitionResponse>(
  { addCurrentLeaders, shares, clock }: ShareServices,
  { context, session }: ShareRequest<unknown>,
  partitions: Iterable<readonly [topicId: string, Partition]>
): ShareResponse<Partition> | Promise<ShareResponse<Partition>> {
  const responses = Array.from(
    Map.groupBy(partitions, ([topicId]) => topicId),
    ([topicId, entries]) => ({ topicId, partitions: entries.map(([, response]) => response) })
  )
  const nodeEndpoints = addCurrentLeaders(responses, context.session)
  const acquisitionLockTimeoutMs = shares.settingsOf(session.groupId).lockDurationMs
  return delayLeaderHint({ ...shareErrorFields(null), acquisitionLockTimeoutMs, responses, nodeEndpoints }, clock)
}
