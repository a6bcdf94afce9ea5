// Checks every partition record against the durability invariants before the controller proposes it.

import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import { effectiveMinInSync, type MinInSyncSetting } from '../metadata/min-in-sync.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import type { ControllerEvent } from './controller-reporter.ts'
import { completeReplicas } from './election.ts'
import { originalReplicas } from './reassignment.ts'

export interface Violation {
  readonly topic: string
  readonly partition: number
  readonly reason: string
}

export interface Proposal {
  readonly event: ControllerEvent
  readonly records: readonly MetadataRecord[]
}

/** The first violation in a batch of records, or null if the batch is safe. */
export function findViolation(
  image: MetadataImage,
  { event, records }: Proposal,
  minInSync: (topic: TopicImage) => MinInSyncSetting
): Violation | null {
  const newTopics = new Map<string, string>()
  /** The state after earlier records of the batch. */
  const latestStates = new Map<string, PartitionImage>()
  for (const record of records) {
    if (record.type === 'topic') newTopics.set(record.id, record.name)
    if (record.type !== 'partition') continue
    const { topicId, index } = record
    const topic = image.topicById(topicId)
    const name = topic?.name ?? newTopics.get(topicId)
    const stateOf = (partitionIndex: number): PartitionImage | undefined =>
      latestStates.get(`${topicId}/${partitionIndex}`) ?? topic?.partitions[partitionIndex]
    const before = stateOf(index)
    let reason: string | null
    if (name === undefined) reason = 'the topic does not exist'
    else if (index !== 0 && stateOf(index - 1) === undefined) reason = 'the partition before it does not exist'
    else if (before === undefined) reason = structureViolation(record)
    else reason = changeViolation(before, record, { event, minInSync: topic === undefined ? null : minInSync(topic) })
    if (reason !== null) return { topic: name ?? topicId, partition: index, reason }
    latestStates.set(`${topicId}/${index}`, record)
  }
  return null
}

/** Describes the invariant that this partition change violates, or returns null if there is none. */
export function changeViolation(
  before: PartitionImage,
  after: PartitionImage,
  { event, minInSync }: { readonly event: ControllerEvent; readonly minInSync: MinInSyncSetting }
): string | null {
  // Skip this check if the stored state is already invalid, so that such a state cannot block a failover.
  const structureProblem = structureViolation(before) === null ? structureViolation(after) : null
  return (
    structureProblem ??
    epochViolation(before, after) ??
    completenessViolation(before, after, event) ??
    reassignmentViolation(before, after, minInSync)
  )
}

function structureViolation(partition: PartitionImage): string | null {
  const { replicas, isr, leader, adding = [], removing = [] } = partition
  if (replicas.length === 0 || new Set(replicas).size < replicas.length) return 'its replicas are empty or not distinct'
  const nonReplica = [...completeReplicas(partition), ...adding, ...removing].find(id => !replicas.includes(id))
  if (nonReplica !== undefined) return `broker ${nonReplica} is not one of its replicas`
  if (new Set(isr).size < isr.length) return 'its ISR has a broker twice'
  return leader === -1 || isr.includes(leader) ? null : `leader ${leader} is not in the ISR`
}

function epochViolation(before: PartitionImage, after: PartitionImage): string | null {
  if (after.partitionEpoch < before.partitionEpoch || after.leaderEpoch < before.leaderEpoch)
    return 'an epoch decreases'
  const isSameEpoch = after.leaderEpoch === before.leaderEpoch
  return after.leader !== before.leader && isSameEpoch ? 'the leader changes without a new leader epoch' : null
}

/**
 * Checks that a replica enters the ISR or ELR in one of three ways: its leader adds it to the ISR, it wins an election
 * that compared the logs, or an unclean election is recorded.
 */
function completenessViolation(before: PartitionImage, after: PartitionImage, event: ControllerEvent): string | null {
  const completeBefore = completeReplicas(before)
  const completeAfter = completeReplicas(after)
  if (completeBefore.length > 0 && completeAfter.length === 0)
    return `it would lose its last complete replica (${completeBefore.join(', ')})`
  if (event === 'alter_in_sync' && before.leader !== -1) return null
  const isElected = event === 'recover_leaders' || (after.uncleanEpoch ?? -1) > (before.uncleanEpoch ?? -1)
  const unprovenReplica = completeAfter.find(id => !completeBefore.includes(id) && !(isElected && id === after.leader))
  return unprovenReplica === undefined ? null : `broker ${unprovenReplica} may lack committed records`
}

/**
 * Checks that the ISR still has min.insync.replicas members after a replica is removed. A replica that a reassignment
 * was adding, and that has not caught up, may always be removed.
 */
function reassignmentViolation(
  before: PartitionImage,
  after: PartitionImage,
  minInSync: MinInSyncSetting
): string | null {
  const replicasBefore = originalReplicas(before)
  const replicasAfter = originalReplicas(after)
  const isCompleted =
    replicasBefore.length !== replicasAfter.length || replicasBefore.some(id => !replicasAfter.includes(id))
  const removesComplete = completeReplicas(before).some(id => !after.replicas.includes(id))
  const minIsrSize = effectiveMinInSync(minInSync, after)
  if (!(isCompleted || removesComplete) || after.isr.length >= minIsrSize) return null
  return `the reassignment would leave ${after.isr.length} in-sync replica(s), and the minimum is ${minIsrSize}`
}
