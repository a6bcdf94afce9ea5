// Handles DescribeTransactions v0: shows the state, the producer and the partitions of transactional ids.
import { describeTransactionsApi, type ErrorName, Errors } from '@streambus/protocol'
import type { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts'
import type { Access } from '../security/access.ts'
import { transactionErrorOf } from './errors.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapConcurrently } from './time-slicing.ts'

type TransactionResponse = ResponseOf<typeof describeTransactionsApi>['transactionStates'][number]

export function describeTransactionsHandler(
  services: Services<'transactions' | 'clock'>
): HandlerOf<typeof describeTransactionsApi> {
  const { transactions, clock } = services
  return handler(describeTransactionsApi, async ({ transactionalIds }, { apiVersion, access }) => {
    const transactionStates = await mapConcurrently(clock, transactionalIds, id =>
      describe(transactions.coordinator, access, id)
    )
    return encodeSliced(clock, describeTransactionsApi, apiVersion, { throttleTimeMs: 0, transactionStates })
  })
}

async function describe(
  transactions: TransactionCoordinator,
  access: Access,
  transactionalId: string
): Promise<TransactionResponse> {
  if (transactionalId === '') return errorResponse(transactionalId, 'INVALID_REQUEST')
  if (!access.isAllowed('DESCRIBE', 'TRANSACTIONAL_ID', transactionalId)) {
    return errorResponse(transactionalId, 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED')
  }
  try {
    const transaction = await transactions.describe(transactionalId)
    if (transaction === null) return errorResponse(transactionalId, 'TRANSACTIONAL_ID_NOT_FOUND')
    return {
      errorCode: Errors.NONE.code,
      transactionalId,
      transactionState: transaction.state,
      transactionTimeoutMs: transaction.timeoutMs,
      transactionStartTimeMs: transaction.startedMs,
      producerId: transaction.producerId,
      producerEpoch: transaction.producerEpoch,
      topics: Array.from(transaction.partitions, ([topic, indexes]) => ({ topic, partitions: [...indexes] })).filter(
        ({ topic }) => access.wouldAllow('DESCRIBE', 'TOPIC', topic)
      )
    }
  } catch (error) {
    return errorResponse(transactionalId, transactionErrorOf(error, { supportsProducerFenced: true }))
  }
}

/** The other fields have the same placeholder values as in Kafka. */
function errorResponse(transactionalId: string, error: ErrorName): TransactionResponse {
  return {
    errorCode: Errors[error].code,
    transactionalId,
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: 0,
    producerId: 0,
    producerEpoch: 0,
    topics: []
  }
}
