// Requests a producer id for an idempotent or transactional producer (KIP-98).
import { initProducerIdApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { check } from '../check.ts'
import { coordinatorOf } from '../coordinators.ts'

export interface ProducerId {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The Java client's default. The request carries a timeout even without a transactional id. */
const TRANSACTION_TIMEOUT_MS = 60_000

/**
 * With a transactional id, this fences the previous producer of that id and aborts its open transaction. Makes one
 * attempt. Throws BrokerError.
 */
export async function initProducerId(
  cluster: ClusterClient,
  transactionalId: string | null = null,
  transactionTimeoutMs = TRANSACTION_TIMEOUT_MS
): Promise<ProducerId> {
  const connection = await (transactionalId === null
    ? cluster.any()
    : coordinatorOf(cluster, transactionalId, 'transaction'))
  const response = await connection.send(initProducerIdApi, { transactionalId, transactionTimeoutMs })
  check(transactionalId === null ? 'producer id' : `transactional id ${transactionalId}`, response)
  return { producerId: response.producerId, producerEpoch: response.producerEpoch }
}
