// Finds the aborted or open transaction that a batch belongs to.
import { isTransactional, readBaseOffset, readProducerId } from './batch-header.ts'

interface Transaction {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset of the abort marker, or null if the transaction is open. */
  readonly abortedAt: number | null
}

/** Undefined if the batch is committed or not transactional. */
export function uncommittedTransactionOf(batch: Buffer, uncommitted: readonly Transaction[]): Transaction | undefined {
  if (!isTransactional(batch, 0)) return undefined
  const producerId = readProducerId(batch, 0)
  const offset = readBaseOffset(batch, 0)
  return uncommitted.find(
    each =>
      each.producerId === producerId &&
      each.firstOffset <= offset &&
      (each.abortedAt === null || offset < each.abortedAt)
  )
}
