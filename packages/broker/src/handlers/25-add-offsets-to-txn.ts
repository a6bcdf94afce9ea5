// Handles AddOffsetsToTxn v0–4: a producer will commit offsets of a group with its transaction. v2: PRODUCER_FENCED
// instead of INVALID_PRODUCER_EPOCH.
import { addOffsetsToTxnApi, Errors } from '@streambus/protocol'
import { transactionErrorOf } from './errors.ts'
import { type HandlerOf, pipelinedHandler } from './handler.ts'
import type { Services } from './services.ts'

const FENCED_VERSION = 2

export function addOffsetsToTxnHandler(services: Services<'transactions'>): HandlerOf<typeof addOffsetsToTxnApi> {
  const { transactions } = services
  return pipelinedHandler(addOffsetsToTxnApi, async (request, { apiVersion, access }) => {
    const { transactionalId, producerId, producerEpoch, groupId } = request
    if (!access.isAllowed('WRITE', 'TRANSACTIONAL_ID', transactionalId)) {
      return { throttleTimeMs: 0, errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code }
    }
    if (!access.isAllowed('READ', 'GROUP', groupId)) {
      return { throttleTimeMs: 0, errorCode: Errors.GROUP_AUTHORIZATION_FAILED.code }
    }
    try {
      await transactions.coordinator.addOffsets(transactionalId, { producerId, producerEpoch }, { groupId, version: 0 })
      return { throttleTimeMs: 0, errorCode: Errors.NONE.code }
    } catch (error) {
      const errorName = transactionErrorOf(error, { supportsProducerFenced: apiVersion >= FENCED_VERSION })
      return { throttleTimeMs: 0, errorCode: Errors[errorName].code }
    }
  })
}
