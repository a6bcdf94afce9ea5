// Handles ShareFetch v1–2 (KIP-932): acknowledges records and acquires more. v2: acquire modes (KIP-1206), which do not
// differ here because a response never exceeds its record limit, and renewals (KIP-1222).
import { type ShareFetchRequest, type ShareFetchResponse, shareFetchApi } from '@streambus/protocol'
import { keepsLocks } from '../config/share-group.ts'
import type { SharePartitionId } from '../rpc/share-state.ts'
import { invalidRequest, type ShareError } from '../share/acknowledge.ts'
import { type HandlerOf, pipelinedHandler, type ResponseOf } from './handler.ts'
import { ShareFetchCall } from './share/share-fetch-call.ts'
import {
  acknowledgeAll,
  errorResponse,
  NO_LEADER,
  type ShareRequest,
  type ShareServices,
  shareErrorFields,
  shareResponse
} from './share/share-request.ts'
import { partitionKey, ShareSession } from './share/share-session.ts'
import { OPEN_EPOCH } from './share/share-sessions.ts'

/** Maximum delay of a SHARE_SESSION_LIMIT_REACHED response. The delay keeps clients from retrying in a tight loop. */
const LIMIT_WAIT_MS_MAX = 5_000
const NO_RECORDS: Buffer = Buffer.alloc(0)

type Response = ResponseOf<typeof shareFetchApi>
type PartitionResponse = ShareFetchResponse['responses'][number]['partitions'][number]
type MutablePartitionResponse = { -readonly [Field in keyof PartitionResponse]: PartitionResponse[Field] }

export function shareFetchHandler(services: ShareServices): HandlerOf<typeof shareFetchApi> {
  // Pipelined, so that the session's next request can end this long poll instead of queuing behind it with
  // acknowledgements.
  return pipelinedHandler(shareFetchApi, (request, context) => {
    const session = renewalProblem(request) ?? services.shareSessions.forFetch(request, context)
    if (session instanceof ShareSession) return respond(services, { request, context, session })
    const response = errorResponse(session)
    if (session.errorName !== 'SHARE_SESSION_LIMIT_REACHED' || request.maxWaitMs <= 0) return response
    const waitMs = Math.min(request.maxWaitMs, LIMIT_WAIT_MS_MAX)
    return new Promise(resolve => {
      services.clock.after(waitMs, () => {
        // A deliberate wait must not count as a slow request.
        context.unpark()
        resolve(response)
      })
    })
  })
}

function renewalProblem(request: ShareFetchRequest): ShareError | null {
  const { isRenewAck, maxWaitMs, minBytes, maxBytes, maxRecords } = request
  if (!isRenewAck || [maxWaitMs, minBytes, maxBytes, maxRecords].every(limit => limit === 0)) return null
  return invalidRequest('with IsRenewAck, MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0')
}

async function respond(services: ShareServices, call: ShareRequest<ShareFetchRequest>): Promise<Response> {
  const { request, session } = call
  const partitions = new Map<string, readonly [string, MutablePartitionResponse]>()
  const responseOf = (id: SharePartitionId): MutablePartitionResponse => {
    const entry = partitions.get(partitionKey(id)) ?? [id.topicId, emptyResponse(id.partition)]
    partitions.set(partitionKey(id), entry)
    return entry[1]
  }
  if (request.shareSessionEpoch === OPEN_EPOCH) for (const { id } of session.partitions()) responseOf(id)
  const [ackResults, fetchResults] = await Promise.all([
    acknowledgeAll(services, call),
    new ShareFetchCall(services, call).run()
  ])
  for (const { id, error } of ackResults) {
    const response = responseOf(id)
    if (error === null) continue
    const { errorCode, errorMessage } = shareErrorFields(error)
    Object.assign(response, { acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage })
  }
  for (const { id, result } of fetchResults) {
    const fields =
      'errorName' in result ? shareErrorFields(result) : { records: result.records, acquiredRecords: result.ranges }
    Object.assign(responseOf(id), fields)
  }
  const response = await shareResponse(services, call, partitions.values())
  if (!request.includeGroupInfo) return response
  const settings = services.shares.settingsOf(session.groupId)
  const { deliveryCountLimit } = settings
  return {
    ...response,
    deliveryCountLimit,
    keepsLocks: keepsLocks(settings),
    hasJobControl: services.shares.hasJobControl()
  }
}

function emptyResponse(partitionIndex: number): MutablePartitionResponse {
  return {
    partitionIndex,
    ...shareErrorFields(null),
    acknowledgeErrorCode: 0,
    acknowledgeErrorMessage: null,
    currentLeader: NO_LEADER,
    records: NO_RECORDS,
    acquiredRecords: []
  }
}
