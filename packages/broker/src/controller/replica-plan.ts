// Re-exports the replica planner for the public entry point `@streambus/broker/replica-plan`.
export {
  type HeldPartition,
  type PlannedMove,
  planReplicas,
  type ReplicaPlanOptions
} from '@streambus/admin/replica-plan'
