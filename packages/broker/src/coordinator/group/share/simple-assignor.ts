// Kafka's `simple` assignor for share groups, which may give one partition to several members.
import type { AssignmentSpec, MemberAssignment, MemberSpec, PartitionCounts } from '../assignor/assignor.ts'
import { poolsOf } from '../assignor/pools.ts'

interface Partition {
  readonly topicId: string
  readonly index: number
  /** How many more members the partition needs. */
  vacancies: number
}

/**
 * Assigns each pool (topics with the same subscribers) separately. Every partition of a pool gets
 * ⌈subscribers / partitions⌉ members, and the members' partition counts differ by at most one. Within those rules,
 * members keep the partitions that they own.
 */
export function assignShares({ members, partitionCounts }: AssignmentSpec): ReadonlyMap<string, MemberAssignment> {
  const specs = [...members.values()]
  const assignments = specs.map(() => new Map<string, number[]>())
  for (const { topicIds, subscribers } of poolsOf(specs.map(spec => spec.subscribedTopicIds))) {
    const topics = partitionsOf(topicIds, partitionCounts)
    const owned = subscribers.map(member => ownedIn(topics, specs[member] as MemberSpec))
    const shares = assignPool([...topics.values()].flat().sort(byIndex), owned)
    for (const [position, member] of subscribers.entries()) {
      const assignment = assignments[member] as Map<string, number[]>
      for (const { topicId, index } of (shares[position] as Partition[]).sort(byIndex)) {
        if (!assignment.has(topicId)) assignment.set(topicId, [])
        assignment.get(topicId)?.push(index)
      }
    }
  }
  return new Map([...members.keys()].map((memberId, member) => [memberId, assignments[member] as MemberAssignment]))
}

/** Returns each member's partitions, in the order of `owned`. */
function assignPool(partitions: readonly Partition[], owned: readonly Partition[][]): Partition[][] {
  const membersPerPartition = Math.ceil(owned.length / partitions.length)
  const total = membersPerPartition * partitions.length
  const quota = Math.floor(total / owned.length)
  /** How many more members get one partition above the quota. */
  let extras = total % owned.length
  for (const partition of partitions) partition.vacancies = membersPerPartition

  const members = owned.map(candidates => ({ candidates, share: [] as Partition[] }))
  // Members with few partitions choose first, so that a member that owns all partitions displaces none of them.
  for (const { candidates, share } of members.toSorted((a, b) => a.candidates.length - b.candidates.length)) {
    for (const partition of candidates) {
      if (share.length === (extras > 0 ? quota + 1 : quota)) break
      if (partition.vacancies === 0) continue
      partition.vacancies--
      share.push(partition)
    }
    if (share.length > quota) extras--
  }

  const shares = members.map(({ share }) => share)
  const vacant = partitions.flatMap(partition => Array<Partition>(partition.vacancies).fill(partition))
  // No member gets a partition twice here: if partitions have several members, the quota is 1.
  for (const share of shares) while (share.length < quota) share.push(vacant.pop() as Partition)
  // More members are at the quota than a vacant partition has, so one of them always lacks that partition.
  for (const partition of vacant) {
    shares.find(share => share.length === quota && !share.includes(partition))?.push(partition)
  }
  return shares
}

function partitionsOf(topicIds: readonly string[], counts: PartitionCounts): Map<string, Partition[]> {
  return new Map(
    topicIds.map(topicId => [
      topicId,
      Array.from({ length: counts.get(topicId) ?? 0 }, (_, index) => ({ topicId, index, vacancies: 0 }))
    ])
  )
}

function ownedIn(topics: ReadonlyMap<string, readonly Partition[]>, { owned }: MemberSpec): Partition[] {
  const found: Partition[] = []
  for (const topicId of (owned.size < topics.size ? owned : topics).keys()) {
    const partitions = topics.get(topicId) ?? []
    for (const index of owned.get(topicId) ?? []) if (partitions[index] !== undefined) found.push(partitions[index])
  }
  return found.sort(byIndex)
}

/** This order interleaves the topics, so that each topic is spread over the members. */
function byIndex(a: Partition, b: Partition): number {
  return a.index - b.index
}
