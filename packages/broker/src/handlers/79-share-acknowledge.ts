// Handles ShareAcknowledge v1–2 (KIP-932): accepts, releases or rejects acquired records. v2: renewals (KIP-1222).
import { type ShareAcknowledgeRequest, type ShareAcknowledgeResponse, shareAcknowledgeApi } from '@streambus/protocol'
import { whenHeard } from './current-leaders.ts'
import type { Handler } from './handler.ts'
import { acknowledgeAll, byTopic, codeOf, NO_LEADER, type ShareDependencies } from './share/share-request.ts'
import { ShareSession } from './share/share-session.ts'

export function shareAcknowledgeHandler(
  dependencies: ShareDependencies
): Handler<ShareAcknowledgeRequest, ShareAcknowledgeResponse> {
  const { shares, shareSessions, clock } = dependencies
  return {
    api: shareAcknowledgeApi,
    pipelined: true,
    async handle(request, context) {
      const session = shareSessions.next(request, context)
      if (!(session instanceof ShareSession)) {
        return { ...codeOf(session), acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] }
      }
      const acknowledged = await acknowledgeAll(dependencies, { request, context, session })
      const partitions = acknowledged.map(
        ({ id, error }) =>
          [id.topicId, { partitionIndex: id.partition, ...codeOf(error), currentLeader: NO_LEADER }] as const
      )
      const acquisitionLockTimeoutMs = shares.settingsOf(session.groupId).lockDurationMs
      return whenHeard(
        { ...codeOf(null), acquisitionLockTimeoutMs, ...byTopic(dependencies, partitions, context) },
        clock
      )
    }
  }
}
