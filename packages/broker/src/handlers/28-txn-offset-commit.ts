// Handles TxnOffsetCommit v0–6: offsets that take effect when a transaction is committed. v3: group member and
// generation, to fence zombie consumers (KIP-447). v5: no AddOffsetsToTxn before it (KIP-890). v6: topic ids instead of
// names, and the errors STALE_MEMBER_EPOCH and GROUP_ID_NOT_FOUND (KIP-1319).
import { type ErrorName, type TxnOffsetCommitRequest, txnOffsetCommitApi } from '@streambus/protocol'
import type { PartitionCommit } from '../coordinator/group/offsets/offset-metadata-manager.ts'
import type { Access } from '../security/access.ts'
import { transactionErrorOf } from './errors.ts'
import { type HandlerOf, pipelinedHandler } from './handler.ts'
import { parseCommits } from './offset-commits.ts'
import type { Services } from './services.ts'
import { verifyWithCoordinator } from './transaction-start.ts'

/** From this version on, the offsets are added to the transaction implicitly (KIP-890). */
const IMPLICIT_ADD_VERSION = 5
const TOPIC_ID_VERSION = 6
const STALE_EPOCH_VERSION = 6

type TxnOffsetCommitServices = Services<'groups' | 'transactions' | 'image'>

export function txnOffsetCommitHandler(services: TxnOffsetCommitServices): HandlerOf<typeof txnOffsetCommitApi> {
  return pipelinedHandler(txnOffsetCommitApi, async (request, { apiVersion, access }) => {
    const { image } = services
    const isById = apiVersion >= TOPIC_ID_VERSION
    const requestError = authorizationError(access, request)
    const { commits, topics, setErrors } = parseCommits(request.topics, { image, access, isById, requestError })
    const isAllRejected = commits.length === 0 && topics.length > 0
    if (!isAllRejected) {
      const errors = await commitAll(services, request, { commits, apiVersion })
      setErrors(errors.map(error => errorForVersion(error, apiVersion)))
    }
    return { throttleTimeMs: 0, topics }
  })
}

function authorizationError(access: Access, { transactionalId, groupId }: TxnOffsetCommitRequest): ErrorName | null {
  if (!access.isAllowed('WRITE', 'TRANSACTIONAL_ID', transactionalId)) return 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED'
  return access.isAllowed('READ', 'GROUP', groupId) ? null : 'GROUP_AUTHORIZATION_FAILED'
}

/** An older producer aborts its transaction after ILLEGAL_GENERATION, but treats STALE_MEMBER_EPOCH as fatal. */
function errorForVersion(error: ErrorName, apiVersion: number): ErrorName {
  return error === 'STALE_MEMBER_EPOCH' && apiVersion < STALE_EPOCH_VERSION ? 'ILLEGAL_GENERATION' : error
}

/** Returns one error name for each of `commits`. */
async function commitAll(
  { groups, transactions }: TxnOffsetCommitServices,
  request: TxnOffsetCommitRequest,
  { commits, apiVersion }: { readonly commits: readonly PartitionCommit[]; readonly apiVersion: number }
): Promise<readonly ErrorName[]> {
  const { transactionalId, groupId, memberId, groupInstanceId: instanceId, producerId, producerEpoch } = request
  const epoch = request.generationIdOrMemberEpoch
  try {
    const producerState = () => groups.transactionOf(groupId, producerId)
    const admission = await verifyWithCoordinator(
      () => producerState()?.admission ?? -1,
      async () => {
        const { firstOffset = -1, producerEpoch: knownEpoch = -1 } = producerState() ?? {}
        if (firstOffset >= 0 && knownEpoch >= producerEpoch) return
        const producer = { producerId, producerEpoch }
        if (apiVersion < IMPLICIT_ADD_VERSION)
          await transactions.starts.verifyOffsets(transactionalId, producer, groupId)
        else await transactions.starts.addOffsets(transactionalId, producer, { groupId, version: 2 })
      },
      apiVersion >= IMPLICIT_ADD_VERSION
    )
    const transaction = { producerId, producerEpoch, admission }
    const caller = { memberId, instanceId, epoch, apiVersion, isTransactional: true }
    return await groups.commitOffsets(groupId, caller, { commits, retentionMs: -1, transaction })
  } catch (error) {
    const errorName = transactionErrorOf(error, { supportsProducerFenced: false })
    return commits.map(() => errorName)
  }
}
