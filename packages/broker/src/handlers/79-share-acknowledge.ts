// Handles ShareAcknowledge v1–2 (KIP-932): accepts, releases or rejects acquired records. v2: renewals (KIP-1222).
import { type ShareAcknowledgeRequest, type ShareAcknowledgeResponse, shareAcknowledgeApi } from '@streambus/protocol'
import type { Handler } from './handler.ts'
import {
  acknowledgeAll,
  codeOf,
  errorResponse,
  NO_LEADER,
  type ShareDependencies,
  shareResponse
} from './share/share-request.ts'
import { ShareSession } from './share/share-session.ts'

export function shareAcknowledgeHandler(
  dependencies: ShareDependencies
): Handler<ShareAcknowledgeRequest, ShareAcknowledgeResponse> {
  return {
    api: shareAcknowledgeApi,
    pipelined: true,
    async handle(request, context) {
      const session = dependencies.shareSessions.next(request, context)
      if (!(session instanceof ShareSession)) return errorResponse(session)
      const call = { request, context, session }
      const acknowledged = await acknowledgeAll(dependencies, call)
      const partitions = acknowledged.map(
        ({ id, error }) =>
          [id.topicId, { partitionIndex: id.partition, ...codeOf(error), currentLeader: NO_LEADER }] as const
      )
      return shareResponse(dependencies, call, partitions)
    }
  }
}
