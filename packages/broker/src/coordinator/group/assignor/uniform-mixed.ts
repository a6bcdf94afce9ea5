// Balances partitions when members subscribe to different topics.
import { shiftAlongChains } from './chains.ts'
import { type Ledger, NOBODY, type SlotPool } from './ledger.ts'

/** Each pass leaves every pool balanced by itself; more than a few are needed only if subscriptions overlap oddly. */
const PASSES_MAX = 16

/**
 * Gives unassigned slots to the least loaded subscribers, then balances each pool, and finally balances across pools
 * along chains of members (A gives to B, so that B can give to C).
 */
export function shareAmongSubscribers(ledger: Ledger): void {
  const pools = hardestFirst(ledger)
  for (const pool of pools) shareFree(ledger, pool)
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    let moved = false
    for (const pool of pools) moved = balance(ledger, pool) || moved
    if (!moved) break
  }
  shiftAlongChains(ledger)
}

/** Sorts pools by most slots per subscriber, then by fewest subscribers. Later pools even out the imbalance. */
function hardestFirst({ pools }: Ledger): SlotPool[] {
  const density = ({ first, end, subscribers }: SlotPool) => (end - first) / subscribers.length
  return pools.toSorted((a, b) => {
    return density(b) - density(a) || a.subscribers.length - b.subscribers.length || a.first - b.first
  })
}

function shareFree(ledger: Ledger, { first, end, subscribers }: SlotPool): void {
  const takers = leastLoaded(ledger, subscribers)
  for (let slot = first; slot < end; slot++) {
    if (ledger.owner(slot) === NOBODY) ledger.give(slot, takers.next().value as number)
  }
}

/** Balances one pool. Returns true if a slot moved. */
function balance(ledger: Ledger, { first, end, subscribers }: SlotPool): boolean {
  const held = new Map<number, number[]>()
  for (let slot = first; slot < end; slot++) {
    const slots = held.get(ledger.owner(slot))
    if (slots === undefined) held.set(ledger.owner(slot), [slot])
    else slots.push(slot)
  }
  const takers = leastLoaded(ledger, subscribers)
  let moved = false
  for (const giver of mostLoaded(ledger, held)) {
    const taker = takers.next().value as number
    if (ledger.load(giver) - ledger.load(taker) < 2) break
    ledger.give(held.get(giver)?.pop() as number, taker)
    moved = true
  }
  return moved
}

/** Repeatedly yields the least loaded member. The caller must give it one slot before taking the next. */
function* leastLoaded({ loads }: Ledger, members: readonly number[]): Generator<number> {
  const load = (at: number) => loads[order[at] as number] as number
  const order = members.toSorted((a, b) => (loads[a] as number) - (loads[b] as number) || a - b)
  for (let level = load(0), end = 0; ; level++) {
    while (end < order.length && load(end) <= level) end++
    for (let at = 0; at < end; at++) yield order[at] as number
  }
}

/** Repeatedly yields the most loaded member with slots in `held`. The caller must take one slot from it each time. */
function* mostLoaded({ loads }: Ledger, held: ReadonlyMap<number, readonly number[]>): Generator<number> {
  const load = (at: number) => loads[order[at] as number] as number
  const order = [...held.keys()].sort((a, b) => (loads[b] as number) - (loads[a] as number) || a - b)
  if (order.length === 0) return
  for (let level = load(0), end = 0; level > 0; level--) {
    while (end < order.length && load(end) >= level) end++
    for (let at = 0; at < end; at++) {
      if ((held.get(order[at] as number)?.length ?? 0) > 0) yield order[at] as number
    }
  }
}
