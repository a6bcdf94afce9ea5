// What goes wrong in a simulated cluster, and how often: each seed draws its own.
import type { Random } from '../kit/random.ts'

export const TROUBLES = ['kill', 'power', 'blackout', 'wipe', 'pause', 'cut', 'fence', 'move', 'slow-disk'] as const
export type Trouble = (typeof TROUBLES)[number]

export interface Swarm {
  readonly nodes: number
  readonly partitions: number
  readonly producers: number
  readonly minInsync: number
  readonly delayMsMax: number
  readonly diskMsMax: number
  readonly newsMsMax: number
  readonly pauseMsMax: number
  readonly lostAnswers: number
  /** Between two troubles, on average. */
  readonly calmMs: number
  readonly troubles: readonly Trouble[]
  /** A bit changes on one disk, once. */
  readonly rots: boolean
}

export function drawSwarm(random: Random): Swarm {
  const nodes = random.pick([2, 3, 3, 3, 4])
  const swarm = {
    nodes,
    partitions: random.between(1, 3),
    producers: random.between(1, 4),
    minInsync: random.pick([1, 2, 2, 2]),
    delayMsMax: random.pick([1, 3, 20]),
    diskMsMax: random.pick([1, 5, 40]),
    newsMsMax: random.pick([2, 20, 200]),
    pauseMsMax: random.pick([2, 20, 100]),
    lostAnswers: random.pick([0, 0, 200]),
    calmMs: random.pick([100, 400, 1_500]),
    troubles: TROUBLES.filter(() => random.chance(0.6))
  }
  // Last, so that seeds keep the rest. Two disks that lose the same record are more than anybody can help.
  const rots = random.chance(0.3)
  return { ...swarm, rots, troubles: swarm.troubles.filter(trouble => !rots || trouble !== 'wipe') }
}
