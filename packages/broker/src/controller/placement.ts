// Chooses which brokers hold the replicas of new partitions.
import type { Candidate } from '@streambus/admin/replica-plan'
import { assert } from '@streambus/base'

export type { Candidate } from '@streambus/admin/replica-plan'

/**
 * Assigns replicas for `count` new partitions. Leaders go round robin from `start`. Followers are placed in racks
 * without a replica where possible, and rotate each round, so that a failed broker's leaderships spread over all
 * others. Unavailable brokers are only followers, and only if the live ones do not suffice. Requires at least one live
 * broker, and enough brokers in total.
 */
export function placeReplicas(options: {
  readonly brokers: readonly Candidate[]
  /** Unavailable brokers, which catch up when they return. Default: none. */
  readonly away?: readonly Candidate[]
  readonly start: number
  readonly count: number
  readonly replicationFactor: number
}): number[][] {
  const { start, count, replicationFactor, away = [] } = options
  const brokers = interleaveRacks(options.brokers)
  // Otherwise the loop below would never end and block the event loop.
  assert(brokers.length > 0 && replicationFactor <= brokers.length + away.length, 'there are brokers for all replicas')
  return Array.from({ length: count }, (_, i) => {
    const at = start + i
    const leader = brokers[at % brokers.length] as Candidate
    const others = brokers.length - 1
    const shift = Math.floor(at / brokers.length)
    const rest = Array.from({ length: others }, (__, step) => {
      return brokers[(at + 1 + ((shift + step) % others)) % brokers.length] as Candidate
    })
    rest.push(...away.map((__, step) => away[(at + step) % away.length] as Candidate))
    const chosen = [leader]
    while (chosen.length < replicationFactor) {
      const isElsewhere = ({ rack }: Candidate): boolean => !chosen.some(other => other.rack === rack)
      const next = Math.max(0, rest.findIndex(isElsewhere))
      chosen.push(...rest.splice(next, 1))
    }
    return chosen.map(({ nodeId }) => nodeId)
  })
}

/** Interleaves brokers by rack, so that neighbours are in different racks. */
function interleaveRacks(brokers: readonly Candidate[]): readonly Candidate[] {
  const seen = new Map<string | null, number>()
  const turns = brokers.map(broker => {
    const turn = seen.get(broker.rack) ?? 0
    seen.set(broker.rack, turn + 1)
    return { broker, turn }
  })
  return turns.sort((one, other) => one.turn - other.turn).map(({ broker }) => broker)
}
