// Keeps track of which member has which partition while an assignment is being computed.
import { type AssignmentSpec, byId, type MemberAssignment, type MemberSpec } from './assignor.ts'
import { poolsOf } from './pools.ts'

/** The owner value of an unassigned partition. */
export const UNASSIGNED = -1

/** A range of slots. A slot is a partition's index among all subscribed partitions. */
interface SlotRange {
  readonly first: number
  /** The exclusive end of the range. */
  readonly end: number
}

export interface SlotPool extends SlotRange {
  /** The indexes of the members that subscribe to these partitions, ascending. */
  readonly subscribers: readonly number[]
}

interface SlotTopic extends SlotRange {
  readonly topicId: string
}

/**
 * An assignment under construction. Members are indexed in id order. Each partition has an index, its "slot", ordered
 * by pool (topics with the same subscribers) and topic. This is independent of map order and needs little memory.
 */
export class AssignmentBuilder {
  readonly memberIds: readonly string[]
  readonly pools: readonly SlotPool[]
  readonly topics: readonly SlotTopic[]
  readonly slots: number
  /** The number of assigned partitions, by member index. */
  readonly loads: Int32Array
  readonly #owners: Int32Array

  /** Starts with the partitions that members own and still subscribe to. If two own a partition, the lower id wins. */
  constructor({ members, partitionCounts }: AssignmentSpec) {
    this.memberIds = [...members.keys()].sort(byId)
    const specs = this.memberIds.map(id => members.get(id) as MemberSpec)
    const pools: SlotPool[] = []
    const topics: SlotTopic[] = []
    let end = 0
    for (const { topicIds, subscribers } of poolsOf(specs.map(({ subscribedTopicIds }) => subscribedTopicIds))) {
      const first = end
      for (const topicId of topicIds) {
        topics.push({ topicId, first: end, end: end + (partitionCounts.get(topicId) ?? 0) })
        end += partitionCounts.get(topicId) ?? 0
      }
      pools.push({ first, end, subscribers })
    }
    this.pools = pools
    this.topics = topics
    this.slots = end
    this.#owners = new Int32Array(end).fill(UNASSIGNED)
    this.loads = new Int32Array(specs.length)
    this.#keepOwnedPartitions(specs)
  }

  load(member: number): number {
    return this.loads[member] as number
  }

  /** The index of the member that owns the partition at `slot`, or UNASSIGNED. */
  owner(slot: number): number {
    return this.#owners[slot] as number
  }

  /** Assigns the partition at `slot` to `member`, which may be UNASSIGNED. */
  assignSlot(slot: number, member: number): void {
    const previousOwner = this.owner(slot)
    if (previousOwner !== UNASSIGNED) this.loads[previousOwner] = this.load(previousOwner) - 1
    if (member !== UNASSIGNED) this.loads[member] = this.load(member) + 1
    this.#owners[slot] = member
  }

  toAssignments(): ReadonlyMap<string, MemberAssignment> {
    const assignments = this.memberIds.map(() => new Map<string, number[]>())
    for (const { topicId, first, end } of this.topics) {
      for (let slot = first; slot < end; slot++) {
        const assignment = assignments[this.owner(slot)]
        const partitions = assignment?.get(topicId)
        if (partitions === undefined) assignment?.set(topicId, [slot - first])
        else partitions.push(slot - first)
      }
    }
    return new Map(this.memberIds.map((id, member) => [id, assignments[member] as MemberAssignment]))
  }

  #keepOwnedPartitions(specs: readonly MemberSpec[]): void {
    const topics = new Map(this.topics.map(topic => [topic.topicId, topic]))
    for (const [member, { owned, subscribedTopicIds }] of specs.entries()) {
      for (const [topicId, partitions] of owned) {
        const topic = topics.get(topicId)
        if (topic === undefined || !subscribedTopicIds.has(topicId)) continue
        for (const partition of partitions) {
          const slot = topic.first + partition
          if (slot < topic.end && this.owner(slot) === UNASSIGNED) this.assignSlot(slot, member)
        }
      }
    }
  }
}
