// Handles EndTxn v0–5: commits or aborts a transaction. v2: PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH. v5: the
// producer gets a new epoch for its next transaction (KIP-890).
import { type EndTxnRequest, type EndTxnResponse, Errors, endTxnApi } from '@streambus/protocol'
import type { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts'
import { transactionErrorOf } from './errors.ts'
import type { Handler } from './handler.ts'

const FENCED_VERSION = 2
const EPOCH_VERSION = 5

/** Responds once the decision is committed to the transaction log. The markers are written afterwards. */
export function endTxnHandler({
  transactions
}: {
  readonly transactions: TransactionCoordinator
}): Handler<EndTxnRequest, EndTxnResponse> {
  return {
    api: endTxnApi,
    pipelined: true,
    async handle({ transactionalId, producerId, producerEpoch, committed }, { apiVersion, access }) {
      if (!access.isAllowed('WRITE', 'TRANSACTIONAL_ID', transactionalId)) {
        return { throttleTimeMs: 0, errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code }
      }
      try {
        const producer = { producerId, producerEpoch }
        if (apiVersion >= EPOCH_VERSION) {
          const next = await transactions.endWithEpoch(transactionalId, producer, committed)
          return { throttleTimeMs: 0, errorCode: Errors.NONE.code, ...next }
        }
        await transactions.end(transactionalId, producer, committed)
        return { throttleTimeMs: 0, errorCode: Errors.NONE.code }
      } catch (error) {
        const errorName = transactionErrorOf(error, { supportsProducerFenced: apiVersion >= FENCED_VERSION })
        return { throttleTimeMs: 0, errorCode: Errors[errorName].code }
      }
    }
  }
}
