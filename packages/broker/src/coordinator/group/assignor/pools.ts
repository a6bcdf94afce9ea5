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
  readonly before: number
  readonly members: readonly number[]
}

/**
 * Groups topics into pools, ordered by topic id. `subscriptions` has one set per member index. The cost is the total
 * size of the distinct sets, so a set that thousands of members share is processed once.
 */
export function poolsOf(subscriptions: readonly ReadonlySet<string>[]): Pool[] {
  const membersOf = new Map<ReadonlySet<string>, number[]>()
  for (const [member, subscription] of subscriptions.entries()) {
    const members = membersOf.get(subscription)
    if (members === undefined) membersOf.set(subscription, [member])
    else members.push(member)
  }
  const splits: Split[] = [{ before: 0, members: [] }]
  const splitOf = new Map<string, number>()
  for (const [subscription, members] of membersOf) {
    // Topics that were together so far stay together if this subscription has both.
    const afterwards = new Map<number, number>()
    for (const topicId of subscription) {
      const before = splitOf.get(topicId) ?? 0
      const after = afterwards.get(before) ?? splits.push({ before, members }) - 1
      afterwards.set(before, after)
      splitOf.set(topicId, after)
    }
  }
  const pools = new Map<number, string[]>()
  for (const topicId of [...splitOf.keys()].sort(byId)) {
    const split = splitOf.get(topicId) as number
    const topicIds = pools.get(split)
    if (topicIds === undefined) pools.set(split, [topicId])
    else topicIds.push(topicId)
  }
  return [...pools].map(([split, topicIds]) => ({ topicIds, subscribers: subscribersOf(splits, split) }))
}

function subscribersOf(splits: readonly Split[], last: number): number[] {
  const subscribers: number[] = []
  for (let at = last; at !== 0; at = (splits[at] as Split).before) {
    for (const member of (splits[at] as Split).members) subscribers.push(member)
  }
  return subscribers.sort((a, b) => a - b)
}
