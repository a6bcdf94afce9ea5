// Sets of partitions by topic id, with functions to compare, combine and convert them.
import type { TopicPartitions as NamedPartitions } from '@streambus/protocol/consumer-protocol'
import type { MetadataImage } from '../../../metadata/image.ts'

/** Partition numbers, ascending, by topic id. */
export type TopicPartitions = ReadonlyMap<string, readonly number[]>

export const NO_PARTITIONS: TopicPartitions = new Map()

interface TopicPartitionList {
  readonly topicId: string
  readonly partitions: readonly number[]
}

export function fromList(list: readonly TopicPartitionList[]): TopicPartitions {
  return new Map(list.map(({ topicId, partitions }) => [topicId, partitions.toSorted((a, b) => a - b)]))
}

export function toList(partitions: TopicPartitions): { topicId: string; partitions: readonly number[] }[] {
  return [...partitions].map(([topicId, partitionIds]) => ({ topicId, partitions: partitionIds }))
}

export function isSame(a: TopicPartitions, b: TopicPartitions): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const [topicId, partitionIds] of a) {
    const otherIds = b.get(topicId)
    if (otherIds?.length !== partitionIds.length || partitionIds.some((partition, i) => partition !== otherIds[i]))
      return false
  }
  return true
}

/** Whether every partition of `subset` is in `superset`. */
export function includesAll(superset: TopicPartitions, subset: TopicPartitions): boolean {
  for (const [topicId, partitionIds] of subset) {
    const supersetIds = superset.get(topicId)
    if (partitionIds.some(partition => supersetIds?.includes(partition) !== true)) return false
  }
  return true
}

export function union(a: TopicPartitions, b: TopicPartitions): TopicPartitions {
  if (b.size === 0) return a
  const partitionsByTopic = new Map(a)
  for (const [topicId, partitionIds] of b) {
    const mergedIds = new Set([...(partitionsByTopic.get(topicId) ?? []), ...partitionIds])
    partitionsByTopic.set(
      topicId,
      [...mergedIds].sort((x, y) => x - y)
    )
  }
  return partitionsByTopic
}

/** Converts the topic names of classic members to topic ids, and drops duplicate and unknown partitions. */
export function byTopicId(
  list: readonly NamedPartitions[],
  topics: Pick<MetadataImage, 'topicByName'>
): TopicPartitions {
  const partitionsByTopic = new Map<string, readonly number[]>()
  for (const { topic: name, partitions } of list) {
    const topic = topics.topicByName(name)
    if (topic === undefined) continue
    const partitionIds = new Set([...(partitionsByTopic.get(topic.id) ?? []), ...partitions])
    const existingIds = [...partitionIds]
      .filter(partition => topic.partitions[partition] !== undefined)
      .sort((a, b) => a - b)
    if (existingIds.length > 0) partitionsByTopic.set(topic.id, existingIds)
  }
  return partitionsByTopic
}

/** Converts topic ids to names, and drops deleted topics. */
export function byTopicName(partitions: TopicPartitions, topics: Pick<MetadataImage, 'topicById'>): NamedPartitions[] {
  const list: NamedPartitions[] = []
  for (const [topicId, partitionIds] of partitions) {
    const topic = topics.topicById(topicId)?.name
    if (topic !== undefined) list.push({ topic, partitions: partitionIds })
  }
  return list
}
