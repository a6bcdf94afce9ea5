// Decides which partitions a share group member should have. Target assignments are cached, and never stored.
import type { TopicImage } from '../../../metadata/image.ts'
import type { MemberSpec } from '../assignor/assignor.ts'
import type { GroupTopics } from '../consumer/subscriptions.ts'
import { NO_PARTITIONS, type TopicPartitions } from '../consumer/topic-partitions.ts'
import type { ShareSettings } from '../group-settings.ts'
import type { ShareGroup } from './share-group.ts'
import { assignShares } from './simple-assignor.ts'

/** The sender of a heartbeat, which may not be in its group yet. */
export interface Subscriber {
  readonly memberId: string
  /** The same array for as long as the subscription is unchanged. */
  readonly subscribedTopics: readonly string[]
  /** The subscribed topics that exist. */
  readonly topics: readonly TopicImage[]
  readonly wantsAllPartitions: boolean
}

export interface MemberTarget {
  readonly partitions: TopicPartitions
  /** The time until the assignor may process a pending change of the group. Infinity if no change is pending. */
  readonly validForMs: number
}

/** Topic names by member id. */
type Subscriptions = ReadonlyMap<string, readonly string[]>

/** The assignor's result, with the input that it was computed from. */
interface GroupTarget {
  readonly assignments: ReadonlyMap<string, TopicPartitions>
  readonly subscriptions: Subscriptions
  readonly topicsVersion: number
  readonly computedMs: number
}

export class ShareTargets {
  readonly #topics: GroupTopics
  readonly #targets = new WeakMap<ShareGroup, GroupTarget>()

  constructor(topics: GroupTopics) {
    this.#topics = topics
  }

  targetOf(group: ShareGroup, member: Subscriber, settings: ShareSettings, nowMs: number): MemberTarget {
    const { memberId } = member
    if (settings.assignor === 'all' || group.isEmpty) this.#targets.delete(group)
    if (settings.assignor === 'all' || member.wantsAllPartitions) {
      return { partitions: allPartitions(group, member), validForMs: Infinity }
    }

    const subscriptions = new Map(Array.from(group.members, ([id, { subscribedTopics }]) => [id, subscribedTopics]))
    subscriptions.set(memberId, member.subscribedTopics)
    const target = this.#targets.get(group)
    if (target === undefined || !this.#isCurrent(target, subscriptions)) {
      const sinceMs = target?.computedMs ?? firstIntervalStartMs(group, settings, nowMs)
      // The wall clock can step backwards.
      const validForMs = settings.assignmentIntervalMs - Math.abs(nowMs - sinceMs)
      if (validForMs > 0)
        return { partitions: interimPartitions(group, member, this.#ownedBy(group, memberId)), validForMs }
      this.#targets.set(group, this.#compute(group, subscriptions, nowMs))
    }
    return { partitions: this.#ownedBy(group, memberId), validForMs: Infinity }
  }

  #isCurrent(target: GroupTarget, subscriptions: Subscriptions): boolean {
    return (
      target.topicsVersion === this.#topics.topicsVersion &&
      target.subscriptions.size === subscriptions.size &&
      [...subscriptions].every(([memberId, names]) => target.subscriptions.get(memberId) === names)
    )
  }

  /** The member's target, or else its stored assignment, from which a new coordinator derives the same target. */
  #ownedBy(group: ShareGroup, memberId: string): TopicPartitions {
    return this.#targets.get(group)?.assignments.get(memberId) ?? group.members.get(memberId)?.assigned ?? NO_PARTITIONS
  }

  #compute(group: ShareGroup, subscriptions: Subscriptions, nowMs: number): GroupTarget {
    const topics = this.#topics
    const members = new Map<string, MemberSpec>()
    // The assignor is faster if equal subscriptions are one set.
    const topicIdSets = new Map<string, ReadonlySet<string>>()
    for (const [memberId, names] of subscriptions) {
      const key = JSON.stringify(names)
      const subscribedTopicIds =
        topicIdSets.get(key) ?? new Set(names.flatMap(name => topics.topicByName(name)?.id ?? []))
      topicIdSets.set(key, subscribedTopicIds)
      members.set(memberId, {
        instanceId: null,
        rackId: null,
        subscribedTopicIds,
        owned: this.#ownedBy(group, memberId)
      })
    }
    const assignments = assignShares({
      members,
      partitionCounts: { get: id => topics.topicById(id)?.partitions.length }
    })
    return { assignments, subscriptions, topicsVersion: topics.topicsVersion, computedMs: nowMs }
  }
}

/**
 * A group's first target is computed one assignment interval after its first member joined, so that this member does
 * not acquire the backlog of every partition before the others join. A new group that starts at the log end does not
 * wait: it has no backlog, and would skip the records that arrive meanwhile.
 */
function firstIntervalStartMs(group: ShareGroup, { startsAtLogEnd }: ShareSettings, nowMs: number): number {
  if (startsAtLogEnd && group.isUnused) return -Infinity
  return group.isEmpty ? nowMs : Math.min(...Array.from(group.members.values(), ({ subscribedMs }) => subscribedMs))
}

function allPartitions(group: ShareGroup, { memberId, topics }: Subscriber): TopicPartitions {
  const assigned = group.members.get(memberId)?.assigned
  const hasAll =
    assigned?.size === topics.length &&
    topics.every(({ id, partitions }) => assigned.get(id)?.length === partitions.length)
  return hasAll ? assigned : new Map(topics.map(({ id, partitions }) => [id, [...partitions.keys()]]))
}

/**
 * A member's partitions until the assignor may run again: those that it owns and still subscribes to. A member without
 * any gets one partition, so that it can start at once.
 */
function interimPartitions(group: ShareGroup, { topics }: Subscriber, owned: TopicPartitions): TopicPartitions {
  const topicIds = new Set(topics.map(({ id }) => id))
  const kept = new Map([...owned].filter(([topicId]) => topicIds.has(topicId)))
  const topic = topics[group.memberCount % topics.length]
  if (kept.size > 0 || topic === undefined) return kept
  return new Map([[topic.id, [Math.floor(group.memberCount / topics.length) % topic.partitions.length]]])
}
