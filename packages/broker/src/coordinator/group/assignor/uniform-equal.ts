// Balances partitions with as few moves as possible when all members subscribe to the same topics.
import { type Ledger, NOBODY } from './ledger.ts'

/**
 * Balances a group whose members all have the same subscription. Partition counts differ by at most one, as few
 * partitions as possible move, and each topic is spread across the members.
 */
export function shareEqually(ledger: Ledger): void {
  const quotas = quotasOf(ledger)
  releaseSurplus(ledger, quotas)
  dealOut(ledger, quotas)
}

/** Computes each member's partition count. The remainder goes first to members above the minimum, to avoid moves. */
function quotasOf({ loads, slots }: Ledger): Int32Array {
  const smaller = Math.floor(slots / loads.length)
  let larger = slots % loads.length
  const quotas = new Int32Array(loads.length).fill(smaller)
  for (const wanting of [true, false]) {
    for (let member = 0; member < loads.length && larger > 0; member++) {
      if ((loads[member] as number) > smaller !== wanting) continue
      quotas[member] = smaller + 1
      larger--
    }
  }
  return quotas
}

/** Unassigns a member's partitions above its quota, starting with the topics of which it has the most. */
function releaseSurplus(ledger: Ledger, quotas: Int32Array): void {
  /** Each member's slots, with their rank among that member's slots of the same topic. */
  const held = ledger.memberIds.map(() => [] as { slot: number; turn: number }[])
  for (const { first, end } of ledger.topics) {
    const turns = new Map<number, number>()
    for (let slot = first; slot < end; slot++) {
      const member = ledger.owner(slot)
      if (member === NOBODY || ledger.load(member) <= (quotas[member] as number)) continue
      const turn = turns.get(member) ?? 0
      turns.set(member, turn + 1)
      held[member]?.push({ slot, turn })
    }
  }
  for (const [member, slots] of held.entries()) {
    slots.sort((a, b) => a.turn - b.turn || a.slot - b.slot)
    for (const { slot } of slots.slice(quotas[member])) ledger.give(slot, NOBODY)
  }
}

function dealOut(ledger: Ledger, quotas: Int32Array): void {
  const lacks = (member: number) => ledger.load(member) < (quotas[member] as number)
  let open = ledger.memberIds.map((_, member) => member).filter(lacks)
  let next = 0
  for (let slot = 0; slot < ledger.slots; slot++) {
    if (ledger.owner(slot) !== NOBODY) continue
    if (next === open.length) {
      open = open.filter(lacks)
      next = 0
    }
    ledger.give(slot, open[next++] as number)
  }
}
