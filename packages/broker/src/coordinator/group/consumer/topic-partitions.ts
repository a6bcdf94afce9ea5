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
  return [...partitions].map(([topicId, numbers]) => ({ topicId, partitions: numbers }))
}

export function isSame(a: TopicPartitions, b: TopicPartitions): boolean {
  if (a.size !== b.size) return false
  for (const [topicId, numbers] of a) {
    const others = b.get(topicId)
    if (others?.length !== numbers.length || numbers.some((number, i) => number !== others[i])) return false
  }
  return true
}

/** Whether all of `part` is in `whole`. */
export function includesAll(whole: TopicPartitions, part: TopicPartitions): boolean {
  for (const [topicId, numbers] of part) {
    const all = whole.get(topicId)
    if (numbers.some(number => all?.includes(number) !== true)) return false
  }
  return true
}

export function union(a: TopicPartitions, b: TopicPartitions): TopicPartitions {
  if (b.size === 0) return a
  const all = new Map(a)
  for (const [topicId, numbers] of b) {
    const merged = new Set([...(all.get(topicId) ?? []), ...numbers])
    all.set(
      topicId,
      [...merged].sort((x, y) => x - y)
    )
  }
  return all
}

/** Converts the topic names of classic members to topic ids, and drops duplicate and unknown partitions. */
export function byTopicId(
  list: readonly NamedPartitions[],
  topics: Pick<MetadataImage, 'topicByName'>
): TopicPartitions {
  const all = new Map<string, readonly number[]>()
  for (const { topic: name, partitions } of list) {
    const topic = topics.topicByName(name)
    if (topic === undefined) continue
    const numbers = new Set([...(all.get(topic.id) ?? []), ...partitions])
    const existing = [...numbers].filter(number => topic.partitions[number] !== undefined).sort((a, b) => a - b)
    if (existing.length > 0) all.set(topic.id, existing)
  }
  return all
}

/** Converts topic ids to names, and drops deleted topics. */
export function byTopicName(partitions: TopicPartitions, topics: Pick<MetadataImage, 'topicById'>): NamedPartitions[] {
  const list: NamedPartitions[] = []
  for (const [topicId, numbers] of partitions) {
    const topic = topics.topicById(topicId)?.name
    if (topic !== undefined) list.push({ topic, partitions: numbers })
  }
  return list
}
