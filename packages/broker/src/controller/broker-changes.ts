// Derives the partition changes that follow when a broker registers, is fenced or unfenced, or shuts down.
import { mark } from '@streambus/base'
import type { BrokerInfo, BrokerState, MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { LOG_COMPARISON_VERSION } from '../rpc/table.ts'
import { type ElectionContext, elect, withChange, withMinInSync } from './election.ts'

export interface ElectionRule extends Omit<ElectionContext, 'isAvailable' | 'hasSpace' | 'comparesLogs'> {
  /** True with `flush.policy=os`, where a replica may lose acknowledged records in a power loss. */
  readonly mayLoseUnflushed: boolean
  /** Whether `cleanup.policy` includes `compact`. Default: false. */
  readonly isCompacted?: boolean
}

/** The topic settings that affect elections. */
export type ElectionRules = (topic: TopicImage) => ElectionRule

export interface Registration extends BrokerInfo {
  /** Whether the broker's last shutdown was clean. */
  readonly isClean: boolean
  /** The ids of the broker's current log directories. Default: unchanged. */
  readonly directoryIds?: readonly string[]
}

/**
 * The records that register a broker. A cluster's only broker is available immediately. Any other broker starts fenced,
 * and leads no partition until it reports that it is ready.
 */
export function registerBroker(
  image: MetadataImage,
  registration: Registration,
  rules: ElectionRules
): MetadataRecord[] {
  const { directoryIds, ...broker } = registration
  const { nodeId, isClean } = broker
  const epoch = image.lastBrokerEpoch + 1
  const isSoleBroker = [...image.brokers.keys()].every(brokerId => brokerId === nodeId)
  if (isSoleBroker) return [{ type: 'broker', ...broker, epoch }]
  const fencedState = { nodeId, isFenced: true, isStopping: false }
  // `isClean` is always true here, because the partition records below already handle an unclean shutdown.
  const brokerRecord: MetadataRecord = { type: 'broker', ...broker, epoch, isClean: true }
  const change = { ...fencedState, isUncleanShutdown: !isClean, ...(directoryIds !== undefined && { directoryIds }) }
  return [brokerRecord, ...applyBrokerRegistrationChange(image, change, rules)]
}

export interface BrokerChange extends BrokerState {
  readonly nodeId: number
  /**
   * Whether all other brokers seem live. The controller may then clear the ELR of a partition with two or more ISR
   * members, so that its leader can keep committing records without first sending AlterPartition.
   */
  readonly isOnlyFailure?: boolean
  readonly isUncleanShutdown?: boolean
  /** The ids of the broker's current log directories. Default: unchanged. */
  readonly directoryIds?: readonly string[]
}

/**
 * The broker's new state, and a record for each partition that it affects. They are committed as one batch, so that no
 * broker ever sees a fenced leader.
 */
export function applyBrokerRegistrationChange(
  image: MetadataImage,
  change: BrokerChange,
  rules: ElectionRules
): MetadataRecord[] {
  const { nodeId, isFenced, isStopping, isUncleanShutdown = false, directoryIds } = change
  const isAvailable = (brokerId: number): boolean => {
    const state = brokerId === nodeId ? change : image.brokers.get(brokerId)
    return state !== undefined && !state.isFenced && !state.isStopping
  }
  const { isFull = image.brokers.get(nodeId)?.isFull === true } = change
  const hasSpace = (brokerId: number): boolean =>
    !(brokerId === nodeId ? isFull : image.brokers.get(brokerId)?.isFull === true)
  const state: MetadataRecord = { type: 'broker-state', nodeId, isFenced, isStopping, ...(isFull && { isFull }) }
  const records: MetadataRecord[] = [state]
  const comparesLogs = image.protocolVersion >= LOG_COMPARISON_VERSION
  // A leader cannot commit records until the ELR is cleared, which it normally requests with AlterPartition. The
  // controller clears it directly in a controlled shutdown, after which the quorum may lack a majority to serve that
  // request. After a single broker failure it does so only if two ISR members remain: a sole member may have failed
  // undetected, and the loss of its disk would leave no eligible replica.
  const mayClearElr = ({ isr }: PartitionImage): boolean =>
    (!isFenced && isStopping) || (change.isOnlyFailure === true && isr.length > 1)
  for (const topic of image.topics()) {
    const { mayLoseUnflushed, ...rule } = rules(topic)
    for (const partition of topic.partitions) {
      if (!partition.replicas.includes(nodeId)) continue
      const afterDiskCheck = directoryIds === undefined ? partition : withoutLostDisk(partition, nodeId, directoryIds)
      const elected = elect(afterDiskCheck, { ...rule, isAvailable, hasSpace, comparesLogs })
      let next = comparesLogs && mayClearElr(elected) ? withMinInSync(elected, rule.minInSync) : elected
      if (isUncleanShutdown && comparesLogs) next = withUnverified(elected, nodeId)
      else if (isUncleanShutdown && mayLoseUnflushed) next = withoutEligible(elected, nodeId)
      if (next !== partition) records.push(partitionRecord(topic, next))
    }
  }
  return records
}

/**
 * A replica whose log directory is missing has lost its data and must resync. If no other replica is complete, the
 * partition stays offline, because the directory may come back.
 */
function withoutLostDisk(partition: PartitionImage, nodeId: number, directoryIds: readonly string[]): PartitionImage {
  const { replicas, directories = [], leader } = partition
  const replicaIndex = replicas.indexOf(nodeId)
  const directory = directories[replicaIndex] ?? ''
  if (directory === '' || directoryIds.includes(directory)) return partition
  const isr = partition.isr.filter(brokerId => brokerId !== nodeId)
  const eligible = partition.eligible?.filter(brokerId => brokerId !== nodeId) ?? []
  if (isr.length + eligible.length === 0) return partition
  mark('a replica has lost its log directory')
  const updatedPartition = withChange(partition, { isr, eligible, leader: leader === nodeId ? -1 : leader })
  return {
    ...updatedPartition,
    directories: replicas.map((_, i) => (i === replicaIndex ? '' : (directories[i] ?? '')))
  }
}

/**
 * Records that an ELR member's log may be incomplete after an unclean shutdown. This is stored in the cluster metadata,
 * because the broker's own disk may lose it.
 */
function withUnverified(partition: PartitionImage, nodeId: number): PartitionImage {
  const { eligible = [], unverified = [] } = partition
  return withChange(partition, { unverified: eligible.filter(id => id === nodeId || unverified.includes(id)) })
}

/** Removes a replica from the ELR, so that it must catch up before it can lead. The last complete replica stays. */
function withoutEligible(partition: PartitionImage, nodeId: number): PartitionImage {
  const eligible = partition.eligible?.filter(brokerId => brokerId !== nodeId) ?? []
  return eligible.length + partition.isr.length === 0 ? partition : withChange(partition, { eligible })
}

export function partitionRecord({ id: topicId }: TopicImage, partition: PartitionImage): MetadataRecord {
  return { type: 'partition', topicId, ...partition }
}
