// Kafka's `uniform` assignor, the default, which balances partitions and then keeps moves to a minimum.

import { AssignmentBuilder, type SlotPool, UNASSIGNED } from './assignment-builder.ts'
import type { AssignmentSpec, MemberAssignment, PartitionAssignor } from './assignor.ts'
import { shiftAlongChains } from './chains.ts'

/**
 * With equal subscriptions, partition counts differ by at most one and as few partitions as possible move. With
 * different subscriptions, no series of moves would improve the balance, unless `chains.ts` reaches its step limit.
 */
export const uniformAssignor: PartitionAssignor = { name: 'uniform', assign }

function assign(spec: AssignmentSpec): ReadonlyMap<string, MemberAssignment> {
  const builder = new AssignmentBuilder(spec)
  const [pool] = builder.pools
  const isHomogeneous = builder.pools.length === 1 && pool?.subscribers.length === builder.memberIds.length
  if (isHomogeneous) assignHomogeneous(builder)
  else assignHeterogeneous(builder)
  return builder.toAssignments()
}

/**
 * Balances a group whose members all have the same subscription. Partition counts differ by at most one, as few
 * partitions as possible move, and each topic is spread across the members.
 */
function assignHomogeneous(builder: AssignmentBuilder): void {
  const quotas = quotasOf(builder)
  unassignAboveQuota(builder, quotas)
  assignRoundRobin(builder, quotas)
}

/**
 * Computes how many partitions each member gets. If they do not divide evenly, the extra partitions go first to members
 * that already own more than the minimum, to avoid moves.
 */
function quotasOf({ loads, slots }: AssignmentBuilder): Int32Array {
  const minQuota = Math.floor(slots / loads.length)
  let remainder = slots % loads.length
  const quotas = new Int32Array(loads.length).fill(minQuota)
  for (const isAboveMinimum of [true, false]) {
    for (let member = 0; member < loads.length && remainder > 0; member++) {
      if ((loads[member] as number) > minQuota !== isAboveMinimum) continue
      quotas[member] = minQuota + 1
      remainder--
    }
  }
  return quotas
}

/** Unassigns a member's partitions above its quota, starting with the topics of which it has the most. */
function unassignAboveQuota(builder: AssignmentBuilder, quotas: Int32Array): void {
  /** Each member's partitions, with their rank among that member's partitions of the same topic. */
  const ownedSlots = builder.memberIds.map(() => [] as { slot: number; rank: number }[])
  for (const { first, end } of builder.topics) {
    const ranks = new Map<number, number>()
    for (let slot = first; slot < end; slot++) {
      const member = builder.owner(slot)
      if (member === UNASSIGNED || builder.load(member) <= (quotas[member] as number)) continue
      const rank = ranks.get(member) ?? 0
      ranks.set(member, rank + 1)
      ownedSlots[member]?.push({ slot, rank })
    }
  }
  for (const [member, slots] of ownedSlots.entries()) {
    slots.sort((a, b) => a.rank - b.rank || a.slot - b.slot)
    for (const { slot } of slots.slice(quotas[member])) builder.assignSlot(slot, UNASSIGNED)
  }
}

function assignRoundRobin(builder: AssignmentBuilder, quotas: Int32Array): void {
  const isBelowQuota = (member: number) => builder.load(member) < (quotas[member] as number)
  let membersBelowQuota = builder.memberIds.map((_, member) => member).filter(isBelowQuota)
  let nextIndex = 0
  for (let slot = 0; slot < builder.slots; slot++) {
    if (builder.owner(slot) !== UNASSIGNED) continue
    if (nextIndex === membersBelowQuota.length) {
      membersBelowQuota = membersBelowQuota.filter(isBelowQuota)
      nextIndex = 0
    }
    builder.assignSlot(slot, membersBelowQuota[nextIndex++] as number)
  }
}

/**
 * Each pass balances every pool (topics with the same subscribers) separately. Only unusually overlapping subscriptions
 * need more than a few passes.
 */
const PASSES_MAX = 16

/**
 * Gives unassigned partitions to the least loaded subscribers, then balances each pool (topics with the same
 * subscribers), and finally balances across pools along chains of members (A gives to B, so that B can give to C).
 */
function assignHeterogeneous(builder: AssignmentBuilder): void {
  const pools = mostConstrainedFirst(builder)
  for (const pool of pools) assignUnowned(builder, pool)
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    let hasMoved = false
    for (const pool of pools) hasMoved = balancePool(builder, pool) || hasMoved
    if (!hasMoved) break
  }
  shiftAlongChains(builder)
}

/**
 * Sorts topic pools by most partitions per subscriber, then by fewest subscribers. The less constrained pools are
 * assigned last, so they can even out the members' loads.
 */
function mostConstrainedFirst({ pools }: AssignmentBuilder): SlotPool[] {
  const averageLoad = ({ first, end, subscribers }: SlotPool) => (end - first) / subscribers.length
  return pools.toSorted((a, b) => {
    return averageLoad(b) - averageLoad(a) || a.subscribers.length - b.subscribers.length || a.first - b.first
  })
}

function assignUnowned(builder: AssignmentBuilder, { first, end, subscribers }: SlotPool): void {
  const targets = leastLoaded(builder, subscribers)
  for (let slot = first; slot < end; slot++) {
    if (builder.owner(slot) === UNASSIGNED) builder.assignSlot(slot, targets.next().value as number)
  }
}

/** Balances one topic pool among its subscribers. Returns true if a partition moved. */
function balancePool(builder: AssignmentBuilder, { first, end, subscribers }: SlotPool): boolean {
  const ownedSlots = new Map<number, number[]>()
  for (let slot = first; slot < end; slot++) {
    const slots = ownedSlots.get(builder.owner(slot))
    if (slots === undefined) ownedSlots.set(builder.owner(slot), [slot])
    else slots.push(slot)
  }
  const targets = leastLoaded(builder, subscribers)
  let hasMoved = false
  for (const source of mostLoaded(builder, ownedSlots)) {
    const target = targets.next().value as number
    if (builder.load(source) - builder.load(target) < 2) break
    builder.assignSlot(ownedSlots.get(source)?.pop() as number, target)
    hasMoved = true
  }
  return hasMoved
}

/** Repeatedly yields the least loaded member. The caller must assign one partition to each yielded member. */
function* leastLoaded({ loads }: AssignmentBuilder, members: readonly number[]): Generator<number> {
  const load = (index: number) => loads[order[index] as number] as number
  const order = members.toSorted((a, b) => (loads[a] as number) - (loads[b] as number) || a - b)
  for (let level = load(0), end = 0; ; level++) {
    while (end < order.length && load(end) <= level) end++
    for (let index = 0; index < end; index++) yield order[index] as number
  }
}

/** Repeatedly yields the most loaded member in `ownedSlots`. The caller must take one partition from each. */
function* mostLoaded(
  { loads }: AssignmentBuilder,
  ownedSlots: ReadonlyMap<number, readonly number[]>
): Generator<number> {
  const load = (index: number) => loads[order[index] as number] as number
  const order = [...ownedSlots.keys()].sort((a, b) => (loads[b] as number) - (loads[a] as number) || a - b)
  if (order.length === 0) return
  for (let level = load(0), end = 0; level > 0; level--) {
    while (end < order.length && load(end) >= level) end++
    for (let index = 0; index < end; index++) {
      if ((ownedSlots.get(order[index] as number)?.length ?? 0) > 0) yield order[index] as number
    }
  }
}
