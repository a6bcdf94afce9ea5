// Inspects a group on its coordinator in this cluster, and writes imported offsets into it.
import type { PartitionOffset } from '@streambus/client'
import type { GroupResult } from '../../coordinator/group/group.ts'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import { ADMINISTRATOR } from '../../coordinator/group/offset-reset.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import type { TopicCut } from '../../rpc/mirror/cut-shapes.ts'
import type { MovedGroup } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import { isSavedTopic } from '../link/saved-topic.ts'

export interface TopicOffset extends Omit<PartitionOffset, 'topic'> {
  readonly topic: TopicImage
}

/** Whether the mirror imports offsets in this topic. */
export function isImported(link: MirrorLink, topic: TopicImage | undefined): topic is TopicImage {
  return topic?.mirror?.link === link.name && topic.mirror.state !== 'promoted' && topic.mirror.state !== 'demoted'
}

type QueueCut = TopicCut & { readonly queues: NonNullable<TopicCut['queues']> }

/** Whether the topic's stored cut has the progress and the schedules of its job queues. */
export function copiesQueues(topic: TopicImage | undefined): topic is TopicImage & { readonly cut: QueueCut } {
  return topic?.cut?.queues !== undefined
}

export function moveOf(image: MetadataImage, link: MirrorLink, groupId: string): MovedGroup | undefined {
  return image.mirrors.movedGroups.get(link.name)?.get(groupId)
}

export function runsHere(image: MetadataImage, link: MirrorLink, shard: GroupShard | null, groupId: string): boolean {
  return moveOf(image, link, groupId) !== undefined || (shard !== null && isLocal(image, link, shard, groupId))
}

/** Returns a function that says whether the group still takes its offsets in a topic from the source. */
export function followedTopics(
  image: MetadataImage,
  link: MirrorLink,
  shard: GroupShard | null,
  groupId: string
): (topic: string) => boolean {
  if (!runsHere(image, link, shard, groupId)) return () => true
  const moved = moveOf(image, link, groupId)
  // The group has not moved, so it runs here only because it has members or local state. A forced failover imports its
  // offsets anyway: the members may be crashed consumers of a former primary, with offsets that do not match the cut.
  if (moved === undefined) return topic => isFailingOver(image.topicByName(topic))
  const laterTopics = new Set(moved.laterTopics)
  return topic => laterTopics.has(topic)
}

function isFailingOver(topic: TopicImage | undefined): boolean {
  return topic?.cut !== undefined && topic.mirror?.promotion?.isForced === true
}

/** The topics in which the group has committed offsets or share state. */
export function topicsInUse(image: MetadataImage, shard: GroupShard, groupId: string): TopicImage[] {
  return [
    ...Array.from(shard.store.of(groupId).keys(), name => image.topicByName(name)),
    ...Array.from(shard.share.store.topicsOf(groupId).keys(), id => image.topicById(id))
  ].filter(topic => topic !== undefined)
}

/**
 * Whether the group belongs to this cluster although it has not moved: it has members, or state that no import writes.
 * On a standby only members count, because a former primary has the outdated state of every group.
 */
function isLocal(image: MetadataImage, link: MirrorLink, shard: GroupShard, groupId: string): boolean {
  const group = shard.find(groupId)
  if (group === undefined) return false
  if (!group.isEmpty || link.isStandby) return !group.isEmpty
  if (group.type !== 'share' && group.protocolTypeName !== '') return true
  // Offsets in a saved topic do not make the group local: they were imported before a recopy renamed that topic.
  return topicsInUse(image, shard, groupId).some(topic => topic.mirror === undefined && !isSavedTopic(topic))
}

/** Whether the group has this offset. An offset that was committed before `sinceMs` does not count. */
export function isStored(shard: GroupShard, groupId: string, imported: TopicOffset, sinceMs = 0): boolean {
  const { topic, partition, offset, metadata = '' } = imported
  const progress = shard.share.store.get({ groupId, topicId: topic.id, partition })?.progress
  if (progress !== undefined)
    return progress.startOffset === offset && (progress.nextOffset === offset || copiesQueues(topic))
  const stored = shard.store.get(groupId, topic.name, partition)
  return (
    stored?.offset === offset && stored.metadata === metadata && stored.leaderEpoch === -1 && stored.commitMs >= sinceMs
  )
}

/** Responds with the error of a rejected offset, or with null. No member may be consuming these topics. */
export function storeOffsets(
  shard: GroupShard,
  { groupId, isShareGroup }: { readonly groupId: string; readonly isShareGroup: boolean },
  offsets: readonly TopicOffset[],
  nowMs: number
): GroupResult<string | null> {
  if (isShareGroup) {
    const startOffsets = Array.from(
      Map.groupBy(offsets, ({ topic }) => topic),
      ([topic, partitions]) => ({
        topic,
        offsets: new Map(partitions.map(({ partition, offset }) => [partition, offset]))
      })
    )
    const group = shard.share.find(groupId)
    if (group?.isEmpty === false) return { records: shard.share.states.reset(group, startOffsets), response: null }
    return { ...shard.share.alterOffsets(groupId, startOffsets), response: null }
  }
  // The offsets get no leader epoch, because the copied batches have this cluster's epochs and not the source's.
  const commits = offsets.map(({ topic, partition, offset, metadata = '' }) => {
    return { topic: topic.name, topicId: topic.id, partition, offset, metadata, leaderEpoch: -1 }
  })
  // The group may have members that consume other topics. `isTopicHidden` permits the commit despite them.
  const result = shard.commitOffsets(groupId, ADMINISTRATOR, { commits, retentionMs: -1, nowMs, isTopicHidden: true })
  return { ...result, response: result.response.find(each => each !== 'NONE') ?? null }
}
