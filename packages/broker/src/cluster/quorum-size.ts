// Chooses the voters of the metadata quorum: how many, and which broker to promote or demote next.

const VOTERS_MAX = 5

/** An even number survives no more failures than the odd one below it, and two brokers would need each other. */
export function wantedVoterCount(memberCount: number): number {
  const odd = memberCount % 2 === 0 ? memberCount - 1 : memberCount
  return Math.max(1, Math.min(odd, VOTERS_MAX))
}

export interface Members<M> {
  readonly voters: readonly M[]
  readonly learners: readonly M[]
  /** False: it has left, and ends as soon as it has no vote; or it is so new that it does not count yet. */
  readonly belongs: (member: M) => boolean
  readonly isThere: (member: M) => boolean
  /** A member without a rack counts as a rack of its own. */
  readonly rackOf: (member: M) => string | null
}

/**
 * The voter that should only follow from now on: one of too many, or one that has left. The leader keeps its vote.
 * Null: there is none, or the others could decide nothing without it.
 */
export function spareVoter<M>(members: Members<M>, isLeader: (member: M) => boolean): M | null {
  const { voters, belongs, isThere } = members
  const isTooMany = missingVoters(members) < 0
  const spare = voters.filter(each => !isLeader(each) && (isTooMany || !belongs(each)))
  // Whoever is away is of no use, and the rest would wait for it.
  const crowded = spare.toSorted((a, b) => votersInRack(members, a) - votersInRack(members, b)).at(-1)
  const out = spare.findLast(each => !isThere(each)) ?? spare.findLast(each => !belongs(each)) ?? crowded
  const rest = voters.filter(each => each !== out)
  const able = rest.filter(each => isLeader(each) || isThere(each))
  return out !== undefined && able.length * 2 > rest.length ? out : null
}

/**
 * The learner to promote, from the rack with the fewest voters; null: none. A full quorum gets one voter more if that
 * spreads it over more racks; `spareVoter` then demotes one from the rack with the most.
 */
export function nextVoter<M>(members: Members<M>): M | null {
  const { voters, learners, belongs, isThere } = members
  const candidates = learners.filter(each => belongs(each) && isThere(each))
  const [best = null] = candidates.toSorted((a, b) => votersInRack(members, a) - votersInRack(members, b))
  const missing = missingVoters(members)
  if (best === null || missing > 0) return best
  // With a voter down, `spareVoter` would demote that one, whatever its rack.
  const isStable = missing === 0 && voters.every(each => belongs(each) && isThere(each))
  return isStable && voters.some(each => votersInRack(members, each) > votersInRack(members, best) + 1) ? best : null
}

function votersInRack<M>({ voters, belongs, rackOf }: Members<M>, member: M): number {
  const rack = rackOf(member)
  return voters.filter(each => belongs(each) && (each === member || (rack !== null && rackOf(each) === rack))).length
}

/** Below 0: there are too many. */
function missingVoters<M>({ voters, learners, belongs, rackOf }: Members<M>): number {
  const all = [...voters, ...learners].filter(belongs)
  const racks = [...Map.groupBy(all, each => rackOf(each) ?? Symbol()).values()]
  const wanted = wantedVoterCount(all.length)
  // Three voters in three racks survive the loss of a rack; five do only if no rack has more than two.
  const spreadCount = racks.reduce((sum, { length }) => sum + Math.min(length, 2), 0)
  return (racks.length >= 3 && spreadCount < wanted ? 3 : wanted) - voters.filter(belongs).length
}
