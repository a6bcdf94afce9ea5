// Builds the metadata records that delete and undelete topics.

import { CLEANUP_PAUSE, RESTORE_PAUSE, UNTIL_REMOVED } from '../config/cleanup-pause.ts'
import type { ConfigValues } from '../config/schema.ts'
import { type MetadataImage, type PartitionImage, type TopicImage, topicRecords } from '../metadata/image.ts'
import { replicationFactorOf } from '../metadata/min-in-sync.ts'
import type { MirrorFields } from '../metadata/mirror-table.ts'
import type { MetadataRecord, Retention } from '../metadata/records.ts'
import type { RetainedTopic } from '../metadata/retained-topics.ts'
import { INTERNAL_TOPICS, OFFSETS_TOPIC } from '../metadata/topic-names.ts'
import { metadataLevelOf, TOPIC_RECOVERY_VERSION } from '../rpc/table.ts'
import { isAvailable } from './cluster-commands.ts'
import { type ApiError, apiError } from './command-queue.ts'
import { completeReplicas, elect, withChange } from './election.ts'

const NEW_CLUSTER_RETENTION_MS = 24 * 3_600_000
/** Bounds the metadata of all retained topics. Beyond it, the topics that were deleted first are purged. */
export const RETAINED_PARTITIONS_MAX = 50_000
/** An earlier undeletion matters only if the topic was deleted again before its leaders had written their markers. */
const UNDELETIONS_MAX = 8
const REQUIRED_LEVEL = metadataLevelOf(TOPIC_RECOVERY_VERSION)
const UPGRADE_STEPS = `upgrade all brokers and run \`streambus feature set metadata.version=${REQUIRED_LEVEL}\``

/** Whether a broker has the files of a partition of a retained topic; undefined if the broker did not respond. */
export type HasFiles = (nodeId: number, index: number) => boolean | undefined

export interface UndeletionRequest {
  readonly name: string
  /** The id of the topic that has taken `name`, and is to be deleted in the same batch. */
  readonly replacedId: string | null
  readonly hasFiles: HasFiles
}

/** How long a topic that is deleted now can be undeleted. */
export function deletedRetentionMs(
  image: MetadataImage,
  settings: Pick<ConfigValues, 'delete.topic.retention.ms'>
): number {
  if (image.protocolVersion < TOPIC_RECOVERY_VERSION) return 0
  const configuredMs = settings['delete.topic.retention.ms']
  return configuredMs ?? (image.initialVersion >= TOPIC_RECOVERY_VERSION ? NEW_CLUSTER_RETENTION_MS : 0)
}

/** Rejects a retention that the cluster would ignore, because the operator would rely on it. */
export function retentionSettingError(
  image: MetadataImage,
  changes: ReadonlyMap<string, string | null>
): ApiError | null {
  if (changes.get('delete.topic.retention.ms') == null || image.protocolVersion >= TOPIC_RECOVERY_VERSION) return null
  return apiError('INVALID_CONFIG', `to set delete.topic.retention.ms, first ${UPGRADE_STEPS}`)
}

/** A static retention gets only a warning, because the broker must start before the version can be raised. */
export function retentionSettingWarning(
  image: MetadataImage,
  settings: Pick<ConfigValues, 'delete.topic.retention.ms'>
): string | null {
  if ((settings['delete.topic.retention.ms'] ?? 0) === 0 || image.protocolVersion >= TOPIC_RECOVERY_VERSION) return null
  return `delete.topic.retention.ms has no effect, so deleted topics are erased at once: ${UPGRADE_STEPS}`
}

/** The leader epoch of the topic's last undeletion, or 0. It increases with each undeletion. */
export function undeletionEpochOf({ undeletions }: TopicImage): number {
  return undeletions?.at(-1)?.leaderEpoch ?? 0
}

/** Rejects a deletion that was requested before the topic's last undeletion. Kafka clients do not retry this error. */
export function staleDeletionError(topic: TopicImage, undeletionEpoch: number | undefined): ApiError | null {
  if (undeletionEpoch === undefined || undeletionEpoch === undeletionEpochOf(topic)) return null
  return apiError('POLICY_VIOLATION', `topic ${topic.name} has just been undeleted: to delete it, repeat the request`)
}

export function retentionAt(nowMs: number, retentionMs: number): Retention | null {
  return retentionMs === 0 ? null : { deletedMs: Math.floor(nowMs), expiresMs: Math.floor(nowMs) + retentionMs }
}

export function deletionRecords(
  image: MetadataImage,
  topic: TopicImage,
  retention: Retention | null
): MetadataRecord[] {
  const removal = { type: 'topic-removed', topicId: topic.id } as const
  if (retention === null || INTERNAL_TOPICS.has(topic.name))
    return [removal, ...offsetOwnerRecords(image, topic), ...releaseRecords(image, topic)]
  const records: MetadataRecord[] = [{ ...removal, retention }, ...releaseRecords(image, topic)]
  let excess = image.retained.partitionCount + topic.partitions.length - RETAINED_PARTITIONS_MAX
  for (const { topic: oldest } of image.retained.all()) {
    if (excess <= 0) break
    records.push({ type: 'topic-purged', topicId: oldest.id })
    excess -= oldest.partitions.length
  }
  return records
}

