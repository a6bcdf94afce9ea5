// The replica planner's input and working state: each partition's planned replicas, and the load of each broker.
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
  /** The size of one replica. An unknown size counts as the mean of the known ones. */
  readonly sizeBytes?: number | undefined
}

export interface DiskBudget {
  /** A broker takes replicas while they need fewer bytes than this, so with 0 it takes none. */
  readonly spareBytes: (nodeId: number) => number
  /** The disk space that a new replica of the partition needs. */
  readonly neededBytes: (partition: HeldPartition) => number
}

export interface ReplicaPlanOptions {
  /** All partitions of the cluster, which determine each broker's load. */
  readonly partitions: readonly HeldPartition[]
  readonly isChosen: (partition: HeldPartition) => boolean
  /** The brokers that may have replicas of the partitions that `isChosen` selects. */
  readonly brokers: readonly Candidate[]
  /** Brokers that keep the replicas they have and get no new ones, because they are down. Default: none. */
  readonly down?: readonly Candidate[]
  /** The ids of those `brokers` that may give up replicas, but get none, because a disk is full. Default: none. */
  readonly fullIds?: readonly number[]
  /** Limits what the plan may copy to each broker. The replicas that it removes give no credit. Default: no limit. */
  readonly space?: DiskBudget
  /** The new replication factor, capped at the number of brokers. If null, each partition keeps its own. */
  readonly replicationFactor: number | null
  /** If true, also moves replicas that could stay, until the brokers are balanced. */
  readonly isSpread: boolean
}

/** A partition with its planned replicas. Only `Layout.assign` changes `target`. */
export interface Draft {
  readonly partition: HeldPartition
  readonly sizeBytes: number
  target: readonly number[]
}

/** What a broker is for a partition: one of its replicas, or its preferred leader. */
export interface Role {
  /** The brokers between which the role is balanced. */
  readonly brokerIds: readonly number[]
  readonly counts: Counts
  /** Whether moves are so cheap that a broker may pass on one partition to make room for another. */
  readonly allowsChains: boolean
  /** The brokers that have the role and may give it up. */
  sources(draft: Draft): readonly number[]
  canMove(draft: Draft, from: number, to: number): boolean
  move(draft: Draft, from: number, to: number): void
}

/** The key of the totals in `Counts`. No topic has this name. */
export const ALL_TOPICS = ''

/** A count per broker, for each topic and for ALL_TOPICS. */
class Counts {
  readonly #byTopic = new Map<string, Map<number, number>>()

  /** How much higher the count of `nodeId` is than that of `otherId`. */
  gap(topic: string, nodeId: number, otherId: number): number {
    const byBroker = this.#byTopic.get(topic)
    return (byBroker?.get(nodeId) ?? 0) - (byBroker?.get(otherId) ?? 0)
  }

  /** Orders brokers by their count for `topic`, then by their total, then by id. */
  compare(topic: string, nodeId: number, otherId: number): number {
    return this.gap(topic, nodeId, otherId) || this.gap(ALL_TOPICS, nodeId, otherId) || nodeId - otherId
  }

  add(topic: string, nodeId: number, delta: number): void {
    for (const key of [ALL_TOPICS, topic]) {
      const byBroker = this.#byTopic.get(key) ?? new Map<number, number>()
      this.#byTopic.set(key, byBroker.set(nodeId, (byBroker.get(nodeId) ?? 0) + delta))
    }
  }
}

export class Layout {
  readonly brokerIds: readonly number[]
  /** The partitions that may change. */
  readonly drafts: Draft[] = []
  readonly replicas: Role
  readonly leaders: Role
  /** The number of calls of `assign`. */
  changeCount = 0
  readonly #racks: ReadonlyMap<number, string | null>
  readonly #fullIds: readonly number[]
  readonly #bytes = new Map<number, number>()
  readonly #space: DiskBudget | undefined
  /** The disk space that the planned new replicas need, by broker id. */
  readonly #addedBytes = new Map<number, number>()

