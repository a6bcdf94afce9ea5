// The broker internals that the relay uses, so that it treats the successors of a rejected batch as the broker does.
export {
  type PartitionBatch,
  partitionBatchOf,
  RejectedBatches
} from '../../../packages/broker/src/handlers/rejected-batches.ts'
