// Finds the topics that members subscribe to, and detects when those topics have changed.
import { crc32c } from '@streambus/base'
import type { MetadataImage } from '../../../metadata/image.ts'
import { hashCode } from '../../runtime/coordinator-runtime.ts'
import type { MemberSubscription } from '../assignor/assignor.ts'
import type { ResolvedRegex } from './consumer-group.ts'
import type { ConsumerMember } from './consumer-member.ts'

/** The topic metadata that groups use. `topicsVersion` increases when a topic is created, deleted or expanded. */
export type GroupTopics = Pick<MetadataImage, 'topicByName' | 'topicById' | 'topics' | 'topicsVersion' | 'wasDeleted'>
export type Regexes = ReadonlyMap<string, ResolvedRegex>

/** All topics that members subscribe to, by name or by resolved regex. */
export function subscribedNames(members: Iterable<ConsumerMember>, regexes: Regexes): Set<string> {
  const names = new Set<string>()
  for (const { subscribedTopics, subscribedRegex } of members) {
    for (const name of subscribedTopics) names.add(name)
    for (const name of regexes.get(subscribedRegex)?.topics ?? []) names.add(name)
  }
  return names
}

/**
 * A hash that changes when one of the topics is created, deleted, recreated or expanded, which makes the target
 * assignment stale. It is below 2^53, and 0 without topics.
 */
export function metadataHash(names: Iterable<string>, topics: GroupTopics): number {
  const parts: string[] = []
  for (const name of names) {
    const topic = topics.topicByName(name)
    if (topic !== undefined) parts.push(`${topic.id} ${topic.partitions.length}`)
  }
  if (parts.length === 0) return 0
  const text = parts.sort().join()
  return (hashCode(text) & 0x1f_ffff) * 2 ** 32 + (crc32c(Buffer.from(text)) >>> 0)
}

/** The ids of the existing topics that a member subscribes to. */
export function topicIdsOf(
  { subscribedTopics, subscribedRegex }: Pick<ConsumerMember, 'subscribedTopics' | 'subscribedRegex'>,
  regexes: Regexes,
  topics: GroupTopics
): Set<string> {
  const ids = new Set<string>()
  for (const names of [subscribedTopics, regexes.get(subscribedRegex)?.topics ?? []]) {
    for (const name of names) {
      const topic = topics.topicByName(name)
      if (topic !== undefined) ids.add(topic.id)
    }
  }
  return ids
}

/** Builds the assignor's input. Members with equal subscriptions share one set. */
export function subscriptionsOf(
  members: ReadonlyMap<string, ConsumerMember>,
  regexes: Regexes,
  topics: GroupTopics
): ReadonlyMap<string, MemberSubscription> {
  const topicIdsBySubscription = new Map<string, Set<string>>()
  const subscriptions = new Map<string, MemberSubscription>()
  for (const [memberId, member] of members) {
    const { instanceId, rackId, subscribedTopics, subscribedRegex } = member
    const key = JSON.stringify([subscribedRegex, ...subscribedTopics])
    let subscribedTopicIds = topicIdsBySubscription.get(key)
    if (subscribedTopicIds === undefined) {
      subscribedTopicIds = topicIdsOf(member, regexes, topics)
      topicIdsBySubscription.set(key, subscribedTopicIds)
    }
    subscriptions.set(memberId, { instanceId, rackId, subscribedTopicIds })
  }
  return subscriptions
}
