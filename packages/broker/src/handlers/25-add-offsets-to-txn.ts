// Handles AddOffsetsToTxn v0–4: a producer will commit offsets of a group with its transaction. v2: PRODUCER_FENCED
// instead of INVALID_PRODUCER_EPOCH.
import { addOffsetsToTxnApi, Errors } from '@streambus/protocol'
import { transactionErrorOf } from './errors.ts'
import type { HandlerOf } from './handler.ts'
import type { Services } from './services.ts'

const FENCED_VERSION = 2

export function addOffsetsToTxnHandler({
  transactions
}: Services<'transactions'>): HandlerOf<typeof addOffsetsToTxnApi> {
  return {
    api: addOffsetsToTxnApi,
    pipelined: true,
    async handle({ transactionalId, producerId, producerEpoch, groupId }, { apiVersion, access }) {
      if (!access.isAllowed('WRITE', 'TRANSACTIONAL_ID', transactionalId)) {
        return { throttleTimeMs: 0, errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code }
      }
      if (!access.isAllowed('READ', 'GROUP', groupId)) {
        return { throttleTimeMs: 0, errorCode: Errors.GROUP_AUTHORIZATION_FAILED.code }
      }
      try {
        await transactions.coordinator.addOffsets(
          transactionalId,
          { producerId, producerEpoch },
          { groupId, version: 0 }
        )
        return { throttleTimeMs: 0, errorCode: Errors.NONE.code }
      } catch (error) {
        const errorName = transactionErrorOf(error, { supportsProducerFenced: apiVersion >= FENCED_VERSION })
        return { throttleTimeMs: 0, errorCode: Errors[errorName].code }
      }
    }
  }
}
