// Handles EndTxn v0–5: commits or aborts a transaction. v2: PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH. v5: the
// producer gets a new epoch for its next transaction (KIP-890).
import { Errors, endTxnApi } from '@streambus/protocol'
import { transactionErrorOf } from './errors.ts'
import { type HandlerOf, pipelinedHandler } from './handler.ts'
import type { Services } from './services.ts'

const FENCED_VERSION = 2
const EPOCH_BUMP_VERSION = 5

/** Responds once the decision is committed to the transaction log. The markers are written afterwards. */
export function endTxnHandler({ transactions }: Services<'transactions'>): HandlerOf<typeof endTxnApi> {
  return pipelinedHandler(endTxnApi, async (request, { apiVersion, access }) => {
    const { transactionalId, producerId, producerEpoch, committed } = request
    if (!access.isAllowed('WRITE', 'TRANSACTIONAL_ID', transactionalId)) {
      return { throttleTimeMs: 0, errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code }
    }
    try {
      const producer = { producerId, producerEpoch }
      if (apiVersion >= EPOCH_BUMP_VERSION) {
        const nextProducer = await transactions.coordinator.endWithEpoch(transactionalId, producer, committed)
        return { throttleTimeMs: 0, errorCode: Errors.NONE.code, ...nextProducer }
      }
      await transactions.coordinator.end(transactionalId, producer, committed)
      return { throttleTimeMs: 0, errorCode: Errors.NONE.code }
    } catch (error) {
      const errorName = transactionErrorOf(error, { supportsProducerFenced: apiVersion >= FENCED_VERSION })
      return { throttleTimeMs: 0, errorCode: Errors[errorName].code }
    }
  })
}
