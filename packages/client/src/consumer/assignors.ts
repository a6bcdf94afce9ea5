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

/** The assignors by protocol name, in order of preference. KafkaJS has its own name for round-robin. */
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
  const sortedMembers = members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1))
  const assignments = new Map(sortedMembers.map(({ memberId }) => [memberId, new Map<string, number[]>()]))
  for (const [{ topic, partition }, memberId] of ASSIGNORS[name](sortedMembers, counts)) {
    const topics = assignments.get(memberId) as Map<string, number[]>
    topics.set(topic, [...(topics.get(topic) ?? []), partition])
  }
  return new Map(
    [...assignments].map(([memberId, topics]) => [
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
    const baseSize = Math.floor(count / assignees.length)
    const remainder = count % assignees.length
    const isInLongerRange = item.partition < remainder * (baseSize + 1)
    const index = isInLongerRange
      ? Math.floor(item.partition / (baseSize + 1))
      : remainder + Math.floor((item.partition - remainder * (baseSize + 1)) / baseSize)
    const assignee = assignees[index]
    return assignee === undefined ? [] : [[item, assignee.memberId] as const]
  })
}

function roundRobin(members: readonly Subscriber[], counts: PartitionCounts): Assignment {
  let next = 0
  return allPartitions(counts).flatMap(item => {
    for (let attempt = 0; attempt < members.length; attempt++) {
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
  const partitions = allPartitions(counts)
  const loads = new Map(members.map(({ memberId }) => [memberId, 0]))
  const load = ({ memberId }: Subscriber): number => loads.get(memberId) as number
  const leastLoadedMember = (topic: string): Subscriber | undefined =>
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
  for (const item of partitions) {
    const owner = owners.get(keyOf(item))
    if (owner !== undefined && isSubscribed(owner, item.topic)) move(item, owner)
  }
  for (const item of partitions) {
    const assignee = assignees.has(item) ? undefined : leastLoadedMember(item.topic)
    if (assignee !== undefined) move(item, assignee)
  }
  // Every move improves the balance, so the loop terminates.
  for (let hasMoved = true; hasMoved;) {
    hasMoved = false
    for (const item of partitions) {
      const from = assignees.get(item)
      const to = leastLoadedMember(item.topic)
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
  const tiedGenerations = new Map<string, number>()
  for (const member of members) {
    const { ownedPartitions, generationId } = member.subscription
    for (const { topic, partitions } of ownedPartitions) {
      for (const partition of partitions) {
        const key = keyOf({ topic, partition })
        const ownerGeneration = owners.get(key)?.subscription.generationId ?? tiedGenerations.get(key) ?? -2
        if (generationId > ownerGeneration) owners.set(key, member)
        else if (generationId === ownerGeneration && owners.delete(key)) tiedGenerations.set(key, ownerGeneration)
      }
    }
  }
  return owners
}

function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}
