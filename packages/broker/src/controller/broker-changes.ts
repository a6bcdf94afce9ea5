// What follows for all partitions when a broker comes, goes, or is about to stop.
import { LOG_COMPARISON_VERSION } from '../inter-broker/table.ts'
import type { BrokerInfo, BrokerState, MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { changed, type Electorate, elect, withMinInSync } from './election.ts'

export interface ElectionRule extends Omit<Electorate, 'isAvailable' | 'hasRoom' | 'comparesLogs'> {
  /** `flush.policy=os`: a replica may have lost what it had confirmed when its machine stopped. */
  readonly mayForget: boolean
}

/** What elections need to know of a topic's settings. */
export type ElectionRules = (topic: TopicImage) => ElectionRule

export interface Registration extends BrokerInfo {
  /** Its last stop lost nothing. */
  readonly isClean: boolean
  /** Of the log directories that it has now. Default: those that it had. */
  readonly directoryIds?: readonly string[]
}

/**
 * A broker that is alone in its cluster goes on at once, with one record. Among others it begins as a follower, and
 * leads nothing before it has said that it is ready.
 */
export function registerBroker(
  image: MetadataImage,
  registration: Registration,
  rules: ElectionRules
): MetadataRecord[] {
  const { directoryIds, ...known } = registration
  const { nodeId, isClean } = known
  const epoch = image.lastBrokerEpoch + 1
  const isAlone = [...image.brokers.keys()].every(other => other === nodeId)
  if (isAlone) return [{ type: 'broker', ...known, epoch }]
  const fenced = { nodeId, isFenced: true, isStopping: false }
  // The elections below do what an unclean start needs.
  const registered: MetadataRecord = { type: 'broker', ...known, epoch, isClean: true }
  const change = { ...fenced, hasForgotten: !isClean, ...(directoryIds !== undefined && { directoryIds }) }
  return [registered, ...changeBroker(image, change, rules)]
}

export interface BrokerChange extends BrokerState {
  readonly nodeId: number
  /** All other brokers are live, so the remaining ISR members commit at once, without a release of this one. */
  readonly isOnlyFailure?: boolean
  /** Its machine has stopped without a warning. */
  readonly hasForgotten?: boolean
  /** See Registration. */
  readonly directoryIds?: readonly string[]
}

/**
 * Another state for a broker, and a record for each partition that it changes. Committed together, so that no broker
 * ever sees a leader that is gone.
 */
export function changeBroker(image: MetadataImage, change: BrokerChange, rules: ElectionRules): MetadataRecord[] {
  const { nodeId, isFenced, isStopping, hasForgotten = false, directoryIds } = change
  const isAvailable = (other: number): boolean => {
    const state = other === nodeId ? change : image.brokers.get(other)
    return state !== undefined && !state.isFenced && !state.isStopping
  }
  const { isFull = image.brokers.get(nodeId)?.isFull === true } = change
  const hasRoom = (other: number): boolean => !(other === nodeId ? isFull : image.brokers.get(other)?.isFull === true)
  const state: MetadataRecord = { type: 'broker-state', nodeId, isFenced, isStopping, ...(isFull && { isFull }) }
  const records: MetadataRecord[] = [state]
  const comparesLogs = image.protocolVersion >= LOG_COMPARISON_VERSION
  // A broker that shuts down may take the quorum with it, and then no leader could release it.
  const isReleased = change.isOnlyFailure === true || (!isFenced && isStopping)
  for (const topic of image.topics()) {
    const { mayForget, ...rule } = rules(topic)
    for (const partition of topic.partitions) {
      if (!partition.replicas.includes(nodeId)) continue
      const held = directoryIds === undefined ? partition : withoutLostDisk(partition, nodeId, directoryIds)
      const elected = elect(held, { ...rule, isAvailable, hasRoom, comparesLogs })
      let next = comparesLogs && isReleased ? withMinInSync(elected, rule.minInSync) : elected
      if (hasForgotten && comparesLogs) next = withUnverified(elected, nodeId)
      else if (hasForgotten && mayForget) next = withoutHeir(elected, nodeId)
      if (next !== partition) records.push(partitionRecord(topic, next))
    }
  }
  return records
}

/**
 * A replica whose log directory is not there any more has nothing, and begins anew. When nobody else has the records,
 * the partition stays offline: the directory may come back.
 */
function withoutLostDisk(partition: PartitionImage, nodeId: number, directoryIds: readonly string[]): PartitionImage {
  const { replicas, directories = [], leader } = partition
  const at = replicas.indexOf(nodeId)
  const directory = directories[at] ?? ''
  if (directory === '' || directoryIds.includes(directory)) return partition
  const isr = partition.isr.filter(other => other !== nodeId)
  const eligible = partition.eligible?.filter(other => other !== nodeId) ?? []
  if (isr.length + eligible.length === 0) return partition
  const rest = changed(partition, { isr, eligible, leader: leader === nodeId ? -1 : leader })
  return { ...rest, directories: replicas.map((_, i) => (i === at ? '' : (directories[i] ?? ''))) }
}

/** Recorded here and not on the broker's disk, which is what is in doubt. */
function withUnverified(partition: PartitionImage, nodeId: number): PartitionImage {
  const { eligible = [], unverified = [] } = partition
  return changed(partition, { unverified: eligible.filter(id => id === nodeId || unverified.includes(id)) })
}

/** It may not lead before it has caught up, unless nobody else can: then it has most of what there is. */
function withoutHeir(partition: PartitionImage, nodeId: number): PartitionImage {
  const eligible = partition.eligible?.filter(other => other !== nodeId) ?? []
  return eligible.length + partition.isr.length === 0 ? partition : changed(partition, { eligible })
}

export function partitionRecord({ id: topicId }: TopicImage, partition: PartitionImage): MetadataRecord {
  return { type: 'partition', topicId, ...partition }
}
