// Handles ShareAcknowledge v1–2 (KIP-932): accepts, releases or rejects acquired records. v2: renewals (KIP-1222).
import { shareAcknowledgeApi } from '@streambus/protocol'
import { type HandlerOf, pipelinedHandler } from './handler.ts'
import {
  acknowledgeAll,
  errorResponse,
  NO_LEADER,
  type ShareServices,
  shareErrorFields,
  shareResponse
} from './share/share-request.ts'
import { ShareSession } from './share/share-session.ts'

export function shareAcknowledgeHandler(services: ShareServices): HandlerOf<typeof shareAcknowledgeApi> {
  return pipelinedHandler(shareAcknowledgeApi, async (request, context) => {
    const session = services.shareSessions.next(request, context)
    if (!(session instanceof ShareSession)) return errorResponse(session)
    const call = { request, context, session }
    const ackResults = await acknowledgeAll(services, call)
    const partitions = ackResults.map(
      ({ id, error }) =>
        [id.topicId, { partitionIndex: id.partition, ...shareErrorFields(error), currentLeader: NO_LEADER }] as const
    )
    return shareResponse(services, call, partitions)
  })
}
