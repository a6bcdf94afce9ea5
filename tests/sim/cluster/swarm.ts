// Draws, for each seed, the cluster, its clients and what will trouble them.
import type { Random } from '../kit/random.ts'

export const TROUBLES = ['kill', 'stop', 'power', 'blackout', 'wipe', 'pause', 'cut', 'slow-disk'] as const
export type Trouble = (typeof TROUBLES)[number]

export interface Swarm {
  readonly partitions: number
  readonly producers: number
  /** Producers of transactions; `new`: they speak the protocol of KIP-890. */
  readonly transactions: 'none' | 'old' | 'new'
  /** Somebody commits offsets of groups. */
  readonly hasGroups: boolean
  readonly delayMsMax: number
  readonly diskMsMax: number
  /** Between two batches of a producer. */
  readonly pauseMsMax: number
  /** Between two troubles, on average. */
  readonly calmMs: number
  readonly troubles: readonly Trouble[]
}

export function drawSwarm(random: Random): Swarm {
  return {
    partitions: random.between(1, 3),
    producers: random.between(1, 3),
    transactions: random.pick(['none', 'none', 'old', 'new']),
    delayMsMax: random.pick([1, 1, 3, 20]),
    diskMsMax: random.pick([1, 5, 30]),
    pauseMsMax: random.pick([5, 50, 200]),
    calmMs: random.pick([500, 1_500, 4_000]),
    troubles: TROUBLES.filter(() => random.chance(0.6)),
    // Last, so that seeds keep the rest.
    hasGroups: random.chance(0.5)
  }
}
