// Handles InitProducerId v0–5: allocates a producer id. With a transactional id it fences the previous producer. v3:
// an existing producer sends its id and epoch (KIP-360). v4: PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { Errors, initProducerIdApi } from '@streambus/protocol'
import type { ProducerIdAndEpoch } from '../coordinator/transaction/transaction.ts'
import type { Session } from '../security/session.ts'
import { transactionErrorOf } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const FENCED_VERSION = 4

export function initProducerIdHandler({ transactions }: Services<'transactions'>): HandlerOf<typeof initProducerIdApi> {
  return handler(initProducerIdApi, async (request, { apiVersion, access, session }) => {
    const { transactionalId, transactionTimeoutMs: timeoutMs, producerId, producerEpoch } = request
    if (transactionalId === '') return { errorCode: Errors.INVALID_REQUEST.code, producerEpoch: -1 }
    // Without a transactional id, Kafka assigns a new producer id and ignores the one in the request.
    if (transactionalId === null) {
      // The Write permission on any topic implies IdempotentWrite (KIP-679).
      const mayWrite =
        access.wouldAllow('IDEMPOTENT_WRITE', 'CLUSTER', CLUSTER_NAME) ||
        access.allowsSomewhere('WRITE', 'TOPIC') ||
        access.isAllowed('IDEMPOTENT_WRITE', 'CLUSTER', CLUSTER_NAME)
      if (mayWrite) return initIdempotentProducer(transactions, session)
      return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code, producerEpoch: -1 }
    }
    if (!access.isAllowed('WRITE', 'TRANSACTIONAL_ID', transactionalId)) {
      return { errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code, producerEpoch: -1 }
    }
    const hasProducerId = producerId >= 0 && producerEpoch >= 0
    if (!hasProducerId && (producerId >= 0 || producerEpoch >= 0)) {
      return { errorCode: Errors.INVALID_REQUEST.code, producerEpoch: -1 }
    }
    const current: ProducerIdAndEpoch | null = hasProducerId ? { producerId, producerEpoch } : null
    try {
      return {
        errorCode: Errors.NONE.code,
        ...(await transactions.coordinator.init(transactionalId, { timeoutMs, current }))
      }
    } catch (error) {
      const errorName = transactionErrorOf(error, { supportsProducerFenced: apiVersion >= FENCED_VERSION })
      return { errorCode: Errors[errorName].code, producerEpoch: -1 }
    }
  })
}

async function initIdempotentProducer(
  { producerIds, idLimits }: Services<'transactions'>['transactions'],
  { client, principal }: Session
) {
  try {
    idLimits.admitProducer(principal)
    const producerId = await producerIds.take()
    client?.receivedProducerId()
    return { errorCode: Errors.NONE.code, producerId, producerEpoch: 0 }
  } catch (error) {
    return { errorCode: Errors[transactionErrorOf(error, { supportsProducerFenced: true })].code, producerEpoch: -1 }
  }
}
