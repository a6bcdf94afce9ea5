// Tracks the members, rebalances and committed offsets of consumer groups from their requests and responses.
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
  DeleteGroupsResponse,
  JoinGroupRequest,
  JoinGroupResponse,
  LeaveGroupRequest,
  LeaveGroupResponse,
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetDeleteRequest,
  OffsetDeleteResponse
} from '@streambus/protocol'
import { Counts } from './counts.ts'
import type { TopicTally } from './topic-tally.ts'

export interface TalliedGroup {
  type: 'classic' | 'consumer'
  readonly members: Set<string>
  /** The latest generation in a JoinGroup response. */
  generation: number
  /** In the consumer protocol, each join, leave or subscription change starts a new epoch. */
  epochs: number
  /** The subscribed topics, by member id. */
  readonly subscriptions: Map<string, string>
  /** Keyed by topic and partition, as 'topic 0'. */
  readonly offsets: Map<string, CommittedPosition>
}

export interface CommittedPosition {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/**
 * The number of rebalances since the first member joined. Each classic rebalance creates a generation, but no response
 * reports the generation after the last member has left.
 */
export function rebalancesOf({ type, members, generation, epochs }: TalliedGroup): number {
  if (type === 'consumer') return epochs
  return generation > 0 && members.size === 0 ? generation + 1 : generation
}

/** Sees only requests and responses, so it misses a member whose session times out. */
export class GroupTally {
  readonly groups = new Map<string, TalliedGroup>()
  /** Offsets committed, by group. */
  readonly commits = new Counts()
  /** Rebalances of groups that were deleted. */
  rebalancesGone = 0

  joined({ groupId }: JoinGroupRequest, { errorCode, memberId, generationId }: JoinGroupResponse): void {
    if (errorCode !== 0) return
    const group = this.#group(groupId, 'classic')
    group.members.add(memberId)
    group.generation = Math.max(group.generation, generationId)
  }

  left(request: LeaveGroupRequest, { errorCode, members }: LeaveGroupResponse): void {
    const group = this.groups.get(request.groupId)
    if (errorCode !== 0 || group === undefined) return
    if (request.memberId !== '') group.members.delete(request.memberId)
    for (const { memberId, errorCode: memberError } of members) if (memberError === 0) group.members.delete(memberId)
  }

  heartbeat(request: ConsumerGroupHeartbeatRequest, response: ConsumerGroupHeartbeatResponse): void {
    if (response.errorCode !== 0) return
    const group = this.#group(request.groupId, 'consumer')
    const memberId = response.memberId ?? request.memberId
    if (request.memberEpoch < 0) {
      group.members.delete(memberId)
      group.subscriptions.delete(memberId)
      group.epochs++
      return
    }
    group.members.add(memberId)
    // A null subscription means that it is unchanged.
    const subscription = request.subscribedTopicNames?.toSorted().join(' ') ?? group.subscriptions.get(memberId) ?? ''
    if (group.subscriptions.get(memberId) === subscription) return
    group.subscriptions.set(memberId, subscription)
    group.epochs++
  }

  committed(request: OffsetCommitRequest, { topics }: OffsetCommitResponse, names: TopicTally): void {
    for (const [at, { partitions }] of topics.entries()) {
      const requestTopic = request.topics[at]
      if (requestTopic === undefined) continue
      const topic = names.nameOf(requestTopic.name, requestTopic.topicId)
      for (const { partitionIndex, errorCode } of partitions) {
        const { committedOffset: offset } =
          requestTopic.partitions.find(each => each.partitionIndex === partitionIndex) ?? {}
        if (errorCode !== 0 || offset === undefined) continue
        this.commits.add(1, request.groupId)
        const { offsets } = this.groups.get(request.groupId) ?? this.#group(request.groupId, 'classic')
        offsets.set(`${topic} ${partitionIndex}`, { topic, partition: partitionIndex, offset })
      }
    }
  }

  offsetsDeleted({ groupId }: OffsetDeleteRequest, { errorCode, topics }: OffsetDeleteResponse): void {
    if (errorCode !== 0) return
    for (const { name, partitions } of topics) {
      for (const { partitionIndex, errorCode: partitionError } of partitions) {
        if (partitionError === 0) this.groups.get(groupId)?.offsets.delete(`${name} ${partitionIndex}`)
      }
    }
  }

  /** Deleting a topic deletes every group's offsets for it. */
  topicDeleted(topic: string): void {
    for (const { offsets } of this.groups.values()) {
      for (const [key, place] of offsets) if (place.topic === topic) offsets.delete(key)
    }
  }

  deleted({ results }: DeleteGroupsResponse): void {
    for (const { groupId, errorCode } of results) {
      const group = this.groups.get(groupId)
      if (errorCode !== 0 || group === undefined) continue
      this.rebalancesGone += rebalancesOf(group)
      this.groups.delete(groupId)
    }
  }

  #group(groupId: string, type: TalliedGroup['type']): TalliedGroup {
    const known = this.groups.get(groupId)
    if (known !== undefined) {
      known.type = type
      return known
    }
    const group: TalliedGroup = {
      type,
      members: new Set(),
      generation: 0,
      epochs: 0,
      subscriptions: new Map(),
      offsets: new Map()
    }
    this.groups.set(groupId, group)
    return group
  }
}
