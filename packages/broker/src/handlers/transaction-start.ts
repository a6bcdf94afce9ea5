// Adds the partitions of a produce request to its transaction at the coordinator.
import { isTransactional, readBaseSequence, readProducerEpoch, readProducerId } from '@streambus/protocol/records'
import { AppendRefused } from '@streambus/storage-log'
import type { ProducerName } from '../coordinator/transaction/transaction.ts'
import type { TransactionStarts } from '../coordinator/transaction/transaction-starts.ts'
import type { Replica } from '../replica/replica.ts'

/** From here on partitions join their transaction by themselves (KIP-890). */
const IMPLICIT_SINCE = 12

export type StartedTransactions = Pick<TransactionStarts, 'verify' | 'addPartitions'>

/** Partitions that one producer adds in the same turn of the event loop. */
interface Joining extends ProducerName {
  readonly partitions: Map<string, Set<number>>
  readonly joined: Promise<void>
}

/** Also while the one before is open here: its producer may go on before all partitions know the end (KIP-890). */
export function beginsTransaction({ log }: Replica, batch: Buffer): boolean {
  if (!isTransactional(batch, 0)) return false
  const { firstOffset, producerEpoch } = log.transactionOf(readProducerId(batch, 0))
  return firstOffset < 0 || producerEpoch < readProducerEpoch(batch, 0)
}

/**
 * Calls `ask` until no marker has come while the coordinator was asked, which may have meant the transaction before
 * that one. Resolves with the admission.
 */
export async function admitted(admission: () => number, ask: () => Promise<void>): Promise<number> {
  for (;;) {
    const before = admission()
    await ask()
    if (admission() === before) return before
  }
}

/** Registers the partitions of one produce request with its transaction. */
export class TransactionStart {
  readonly #transactions: StartedTransactions
  readonly #transactionalId: string
  readonly #isImplicit: boolean
  #joining: Joining | null = null

  constructor(
    transactions: StartedTransactions,
    { transactionalId, apiVersion }: { readonly transactionalId: string; readonly apiVersion: number }
  ) {
    this.#transactions = transactions
    this.#transactionalId = transactionalId
    this.#isImplicit = apiVersion >= IMPLICIT_SINCE
  }

  /**
   * The coordinator has to know that the transaction is to end in this partition, too. Resolves with the admission of
   * the batch, which is the first one there. Rejects with CoordinatorError or AppendRefused.
   */
  admit(replica: Replica, batch: Buffer): Promise<number> {
    const producerId = readProducerId(batch, 0)
    return admitted(
      () => replica.log.transactionOf(producerId).admission,
      () => this.#ask(replica, batch)
    )
  }

  async #ask({ topic, index, log }: Replica, batch: Buffer): Promise<void> {
    const producer = { producerId: readProducerId(batch, 0), producerEpoch: readProducerEpoch(batch, 0) }
    const { producerEpoch: knownEpoch } = log.transactionOf(producer.producerId)
    const baseSequence = readBaseSequence(batch, 0)
    if (!this.#isImplicit) {
      await this.#transactions.verify(this.#transactionalId, producer, new Map([[topic, new Set([index])]]))
    } else if (baseSequence === 0 || knownEpoch === producer.producerEpoch) {
      // The second is a client that has just changed to this protocol: franz-go goes on with its epoch and sequences.
      await this.#join(producer, topic, index)
    } else if (producer.producerEpoch < knownEpoch) {
      // Of a transaction that somebody else has ended. Only this error lets clients abort it and go on.
      const message = `epoch ${producer.producerEpoch} is older than ${knownEpoch}: the transaction has ended`
      throw new AppendRefused('INVALID_PRODUCER_EPOCH', message)
    } else {
      const message = `the first batch of a transaction must have sequence 0, not ${baseSequence}`
      throw new AppendRefused('OUT_OF_ORDER_SEQUENCE_NUMBER', message)
    }
  }

  /** All that the request begins at once is one record of the coordinator. */
  #join(producer: ProducerName, topic: string, index: number): Promise<void> {
    const { producerId, producerEpoch } = producer
    const present = this.#joining
    const isSame = present?.producerId === producerId && present.producerEpoch === producerEpoch
    const joining = isSame ? present : this.#begin(producer)
    const indexes = joining.partitions.get(topic) ?? new Set()
    joining.partitions.set(topic, indexes.add(index))
    return joining.joined
  }

  #begin(producer: ProducerName): Joining {
    const partitions = new Map<string, Set<number>>()
    // Not at once: the request goes on to name partitions.
    const joined = Promise.resolve().then(() => {
      if (this.#joining === joining) this.#joining = null
      return this.#transactions.addPartitions(this.#transactionalId, producer, { partitions, version: 2 })
    })
    const joining: Joining = { ...producer, partitions, joined }
    this.#joining = joining
    return joining
  }
}