/** Marks an erased topic's offsets as a purge does, so that a coordinator that misses the deletion removes them. */
function offsetOwnerRecords(image: MetadataImage, { name, id }: TopicImage): MetadataRecord[] {
  const mayHaveOffsets = name !== OFFSETS_TOPIC && image.topicByName(OFFSETS_TOPIC) !== undefined
  if (!mayHaveOffsets || image.protocolVersion < TOPIC_RECOVERY_VERSION) return []
  // If the name has an owner, this topic's offsets carry its id. Repeating the owner makes the coordinators check them.
  return [{ type: 'offset-owner', name, ownerId: image.retained.offsetOwners.get(name) ?? id }]
}

/** Keeps a mirror that still copies other topics from replacing a promoted topic with the source's outdated one. */
function releaseRecords({ mirrors }: MetadataImage, { name, mirror }: TopicImage): MetadataRecord[] {
  const link = mirror?.state === 'promoted' ? mirrors.links.get(mirror.link) : undefined
  if (link === undefined || link.isPromoted) return []
  const releasedTopics = [...new Set(link.releasedTopics).add(name)]
  return [{ type: 'mirror-link', name: link.name, link: { ...link, releasedTopics } }]
}

/** The partitions for which no broker has reported a replica with all committed records. */
export function incompletePartitions({ partitions }: TopicImage, hasFiles: HasFiles): PartitionImage[] {
  return partitions.filter(each => !completeReplicas(each).some(nodeId => hasFiles(nodeId, each.index) === true))
}

/** Re-creates the topic with its former id, to which its files, remote segments and share groups refer. */
export function undeletionRecords(
  image: MetadataImage,
  { topic, outcomes }: RetainedTopic,
  { name, hasFiles }: UndeletionRequest
): MetadataRecord[] {
  // Some clients cache leader epochs by topic name, and ignore metadata with a lower epoch.
  const namesakes = [topic, image.topicByName(name), ...image.retained.named(name).map(each => each.topic)]
  const leaderEpoch = namesakes
    .flatMap(each => each?.partitions ?? [])
    .reduce((epoch, partition) => Math.max(epoch, partition.leaderEpoch + 1), 0)
  const commits = [...outcomes.values()].filter(({ isCommit }) => isCommit)
  const pause = topic.configs.get(CLEANUP_PAUSE) === UNTIL_REMOVED ? UNTIL_REMOVED : RESTORE_PAUSE
  return topicRecords({
    ...topic,
    ...undeletedMirrorFields(topic, name),
    name,
    undeletions: [...(topic.undeletions ?? []), { leaderEpoch, commits }].slice(-UNDELETIONS_MAX),
    configs: new Map(topic.configs).set(CLEANUP_PAUSE, pause),
    partitions: topic.partitions.map(partition => undeletedPartition(image, partition, leaderEpoch, hasFiles))
  })
}

/** An undeletion aborts open transactions, so a copy cannot continue. Under a new name, it is an ordinary topic. */
function undeletedMirrorFields(topic: TopicImage, name: string): MirrorFields {
  const { mirror } = topic
  if (name !== topic.name) return { mirror: undefined, cut: undefined }
  if (mirror === undefined || mirror.state === 'promoted') return {}
  const remedy = `run \`streambus mirror recopy ${mirror.link} ${name}\`, or promote it with --force`
  const failure = { reason: 'undeleted', message: `the topic was deleted and undeleted in this cluster: ${remedy}` }
  return { mirror: { ...mirror, state: 'failed', failure, promotion: null } }
}

/**
 * The partition as after a crash of all its replicas: the metadata did not follow their restarts and disks while the
 * topic was deleted, so the election must compare their logs.
 */
function undeletedPartition(
  image: MetadataImage,
  before: PartitionImage,
  leaderEpoch: number,
  hasFiles: HasFiles
): PartitionImage {
  const complete = before.replicas.filter(nodeId => completeReplicas(before).includes(nodeId))
  const survivors = complete.filter(nodeId => image.brokers.has(nodeId) && hasFiles(nodeId, before.index) !== false)
  const eligible = survivors.length > 0 ? survivors : complete
  const epochs = { leaderEpoch, partitionEpoch: before.partitionEpoch + 1 }
  const leaderless = { ...before, ...epochs, leader: -1, isr: [], eligible, unverified: eligible }
  const partition = survivors.length > 0 ? withoutRemovedBrokers(image, leaderless) : leaderless
  // This elects only a sole replica, which has no log to be compared with.
  return elect(partition, { isAvailable: nodeId => isAvailable(image, nodeId), minInSync: null, comparesLogs: true })
}

/** Replaces the replicas of decommissioned brokers with new replicas, as far as there are brokers for them. */
function withoutRemovedBrokers(image: MetadataImage, partition: PartitionImage): PartitionImage {
  const replicas = partition.replicas.filter(nodeId => image.brokers.has(nodeId))
  if (replicas.length === partition.replicas.length) return partition
  const spareIds = [...image.brokers.keys()].filter(nodeId => !replicas.includes(nodeId))
  while (replicas.length < replicationFactorOf(partition) && spareIds.length > 0)
    replicas.push(...spareIds.splice(partition.index % spareIds.length, 1))
  return withChange(partition, { replicas, adding: [], removing: [] })
}
