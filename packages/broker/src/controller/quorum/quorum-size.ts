// Chooses the voters of the metadata quorum: how many, and which broker to promote or demote next.

const VOTERS_MAX = 5

/** The voter count is odd, because an even count enlarges the majority without tolerating more failures. */
export function targetVoterCount(memberCount: number): number {
  const oddCount = memberCount % 2 === 0 ? memberCount - 1 : memberCount
  return Math.max(1, Math.min(oddCount, VOTERS_MAX))
}

export interface Members<M> {
  readonly voters: readonly M[]
  readonly learners: readonly M[]
  /** Whether the member is a registered broker. If not, it is joining, or is decommissioned and exits once demoted. */
  readonly isRegistered: (member: M) => boolean
  readonly isAlive: (member: M) => boolean
  /** A member without a rack counts as a rack of its own. */
  readonly rackOf: (member: M) => string | null
}

/**
 * Chooses an excess or decommissioned voter to demote, never the leader. Returns null if there is none, or if the
 * remaining voters would have no majority that `canVote`. A failed member may count as alive for much longer.
 */
export function voterToDemote<M>(
  members: Members<M>,
  isLeader: (member: M) => boolean,
  canVote = members.isAlive
): M | null {
  const { voters, isRegistered, isAlive } = members
  const hasExcessVoters = missingVoters(members) < 0
  const candidates = voters.filter(each => !isLeader(each) && (hasExcessVoters || !isRegistered(each)))
  // Demote an offline voter first, because it enlarges the majority without voting.
  const voterInFullestRack = candidates.toSorted((a, b) => votersInRack(members, a) - votersInRack(members, b)).at(-1)
  const preferredVoter =
    candidates.findLast(each => !isAlive(each)) ??
    candidates.findLast(each => !isRegistered(each)) ??
    voterInFullestRack
  const leavesMajority = (demotedVoter: M): boolean =>
    voters.filter(each => each !== demotedVoter && (isLeader(each) || canVote(each))).length * 2 > voters.length - 1
  if (preferredVoter !== undefined && leavesMajority(preferredVoter)) return preferredVoter
  return candidates.findLast(leavesMajority) ?? null
}

/**
 * Chooses a learner to promote from the rack with the fewest voters, or returns null. A full quorum gets an extra voter
 * if that covers more racks. `voterToDemote` then demotes a voter from the rack with the most voters.
 */
export function nextVoter<M>(members: Members<M>): M | null {
  const { voters, learners, isRegistered, isAlive } = members
  const candidates = learners.filter(each => isRegistered(each) && isAlive(each))
  const [bestCandidate = null] = candidates.toSorted((a, b) => votersInRack(members, a) - votersInRack(members, b))
  const missingCount = missingVoters(members)
  // Promoting only one learner would make the number of voters even: a larger majority, and no more fault tolerance.
  const needsPair = missingCount > 0 && voters.length % 2 === 1 && voters.every(isRegistered)
  if (needsPair && candidates.length < 2) return null
  if (bestCandidate === null || missingCount > 0) return bestCandidate
  // Rebalance racks only if all voters are live, because `voterToDemote` picks a failed voter regardless of its rack.
  const isStable = missingCount === 0 && voters.every(each => isRegistered(each) && isAlive(each))
  return isStable && voters.some(each => votersInRack(members, each) > votersInRack(members, bestCandidate) + 1)
    ? bestCandidate
    : null
}

function votersInRack<M>({ voters, isRegistered, rackOf }: Members<M>, member: M): number {
  const rack = rackOf(member)
  return voters.filter(each => isRegistered(each) && (each === member || (rack !== null && rackOf(each) === rack)))
    .length
}

/** How many voters the quorum lacks. Negative if it has too many. */
function missingVoters<M>({ voters, learners, isRegistered, rackOf }: Members<M>): number {
  const registeredMembers = [...voters, ...learners].filter(isRegistered)
  const racks = [...Map.groupBy(registeredMembers, each => rackOf(each) ?? Symbol()).values()]
  const target = targetVoterCount(registeredMembers.length)
  // Three voters in three racks survive the loss of a rack; five do only if no rack has more than two.
  const spreadCount = racks.reduce((sum, { length }) => sum + Math.min(length, 2), 0)
  return (racks.length >= 3 && spreadCount < target ? 3 : target) - voters.filter(isRegistered).length
}
