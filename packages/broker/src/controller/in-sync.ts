// What the controller answers to a leader that wants to change its in-sync set (AlterPartition, KIP-497 and KIP-903).
import type { ErrorName } from '@streambus/protocol'
import type { PartitionImage } from '../metadata/image.ts'
import { changed, type Electorate, elect, eligibleAfter, firstAwaited, relieve } from './election.ts'
import { finishReassignment } from './reassignment.ts'

export interface InSyncProposal {
  /** The broker that asks. */
  readonly nodeId: number
  readonly leaderEpoch: number
  /** Of the state that the proposal is based on. */
  readonly partitionEpoch: number
  readonly isr: readonly number[]
}

/** The partition with the new set, or the name of the error that refuses it. */
export function alterInSync(
  partition: PartitionImage,
  proposal: InSyncProposal,
  electorate: Electorate
): PartitionImage | ErrorName {
  const { nodeId, leaderEpoch, partitionEpoch, isr } = proposal
  const isAhead = leaderEpoch > partition.leaderEpoch || partitionEpoch > partition.partitionEpoch
  // Who knows more than this controller has asked one that was deposed.
  if (isAhead) return 'NOT_CONTROLLER'
  if (leaderEpoch < partition.leaderEpoch) return 'FENCED_LEADER_EPOCH'
  if (!isr.includes(nodeId)) return resign(partition, proposal, electorate)
  if (nodeId !== partition.leader) return 'INVALID_REQUEST'
  if (partitionEpoch < partition.partitionEpoch) return 'INVALID_UPDATE_VERSION'
  if (!isr.every(id => partition.replicas.includes(id))) return 'INVALID_REQUEST'
  if (!isr.every(id => electorate.isAvailable(id))) return 'INELIGIBLE_REPLICA'
  const left = partition.isr.filter(id => !isr.includes(id))
  const eligible = eligibleAfter(partition, { isr, left, minInSync: electorate.minInSync })
  return finishReassignment(relieve(changed(partition, { isr, eligible }), electorate), electorate)
}

/**
 * A replica whose log is damaged wants a set without itself. It does not count any more, nor as one that has all
 * committed records; if it leads, another one in sync does from now on. The last one in sync stays.
 */
function resign(
  partition: PartitionImage,
  { nodeId, partitionEpoch, isr: wanted }: InSyncProposal,
  electorate: Electorate
): PartitionImage | ErrorName {
  if (partitionEpoch < partition.partitionEpoch) return 'INVALID_UPDATE_VERSION'
  const isr = partition.isr.filter(id => id !== nodeId)
  if (!partition.replicas.includes(nodeId) || String(wanted) !== String(isr)) return 'INVALID_REQUEST'
  const eligible = (partition.eligible ?? []).filter(id => id !== nodeId)
  const available = isr.filter(id => electorate.isAvailable(id))
  const leader = isr.includes(partition.leader)
    ? partition.leader
    : firstAwaited(partition.replicas, available, electorate)
  const without =
    leader === undefined
      ? withEligibleLeader(partition, eligible, electorate)
      : changed(partition, { leader, isr, eligible })
  if (without === partition && leader === undefined) return 'INELIGIBLE_REPLICA'
  const next = relieve(without, electorate)
  // Also when it did not count: what its leader has asked for before, and is under way, must not bring it back.
  const { partitionEpoch: lastEpoch } = partition
  return finishReassignment({ ...next, partitionEpoch: lastEpoch + 1 }, electorate)
}

/** Without log comparison, a damaged replica can become the only ISR member. An eligible one replaces it. */
function withEligibleLeader(
  partition: PartitionImage,
  eligible: readonly number[],
  electorate: Electorate
): PartitionImage {
  const isReplaceable = partition.isr.length === 1 && eligible.some(id => electorate.isAvailable(id))
  if (electorate.comparesLogs === true || !isReplaceable) return partition
  return elect({ ...partition, isr: [], eligible }, electorate)
}
