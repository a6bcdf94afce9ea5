// Combines topics that have the same subscribers, so that their partitions are assigned together.
import { byId } from './assignor.ts'

/** A set of topics with identical subscribers, whose partitions are balanced together. */
export interface TopicPool {
  /** The pool's topic ids, sorted. */
  readonly topicIds: readonly string[]
  /** The indexes of the subscribed members, ascending. Never empty. */
  readonly subscribers: readonly number[]
}

interface PoolSplit {
  /** The index of the parent pool; 0 for the root. This pool has the parent's topics that `members` subscribe to. */
  readonly parent: number
  readonly members: readonly number[]
}

/**
 * Groups topics into pools, ordered by topic id. `subscriptions` has one set per member index. The cost is the total
 * size of the distinct sets, so a set that thousands of members share is processed once.
 */
export function poolsOf(subscriptions: readonly ReadonlySet<string>[]): TopicPool[] {
  const membersBySubscription = Map.groupBy(
    subscriptions.keys(),
    member => subscriptions[member] as ReadonlySet<string>
  )
  const splits: PoolSplit[] = [{ parent: 0, members: [] }]
  const splitByTopic = new Map<string, number>()
  for (const [subscription, members] of membersBySubscription) {
    // Two topics of a pool stay in the same pool if this subscription includes both.
    const childByParent = new Map<number, number>()
    for (const topicId of subscription) {
      const parent = splitByTopic.get(topicId) ?? 0
      const child = childByParent.get(parent) ?? splits.push({ parent, members }) - 1
      childByParent.set(parent, child)
      splitByTopic.set(topicId, child)
    }
  }
  const pools = Map.groupBy([...splitByTopic.keys()].sort(byId), topicId => splitByTopic.get(topicId) as number)
  return [...pools].map(([split, topicIds]) => ({ topicIds, subscribers: subscribersOf(splits, split) }))
}

function subscribersOf(splits: readonly PoolSplit[], lastSplit: number): number[] {
  const subscribers: number[] = []
  for (let splitIndex = lastSplit; splitIndex !== 0; splitIndex = (splits[splitIndex] as PoolSplit).parent) {
    for (const member of (splits[splitIndex] as PoolSplit).members) subscribers.push(member)
  }
  return subscribers.sort((a, b) => a - b)
}
