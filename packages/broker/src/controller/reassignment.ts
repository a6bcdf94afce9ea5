// Reassigns a partition to other brokers: the new replicas catch up first, then the old ones are removed (KIP-455).
import { mark } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import type { PartitionImage } from '../metadata/image.ts'
import { effectiveMinInSync } from '../metadata/min-in-sync.ts'
import { completeReplicas, type ElectionContext, elect, eligibleAfter, withChange } from './election.ts'

/**
 * Starts a reassignment, or changes its target. An ISR or ELR member that only the earlier target needed may be the
 * last replica with all committed records. It stays until completion, listed in both `adding` and `removing`.
 */
export function reassign(
  partition: PartitionImage,
  target: readonly number[],
  context: ElectionContext
): PartitionImage {
  const originalIds = originalReplicas(partition)
  const abandonedReplicas = completeReplicas(partition).filter(id => !originalIds.includes(id) && !target.includes(id))
  const adding = [...target.filter(nodeId => !originalIds.includes(nodeId)), ...abandonedReplicas]
  const removing = [...originalIds.filter(nodeId => !target.includes(nodeId)), ...abandonedReplicas]
  const updatedPartition = withReplicas(partition, { replicas: [...target, ...removing], adding, removing }, context)
  return finishReassignment(updatedPartition, context)
}

/** Reverts to the original replicas. Rejected if that drops an ISR or ELR member and leaves too small an ISR. */
export function cancelReassignment(partition: PartitionImage, context: ElectionContext): PartitionImage | ErrorName {
  if (!isReassigning(partition)) return 'NO_REASSIGNMENT_IN_PROGRESS'
  const replicas = originalReplicas(partition)
  const removesComplete = completeReplicas(partition).some(nodeId => !replicas.includes(nodeId))
  const isUnderMinIsr = countInSync(replicas, partition, context) < effectiveMinInSync(context.minInSync, { replicas })
  if (removesComplete && isUnderMinIsr) return 'INVALID_REPLICA_ASSIGNMENT'
  return withReplicas(partition, { replicas, adding: [], removing: [] }, context)
}

/**
 * Completes the reassignment once every new replica is in the ISR and the target replicas meet the minimum ISR size.
 * Unless all target replicas are in sync, at least as many target replicas as original replicas must be in sync, so
 * that a healthy replica is never replaced by one that is down.
 */
export function finishReassignment(partition: PartitionImage, context: ElectionContext): PartitionImage {
  if (!isReassigning(partition)) return partition
  const { isr, adding = [] } = partition
  const target = targetReplicas(partition)
  if (adding.some(nodeId => target.includes(nodeId) && !isr.includes(nodeId))) return partition
  const requiredIsrSize = Math.max(
    effectiveMinInSync(context.minInSync, { replicas: target }),
    Math.min(target.length, countInSync(originalReplicas(partition), partition, context))
  )
  if (countInSync(target, partition, context) < requiredIsrSize) return partition
  return withReplicas(partition, { replicas: target, adding: [], removing: [] }, context)
}

/**
 * Bumps the leader epoch when a replica is removed, as Kafka does. The replica's log is deleted, so if the replica is
 * added again, the leader must not trust its old progress or a delayed Fetch request.
 */
export function fenceRemovedReplicas(before: PartitionImage, after: PartitionImage): PartitionImage {
  const isFenced = after.leader === -1 || after.leaderEpoch > before.leaderEpoch
  if (isFenced || before.replicas.every(nodeId => after.replicas.includes(nodeId))) return after
  mark('a removed replica starts a leader epoch')
  const leaderEpoch = after.leaderEpoch + 1
  // Carry over the log start offset that the election set, because the leader may not have applied it yet.
  const logStart = after.logStart?.leaderEpoch === after.leaderEpoch && { logStart: { ...after.logStart, leaderEpoch } }
  return { ...after, leaderEpoch, ...logStart }
}

export function isReassigning({ adding = [], removing = [] }: PartitionImage): boolean {
  return adding.length + removing.length > 0
}

/** The replicas from before the reassignment. */
export function originalReplicas({ replicas, adding = [] }: PartitionImage): readonly number[] {
  return replicas.filter(nodeId => !adding.includes(nodeId))
}

/** The replicas after the reassignment. */
export function targetReplicas({ replicas, removing = [] }: PartitionImage): readonly number[] {
  return replicas.filter(nodeId => !removing.includes(nodeId))
}

function countInSync(replicas: readonly number[], { isr }: PartitionImage, context: ElectionContext): number {
  return replicas.filter(nodeId => isr.includes(nodeId) && context.isAvailable(nodeId)).length
}

type ReplicaAssignment = Required<Pick<PartitionImage, 'replicas' | 'adding' | 'removing'>>

/** Sets the replicas. A removed replica also leaves the ISR and ELR, and `elect` replaces it if it was the leader. */
function withReplicas(partition: PartitionImage, next: ReplicaAssignment, context: ElectionContext): PartitionImage {
  const isr = partition.isr.filter(nodeId => next.replicas.includes(nodeId))
  const eligible = context.comparesLogs
    ? next.replicas.filter(nodeId => partition.eligible?.includes(nodeId))
    : eligibleAfter({ ...partition, ...next }, { isr, left: [], minInSync: context.minInSync })
  return elect(withChange(partition, { ...next, isr, eligible }), context)
}
