// The assignors that run when this consumer is the group leader: range, round-robin and cooperative-sticky.
import type { ConsumerSubscription, TopicPartitions } from '@streambus/protocol/consumer-protocol'

export interface Subscriber {
  readonly memberId: string
  readonly subscription: Pick<ConsumerSubscription, 'topics' | 'ownedPartitions' | 'generationId'>
}

/** Number of partitions by topic. */
export type PartitionCounts = ReadonlyMap<string, number>

interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** By protocol name, in order of preference. KafkaJS has its own name for round-robin. */
const ASSIGNORS = {
  range,
  roundrobin: roundRobin,
  RoundRobinAssigner: roundRobin,
  'cooperative-sticky': sticky
} as const

export type AssignorName = keyof typeof ASSIGNORS
export const ASSIGNOR_NAMES = Object.keys(ASSIGNORS) as readonly AssignorName[]

/** Assignments by member id. Omits partitions without a subscriber, and those that their owner must revoke first. */
export function assign(
  name: AssignorName,
  members: readonly Subscriber[],
  counts: PartitionCounts
): Map<string, TopicPartitions[]> {
  const sorted = members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1))
  const assigned = new Map(sorted.map(({ memberId }) => [memberId, new Map<string, number[]>()]))
  for (const [{ topic, partition }, memberId] of ASSIGNORS[name](sorted, counts)) {
    const topics = assigned.get(memberId) as Map<string, number[]>
    topics.set(topic, [...(topics.get(topic) ?? []), partition])
  }
  return new Map(
    [...assigned].map(([memberId, topics]) => [
      memberId,
      [...topics].map(([topic, partitions]) => ({ topic, partitions: partitions.toSorted((a, b) => a - b) }))
    ])
  )
}

type Assignment = (readonly [item: TopicPartition, memberId: string])[]

function allPartitions(counts: PartitionCounts): TopicPartition[] {
  return [...counts]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([topic, count]) => Array.from({ length: count }, (_, partition) => ({ topic, partition })))
}

function isSubscribed({ subscription }: Subscriber, topic: string): boolean {
  return subscription.topics.includes(topic)
}

/** One contiguous range per member and topic; the first members get the remainder. */
function range(members: readonly Subscriber[], counts: PartitionCounts): Assignment {
  return allPartitions(counts).flatMap(item => {
    const assignees = members.filter(member => isSubscribed(member, item.topic))
    const count = counts.get(item.topic) as number
    const least = Math.floor(count / assignees.length)
    const longer = count % assignees.length
    const atLonger = item.partition < longer * (least + 1)
    const index = atLonger
      ? Math.floor(item.partition / (least + 1))
      : longer + Math.floor((item.partition - longer * (least + 1)) / least)
    const assignee = assignees[index]
    return assignee === undefined ? [] : [[item, assignee.memberId] as const]
  })
}

function roundRobin(members: readonly Subscriber[], counts: PartitionCounts): Assignment {
  let next = 0
  return allPartitions(counts).flatMap(item => {
    for (let tried = 0; tried < members.length; tried++) {
      const member = members[next++ % members.length] as Subscriber
      if (isSubscribed(member, item.topic)) return [[item, member.memberId] as const]
    }
    return []
  })
}

/**
 * Members keep their partitions as far as balance allows. A partition that moves stays unassigned until its owner has
 * revoked it and rejoined, as cooperative rebalancing requires (KIP-429).
 */
function sticky(members: readonly Subscriber[], counts: PartitionCounts): Assignment {
  const owners = ownersOf(members)
  const all = allPartitions(counts)
  const loads = new Map(members.map(({ memberId }) => [memberId, 0]))
  const load = ({ memberId }: Subscriber): number => loads.get(memberId) as number
  const least = (topic: string): Subscriber | undefined =>
    members
      .filter(member => isSubscribed(member, topic))
      .reduce<Subscriber | undefined>((best, member) => (best && load(best) <= load(member) ? best : member), undefined)
  const assignees = new Map<TopicPartition, Subscriber>()
  const move = (item: TopicPartition, to: Subscriber): void => {
    const from = assignees.get(item)
    if (from !== undefined) loads.set(from.memberId, load(from) - 1)
    loads.set(to.memberId, load(to) + 1)
    assignees.set(item, to)
  }
  for (const item of all) {
    const owner = owners.get(keyOf(item))
    if (owner !== undefined && isSubscribed(owner, item.topic)) move(item, owner)
  }
  for (const item of all) {
    const assignee = assignees.has(item) ? undefined : least(item.topic)
    if (assignee !== undefined) move(item, assignee)
  }
  // Every move improves the balance, so the loop terminates.
  for (let hasMoved = true; hasMoved; ) {
    hasMoved = false
    for (const item of all) {
      const [from, to] = [assignees.get(item), least(item.topic)]
      if (from === undefined || to === undefined || load(from) <= load(to) + 1) continue
      move(item, to)
      hasMoved = true
    }
  }
  return [...assignees].flatMap(([item, { memberId }]) => {
    const owner = owners.get(keyOf(item))
    return owner === undefined || owner.memberId === memberId ? [[item, memberId] as const] : []
  })
}

/** If two members claim a partition, the newer generation wins; on a tie, neither owns it. */
function ownersOf(members: readonly Subscriber[]): Map<string, Subscriber> {
  const owners = new Map<string, Subscriber>()
  const contested = new Map<string, number>()
  for (const member of members) {
    const { ownedPartitions, generationId } = member.subscription
    for (const { topic, partitions } of ownedPartitions) {
      for (const partition of partitions) {
        const key = keyOf({ topic, partition })
        const known = owners.get(key)?.subscription.generationId ?? contested.get(key) ?? -2
        if (generationId > known) owners.set(key, member)
        else if (generationId === known && owners.delete(key)) contested.set(key, known)
      }
    }
  }
  return owners
}

function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}
