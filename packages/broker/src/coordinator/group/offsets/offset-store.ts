// Keeps the committed offsets of groups in memory, and defines the listeners for their changes.

export interface CommittedOffset {
  readonly offset: number
  /** Leader epoch of the last consumed record; −1 if unknown. */
  readonly leaderEpoch: number
  readonly metadata: string
  /** The wall time of the commit. */
  readonly commitMs: number
  /** The expiry wall time that a client set with OffsetCommit v4 or older; −1 for the broker's retention. */
  readonly expireMs: number
  /** Set only if a deleted topic has had the same name; see RetainedOffsets. */
  readonly topicId?: string
}

type OffsetsByPartition = Map<number, CommittedOffset>
type OffsetsByTopic = Map<string, OffsetsByPartition>

/** The committed offsets of the groups of one shard. */
export class OffsetStore {
  readonly #groups = new Map<string, OffsetsByTopic>()
  #count = 0

  get count(): number {
    return this.#count
  }

  get(groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    return this.#groups.get(groupId)?.get(topic)?.get(partition)
  }

  /** The group's offsets by topic and partition. */
  of(groupId: string): ReadonlyMap<string, ReadonlyMap<number, CommittedOffset>> {
    return this.#groups.get(groupId) ?? NO_OFFSETS
  }

  groupIds(): IterableIterator<string> {
    return this.#groups.keys()
  }

  put(groupId: string, topic: string, partition: number, offset: CommittedOffset): void {
    let topics = this.#groups.get(groupId)
    if (topics === undefined) this.#groups.set(groupId, (topics = new Map()))
    let partitions = topics.get(topic)
    if (partitions === undefined) topics.set(topic, (partitions = new Map()))
    if (!partitions.has(partition)) this.#count++
    partitions.set(partition, offset)
  }

  remove(groupId: string, topic: string, partition: number): void {
    const topics = this.#groups.get(groupId)
    const partitions = topics?.get(topic)
    if (topics === undefined || partitions?.delete(partition) !== true) return
    this.#count--
    if (partitions.size === 0) topics.delete(topic)
    if (topics.size === 0) this.#groups.delete(groupId)
  }
}

const NO_OFFSETS: OffsetsByTopic = new Map()

export interface GroupPartition {
  readonly group: string
  readonly topic: string
  readonly partition: number
}

/** Receives every offset change in log order. It is called during replay, so it must not throw. */
export interface OffsetListener {
  /** `isLive` is false while the shard is loading. `before` is the previous offset. */
  offsetStored(
    key: GroupPartition,
    offset: CommittedOffset,
    change: { readonly isLive: boolean; readonly before: CommittedOffset | undefined }
  ): void
  /** The offset was deleted or has expired. */
  offsetDeleted(key: GroupPartition): void
}

export interface GroupListener extends OffsetListener {
  /** The group was deleted, or moved to another coordinator. */
  groupDeleted(groupId: string): void
}
