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
  // With too few brokers, the loop below would never end.
  assert(brokers.length > 0 && replicationFactor <= brokers.length + away.length, 'there are brokers for all replicas')
  return Array.from({ length: count }, (_, i) => {
    const position = start + i
    const leader = brokers[position % brokers.length] as Candidate
    const otherBrokerCount = brokers.length - 1
    const rotation = Math.floor(position / brokers.length)
    const followerCandidates = Array.from({ length: otherBrokerCount }, (__, step) => {
      return brokers[(position + 1 + ((rotation + step) % otherBrokerCount)) % brokers.length] as Candidate
    })
    followerCandidates.push(...away.map((__, step) => away[(position + step) % away.length] as Candidate))
    const replicas = [leader]
    while (replicas.length < replicationFactor) {
      const isInUnusedRack = ({ rack }: Candidate): boolean => !replicas.some(other => other.rack === rack)
      const nextIndex = Math.max(0, followerCandidates.findIndex(isInUnusedRack))
      replicas.push(...followerCandidates.splice(nextIndex, 1))
    }
    return replicas.map(({ nodeId }) => nodeId)
  })
}

/** Interleaves brokers by rack, so that neighbours are in different racks. */
function interleaveRacks(brokers: readonly Candidate[]): readonly Candidate[] {
  const countByRack = new Map<string | null, number>()
  const rankedBrokers = brokers.map(broker => {
    const turn = countByRack.get(broker.rack) ?? 0
    countByRack.set(broker.rack, turn + 1)
    return { broker, turn }
  })
  return rankedBrokers.sort((a, b) => a.turn - b.turn).map(({ broker }) => broker)
}
