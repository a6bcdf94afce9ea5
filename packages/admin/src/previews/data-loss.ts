// Estimates, through the Kafka protocol, which records a topic deletion or a config change would remove.
import { EARLIEST, LATEST, LogOffsets, logOffsets, MissingBrokers } from '@streambus/client'
import { Errors, PROBE_TOPIC } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { describeCluster, readReplicaSizes } from '../cluster/cluster-state.ts'
import { partitionsByTopic, type TopicPartition } from '../groups/offset-stores.ts'
import { ConfigResourceType, type ConfigUpdate } from '../requests/configs.ts'
import { viaAnyBroker } from '../requests/sender.ts'
import { changesCleanup, predictCleanupConfigs } from './cleanup-configs.ts'
import { type LossCause, lossCauses, TOPIC_DELETION } from './topic-warnings.ts'

/** The ListOffsets timestamp for the first offset on the leader's disk (KIP-405). */
const EARLIEST_LOCAL = -4
const UNKNOWN_CONFIGS: LossCause = {
  kind: 'unknown',
  warning: 'Possible data loss: the current settings or their defaults could not be read.'
}

export interface ProposedChanges {
  readonly deletedTopics?: readonly string[]
  readonly updates?: readonly ConfigUpdate[]
}

interface AffectedPartition extends TopicPartition {
  readonly leader: number
  readonly replicas: readonly number[]
  readonly causes: LossCause[]
}

/** What one partition loses. Null means unknown. */
export interface PartitionLoss extends AffectedPartition {
  readonly log: { readonly start: number; readonly end: number } | null
  /** The log start offset after the change, if retention could remove single records instead of whole segments. */
  readonly newStart: number | null
  /** The average size of a record on the leader's disk. */
  readonly recordBytes: number | null
}

/** The losses by topic. Omits an empty topic, unless it is being deleted. */
export async function estimateDataLoss(
  cluster: ClusterClient,
  changes: ProposedChanges
): Promise<Map<string, PartitionLoss[]>> {
  const partitions = await affectedPartitions(cluster, changes)
  const byTopic = Map.groupBy(partitions.length === 0 ? [] : await measureLoss(cluster, partitions), each => each.topic)
  const isAtRisk = ({ log, causes }: PartitionLoss): boolean =>
    log === null || log.end > log.start || causes.includes(TOPIC_DELETION)
  return new Map([...byTopic].filter(([, losses]) => losses.some(isAtRisk)))
}

/** All partitions of the topics that may lose records. */
async function affectedPartitions(cluster: ClusterClient, changes: ProposedChanges): Promise<AffectedPartition[]> {
  const deletedTopics = new Set(changes.deletedTopics)
  const updates = changes.updates?.filter(changesCleanup) ?? []
  const changesDefault = updates.some(({ type }) => type === ConfigResourceType.broker)
  const names = changesDefault ? null : [...deletedTopics, ...updates.map(({ name }) => name)]
  const { topics } = await cluster.retry(() => cluster.metadata(names))
  const partitions = topics.flatMap(({ name, errorCode, partitions: described }): AffectedPartition[] => {
    if (name === null || errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code) return []
    const causes = deletedTopics.has(name) ? [TOPIC_DELETION] : []
    // The ACLs can allow a change of a topic but deny its description. One offline partition stands for such a topic.
    if (described.length === 0)
      return [{ topic: name, partition: 0, leader: -1, replicas: [], causes: [causes[0] ?? UNKNOWN_CONFIGS] }]
    return described.map(({ partitionIndex: partition, leaderId: leader, replicaNodes: replicas }) => {
      return { topic: name, partition, leader, replicas, causes: [...causes] }
    })
  })
  await addConfigCauses(
    cluster,
    partitions.filter(({ topic }) => !deletedTopics.has(topic) && topic !== PROBE_TOPIC),
    updates
  )
  const affectedTopics = new Set(partitions.filter(({ causes }) => causes.length > 0).map(({ topic }) => topic))
  return partitions.filter(({ topic }) => affectedTopics.has(topic))
}

