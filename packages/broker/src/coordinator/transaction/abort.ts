// Aborts the transaction that an administrator selected, and never a later transaction of the same producer.
import { type Clock, DiskError } from '@streambus/base'
import { AppendError } from '@streambus/storage-log'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import type { Transactions } from './transactions.ts'

/** Both handlers resolve with false if the transaction is no longer open, and reject with CoordinatorError. */
export function abortHandlers(
  transactions: Pick<Transactions, 'coordinator' | 'markers' | 'hanging'>,
  partitions: Pick<ReplicaManager, 'leader'>,
  clock: Pick<Clock, 'wallMs'>
): RpcHandlers<'abortTransaction' | 'abortHanging'> {
  const { coordinator, markers } = transactions
  return {
    // Runs on the transaction coordinator. Fences the producer, as InitProducerId does.
    async abortTransaction(transactionalId, { producerId, producerEpoch }) {
      const transaction = await coordinator.describe(transactionalId)
      const isSameProducer = transaction?.producerId === producerId && transaction.producerEpoch === producerEpoch
      if (!isSameProducer || transaction.state !== 'Ongoing') return false
      await coordinator.init(transactionalId, { timeoutMs: transaction.timeoutMs, current: null })
      return true
    },
    // Runs on the partition leader. Writes the abort marker of a hanging transaction, because no coordinator knows it.
    async abortHanging({ topic, partition, producerId, firstOffset }) {
      const leader = partitions.leader(topic, partition)
      if (typeof leader === 'string') throw new CoordinatorError(leader, 'the leader of its partition is changing')
      if (leader.replica.log.transactionOf(producerId).firstOffset !== firstOffset) return false
      const transaction = transactions
        .hanging()
        .find(each => each.topic === topic && each.partition === partition && each.producerId === producerId)
      if (transaction === undefined)
        throw new CoordinatorError('INVALID_TXN_STATE', 'the transaction is open, but not known to be hanging')
      // The coordinator epoch is −1 if this producer has no marker in the partition yet.
      const coordinatorEpoch = Math.max(0, transaction.coordinatorEpoch)
      const marker = {
        producerId,
        producerEpoch: transaction.producerEpoch,
        coordinatorEpoch,
        timestamp: clock.wallMs()
      }
      try {
        await markers.end({ topic, index: partition }, { ...marker, endsEpoch: false, isCommit: false })
      } catch (error) {
        if (error instanceof AppendError) throw new CoordinatorError(error.errorName, error.message)
        throw error instanceof DiskError ? new CoordinatorError('KAFKA_STORAGE_ERROR', error.message) : error
      }
      return true
    }
  }
}
