// The released entry point `@streambus/broker/replica-plan`.
export {
  type HeldPartition,
  type PlannedMove,
  planReplicas,
  type ReplicaPlanOptions
} from '@streambus/admin/replica-plan'
