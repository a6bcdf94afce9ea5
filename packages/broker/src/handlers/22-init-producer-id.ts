// Handles InitProducerId v0–5: gives producers their ids. With a transactional id it fences the previous producer.
// v3: a producer that goes on names its id and epoch (KIP-360). v4: PRODUCER_FENCED instead of
// INVALID_PRODUCER_EPOCH.
import { Errors, type InitProducerIdRequest, type InitProducerIdResponse, initProducerIdApi } from '@streambus/protocol'
import { ProposalRefused } from '../controller/quorum/metadata-stream.ts'
import type { ProducerIds } from '../coordinator/transaction/producer-ids.ts'
import type { ProducerName } from '../coordinator/transaction/transaction.ts'
import type { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import type { Handler } from './handler.ts'
import { transactionErrorOf } from './transaction-error.ts'

const FENCED_VERSION = 4

export function initProducerIdHandler({
  producerIds,
  transactions
}: {
  readonly producerIds: ProducerIds
  readonly transactions: TransactionCoordinator
}): Handler<InitProducerIdRequest, InitProducerIdResponse> {
  return {
    api: initProducerIdApi,
    async handle(request, { apiVersion, access }) {
      const { transactionalId, transactionTimeoutMs: timeoutMs, producerId, producerEpoch } = request
      if (transactionalId === '') return { errorCode: Errors.INVALID_REQUEST.code, producerEpoch: -1 }
      // Without a transactional id Kafka hands out a new id, whatever the request says.
      if (transactionalId === null) {
        // Who may write to some topic needs no further right for it (KIP-679).
        const mayWrite =
          access.wouldAllow('IDEMPOTENT_WRITE', 'CLUSTER', CLUSTER_NAME) ||
          access.allowsSomewhere('WRITE', 'TOPIC') ||
          access.isAllowed('IDEMPOTENT_WRITE', 'CLUSTER', CLUSTER_NAME)
        if (mayWrite) return idempotent(producerIds)
        return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code, producerEpoch: -1 }
      }
      if (!access.isAllowed('WRITE', 'TRANSACTIONAL_ID', transactionalId)) {
        return { errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code, producerEpoch: -1 }
      }
      const isNamed = producerId >= 0 && producerEpoch >= 0
      if (!isNamed && (producerId >= 0 || producerEpoch >= 0)) {
        return { errorCode: Errors.INVALID_REQUEST.code, producerEpoch: -1 }
      }
      const current: ProducerName | null = isNamed ? { producerId, producerEpoch } : null
      try {
        return { errorCode: Errors.NONE.code, ...(await transactions.init(transactionalId, { timeoutMs, current })) }
      } catch (error) {
        const errorName = transactionErrorOf(error, { isFencedKnown: apiVersion >= FENCED_VERSION })
        return { errorCode: Errors[errorName].code, producerEpoch: -1 }
      }
    }
  }
}

async function idempotent(producerIds: ProducerIds) {
  try {
    return { errorCode: Errors.NONE.code, producerId: await producerIds.take(), producerEpoch: 0 }
  } catch (error) {
    if (!(error instanceof ProposalRefused)) throw error
    // Retriable: the disk is full now and may have room again.
    return { errorCode: Errors.COORDINATOR_NOT_AVAILABLE.code, producerEpoch: -1 }
  }
}
