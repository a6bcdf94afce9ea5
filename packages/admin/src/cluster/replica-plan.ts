// Plans reassignments of existing partitions, moving as few replicas as possible.
export interface Candidate {
  readonly nodeId: number
  /** Null if no rack is configured. */
  readonly rack: string | null
}

export interface HeldPartition {
  readonly topic: string
  readonly index: number
  /** The first replica is the preferred leader. */
  readonly replicas: readonly number[]
}

export interface PlannedMove extends HeldPartition {
  readonly target: readonly number[]
}

export interface ReplicaPlanOptions {
  /** All partitions of the cluster, which determine each broker's load. */
  readonly partitions: readonly HeldPartition[]
  readonly isChosen: (partition: HeldPartition) => boolean
  /** The brokers that may have replicas of the partitions that `isChosen` selects. */
  readonly brokers: readonly Candidate[]
  /** Brokers that keep the replicas they have and get no new ones, because they are down. Default: none. */
  readonly down?: readonly Candidate[]
  /** The new replication factor, capped at the number of brokers. If null, each partition keeps its own. */
  readonly replicationFactor: number | null
  /** If true, also moves replicas that could stay, until the brokers are balanced. */
  readonly isSpread: boolean
}

interface DraftAssignment {
  readonly partition: HeldPartition
  readonly target: number[]
}

/** The changed partitions, in input order. Requires at least one broker. */
export function planReplicas(options: ReplicaPlanOptions): PlannedMove[] {
  const { partitions, isChosen, isSpread } = options
  const planner = new Planner(options)
  const drafts = partitions
    .filter(isChosen)
    .map((partition): DraftAssignment => ({ partition, target: planner.chooseReplicas(partition) }))
  while (isSpread && drafts.map(draft => planner.rebalance(draft)).includes(true));
  const moves = drafts.filter(draft => isSpread || isChanged(draft))
  // For a partition that is reassigned anyway, changing the preferred leader costs nothing.
  for (const draft of moves) planner.balanceLeader(draft)
  return moves.filter(isChanged).map(({ partition, target }) => ({ ...partition, target }))
}

function isChanged({ partition: { replicas }, target }: DraftAssignment): boolean {
  return replicas.length !== target.length || replicas.some((nodeId, i) => nodeId !== target[i])
}

class Planner {
  readonly #brokers: ReadonlyMap<number, Candidate>
  readonly #downBrokers: ReadonlyMap<number, Candidate>
  readonly #replicationFactor: number | null
  /** Replica counts by broker. */
  readonly #replicaCounts: CountsByTopic = new Map()
  /** Preferred leader counts by broker. */
  readonly #leaderCounts: CountsByTopic = new Map()

  constructor({ partitions, brokers, down = [], replicationFactor }: ReplicaPlanOptions) {
    this.#downBrokers = new Map(down.map(broker => [broker.nodeId, broker]))
    this.#brokers = new Map(brokers.map(broker => [broker.nodeId, broker]))
    this.#replicationFactor = replicationFactor
    for (const { topic, replicas } of partitions) {
      for (const nodeId of replicas) this.#countReplica(topic, nodeId, 1)
      this.#countLeader(topic, replicas[0], 1)
    }
  }

