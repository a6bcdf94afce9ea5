// Reads what the replica balancer's decisions and its status depend on: the metadata, and the sizes of replicas.
import type { BalanceMove } from '../../metadata/balance-state.ts'
import { isHidden } from '../../metadata/hidden-topics.ts'
import type { MetadataImage, PartitionImage } from '../../metadata/image.ts'
import { isAvailable, type PartitionName } from '../cluster-commands.ts'
import { isReassigning, targetReplicas } from '../reassignment.ts'
import { type BalanceSettings, isBalanceEnabled } from './settings.ts'

/** A drain moves the replicas off the leaving brokers. A round balances the brokers that stay. */
export type BalanceTask = 'drain' | 'round'

export interface BalanceSurvey {
  /** Null if no further move is to be started. */
  readonly task: BalanceTask | null
  /** The balancer's reassignments that are still in progress. */
  readonly running: readonly BalanceMove[]
  readonly otherReassignments: number
  /** The partitions that a drain has yet to move, or is moving. */
  readonly drainingPartitions: number
  readonly downIds: readonly number[]
  /** The brokers that stay in the cluster, and have a full disk. */
  readonly fullIds: readonly number[]
}

export function surveyBalance(image: MetadataImage, settings: BalanceSettings): BalanceSurvey {
  const { moves, isPending, leavingIds } = image.balance
  const running = moves.filter(move => {
    const partition = partitionOf(image, move)
    return partition !== undefined && isReassigning(partition) && hasTarget(partition, move.replicas)
  })
  let reassignments = 0
  let drainingPartitions = 0
  for (const topic of image.topics()) {
    for (const partition of topic.partitions) {
      if (isReassigning(partition)) reassignments++
      if (!isHidden(topic) && isDraining(image, partition)) drainingPartitions++
    }
  }
  const round = isPending && isBalanceEnabled(image, settings) ? 'round' : null
  const brokerIds = [...image.brokers.keys()]
  return {
    task: drainingPartitions > 0 ? 'drain' : round,
    running,
    otherReassignments: reassignments - running.length,
    drainingPartitions,
    downIds: brokerIds.filter(id => !isAvailable(image, id)),
    fullIds: brokerIds.filter(id => image.brokers.get(id)?.isFull === true && !leavingIds.includes(id))
  }
}

/** Whether the partition has a replica on a leaving broker, and enough brokers stay for its replication factor. */
export function isDraining({ balance: { leavingIds }, brokers }: MetadataImage, partition: PartitionImage): boolean {
  if (!leavingIds.some(id => partition.replicas.includes(id))) return false
  return targetReplicas(partition).length <= brokers.size - leavingIds.length
}

export function hasTarget(partition: PartitionImage, replicas: readonly number[]): boolean {
  return String(targetReplicas(partition)) === String(replicas)
}

export function partitionOf(image: MetadataImage, { topicId, index }: PartitionName): PartitionImage | undefined {
  return image.topicById(topicId)?.partitions[index]
}

export function allPartitions(image: MetadataImage): PartitionName[] {
  return [...image.topics()].flatMap(({ id: topicId, partitions }) =>
    partitions.map(({ index }) => ({ topicId, index }))
  )
}

/** Requests the sizes of one broker's replicas; see ReplicaSizeReader. */
export type SizeSource = (
  brokerId: number,
  partitions: readonly PartitionName[]
) => Promise<readonly (number | null)[] | null>

/** The size of a replica, by default of the leader's. Undefined if its broker has not reported one. */
export type Sizes = (partition: PartitionName, brokerId?: number) => number | undefined

/** Reads the sizes of all replicas of `partitions`, with one request per broker. */
export async function readSizes(
  image: MetadataImage,
  source: SizeSource,
  partitions: readonly PartitionName[]
): Promise<Sizes> {
  const sizes = new Map<string, number | undefined>()
  const keyOf = ({ topicId, index }: PartitionName, brokerId = -1): string => `${topicId}/${index}/${brokerId}`
  const requests = [...image.brokers.keys()].map(async brokerId => {
    const hosted = partitions
      .filter(each => partitionOf(image, each)?.replicas.includes(brokerId))
      .map(({ topicId, index }) => ({ topicId, index }))
    const response = hosted.length === 0 ? null : await source(brokerId, hosted)
    for (const [i, partition] of hosted.entries()) sizes.set(keyOf(partition, brokerId), response?.[i] ?? undefined)
  })
  await Promise.all(requests)
  return (partition, brokerId) => sizes.get(keyOf(partition, brokerId ?? partitionOf(image, partition)?.leader))
}

/** Null if any size is unknown. */
export function totalBytes(sizes: readonly (number | undefined)[]): number | null {
  return sizes.reduce<number | null>((sum, size) => (sum === null || size === undefined ? null : sum + size), 0)
}
