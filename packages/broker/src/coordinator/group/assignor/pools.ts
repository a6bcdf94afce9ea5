// Combines topics that have the same subscribers, so that their partitions are assigned together.
import { byId } from './assignor.ts'

/** A set of topics with identical subscribers, whose partitions are balanced together. */
export interface Pool {
  /** The pool's topic ids, sorted. */
  readonly topicIds: readonly string[]
  /** The indexes of the subscribed members, ascending. Never empty. */
  readonly subscribers: readonly number[]
}

interface Split {
  /** The index of the parent split; 0 for the root. */
  readonly parent: number
  readonly members: readonly number[]
}

/**
 * Groups topics into pools, ordered by topic id. `subscriptions` has one set per member index. The cost is the total
 * size of the distinct sets, so a set that thousands of members share is processed once.
 */
export function poolsOf(subscriptions: readonly ReadonlySet<string>[]): Pool[] {
  const membersOf = Map.groupBy(subscriptions.keys(), member => subscriptions[member] as ReadonlySet<string>)
  const splits: Split[] = [{ parent: 0, members: [] }]
  const splitOf = new Map<string, number>()
  for (const [subscription, members] of membersOf) {
    // Topics that were together so far stay together if this subscription has both.
    const childOf = new Map<number, number>()
    for (const topicId of subscription) {
      const parent = splitOf.get(topicId) ?? 0
      const child = childOf.get(parent) ?? splits.push({ parent, members }) - 1
      childOf.set(parent, child)
      splitOf.set(topicId, child)
    }
  }
  const pools = Map.groupBy([...splitOf.keys()].sort(byId), topicId => splitOf.get(topicId) as number)
  return [...pools].map(([split, topicIds]) => ({ topicIds, subscribers: subscribersOf(splits, split) }))
}

function subscribersOf(splits: readonly Split[], last: number): number[] {
  const subscribers: number[] = []
  for (let at = last; at !== 0; at = (splits[at] as Split).parent) {
    for (const member of (splits[at] as Split).members) subscribers.push(member)
  }
  return subscribers.sort((a, b) => a - b)
}