  /** Returns a replica list of the wanted size on the allowed brokers. */
  chooseReplicas({ topic, replicas }: HeldPartition): number[] {
    const downCount = replicas.filter(nodeId => this.#downBrokers.has(nodeId)).length
    const replicaCount = Math.min(this.#replicationFactor ?? replicas.length, this.#brokers.size + downCount)
    const target = replicas.filter(nodeId => this.#brokers.has(nodeId) || this.#downBrokers.has(nodeId))
    for (const nodeId of replicas) if (!target.includes(nodeId)) this.#countReplica(topic, nodeId, -1)
    while (target.length > replicaCount) {
      const followersByCost = target
        .slice(1)
        .toSorted((a, b) => this.#placementCost(topic, target, a) - this.#placementCost(topic, target, b))
      const droppedId = followersByCost.at(-1) as number
      target.splice(target.indexOf(droppedId), 1)
      this.#countReplica(topic, droppedId, -1)
    }
    while (target.length < replicaCount) {
      const [addedId] = this.#rankedCandidates(topic, target) as [number]
      target.push(addedId)
      this.#countReplica(topic, addedId, 1)
    }
    this.#countLeader(topic, replicas[0], -1)
    this.#countLeader(topic, target[0], 1)
    return target
  }

  /** Moves one replica to a broker with fewer replicas. Returns false if no move improves the balance. */
  rebalance({ partition: { topic }, target }: DraftAssignment): boolean {
    for (const from of target) {
      const remainingReplicas = target.filter(nodeId => nodeId !== from)
      const [to] = this.#rankedCandidates(topic, remainingReplicas).filter(nodeId => nodeId !== from)
      if (to === undefined || this.#sharesRack(remainingReplicas, to) > this.#sharesRack(remainingReplicas, from))
        continue
      const totalGap = this.#replicaCount('', from) - this.#replicaCount('', to)
      const topicGap = this.#replicaCount(topic, from) - this.#replicaCount(topic, to)
      // A move must reduce either the overall or the topic's imbalance between the two brokers, and worsen neither.
      // This guarantees that rebalancing terminates.
      if (!((totalGap > 1 && topicGap > 0) || (totalGap > 0 && topicGap > 1))) continue
      this.#countReplica(topic, from, -1)
      this.#countReplica(topic, to, 1)
      if (target[0] === from) {
        this.#countLeader(topic, from, -1)
        this.#countLeader(topic, to, 1)
      }
      target[target.indexOf(from)] = to
      return true
    }
    return false
  }

  /**
   * Makes another replica the preferred leader if its broker leads fewer of the topic's partitions or, on a tie, fewer
   * partitions in total.
   */
  balanceLeader({ partition: { topic }, target }: DraftAssignment): void {
    const [preferredLeader] = target as [number]
    const [bestLeader] = target.toSorted((a, b) => this.#compareLeaderCounts(topic, a, b)) as [number]
    const topicGap =
      countOf(this.#leaderCounts, topic, preferredLeader) - countOf(this.#leaderCounts, topic, bestLeader)
    const totalGap = countOf(this.#leaderCounts, '', preferredLeader) - countOf(this.#leaderCounts, '', bestLeader)
    if (topicGap < 1 || (topicGap === 1 && totalGap < 2)) return
    target.splice(target.indexOf(bestLeader), 1)
    target.unshift(bestLeader)
    this.#countLeader(topic, preferredLeader, -1)
    this.#countLeader(topic, bestLeader, 1)
  }

  #compareLeaderCounts(topic: string, nodeId: number, otherId: number): number {
    const [topicGap, totalGap] = [topic, ''].map(
      key => countOf(this.#leaderCounts, key, nodeId) - countOf(this.#leaderCounts, key, otherId)
    ) as [number, number]
    return topicGap === 0 ? totalGap : topicGap
  }

  /** The brokers without a replica of the partition, best first. */
  #rankedCandidates(topic: string, target: readonly number[]): number[] {
    const candidateIds = [...this.#brokers.keys()].filter(nodeId => !target.includes(nodeId))
    return candidateIds.toSorted(
      (a, b) => this.#placementCost(topic, target, a) - this.#placementCost(topic, target, b) || a - b
    )
  }

  /** Lower is better: first a different rack, then few replicas of the topic, then few replicas in total. */
  #placementCost(topic: string, target: readonly number[], nodeId: number): number {
    return (
      this.#sharesRack(target, nodeId) * 1e12 + this.#replicaCount(topic, nodeId) * 1e6 + this.#replicaCount('', nodeId)
    )
  }

  /** Returns 1 if another replica is in the broker's rack, and 0 otherwise. */
  #sharesRack(target: readonly number[], nodeId: number): 0 | 1 {
    const rackOf = (id: number): string | null => (this.#brokers.get(id) ?? this.#downBrokers.get(id))?.rack ?? null
    const rack = rackOf(nodeId)
    const isInSameRack = (otherId: number): boolean => otherId !== nodeId && rackOf(otherId) === rack
    return rack !== null && target.some(isInSameRack) ? 1 : 0
  }

  #replicaCount(topic: string, nodeId: number): number {
    return countOf(this.#replicaCounts, topic, nodeId)
  }

  #countReplica(topic: string, nodeId: number, delta: number): void {
    addCount(this.#replicaCounts, topic, nodeId, delta)
  }

  #countLeader(topic: string, nodeId: number | undefined, delta: number): void {
    if (nodeId !== undefined) addCount(this.#leaderCounts, topic, nodeId, delta)
  }
}

/** A count per broker for each topic, and under '' for all topics. */
type CountsByTopic = Map<string, Map<number, number>>

function countOf(counts: CountsByTopic, topic: string, nodeId: number): number {
  return counts.get(topic)?.get(nodeId) ?? 0
}

function addCount(counts: CountsByTopic, topic: string, nodeId: number, delta: number): void {
  for (const key of ['', topic]) {
    const byBroker = counts.get(key) ?? new Map<number, number>()
    counts.set(key, byBroker.set(nodeId, (byBroker.get(nodeId) ?? 0) + delta))
  }
}
