// Decides a leader's request to change its ISR (AlterPartition, KIP-497 and KIP-903).
import { mark } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import type { PartitionImage } from '../metadata/image.ts'
import {
  chooseLeader,
  type ElectionContext,
  elect,
  eligibleAfter,
  moveLeaderOffFullDisk,
  withChange
} from './election.ts'
import { finishReassignment } from './reassignment.ts'

export interface IsrChangeRequest {
  /** The requesting broker. */
  readonly nodeId: number
  readonly leaderEpoch: number
  /** The epoch of the state that the proposal is based on. */
  readonly partitionEpoch: number
  readonly isr: readonly number[]
  /** Whether this retries a request that got no response, and that may still reach the controller. */
  readonly isRetry?: boolean
  /** Whether the leader steps down because it cannot serve the partition. It remains an eligible leader replica. */
  readonly isYielding?: boolean
  /** The leader's effective `min.insync.replicas`. Its configuration file may differ from the controller's. */
  readonly minInSync?: number
}

/** The partition with the new ISR, or the error that rejects the proposal. */
export function alterPartition(
  partition: PartitionImage,
  proposal: IsrChangeRequest,
  context: ElectionContext
): PartitionImage | ErrorName {
  const { nodeId, leaderEpoch, partitionEpoch, isr } = proposal
  const hasNewerEpoch = leaderEpoch > partition.leaderEpoch || partitionEpoch > partition.partitionEpoch
  // If the broker knows newer epochs, this controller has stale metadata and is no longer the active one.
  if (hasNewerEpoch) return 'NOT_CONTROLLER'
  if (leaderEpoch < partition.leaderEpoch) return 'FENCED_LEADER_EPOCH'
  if (!isr.includes(nodeId)) return resign(partition, proposal, context)
  if (nodeId !== partition.leader) return 'INVALID_REQUEST'
  if (partitionEpoch < partition.partitionEpoch) return 'INVALID_UPDATE_VERSION'
  if (!isr.every(id => partition.replicas.includes(id))) return 'INVALID_REQUEST'
  if (proposal.isYielding === true) return electOtherLeader(partition, context)
  if (!isr.every(id => context.isAvailable(id))) {
    if (proposal.isRetry !== true) return 'INELIGIBLE_REPLICA'
    // Keep the ISR, but bump the partition epoch so that an earlier attempt that arrives late is rejected. After this
    // response, the leader commits records without waiting for the replicas that it proposed to add.
    mark('a rejected retry fences its earlier attempt')
    return { ...partition, partitionEpoch: partition.partitionEpoch + 1 }
  }
  const left = partition.isr.filter(id => !isr.includes(id))
  const eligible = eligibleAfter(partition, { isr, left, minInSync: proposal.minInSync ?? context.minInSync })
  return finishReassignment(moveLeaderOffFullDisk(withChange(partition, { isr, eligible }), context), context)
}

/** Elects another leader, as if the current leader's broker had failed. */
function electOtherLeader(partition: PartitionImage, context: ElectionContext): PartitionImage {
  const isAvailable = (id: number): boolean => id !== partition.leader && context.isAvailable(id)
  return elect(partition, { ...context, isAvailable, isUncleanAllowed: false })
}

/**
 * A corrupt replica removes itself from the ISR and the ELR. If it is the leader, another ISR member takes over. The
 * last ISR member cannot resign.
 */
function resign(
  partition: PartitionImage,
  { nodeId, partitionEpoch, isr: proposedIsr }: IsrChangeRequest,
  context: ElectionContext
): PartitionImage | ErrorName {
  if (partitionEpoch < partition.partitionEpoch) return 'INVALID_UPDATE_VERSION'
  const isr = partition.isr.filter(id => id !== nodeId)
  if (!partition.replicas.includes(nodeId) || String(proposedIsr) !== String(isr)) return 'INVALID_REQUEST'
  const eligible = (partition.eligible ?? []).filter(id => id !== nodeId)
  const availableIsr = isr.filter(id => context.isAvailable(id))
  const leader = isr.includes(partition.leader)
    ? partition.leader
    : chooseLeader(partition.replicas, availableIsr, context)
  const afterResignation =
    leader === undefined
      ? withEligibleLeader(partition, eligible, context)
      : withChange(partition, { leader, isr, eligible })
  if (afterResignation === partition && leader === undefined) return 'INELIGIBLE_REPLICA'
  const next = moveLeaderOffFullDisk(afterResignation, context)
  // Bump the partition epoch even if the replica was outside the ISR, so that an AlterPartition request in flight
  // cannot add it.
  const { partitionEpoch: lastEpoch } = partition
  return finishReassignment({ ...next, partitionEpoch: lastEpoch + 1 }, context)
}

/** Replaces a corrupt sole ISR member with an ELR member. Needed only if elections do not compare logs. */
function withEligibleLeader(
  partition: PartitionImage,
  eligible: readonly number[],
  context: ElectionContext
): PartitionImage {
  const isReplaceable = partition.isr.length === 1 && eligible.some(id => context.isAvailable(id))
  if (context.comparesLogs === true || !isReplaceable) return partition
  return elect({ ...partition, isr: [], eligible }, context)
}
