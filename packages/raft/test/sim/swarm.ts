// Swarm testing: each seed enables a different mix of fault kinds and rates.

import type { Random } from '../../../../tests/sim/kit/random.ts'
import type { LinkFaults } from './links.ts'

/** Fault rates per second of virtual time. */
export interface Rates {
  readonly kill: number
  readonly power: number
  readonly blackout: number
  readonly pause: number
  readonly partition: number
  /** Network partitions that isolate the leader without notifying it. */
  readonly isolation: number
  readonly oneWay: number
  readonly stall: number
  readonly rot: number
  readonly loss: number
  readonly membership: number
  readonly transfer: number
  readonly snapshot: number
  readonly suspicion: number
}

export interface Swarm {
  readonly voters: number
  readonly clients: number
  readonly rates: Rates
  /** The probability of a kill at each storage step. */
  readonly killAtPoint: number
  readonly network: LinkFaults
  readonly diskMsMax: number
  readonly isWriteLate: boolean
  readonly isClockSkewed: boolean
  readonly snapshotAfterBytes: number
  readonly keepEntries: number
}

export function drawSwarm(random: Random): Swarm {
  const maybe = (most: number): number => (random.chance(0.5) ? 0 : (random.between(1, 100) / 100) * most)
  // Some bugs need two faults of one kind within a few milliseconds.
  const often = (most: number): number => maybe(random.chance(0.15) ? 10 * most : most)
  return {
    voters: random.pick([1, 2, 3, 3, 3, 3, 5, 5]),
    clients: random.between(1, 4),
    rates: {
      kill: often(2),
      power: often(2),
      blackout: maybe(0.5),
      pause: often(2),
      partition: often(2),
      isolation: often(2),
      oneWay: often(2),
      stall: often(1),
      rot: often(0.7),
      loss: maybe(0.5),
      membership: often(6),
      transfer: often(2),
      snapshot: often(3),
      suspicion: often(2)
    },
    killAtPoint: maybe(0.005),
    network: { loss: maybe(0.2), doubling: maybe(0.2), delayMsMax: random.pick([1, 5, 50, 200]) },
    diskMsMax: random.pick([0.5, 5, 40]),
    isWriteLate: random.chance(0.5),
    isClockSkewed: random.chance(0.5),
    snapshotAfterBytes: random.pick([300, 1_000, 100_000]),
    keepEntries: random.pick([0, 3, 20])
  }
}
