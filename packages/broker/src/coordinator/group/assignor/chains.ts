// Improves the balance of an assignment by moving partitions along chains of members.
import type { AssignmentBuilder } from './assignment-builder.ts'

/**
 * The search stops after this many steps (about 50 ms), because a less balanced group is better than a stalled
 * coordinator. Counting steps instead of time keeps the result deterministic.
 */
const STEPS_MAX = 5_000_000

/**
 * A chain is a series of moves: member A gives a partition to B, B gives one of another topic pool to C, and so on.
 * Applies chains until none ends at a member with at least two partitions fewer than A. The balance is then optimal.
 */
export function shiftAlongChains(builder: AssignmentBuilder): void {
  const search = new ChainSearch(builder)
  const minLoad = builder.loads.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY)
  let level = builder.loads.reduce((a, b) => Math.max(a, b), 0)
  while (level - minLoad >= 2 && search.steps < STEPS_MAX) if (!search.shiftOneFrom(level)) level--
}

interface ChainLink {
  /** The index of the previous link, whose member gives up a partition; −1 at the start of a chain. */
  readonly from: number
  readonly pool: number
  readonly to: number
}

class ChainSearch {
  steps = 0
  readonly #builder: AssignmentBuilder
  /** Each member's slots (partition indexes), by topic pool. */
  readonly #ownedSlots: Map<number, number[]>[]
  /** Members and pools from which no chain reaches an underloaded member. Later moves cannot change that. */
  readonly #exhaustedMembers = new Set<number>()
  readonly #exhaustedPools = new Set<number>()

  constructor(builder: AssignmentBuilder) {
    this.#builder = builder
    this.#ownedSlots = builder.memberIds.map(() => new Map())
    for (const [pool, { first, end }] of builder.pools.entries()) {
      for (let slot = first; slot < end; slot++) this.#addOwnedSlot(builder.owner(slot), pool, slot)
    }
  }

  /** Moves one partition away from a member that has `level` partitions. Returns false if no chain allows it. */
  shiftOneFrom(level: number): boolean {
    const chain: ChainLink[] = []
    const members = new Set(this.#exhaustedMembers)
    const pools = new Set(this.#exhaustedPools)
    this.steps += members.size + pools.size + this.#builder.loads.length
    for (const [member, load] of this.#builder.loads.entries()) {
      if (load !== level || members.has(member)) continue
      members.add(member)
      chain.push({ from: -1, pool: -1, to: member })
    }
    for (let linkIndex = 0; linkIndex < chain.length; linkIndex++) {
      const from = (chain[linkIndex] as ChainLink).to
      for (const pool of this.#ownedSlots[from]?.keys() ?? []) {
        this.steps++
        if (pools.has(pool)) continue
        pools.add(pool)
        for (const to of this.#builder.pools[pool]?.subscribers ?? []) {
          this.steps++
          if (members.has(to)) continue
          members.add(to)
          chain.push({ from: linkIndex, pool, to })
          if (this.#builder.load(to) > level - 2) continue
          this.#applyChain(chain, chain.length - 1)
          return true
        }
      }
    }
    for (const member of members) this.#exhaustedMembers.add(member)
    for (const pool of pools) this.#exhaustedPools.add(pool)
    return false
  }

  #applyChain(chain: readonly ChainLink[], end: number): void {
    for (let link = chain[end] as ChainLink; link.from >= 0; link = chain[link.from] as ChainLink) {
      const source = (chain[link.from] as ChainLink).to
      const slots = this.#ownedSlots[source]?.get(link.pool) as number[]
      const slot = slots.pop() as number
      if (slots.length === 0) this.#ownedSlots[source]?.delete(link.pool)
      this.#builder.assignSlot(slot, link.to)
      this.#addOwnedSlot(link.to, link.pool, slot)
    }
  }

  #addOwnedSlot(member: number, pool: number, slot: number): void {
    const slots = this.#ownedSlots[member]?.get(pool)
    if (slots === undefined) this.#ownedSlots[member]?.set(pool, [slot])
    else slots.push(slot)
  }
}
