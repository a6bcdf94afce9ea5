// Checks that every simulated group reaches a stable assignment once the faults have ended.

import { holds } from '../kit/violation.ts'
import type { MemberActor } from '../members/actor.ts'
import { splitPartition } from '../topics.ts'
import type { World } from './world.ts'

/**
 * Invariant 'R17 settled': all members of a group are in the same generation or epoch, and each partition of a
 * subscribed topic has exactly one owner, which subscribes to it. Throws Violation otherwise.
 */
export function checkSettled(world: World, actors: readonly MemberActor[]): void {
  for (const groupId of new Set(actors.map(actor => actor.groupId))) {
    const living = actors.filter(actor => actor.groupId === groupId && actor.isAlive)
    const beliefs = living.map(({ name, belief }) => ({ name, ...belief }))
    const message = (): string =>
      `${groupId} has not settled: ${beliefs
        .map(
          each => `${each.name} ${each.isSettled ? 'works' : 'waits'} at ${each.epoch} on [${each.partitions.join()}]`
        )
        .join('; ')}; the broker says ${world.group(groupId)?.stateName ?? 'nothing'}`
    holds(
      beliefs.every(({ isSettled }) => isSettled),
      'R17 settled',
      message
    )
    holds(new Set(beliefs.map(({ epoch }) => epoch)).size <= 1, 'R17 settled', message)
    const wanted = new Set(beliefs.flatMap(({ topics }) => topics))
    const expected = [...wanted].flatMap(topic => world.broker.topics.partitionsOf(topic)).sort()
    const owned = beliefs.flatMap(({ partitions }) => partitions).sort()
    holds(owned.join() === expected.join(), 'R17 settled', message)
    const isWanted = beliefs.every(({ topics, partitions }) => {
      return partitions.every(partition => topics.includes(splitPartition(partition).topic))
    })
    holds(isWanted, 'R17 settled', message)
  }
}