/** Queries the broker of every replica, because each broker applies its own defaults. */
async function addConfigCauses(
  cluster: ClusterClient,
  partitions: readonly AffectedPartition[],
  updates: readonly ConfigUpdate[]
): Promise<void> {
  const nowMs = cluster.clock.wallMs()
  const addFrom = async (brokerId: number): Promise<void> => {
    const hosted = partitions.filter(({ replicas }) => replicas.includes(brokerId))
    // A broker that is down most likely has the same defaults as the others.
    const sender = await cluster.node(brokerId).catch(() => viaAnyBroker(cluster))
    const topics = [...partitionsByTopic(hosted).keys()]
    const transitions = await predictCleanupConfigs(sender, brokerId, topics, updates).catch(() => null)
    for (const { topic, causes } of hosted) {
      const transition = transitions?.get(topic)
      causes.push(
        ...(transition === undefined ? [UNKNOWN_CONFIGS] : lossCauses(transition.before, transition.after, nowMs))
      )
    }
  }
  await Promise.all([...new Set(partitions.flatMap(({ replicas }) => replicas))].map(addFrom))
}

async function measureLoss(cluster: ClusterClient, partitions: readonly AffectedPartition[]): Promise<PartitionLoss[]> {
  const missing = new MissingBrokers()
  const offsetsAt = (timestampMs: number, selected = partitions): Promise<LogOffsets> =>
    logOffsets(cluster, partitionsByTopic(selected), timestampMs, missing).catch(() => new LogOffsets())
  const [starts, localStarts] = await Promise.all([offsetsAt(EARLIEST), offsetsAt(EARLIEST_LOCAL)])
  const retainedByAge = new Map<number, LogOffsets>()
  for (const [ageMs, selected] of Map.groupBy(partitions, each => lowestLimit(each, 'retention.ms'))) {
    if (Number.isFinite(ageMs))
      retainedByAge.set(ageMs, await offsetsAt(Math.max(0, Math.floor(cluster.clock.wallMs() - ageMs)), selected))
  }
  const ends = await offsetsAt(LATEST)
  const sizeOf = await readReplicaSizes(cluster, (await describeCluster(cluster)).brokers)
  return partitions.map(affected => {
    const { topic, partition, leader, causes } = affected
    const read = (offsets?: LogOffsets): number | null => offsets?.get(topic, partition) ?? null
    const start = read(starts)
    const localStart = read(localStarts)
    const end = read(ends)
    if (start === null || end === null) return { ...affected, log: null, newStart: null, recordBytes: null }
    const size = sizeOf({ topic, index: partition }, leader, -1)
    const recordBytes = size <= 0 || localStart === null || localStart >= end ? null : size / (end - localStart)
    const firstRetained = read(retainedByAge.get(lowestLimit(affected, 'retention.ms')))
    const startByCause: Record<LossCause['kind'], number | null> = {
      deletion: end,
      'retention.ms': firstRetained === -1 ? end : firstRetained,
      'retention.bytes':
        recordBytes === null ? null : end - Math.ceil(lowestLimit(affected, 'retention.bytes') / recordBytes),
      'remote.storage.enable': localStart,
      compaction: null,
      unknown: null
    }
    const newStarts = start === end ? [] : causes.map(({ kind }) => startByCause[kind])
    const newStart = newStarts.every(offset => offset !== null) ? Math.max(start, ...newStarts) : null
    return { ...affected, log: { start, end }, newStart, recordBytes }
  })
}

/** Infinity if no replica lowers the setting. */
function lowestLimit({ causes }: AffectedPartition, setting: LossCause['kind']): number {
  return Math.min(...causes.flatMap(({ kind, limit }) => (kind === setting ? (limit ?? []) : [])))
}
