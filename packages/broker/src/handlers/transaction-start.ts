// Adds the partitions of a produce request to its transaction at the coordinator.
import { isTransactional, readBaseSequence, readProducerEpoch, readProducerId } from '@streambus/protocol/records'
import { AppendError } from '@streambus/storage-log'
import type { ProducerIdAndEpoch } from '../coordinator/transaction/transaction.ts'
import type { TransactionRouter } from '../coordinator/transaction/transaction-router.ts'
import type { Leadership } from '../replica/leadership.ts'
import type { Replica } from '../replica/replica.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'

/** From this Produce version on, partitions are added to the transaction implicitly (KIP-890). */
const IMPLICIT_ADD_SINCE = 12

export type TransactionVerifier = Pick<TransactionRouter, 'verify' | 'addPartitions'>

/** Partitions that one producer adds in the same turn of the event loop. */
interface PartitionBatch extends ProducerIdAndEpoch {
  readonly partitions: Map<string, Set<number>>
  readonly leaderEpochs: Map<string, number>
  readonly whenAdded: Promise<void>
}

/**
 * Whether the batch is its transaction's first in this partition. The previous transaction may still be open here,
 * because a producer can continue before all markers are written (KIP-890).
 */
export function beginsTransaction({ log }: Replica, batch: Buffer): boolean {
  if (!isTransactional(batch, 0)) return false
  const { firstOffset, producerEpoch } = log.transactionOf(readProducerId(batch, 0))
  return firstOffset < 0 || producerEpoch < readProducerEpoch(batch, 0)
}

/**
 * Calls the coordinator, and resolves with the verification guard, a number that changes with each marker. If a marker
 * is appended meanwhile, the response may refer to the previous transaction, so the call is repeated. Without an epoch
 * for each transaction, the request itself may be from the previous transaction, so its producer must repeat it.
 */
export async function verifyWithCoordinator(
  currentGuard: () => number,
  callCoordinator: () => Promise<void>,
  hasOwnEpoch: boolean
): Promise<number> {
  for (;;) {
    const initialGuard = currentGuard()
    await callCoordinator()
    if (currentGuard() === initialGuard) return initialGuard
    if (!hasOwnEpoch) throw new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', 'a transaction has ended meanwhile')
  }
}

/** Awaits a slow check of a batch. Like its verification, the check must not carry it into the next transaction. */
export async function checkWithinTransaction(
  { log }: Replica,
  { batch, apiVersion }: { readonly batch: Buffer; readonly apiVersion: number },
  check: () => Promise<void>
): Promise<void> {
  if (apiVersion >= IMPLICIT_ADD_SINCE) return check()
  await verifyWithCoordinator(() => log.transactionOf(readProducerId(batch, 0)).admission, check, false)
}

/** Registers the partitions of one produce request with its transaction. */
export class TransactionStart {
  readonly #transactions: TransactionVerifier
  readonly #transactionalId: string
  readonly #isImplicit: boolean
  #pendingBatch: PartitionBatch | null = null

  constructor(
    transactions: TransactionVerifier,
    { transactionalId, apiVersion }: { readonly transactionalId: string; readonly apiVersion: number }
  ) {
    this.#transactions = transactions
    this.#transactionalId = transactionalId
    this.#isImplicit = apiVersion >= IMPLICIT_ADD_SINCE
  }

  /**
   * Verifies or adds the partition at the coordinator, so that it will get the transaction's marker. Resolves with the
   * verification guard for `batch`. Rejects with CoordinatorError or AppendError.
   */
  admit(leader: Leadership, batch: Buffer): Promise<number> {
    const producerId = readProducerId(batch, 0)
    return verifyWithCoordinator(
      () => leader.replica.log.transactionOf(producerId).admission,
      () => this.#verifyOrAdd(leader, batch),
      this.#isImplicit
    )
  }

  async #verifyOrAdd(leader: Leadership, batch: Buffer): Promise<void> {
    const { topic, topicId, index, log } = leader.replica
    const producer = { producerId: readProducerId(batch, 0), producerEpoch: readProducerEpoch(batch, 0) }
    const { producerEpoch: knownEpoch } = log.transactionOf(producer.producerId)
    const baseSequence = readBaseSequence(batch, 0)
    if (!this.#isImplicit) {
      const writer = { ...producer, leaderEpochs: new Map([[topicId, leader.epoch]]) }
      await this.#transactions.verify(this.#transactionalId, writer, new Map([[topic, new Set([index])]]))
    } else if (baseSequence === 0 || knownEpoch === producer.producerEpoch) {
      // If the partition knows the producer epoch, the base sequence need not be 0: franz-go does not reset its
      // sequence numbers when it switches to the KIP-890 protocol.
      await this.#addPartition(producer, leader)
    } else if (producer.producerEpoch < knownEpoch) {
      // The transaction has ended, unknown to its producer. Only this error lets clients abort and continue.
      const message = `epoch ${producer.producerEpoch} is older than ${knownEpoch}: the transaction has ended`
      throw new AppendError('INVALID_PRODUCER_EPOCH', message)
    } else {
      const message = `the first batch of a transaction must have sequence 0, not ${baseSequence}`
      throw new AppendError('OUT_OF_ORDER_SEQUENCE_NUMBER', message)
    }
  }

  /** Batches the partitions of one request, so that the coordinator writes a single record for them. */
  #addPartition(
    producer: ProducerIdAndEpoch,
    { replica: { topic, topicId, index }, epoch }: Leadership
  ): Promise<void> {
    const { producerId, producerEpoch } = producer
    const currentBatch = this.#pendingBatch
    const isSameProducer = currentBatch?.producerId === producerId && currentBatch.producerEpoch === producerEpoch
    const pendingBatch = isSameProducer ? currentBatch : this.#startBatch(producer)
    const indexes = pendingBatch.partitions.get(topic) ?? new Set()
    pendingBatch.partitions.set(topic, indexes.add(index))
    pendingBatch.leaderEpochs.set(topicId, epoch)
    return pendingBatch.whenAdded
  }

  #startBatch(producer: ProducerIdAndEpoch): PartitionBatch {
    const partitions = new Map<string, Set<number>>()
    const writer = { ...producer, leaderEpochs: new Map<string, number>() }
    // Deferred by a microtask, so that the request's other partitions are added in the same coordinator call.
    const whenAdded = Promise.resolve().then(() => {
      if (this.#pendingBatch === pendingBatch) this.#pendingBatch = null
      return this.#transactions.addPartitions(this.#transactionalId, writer, { partitions, version: 2 })
    })
    const pendingBatch: PartitionBatch = { ...writer, partitions, whenAdded }
    this.#pendingBatch = pendingBatch
    return pendingBatch
  }
}