  constructor({ partitions, isChosen, brokers, down = [], fullIds = [], space, isSpread }: ReplicaPlanOptions) {
    this.brokerIds = brokers.map(({ nodeId }) => nodeId)
    this.#racks = new Map([...down, ...brokers].map(({ nodeId, rack }) => [nodeId, rack]))
    this.#fullIds = fullIds
    this.#space = space
    this.replicas = {
      brokerIds: this.brokerIds,
      counts: new Counts(),
      allowsChains: false,
      sources: ({ partition, target }) => target.filter(nodeId => isSpread || !partition.replicas.includes(nodeId)),
      canMove: (draft, from, to) => this.#canReplace(draft, from, to),
      move: (draft, from, to) => this.assign(draft, draft.target.with(draft.target.indexOf(from), to))
    }
    this.leaders = {
      brokerIds: this.brokerIds,
      counts: new Counts(),
      allowsChains: true,
      sources: ({ target }) => target.slice(0, 1),
      canMove: ({ target }, from, to) => target[0] === from && target.includes(to) && !fullIds.includes(to),
      move: (draft, _, to) => this.assign(draft, [to, ...draft.target.filter(nodeId => nodeId !== to)])
    }
    const knownSizes = partitions.flatMap(({ sizeBytes }) => sizeBytes ?? [])
    const meanBytes = Math.round(knownSizes.reduce((sum, size) => sum + size, 0) / Math.max(1, knownSizes.length))
    for (const partition of partitions) {
      const draft = { partition, sizeBytes: partition.sizeBytes ?? meanBytes, target: partition.replicas }
      this.#count(draft, 1)
      if (isChosen(partition)) this.drafts.push(draft)
    }
  }

  assign(draft: Draft, target: readonly number[]): void {
    if (target === draft.target) return
    this.#count(draft, -1)
    draft.target = target
    this.#count(draft, 1)
    this.changeCount++
  }

  bytesOf(nodeId: number): number {
    return this.#bytes.get(nodeId) ?? 0
  }

  /** Whether the broker may keep the replicas that it has. */
  mayKeep(nodeId: number): boolean {
    return this.#racks.has(nodeId)
  }

  /** Whether another broker of `replicas` is in this broker's rack. */
  sharesRack(replicas: readonly number[], nodeId: number): boolean {
    const rack = this.#racks.get(nodeId) ?? null
    return rack !== null && replicas.some(otherId => otherId !== nodeId && this.#racks.get(otherId) === rack)
  }

  /** Sorts brokers by their suitability for a replica, best first: by a rack of their own, then by few replicas. */
  ranked({ partition, target }: Draft, nodeIds: readonly number[]): number[] {
    const rackCost = (nodeId: number): number => Number(this.sharesRack(target, nodeId))
    return nodeIds.toSorted((a, b) => rackCost(a) - rackCost(b) || this.replicas.counts.compare(partition.topic, a, b))
  }

  /** The best broker for one more replica, if any broker can take it. */
  bestAddition(draft: Draft): number | undefined {
    const candidateIds = this.brokerIds.filter(nodeId => this.#canAdd(draft, nodeId))
    return this.ranked(draft, candidateIds)[0]
  }

  #canAdd({ partition, target }: Draft, nodeId: number): boolean {
    if (target.includes(nodeId) || this.#fullIds.includes(nodeId)) return false
    if (this.#space === undefined || partition.replicas.includes(nodeId)) return true
    return (this.#addedBytes.get(nodeId) ?? 0) + this.#space.neededBytes(partition) < this.#space.spareBytes(nodeId)
  }

  #canReplace(draft: Draft, from: number, to: number): boolean {
    if (!draft.target.includes(from) || !this.#canAdd(draft, to)) return false
    const others = draft.target.filter(nodeId => nodeId !== from)
    return this.sharesRack(others, from) || !this.sharesRack(others, to)
  }

  #count({ partition, sizeBytes, target }: Draft, sign: 1 | -1): void {
    const { topic, replicas } = partition
    for (const nodeId of target) {
      const addedBytes = replicas.includes(nodeId) ? 0 : (this.#space?.neededBytes(partition) ?? 0)
      this.#addedBytes.set(nodeId, (this.#addedBytes.get(nodeId) ?? 0) + sign * addedBytes)
      this.replicas.counts.add(topic, nodeId, sign)
      this.#bytes.set(nodeId, this.bytesOf(nodeId) + sign * sizeBytes)
      if (nodeId === target[0]) this.leaders.counts.add(topic, nodeId, sign)
    }
  }
}
