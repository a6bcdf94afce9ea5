// Plans reassignments of existing partitions, moving as few replicas as possible.
export interface Candidate {
  readonly nodeId: number
  /** Null: no rack is configured. */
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
  /** The brokers that may hold the chosen partitions. */
  readonly brokers: readonly Candidate[]
  /** Brokers that keep the replicas they have and get no new ones, because they are down. Default: none. */
  readonly down?: readonly Candidate[]
  /** Null: each partition keeps its replication factor. Capped at the number of brokers. */
  readonly replicationFactor: number | null
  /** Also moves replicas that could stay, until the brokers are balanced. */
  readonly isSpread: boolean
}

interface Draft {
  readonly partition: HeldPartition
  readonly target: number[]
}

/** The changed partitions, in input order. Requires at least one broker. */
export function planReplicas(options: ReplicaPlanOptions): PlannedMove[] {
  const { partitions, isChosen, isSpread } = options
  const planner = new Planner(options)
  const drafts = partitions.filter(isChosen).map((partition): Draft => ({ partition, target: planner.fit(partition) }))
  while (isSpread && drafts.map(draft => planner.rebalance(draft)).includes(true));
  const moves = drafts.filter(draft => isSpread || isChanged(draft))
  // For a partition that is reassigned anyway, changing the preferred leader costs nothing.
  for (const draft of moves) planner.balanceLeader(draft)
  return moves.filter(isChanged).map(({ partition, target }) => ({ ...partition, target }))
}

function isChanged({ partition: { replicas }, target }: Draft): boolean {
  return replicas.length !== target.length || replicas.some((nodeId, i) => nodeId !== target[i])
}

class Planner {
  readonly #brokers: ReadonlyMap<number, Candidate>
  readonly #down: ReadonlyMap<number, Candidate>
  readonly #replicationFactor: number | null
  /** Replica counts by broker. */
  readonly #loads: Counts = new Map()
  /** Preferred leader counts by broker. */
  readonly #leaderCounts: Counts = new Map()

  constructor({ partitions, brokers, down = [], replicationFactor }: ReplicaPlanOptions) {
    this.#down = new Map(down.map(broker => [broker.nodeId, broker]))
    this.#brokers = new Map(brokers.map(broker => [broker.nodeId, broker]))
    this.#replicationFactor = replicationFactor
    for (const { topic, replicas } of partitions) {
      for (const nodeId of replicas) this.#count(topic, nodeId, 1)
      this.#countLeader(topic, replicas[0], 1)
    }
  }

  /** Returns a replica list of the wanted size on the allowed brokers. */
  fit({ topic, replicas }: HeldPartition): number[] {
    const downCount = replicas.filter(nodeId => this.#down.has(nodeId)).length
    const replicaCount = Math.min(this.#replicationFactor ?? replicas.length, this.#brokers.size + downCount)
    const target = replicas.filter(nodeId => this.#brokers.has(nodeId) || this.#down.has(nodeId))
    for (const nodeId of replicas) if (!target.includes(nodeId)) this.#count(topic, nodeId, -1)
    while (target.length > replicaCount) {
      const rest = target
        .slice(1)
        .toSorted((a, b) => this.#placementCost(topic, target, a) - this.#placementCost(topic, target, b))
      const dropped = rest.at(-1) as number
      target.splice(target.indexOf(dropped), 1)
      this.#count(topic, dropped, -1)
    }
    while (target.length < replicaCount) {
      const [added] = this.#others(topic, target) as [number]
      target.push(added)
      this.#count(topic, added, 1)
    }
    this.#countLeader(topic, replicas[0], -1)
    this.#countLeader(topic, target[0], 1)
    return target
  }

  /** Moves one replica to a broker that has fewer. False: no move improves the balance. */
  rebalance({ partition: { topic }, target }: Draft): boolean {
    for (const from of target) {
      const stay = target.filter(nodeId => nodeId !== from)
      const [to] = this.#others(topic, stay).filter(nodeId => nodeId !== from)
      if (to === undefined || this.#sharesRack(stay, to) > this.#sharesRack(stay, from)) continue
      const total = this.#load('', from) - this.#load('', to)
      const own = this.#load(topic, from) - this.#load(topic, to)
      // Each step narrows the gap in the totals, or else in the topic's counts, so the loop terminates.
      if (!((total > 1 && own > 0) || (total > 0 && own > 1))) continue
      this.#count(topic, from, -1)
      this.#count(topic, to, 1)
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
   * Prefers another replica as leader if its broker leads fewer of the topic's partitions, or fewer in total on a tie.
   */
  balanceLeader({ partition: { topic }, target }: Draft): void {
    const [first] = target as [number]
    const [best] = target.toSorted((a, b) => this.#compareLeaderCounts(topic, a, b)) as [number]
    const own = valueIn(this.#leaderCounts, topic, first) - valueIn(this.#leaderCounts, topic, best)
    const total = valueIn(this.#leaderCounts, '', first) - valueIn(this.#leaderCounts, '', best)
    if (own < 1 || (own === 1 && total < 2)) return
    target.splice(target.indexOf(best), 1)
    target.unshift(best)
    this.#countLeader(topic, first, -1)
    this.#countLeader(topic, best, 1)
  }

  #compareLeaderCounts(topic: string, one: number, other: number): number {
    const [inTopic, inTotal] = [topic, ''].map(
      key => valueIn(this.#leaderCounts, key, one) - valueIn(this.#leaderCounts, key, other)
    ) as [number, number]
    return inTopic === 0 ? inTotal : inTopic
  }

  /** The brokers without a replica of the partition, best first. */
  #others(topic: string, target: readonly number[]): number[] {
    const others = [...this.#brokers.keys()].filter(nodeId => !target.includes(nodeId))
    return others.toSorted(
      (a, b) => this.#placementCost(topic, target, a) - this.#placementCost(topic, target, b) || a - b
    )
  }

  /** Lower is better: first a different rack, then few replicas of the topic, then few replicas in total. */
  #placementCost(topic: string, target: readonly number[], nodeId: number): number {
    return this.#sharesRack(target, nodeId) * 1e12 + this.#load(topic, nodeId) * 1e6 + this.#load('', nodeId)
  }

  /** Returns 1 if another replica is in the broker's rack, and 0 otherwise. */
  #sharesRack(target: readonly number[], nodeId: number): 0 | 1 {
    const rackOf = (id: number): string | null => (this.#brokers.get(id) ?? this.#down.get(id))?.rack ?? null
    const rack = rackOf(nodeId)
    const isSame = (other: number): boolean => other !== nodeId && rackOf(other) === rack
    return rack !== null && target.some(isSame) ? 1 : 0
  }

  #load(topic: string, nodeId: number): number {
    return valueIn(this.#loads, topic, nodeId)
  }

  #count(topic: string, nodeId: number, by: number): void {
    addTo(this.#loads, topic, nodeId, by)
  }

  #countLeader(topic: string, nodeId: number | undefined, by: number): void {
    if (nodeId !== undefined) addTo(this.#leaderCounts, topic, nodeId, by)
  }
}

/** A count per broker for each topic, and under '' for all topics. */
type Counts = Map<string, Map<number, number>>

function valueIn(counts: Counts, topic: string, nodeId: number): number {
  return counts.get(topic)?.get(nodeId) ?? 0
}

function addTo(counts: Counts, topic: string, nodeId: number, by: number): void {
  for (const key of ['', topic]) {
    const byBroker = counts.get(key) ?? new Map<number, number>()
    counts.set(key, byBroker.set(nodeId, (byBroker.get(nodeId) ?? 0) + by))
  }
}
