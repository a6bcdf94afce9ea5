// Derives the partition changes that follow when a broker registers, is fenced or unfenced, or shuts down.
import { mark } from '@streambus/base'
import type { BrokerInfo, BrokerState, MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { LOG_COMPARISON_VERSION } from '../rpc/table.ts'
import { type ElectionContext, elect, withChange, withMinInSync } from './election.ts'

export interface ElectionRule extends Omit<ElectionContext, 'isAvailable' | 'hasSpace' | 'comparesLogs'> {
  /** `flush.policy=os`: after a power loss, a replica may lack records that it has confirmed. */
  readonly mayLoseUnflushed: boolean
}

/** The topic settings that affect elections. */
export type ElectionRules = (topic: TopicImage) => ElectionRule

export interface Registration extends BrokerInfo {
  /** The broker had a clean shutdown. */
  readonly isClean: boolean
  /** The ids of the broker's current log directories. Default: unchanged. */
  readonly directoryIds?: readonly string[]
}

/**
 * The only broker of a cluster resumes immediately, with one record. With other brokers, it registers as fenced and
 * leads nothing until it reports that it is ready.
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
  // The elections below handle an unclean restart.
  const brokerRecord: MetadataRecord = { type: 'broker', ...broker, epoch, isClean: true }
  const change = { ...fencedState, isUncleanShutdown: !isClean, ...(directoryIds !== undefined && { directoryIds }) }
  return [brokerRecord, ...applyBrokerRegistrationChange(image, change, rules)]
}

export interface BrokerChange extends BrokerState {
  readonly nodeId: number
  /** All other brokers seem live. If two or more ISR members remain, they commit without waiting for an ELR update. */
  readonly isOnlyFailure?: boolean
  /** The broker had an unclean shutdown. */
  readonly isUncleanShutdown?: boolean
  /** See Registration. */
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
  // A broker's shutdown may cost the quorum its majority, and then no leader could remove that broker from the ELR. If
  // only one ISR member remains, it may have failed undetected, and one lost disk would leave no eligible replica.
  const isReleased = ({ isr }: PartitionImage): boolean =>
    (!isFenced && isStopping) || (change.isOnlyFailure === true && isr.length > 1)
  for (const topic of image.topics()) {
    const { mayLoseUnflushed, ...rule } = rules(topic)
    for (const partition of topic.partitions) {
      if (!partition.replicas.includes(nodeId)) continue
      const withDisks = directoryIds === undefined ? partition : withoutLostDisk(partition, nodeId, directoryIds)
      const elected = elect(withDisks, { ...rule, isAvailable, hasSpace, comparesLogs })
      let next = comparesLogs && isReleased(elected) ? withMinInSync(elected, rule.minInSync) : elected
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

/** Marks an eligible replica as unverified. The metadata records this, because the broker's own disk is in doubt. */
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
